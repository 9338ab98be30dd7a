/** The locks of a `Partitioner` in one session: each is taken again after a loss or an error, and always released. */
import type { Acl, ZooKeeper } from "../../core/client/index.ts";
import { isSessionOver } from "../base/retry.ts";
import { Slots } from "../base/slots.ts";
import { ABORTS } from "../base/waiting.ts";
import { removeOwnNode } from "../contention/own-node.ts";
import { untilTurn } from "../contention/wait-queue.ts";
import { contend } from "../locks/lock.ts";
import type { Lock, LockQueue } from "../locks/lock.ts";
import { MUTEX_NAMES } from "../locks/mutex.ts";

/** Locks that are being created or deleted at once. The heartbeat of those that are held waits behind their requests. */
const WRITES_MAX = 64;
const WRITES: WeakMap<ZooKeeper, Slots> = new WeakMap();

/** Reports the error of a request. Resolves when it is time to try again, or with false if the recipe has ended. */
export type Recover = (error: unknown, signal?: AbortSignal) => Promise<boolean>;

export class SessionLocks {
  readonly #zk: ZooKeeper;
  readonly #acl: readonly Acl[] | undefined;
  readonly #recover: Recover;
  readonly #writes: Slots;

  constructor(zk: ZooKeeper, acl: readonly Acl[] | undefined, recover: Recover) {
    this.#zk = zk;
    this.#acl = acl;
    this.#recover = recover;
    this.#writes = WRITES.get(zk) ?? new Slots(WRITES_MAX);
    WRITES.set(zk, this.#writes);
  }

  /**
   * Calls `use` each time that it holds the mutex at `parent`, until `signal` aborts or the session ends. The abort
   * revokes the lock, which is released only when `use` has settled. Resolves when no node is left.
   */
  async keep(
    { parent, grants }: Pick<LockQueue, "parent" | "grants">,
    signal: AbortSignal,
    use: (lock: Lock) => Promise<void>,
  ): Promise<void> {
    let withdrawn: Promise<void> | undefined;
    const queue: LockQueue = { parent, grants, ...MUTEX_NAMES, onWithdraw: (gone) => void (withdrawn = gone) };
    while (!signal.aborted && !this.#zk.over) {
      try {
        await this.#holdOnce(queue, signal, use);
      } catch (error) {
        await withdrawn;
        if (signal.aborted || isSessionOver(error) || !(await this.#recover(error, signal))) return;
      }
    }
  }

  /** Deletes a node of this session. One that is left would block an item, so a refusal is reported and retried. */
  async remove(path: string, first: () => Promise<void> = () => removeOwnNode(this.#zk, path)): Promise<void> {
    for (let attempt = first; ; attempt = () => removeOwnNode(this.#zk, path)) {
      await this.#writes.enter(undefined);
      try {
        return await attempt().finally(() => this.#writes.leave());
      } catch (error) {
        if (!(await this.#recover(error))) return;
      }
    }
  }

  async #holdOnce(queue: LockQueue, signal: AbortSignal, use: (lock: Lock) => Promise<void>): Promise<void> {
    const lock = await this.#acquire(queue, signal);
    if (lock === undefined) return;
    const unsubscribe = ABORTS.on(signal, () => lock.revoke(signal.reason));
    try {
      if (!signal.aborted && lock.held) await use(lock);
    } finally {
      unsubscribe();
      await this.remove(lock.path, () => lock.release());
    }
  }

  /** Undefined if the node was deleted meanwhile. A lock that waits for its turn takes no slot, or it could block others. */
  async #acquire(queue: LockQueue, signal: AbortSignal): Promise<Lock | undefined> {
    await this.#writes.enter(signal);
    let hasSlot = true;
    const leave = (): void => {
      if (hasSlot) this.#writes.leave();
      hasSlot = false;
    };
    try {
      return await contend(this.#zk, queue, { acl: this.#acl }, signal, (own) => {
        leave();
        return untilTurn(this.#zk, queue, own, signal);
      });
    } finally {
      leave();
    }
  }
}
