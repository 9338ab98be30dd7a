/** A node whose data changes atomically and exactly once: the part that `Counter` and `SharedValue` share. */
import { ifVersion } from "../../core/client/counters.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Acl, Data, NodeData, Stat, ZooKeeper } from "../../core/client/index.ts";
import { Calls } from "../contention/calls.ts";
import type { Call } from "../contention/calls.ts";
import { createIfMissing, readCurrent } from "../base/plain-node.ts";
import { Receipts } from "../contention/receipts.ts";
import type { Commit } from "../contention/receipts.ts";
import { retry } from "../base/retry.ts";
import { inTurns } from "../contention/turns.ts";
import type { MayWrite } from "../contention/turns.ts";
import { unlessAborted } from "../base/waiting.ts";

/** Computes the next data, and must not modify its argument. It is called again after a conflict. */
type Change = (data: Uint8Array | null) => Uint8Array | Promise<Uint8Array>;

/** These limit the time for which one batch holds the event loop. */
const CHANGES_MAX = 1000;
const BYTES_MAX = 1024 * 1024;

export class AtomicValue {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #initial: Data;
  readonly #acl: readonly Acl[] | undefined;
  readonly #receipts: Receipts;

  constructor(zk: ZooKeeper, path: string, initial: Data, acl: readonly Acl[] | undefined) {
    this.#zk = zk;
    this.#path = path;
    this.#initial = initial;
    this.#acl = acl;
    this.#receipts = new Receipts(zk, path, acl);
  }

  /** Reads after a `sync`, and creates the node if it is missing. */
  read(signal: AbortSignal | undefined): Promise<NodeData> {
    return this.#receipts.during(signal, () => unlessAborted(this.#read(), signal));
  }

  /**
   * Concurrent changes of one client apply in the order of their calls, and share a write. Resolves with the node as of
   * that write or later.
   */
  change(change: Change, signal: AbortSignal | undefined): Promise<NodeData> {
    const serve = (calls: Calls<Change, NodeData>): Promise<void> =>
      inTurns(this.#zk, this.#path, this.#acl, calls.signal, (mayWrite) => this.#attempt(calls, mayWrite));
    const key = `change ${this.#receipts.purpose}`;
    return this.#receipts.during(signal, () => Calls.submit(this.#zk, key, change, signal, serve));
  }

  /** As {@link Receipts.release}. */
  release(): void {
    this.#receipts.release();
  }

  async #read(): Promise<NodeData> {
    for (;;) {
      try {
        return await readCurrent(this.#zk, this.#path);
      } catch (error) {
        if (!isZooKeeperError(error, "NONODE")) throw error;
      }
      await createIfMissing(this.#zk, this.#path, this.#initial, this.#acl);
    }
  }

  async #attempt(calls: Calls<Change, NodeData>, mayWrite: MayWrite): Promise<boolean> {
    // Chosen before the read, so that no call sees data older than itself.
    const due = calls.batch(CHANGES_MAX);
    if (due.length === 0) return true;
    const node = await this.#read();
    const { version, mzxid } = node.stat;
    if (!(await mayWrite({ numbers: [version], path: this.#path, zxid: mzxid }))) return false;
    return this.#receipts.whenReady(calls.signal, (commit) => this.#write(calls, due, node, commit));
  }

  /** False after a conflict. */
  async #write(
    calls: Calls<Change, NodeData>,
    due: Call<Change, NodeData>[],
    node: NodeData,
    commit: Commit,
  ): Promise<boolean> {
    const batch: Call<Change, NodeData>[] = [];
    const thrown = new Map<Call<Change, NodeData>, unknown>();
    let { data } = node;
    let bytes = 0;
    for (const call of due) {
      if (call.signal?.aborted === true) continue;
      try {
        data = await call.input(data);
        batch.push(call);
      } catch (error) {
        thrown.set(call, error);
      }
      if ((bytes += data?.length ?? 0) > BYTES_MAX) break;
    }
    if (batch.length > 0) {
      const writes = ifVersion({ type: "setData", path: this.#path, data }, node.stat.version);
      let written = node;
      const outcome = await calls.send(batch, async (signal) => {
        const result = (await commit(writes, signal))?.[0];
        written = result?.type === "setData" ? { data, stat: result.stat } : await this.#afterLostReply(node, data);
      });
      if (outcome !== "applied") return outcome === "failed";
      for (const call of batch) call.resolve(written);
    }
    // Only now: until the write, these had seen data that might never exist.
    for (const [call, error] of thrown) call.reject(error);
    return true;
  }

  /** The write has been applied, so this must not reject. If the read fails, `mzxid` is a lower bound. */
  #afterLostReply({ stat }: NodeData, data: Uint8Array | null): Promise<NodeData> {
    const mzxid = (stat.mzxid + 1) as Stat["mzxid"];
    return retry(() => this.#zk.getData(this.#path)).catch(() => ({ data, stat: { ...stat, mzxid } }));
  }
}
