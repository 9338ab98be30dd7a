import type { ZooKeeper } from "../../core/client/index.ts";
import { retry } from "../base/retry.ts";
import { byCreation, contendersOf } from "../contention/listing.ts";
import { contend } from "./lock.ts";
import type { Lock, LockQueue } from "./lock.ts";
import type { AcquireOptions } from "../base/require.ts";
import { MUTEX_NAMES } from "./mutex.ts";
import { QueuedLock } from "./queued-lock.ts";
import { NODE_OPTIONS, orNone } from "../contention/own-node.ts";
import type { NodeOptions, OwnNode } from "../contention/own-node.ts";
import { childPath, nodeName } from "../base/paths.ts";
import { shared } from "../base/per-client.ts";
import { existsCurrent } from "../base/plain-node.ts";
import { requireCount, signalOf, trySignalOf } from "../base/require.ts";
import { runWith } from "./run-with.ts";
import { Signal, unlessAborted, watchFor } from "../base/waiting.ts";
import { requireOptionNames } from "../../core/client/errors.ts";

const LEASE = "lease-";

/**
 * A fair counting semaphore, compatible with Curator's InterProcessSemaphoreV2.
 *
 * At most `permits` holders have `held` true at once, if all clients use the same number, and tokens increase in grant
 * order. The assumptions are those of {@link Mutex}. A permit is a node under `leases` and ends with its session.
 * Contenders queue on a mutex under `locks`, so a release wakes only one.
 */
export class Semaphore {
  readonly #zk: ZooKeeper;
  readonly #mutex: QueuedLock;
  readonly #leases: LockQueue;
  readonly #permits: number;
  readonly #node: NodeOptions;

  /** `path` is the parent of `leases` and `locks`. Throws a RangeError unless `permits` is a positive integer. */
  constructor(zk: ZooKeeper, path: string, permits: number, options: NodeOptions = {}) {
    requireCount("permits", permits);
    requireOptionNames("Semaphore", options, NODE_OPTIONS);
    this.#zk = zk;
    this.#mutex = new QueuedLock(
      zk,
      { parent: childPath(path, "locks"), ...MUTEX_NAMES, grants: "turn" },
      { data: options?.data, acl: options?.acl },
    );
    this.#leases = { parent: childPath(path, "leases"), prefix: LEASE, prefixes: [LEASE], grants: "permit" };
    this.#permits = permits;
    this.#node = options;
  }

  /** Waits for a permit. Rejects with the signal's reason, or with `SESSIONEXPIRED` if the session ends first. */
  async acquire(options?: AcquireOptions): Promise<Lock> {
    const signal = signalOf("Semaphore.acquire", options);
    for (;;) {
      const turn = await this.#mutex.acquire({ signal });
      try {
        const permit = await contend(this.#zk, this.#leases, this.#node, signal, (own) => this.#untilFree(own, signal));
        if (permit !== undefined) return permit;
      } finally {
        void turn.release();
      }
    }
  }

  /**
   * Takes a permit if one is free, and otherwise resolves with undefined. It does not queue, so it can take a free permit
   * before a concurrent `acquire` does. `signal` ends the wait for a server.
   */
  async tryAcquire(options?: AcquireOptions): Promise<Lock | undefined> {
    const signal = trySignalOf(options);
    const [zk, { parent }] = [this.#zk, this.#leases];
    // Curator's waiter counts all leases, so one that has no chance would delay it.
    const stat = await unlessAborted(
      shared(zk, `stat ${parent}`, () => existsCurrent(zk, parent)),
      signal,
    );
    if ((stat?.numChildren ?? 0) >= this.#permits) return undefined;
    return contend(zk, this.#leases, this.#node, signal, async ({ path }) => {
      const places = await shared(zk, `places ${parent}`, () => this.#places());
      return (places.get(nodeName(path)) ?? Infinity) < this.#permits;
    });
  }

  /** Calls `work` while holding a permit, as {@link Mutex.run}. */
  run<T>(work: (permit: Lock) => T | Promise<T>, options?: AcquireOptions): Promise<T> {
    return runWith(() => this.acquire(options), work);
  }

  /** False if the lease was deleted, and the contender must queue again. */
  async #untilFree(lease: OwnNode, signal: AbortSignal | undefined): Promise<boolean> {
    const { parent } = this.#leases;
    // Counting costs the same for any number of permits.
    const [stat, own] = await retry(() => Promise.all([this.#zk.exists(parent), this.#zk.exists(lease.path)]));
    if (stat === null || own === null) return false;
    if (stat.numChildren <= this.#permits) return true;
    // A change usually frees a permit, so the read after one sets no watch.
    for (let watches = true; ; watches = !watches) {
      const wakeup = new Signal();
      const { watch, remove } = watchFor(this.#zk, parent, wakeup);
      try {
        const place = (await this.#places(watches ? watch : undefined)).get(nodeName(lease.path));
        if (place === undefined || place < this.#permits) return place !== undefined;
        if (watches) await wakeup.wait(signal);
      } finally {
        if (watches) remove();
      }
    }
  }

  /** How many nodes are ahead of each lease. That number only falls. As in Curator, a node of any name takes a permit. */
  async #places(watch?: () => void): Promise<Map<string, number>> {
    const { parent, prefixes } = this.#leases;
    const names = await orNone(retry(() => this.#zk.getChildren(parent, { watch })));
    const listed = contendersOf(names, prefixes);
    const others = names.length - listed.length;
    const leases = await byCreation(this.#zk, parent, listed);
    return new Map(leases.map(({ name }, index) => [name, others + index]));
  }
}
