import type { ZooKeeper } from "../core/client/index.ts";
import { retry } from "./retry.ts";
import { Lock } from "./lock.ts";
import type { AcquireOptions } from "./lock.ts";
import { Mutex } from "./mutex.ts";
import { createOwnNode, NODE_OPTIONS, orNone, removeOwnNode } from "./own-node.ts";
import type { NodeOptions, OwnNode } from "./own-node.ts";
import { childPath, nodeName } from "./paths.ts";
import { requireCount, signalOf } from "./require.ts";
import { runWith } from "./run-with.ts";
import { Signal, unlessAborted } from "./waiting.ts";
import { warnOfUnknownOptions } from "../core/client/options.ts";

/**
 * A fair counting semaphore, compatible with Curator's InterProcessSemaphoreV2.
 *
 * At most `permits` holders have `held` true at once, if all clients use the same number, and tokens increase in grant
 * order. The assumptions are those of {@link Mutex}. A permit is a node under `leases` and ends with its session.
 * Contenders queue on a mutex under `locks`, so a release wakes only one.
 */
export class Semaphore {
  readonly #zk: ZooKeeper;
  readonly #mutex: Mutex;
  readonly #leases: string;
  readonly #permits: number;
  readonly #node: NodeOptions;

  /** `path` is the parent of `leases` and `locks`. Throws a RangeError unless `permits` is a positive integer. */
  constructor(zk: ZooKeeper, path: string, permits: number, options: NodeOptions = {}) {
    requireCount("permits", permits);
    warnOfUnknownOptions("Semaphore", options, NODE_OPTIONS);
    this.#zk = zk;
    this.#mutex = new Mutex(zk, childPath(path, "locks"), { data: options?.data, acl: options?.acl });
    this.#leases = childPath(path, "leases");
    this.#permits = permits;
    this.#node = options;
  }

  /** Waits for a permit. Rejects with the signal's reason, or with `SESSIONEXPIRED` if the session ends first. */
  async acquire(options?: AcquireOptions): Promise<Lock> {
    const signal = signalOf("Semaphore.acquire", options);
    return unlessAborted(this.#acquire(signal), signal, (lock) => void lock.release());
  }

  /** Calls `work` while holding a permit, as {@link Mutex.run}. */
  run<T>(work: (permit: Lock) => T | Promise<T>, options?: AcquireOptions): Promise<T> {
    return runWith(this.acquire(options), work);
  }

  async #acquire(signal: AbortSignal | undefined): Promise<Lock> {
    for (;;) {
      const turn = await this.#mutex.acquire({ signal });
      try {
        const lease = await createOwnNode(this.#zk, this.#leases, "lease-", this.#node, signal);
        let permit: Lock | undefined;
        try {
          permit = await this.#untilFree(turn, lease, signal);
          if (permit !== undefined) return permit;
        } finally {
          if (permit === undefined) void removeOwnNode(this.#zk, lease.path).catch(() => {});
        }
      } finally {
        void turn.release();
      }
    }
  }

  /** Undefined if the lease's or the mutex's node was deleted, and the contender must queue again. */
  async #untilFree(turn: Lock, lease: OwnNode, signal: AbortSignal | undefined): Promise<Lock | undefined> {
    for (;;) {
      const wakeup = new Signal();
      const names = await orNone(retry(() => this.#zk.getChildren(this.#leases, { watch: wakeup.notify })));
      try {
        if (!names.includes(nodeName(lease.path))) return undefined;
        if (names.length <= this.#permits) return await Lock.holding(this.#zk, lease);
        // If the mutex passed to another contender, both would hold a lease node and block each other.
        if ((await retry(() => this.#zk.exists(turn.path))) === null) return undefined;
        await wakeup.wait(signal);
      } finally {
        this.#zk.removeWatches(this.#leases, wakeup.notify, "children").catch(() => {});
      }
    }
  }
}
