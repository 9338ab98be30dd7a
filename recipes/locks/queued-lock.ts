import type { ZooKeeper } from "../../core/client/index.ts";
import { bytesOf } from "../../core/client/operations.ts";
import { requirePath } from "../../core/client/paths.ts";
import { childPath } from "../base/paths.ts";
import { acquire, tryAcquire } from "./lock.ts";
import type { LockQueue, Lock } from "./lock.ts";
import type { AcquireOptions } from "../base/require.ts";
import type { NodeOptions } from "../contention/own-node.ts";
import { requireClient, trySignalOf, warnIfCannotCreate, warnOfBadAcl } from "../base/require.ts";
import { runWith } from "./run-with.ts";

/** A fair lock whose contenders queue as sequential nodes: a {@link Mutex}, or one side of a {@link ReadWriteLock}. */
export class QueuedLock {
  readonly #zk: ZooKeeper;
  readonly #waitQueue: LockQueue;
  readonly #node: NodeOptions;

  constructor(zk: ZooKeeper, waitQueue: LockQueue, options: NodeOptions) {
    requireClient(zk);
    warnIfCannotCreate("A lock", () => {
      requirePath(childPath(waitQueue.parent, waitQueue.prefix));
      bytesOf(options?.data ?? null);
    });
    warnOfBadAcl("A lock", options?.acl, waitQueue.parent);
    this.#zk = zk;
    this.#waitQueue = waitQueue;
    this.#node = options;
  }

  /** Waits for the lock. Rejects with the signal's reason, or with `SESSIONEXPIRED` if the session ends first. */
  acquire(options?: AcquireOptions): Promise<Lock> {
    return acquire(this.#zk, this.#waitQueue, this.#node, options);
  }

  /** Acquires the lock if it is free, and otherwise resolves with undefined. `signal` ends the wait for a server. */
  async tryAcquire(options?: AcquireOptions): Promise<Lock | undefined> {
    return await tryAcquire(this.#zk, this.#waitQueue, this.#node, trySignalOf(options));
  }

  /**
   * Acquires the lock, calls `work`, and releases the lock even if `work` throws. Rejects as `acquire`, with what
   * `work` throws, or with a {@link LostError} if `work` returns after the lock was lost.
   */
  run<T>(work: (lock: Lock) => T | Promise<T>, options?: AcquireOptions): Promise<T> {
    return runWith(() => this.acquire(options), work);
  }
}
