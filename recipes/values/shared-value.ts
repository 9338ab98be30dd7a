import { closingSignalOf } from "../../core/client/aborting.ts";
import type { AbortSignalLike } from "../../core/client/aborting.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Acl, Data, NodeData, ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import type { AcquireOptions } from "../base/require.ts";
import { copyOf, createIfMissing } from "../base/plain-node.ts";
import { AtomicValue } from "./atomic-value.ts";
import {
  callbackOf,
  lenientSignalOf,
  requireFunction,
  signalOf,
  warnIfCannotCreate,
  warnOfBadAcl,
} from "../base/require.ts";
import { acrossSessions } from "../sessions/sessions.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { callSafely } from "../sessions/error-policy.ts";
import { KeepAlive } from "../sessions/keep-alive.ts";
import type { KeepAliveOptions } from "../sessions/keep-alive.ts";
import { readData } from "../sessions/paced-reads.ts";
import { Signal, unlessAborted } from "../base/waiting.ts";
import { requirePath } from "../../core/client/paths.ts";
import { badArguments, requireOptionNames } from "../../core/client/errors.ts";
import { bytesOf } from "../../core/client/operations.ts";
import { asRead, orEmpty } from "../base/bytes.ts";

/** Options of a {@link SharedValue}. */
export interface SharedValueOptions<Bytes extends Uint8Array = Uint8Array> extends KeepAliveOptions {
  /** The ACL of the nodes that the recipe creates. Default: `OPEN_ACL_UNSAFE`. */
  readonly acl?: readonly Acl[] | undefined;
  /** Called with each value that is new to this process, also with the first. */
  readonly onChange?: ((value: Bytes) => void) | undefined;
}

/**
 * A watched value that any client can change, compatible with Curator's SharedValue. (A SharedCount is four bytes,
 * big-endian.)
 *
 * Each reader converges on the latest value and never goes back, across reconnects and re-creation of the node. Each
 * update is applied exactly once. Writers must be allowed to create `<path>-receipts` and to create and write its
 * children, or changes reject with `NOAUTH`.
 *
 * After `set` or `update`, a `SharedValue`'s `value` is the written value or a later value, and `onChange` has been
 * called with that value. `value` never goes back to an older value, unless the ensemble is restored from a backup.
 *
 * The changes of one client apply in the order of the calls. One transaction can hold many of them, and readers then
 * see only the last value of that transaction.
 */
export class SharedValue<Bytes extends Uint8Array = Uint8Array> implements AsyncDisposable {
  /** The node that holds the value. */
  readonly path: string;
  readonly #sessions: Sessions<Bytes>;
  readonly #initial: Data;
  readonly #options: SharedValueOptions;
  readonly #onError: KeepAliveOptions["onError"];
  readonly #keepAlive: KeepAlive<Bytes>;
  #seen: NodeData<Bytes> | undefined;
  /** The client that `#seen` came from. */
  #seenBy: ZooKeeper<Bytes> | undefined;
  /** That of the latest update, whose receipts `close` deletes. */
  #writer: AtomicValue | undefined;

