import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, Data, NodeData, ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import type { AcquireOptions } from "./lock.ts";
import { copyOf, createIfMissing } from "./plain-node.ts";
import { AtomicValue } from "./atomic-value.ts";
import { lenientSignalOf, signalOf } from "./require.ts";
import { acrossSessions } from "./sessions.ts";
import type { Sessions } from "./sessions.ts";
import { callSafely, KeepAlive } from "./keep-alive.ts";
import type { KeepAliveOptions } from "./keep-alive.ts";
import { Signal, unlessAborted } from "./waiting.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { bytesOf } from "../core/client/operations.ts";
import { asRead, orEmpty } from "./bytes.ts";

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
 */
export class SharedValue<Bytes extends Uint8Array = Uint8Array> implements AsyncDisposable {
  /** The node that holds the value. */
  readonly path: string;
  readonly #sessions: Sessions<Bytes>;
  readonly #initial: Data;
  readonly #options: SharedValueOptions;
  readonly #keepAlive: KeepAlive<Bytes>;
  #seen: NodeData<Bytes> | undefined;
  #changed: Signal = new Signal();

  /** Starts to watch the node, and creates it with `initial` whenever it is missing. */
  constructor(sessions: Sessions<Bytes>, path: string, initial: Data, options: SharedValueOptions<Bytes> = {}) {
    this.path = path;
    this.#sessions = sessions;
    this.#initial = copyOf(initial ?? "");
    warnOfUnknownOptions("SharedValue", options, { acl: true, onError: true, onChange: true });
    this.#options = options as SharedValueOptions;
    this.#keepAlive = new KeepAlive(path, sessions, options, (zk, signal) => this.#follow(zk, signal));
  }

  /** The newest value that this process has seen; undefined before the first. */
  get value(): Bytes | undefined {
    return this.#seen && this.#bytesOf(this.#seen);
  }

  /** Resolves with the newest value once there is one. Rejects with the signal's reason, and if `close` comes before that. */
  async ready(options?: AcquireOptions): Promise<Bytes> {
    const signal = signalOf("SharedValue.ready", options);
    while (this.value === undefined) await this.#keepAlive.until(this.#changed, signal);
    return this.value;
  }

  /**
   * Replaces the value. Rejects with `outcomeUnknown` set if the session ends before the reply arrives, and with the
   * signal's reason only if nothing was written.
   */
  async set(value: Data, options?: AcquireOptions): Promise<void> {
    const kept = copyOf(value);
    await this.update(() => kept, { signal: lenientSignalOf("SharedValue.set", options) });
  }

  /**
   * Atomically replaces the value with `change(value)`, calling it again after a conflict. Concurrent updates of one
   * client share a write, so readers see only the last. Rejects as `set`.
   */
  async update(change: (value: Bytes) => Data, options?: AcquireOptions): Promise<void> {
    const signal = lenientSignalOf("SharedValue.update", options);
    const unknown = await acrossSessions(this.#sessions, signal, async (zk) => {
      // Copied both ways, because the data also belongs to the updates before and after. Curator does not expect null.
      const next = inThisContext(
        (data: Uint8Array | null) => new Uint8Array(bytesOf(change(asRead(zk, new Uint8Array(data ?? [])))) ?? []),
      );
      try {
        return await new AtomicValue(zk, this.path, this.#initial, this.#options.acl).change(next, signal);
      } catch (error) {
        // The next session must not repeat it.
        if (isZooKeeperError(error) && error.outcomeUnknown) return error;
        throw error;
      }
    });
    if (unknown !== undefined) throw unknown;
  }

  /** Stops watching. The node stays, and `value` keeps the last value seen. */
  close(options?: AcquireOptions): Promise<void> {
    return unlessAborted(this.#keepAlive.close(), lenientSignalOf("SharedValue.close", options));
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(zk: ZooKeeper<Bytes>, signal: AbortSignal): Promise<void> {
    for (;;) {
      const wakeup = new Signal();
      try {
        this.#see(await retry(() => zk.getData(this.path, { watch: wakeup.notify, signal })));
        await wakeup.wait(signal);
      } catch (error) {
        zk.removeWatches(this.path, wakeup.notify, "data").catch(() => {});
        if (!isZooKeeperError(error, "NONODE")) throw error;
        await createIfMissing(zk, this.path, this.#initial, this.#options.acl);
      }
    }
  }

  #bytesOf({ data }: NodeData<Bytes>): Bytes {
    return orEmpty(this.#sessions.newest, data);
  }

  #see(node: NodeData<Bytes>): void {
    const isNew = this.#seen?.stat.mzxid !== node.stat.mzxid;
    this.#seen = node;
    if (!isNew) return;
    this.#changed.notify();
    this.#changed = new Signal();
    callSafely(this.#options, () => this.#options.onChange?.(this.#bytesOf(node)));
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
