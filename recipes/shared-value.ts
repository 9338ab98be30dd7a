import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, Data, NodeData, WriteOperation, ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import type { AcquireOptions } from "./lock.ts";
import { copyOf, createIfMissing, readCurrent } from "./plain-node.ts";
import { Receipts } from "./receipts.ts";
import { closeSignalOf, signalOf } from "./require.ts";
import { acrossSessions } from "./sessions.ts";
import type { Sessions } from "./sessions.ts";
import { callSafely, KeepAlive } from "./keep-alive.ts";
import type { KeepAliveOptions } from "./keep-alive.ts";
import { Signal, unlessAborted } from "./waiting.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";
import { orEmpty } from "./bytes.ts";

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

  /** Replaces the value. Rejects with `outcomeUnknown` set if the session ends before the reply arrives. */
  async set(value: Data): Promise<void> {
    await this.update(() => value);
  }

  /** Atomically replaces the value with `change(value)`, calling it again after a conflict. Rejects as `set`. */
  async update(change: (value: Bytes) => Data): Promise<void> {
    const { path } = this;
    for (;;) {
      const { zk, node } = await acrossSessions(this.#sessions, undefined, (client) => this.#read(client));
      const changed = change(this.#bytesOf(node));
      // Curator does not expect null data. Undefined is passed on to be refused: `change` forgot to return.
      const data = changed === null ? "" : changed;
      const write: WriteOperation = { type: "setData", path, data, version: node.stat.version };
      try {
        return await new Receipts(zk, path, this.#options.acl).commit([write]);
      } catch (error) {
        const nothingDone = isZooKeeperError(error, "BADVERSION", "NONODE", "SESSIONEXPIRED") && !error.outcomeUnknown;
        if (!nothingDone) throw error;
      }
    }
  }

  /** Stops watching. The node stays, and `value` keeps the last value seen. */
  close(options?: AcquireOptions): Promise<void> {
    return unlessAborted(this.#keepAlive.close(), closeSignalOf("SharedValue.close", options));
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

  async #read(zk: ZooKeeper<Bytes>): Promise<{ readonly zk: ZooKeeper<Bytes>; readonly node: NodeData<Bytes> }> {
    for (;;) {
      try {
        return { zk, node: await readCurrent(zk, this.path) };
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      }
      await createIfMissing(zk, this.path, this.#initial, this.#options.acl);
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