  /** Starts to watch the node, and creates it with `initial` whenever it is missing. */
  constructor(sessions: Sessions<Bytes>, path: string, initial: Data, options: SharedValueOptions<Bytes> = {}) {
    requirePath(path);
    this.path = path;
    this.#sessions = sessions;
    this.#initial = copyOf(initial ?? "");
    requireOptionNames("SharedValue", options, { acl: true, onError: true, onChange: true });
    this.#options = options as SharedValueOptions;
    warnIfCannotCreate("SharedValue", () => bytesOf(this.#initial));
    warnOfBadAcl("SharedValue", options.acl, path);
    this.#onError = callbackOf("SharedValue", options, "onError");
    callbackOf("SharedValue", options, "onChange");
    this.#keepAlive = new KeepAlive(path, sessions, { onError: this.#onError, acl: options.acl }, (zk, signal) =>
      this.#follow(zk, signal),
    );
  }

  /** The newest value that this object has seen or written; undefined before the first. */
  get value(): Bytes | undefined {
    return this.#seen && this.#bytesOf(this.#seen);
  }

  /** Resolves with the newest value once there is one. Rejects with the signal's reason, and if `close` comes before that. */
  async ready(options?: AcquireOptions): Promise<Bytes> {
    const signal = signalOf("SharedValue.ready", options);
    while (this.value === undefined) await this.#keepAlive.changed(signal);
    return this.value;
  }

  /**
   * Replaces the value. When it resolves, `value` is the new one or a later one. Rejects with `outcomeUnknown` set if
   * the session ends before the reply arrives, and with the signal's reason only if nothing was written.
   */
  async set(value: Data, options?: AcquireOptions): Promise<void> {
    const kept = bytesOf(copyOf(value));
    await this.update(() => kept, { signal: lenientSignalOf("SharedValue.set", options) });
  }

  /**
   * Atomically replaces the value with `change(value)`, calling it again after a conflict. Concurrent updates of one
   * client share a write, so readers see only the last. Resolves and rejects as `set`.
   */
  async update(change: (value: Bytes) => Data, options?: AcquireOptions): Promise<void> {
    const signal = lenientSignalOf("SharedValue.update", options);
    requireFunction("SharedValue.update", change);
    const unknown = await acrossSessions(this.#sessions, signal, async (zk) => {
      // Copied both ways, because the data also belongs to the updates before and after. Curator does not expect null.
      const next = inThisContext(
        (data: Uint8Array | null) =>
          new Uint8Array(this.#resultOf(change(asRead(zk, new Uint8Array(data ?? [])))) ?? []),
      );
      const writer = (this.#writer = new AtomicValue(zk, this.path, this.#initial, this.#options.acl));
      try {
        const node = await writer.change(next, signal);
        // Copied, because other objects may have shared the write.
        if (this.#isNew(zk, node)) this.#see(zk, { ...node, data: asRead(zk, new Uint8Array(node.data ?? [])) });
        return undefined;
      } catch (error) {
        // The next session must not repeat it.
        if (isZooKeeperError(error) && error.outcomeUnknown) return error;
        throw error;
      } finally {
        if (this.#keepAlive.closed) writer.release();
      }
    });
    if (unknown !== undefined) throw unknown;
  }

  /** Stops watching, and deletes the receipts. The node stays, and `value` keeps the last value seen. */
  close(options?: AcquireOptions): Promise<void> {
    this.#writer?.release();
    return unlessAborted(this.#keepAlive.close(), closingSignalOf("SharedValue.close", options));
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(zk: ZooKeeper<Bytes>, signal: AbortSignalLike): Promise<void> {
    for (;;) {
      const wakeup = new Signal();
      try {
        const node = await retry(() => readData(zk, this.path, { watch: wakeup.notify, signal }));
        if (this.#isNew(zk, node)) this.#see(zk, node);
        await wakeup.wait(signal);
      } catch (error) {
        zk.removeWatches(this.path, wakeup.notify, "data").catch(() => {});
        if (!isZooKeeperError(error, "NONODE")) throw error;
        await createIfMissing(zk, this.path, this.#initial, this.#options.acl);
      }
    }
  }

  /** Updates share a write, so one that was awaited would hold up the others. */
  #resultOf(result: Data | Promise<unknown>): Uint8Array | null {
    if (!(result instanceof Promise)) return bytesOf(result);
    callSafely(this.#onError, () => result);
    throw badArguments("the function of an update must return the data, not a promise", this.path);
  }

  #bytesOf({ data }: NodeData<Bytes>): Bytes {
    return orEmpty(this.#sessions.newest, data);
  }

  /** Reads and writes can get here out of order. Only a new session, after a restore from a backup, may go back. */
  #isNew(zk: ZooKeeper<Bytes>, { stat, data }: NodeData): boolean {
    const seen = this.#seen?.stat.mzxid ?? -Infinity;
    if (stat.mzxid > seen) return true;
    if (zk === this.#seenBy || zk.over) return false;
    if (stat.mzxid < seen) return true;
    // After a restore, the same zxid may belong to another write.
    const known = this.value!;
    return known.length !== (data?.length ?? 0) || known.some((byte, index) => byte !== data![index]);
  }

  #see(zk: ZooKeeper<Bytes>, node: NodeData<Bytes>): void {
    this.#seen = node;
    this.#seenBy = zk;
    this.#keepAlive.notify();
    if (!this.#keepAlive.closed && typeof this.#options.onChange === "function")
      callSafely(this.#onError, () => this.#options.onChange?.(this.#bytesOf(node)));
  }
}

/** Lets another call's task run `f` in the current async context: a promise reaction keeps the one it was added in. */
function inThisContext<A, R>(f: (argument: A) => R): (argument: A) => Promise<R> {
  let call: (argument: A) => void;
  const nextResult = (): Promise<R> =>
    new Promise<A>((resolve) => (call = resolve)).then((argument) => {
      result = nextResult();
      return f(argument);
    });
  let result = nextResult();
  return (argument) => {
    call(argument);
    return result;
  };
}
