import { isZooKeeperError } from "../core/client/index.ts";
import type { Acl, Stat, ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import type { AcquireOptions } from "./lock.ts";
import { createOwnNode, orNone, removeOwnNode } from "./own-node.ts";
import type { OwnNode } from "./own-node.ts";
import { childPath, nodeName } from "./paths.ts";
import { requireClient, requireCount, signalOf } from "./require.ts";
import { Signal, waitForChange, unlessAborted } from "./waiting.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";

const READY = "ready";

/**
 * Lets `count` processes start and finish together. Compatible with Curator's DistributedDoubleBarrier. A member must
 * leave before it enters again.
 *
 * The barrier opens on the zxid of its `ready` node, never on a watch event, so neither a spurious event nor a `ready`
 * node left by dead members opens it; Curator's members do pass a stale one. A lost reply or an abort leaves no orphan
 * or duplicate. A member whose node is deleted while it enters creates another.
 */
export class DoubleBarrier {
  readonly #zk: ZooKeeper;
  readonly #path: string;
  readonly #ready: string;
  readonly #count: number;
  readonly #acl: readonly Acl[] | undefined;
  #own: OwnNode | undefined;
  #entering = false;
  /** Settles when an aborted attempt's node is deleted. Until then it would count as an extra member. */
  #gone: Promise<void> = Promise.resolve();

  /** `path` is the parent of the members' nodes. Throws a RangeError unless `count` is a positive integer. */
  constructor(zk: ZooKeeper, path: string, count: number, options: { readonly acl?: readonly Acl[] | undefined } = {}) {
    requireClient(zk);
    requireCount("count", count);
    warnOfUnknownOptions("DoubleBarrier", options, { acl: true });
    this.#zk = zk;
    this.#path = path;
    this.#ready = childPath(path, READY);
    this.#count = count;
    this.#acl = options.acl;
  }

  /**
   * Resolves once `count` members have been inside at the same time. Rejects if this member is already inside or
   * entering. On abort it rejects with the signal's reason and removes its node.
   */
  async enter(options?: AcquireOptions): Promise<void> {
    const signal = signalOf("DoubleBarrier.enter", options);
    if (this.#own !== undefined) throw new Error(`already inside ${this.#path}`);
    if (this.#entering) throw new Error(`already entering ${this.#path}`);
    let removed: Promise<void> | undefined;
    const entering = this.#gone.then(() => this.#enter(signal));
    const entered = unlessAborted(entering, signal, (late) => void (removed = this.#remove(late)));
    this.#gone = entering.then(
      () => removed,
      () => {},
    );
    this.#entering = true;
    try {
      this.#own = await entered;
    } finally {
      this.#entering = false;
    }
  }

  /**
   * Resolves when every member that was inside at the call has left or lost its session. Rejects if this member is not
   * inside. On abort it rejects with the signal's reason and leaves without waiting.
   */
  async leave(options?: AcquireOptions): Promise<void> {
    const signal = signalOf("DoubleBarrier.leave", options);
    const own = this.#own;
    if (own === undefined) throw new Error(`not inside ${this.#path}`);
    this.#own = undefined;
    try {
      // The server deletes the container once it is empty.
      await unlessAborted(this.#leave(own.path, signal).catch(ignoreMissing), signal);
    } catch (error) {
      this.#gone = this.#remove(own);
      throw error;
    }
  }

  #remove({ path }: OwnNode): Promise<void> {
    return removeOwnNode(this.#zk, path).catch(() => {});
  }

  async #enter(signal: AbortSignal | undefined): Promise<OwnNode> {
    for (;;) {
      const own = await createOwnNode(this.#zk, this.#path, "", { acl: this.#acl }, signal);
      try {
        if (await this.#untilOpen(own, signal)) return own;
      } catch (error) {
        await this.#remove(own);
        throw error;
      }
    }
  }

  /** False if this member's node was deleted and must be created again. */
  async #untilOpen(own: OwnNode, signal: AbortSignal | undefined): Promise<boolean> {
    for (;;) {
      const wakeup = new Signal();
      const watch = (path: string): Promise<Stat | null> => this.#zk.exists(path, { watch: wakeup.notify });
      try {
        const [ready, present] = await retry(() => Promise.all([watch(this.#ready), watch(own.path)]));
        if (present === null) return false;
        if (ready !== null && ready.mzxid > own.czxid) return true;
        const members = await this.#members();
        if (members.length >= this.#count) {
          await this.#open();
          continue;
        }
        // An older member shows that the barrier opened for this round. Otherwise `ready` was left by dead members.
        if (ready !== null && (await this.#anyOlderThan(ready.mzxid, members))) return true;
        await wakeup.wait(signal);
      } finally {
        for (const path of [this.#ready, own.path]) this.#zk.removeWatches(path, wakeup.notify, "data").catch(() => {});
      }
    }
  }

  /** The first member by name waits for the last; all others wait for the first. */
  async #leave(own: string, signal: AbortSignal | undefined): Promise<void> {
    const { children, stat } = await retry(() => this.#zk.getChildren2(this.#path));
    const inside = new Set(children);
    for (;;) {
      signal?.throwIfAborted();
      const members = await this.#members();
      const left = members.filter((name) => inside.has(name));
      const first = left[0];
      if (first === undefined) return;
      const isFirst = first === nodeName(own);
      if (isFirst && left.length === 1) return this.#close(own, members.length === 1);
      if (!isFirst) await removeOwnNode(this.#zk, own);
      const next = isFirst ? left.at(-1)! : first;
      // Curator's members re-enter under the same name.
      if (!(await waitForChange(this.#zk, childPath(this.#path, next), signal, stat.pzxid))) inside.delete(next);
    }
  }

  /** In the order of their names. */
  async #members(): Promise<string[]> {
    const names = await orNone(retry(() => this.#zk.getChildren(this.#path)));
    return names.filter((name) => name !== READY).sort((a, b) => (a < b ? -1 : 1));
  }

  async #anyOlderThan(zxid: number, members: readonly string[]): Promise<boolean> {
    const stats = members.map((name) => retry(() => this.#zk.exists(childPath(this.#path, name))));
    return (await Promise.all(stats)).some((stat) => stat !== null && stat.czxid < zxid);
  }

  /** Creates `ready`, or renews the mzxid of a stale one. */
  async #open(): Promise<void> {
    try {
      await retry(() => this.#zk.create(this.#ready, null, { acl: this.#acl }));
    } catch (error) {
      if (!isZooKeeperError(error, "NODEEXISTS")) return ignoreMissing(error);
      await retry(() => this.#zk.setData(this.#ready, null)).catch(ignoreMissing);
    }
  }

  /** Deletes the last member and `ready` atomically. */
  async #close(own: string, empty: boolean): Promise<void> {
    const deletions = [own, ...(empty ? [this.#ready] : [])].map((path) => ({ type: "delete", path }) as const);
    await retry(() => this.#zk.multi(deletions)).catch(ignoreMissing);
    await removeOwnNode(this.#zk, own);
  }
}

function ignoreMissing(error: unknown): void {
  if (!isZooKeeperError(error, "NONODE")) throw error;
}
