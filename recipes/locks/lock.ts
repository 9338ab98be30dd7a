/** Acquiring and holding a lock: the part that all lock recipes share. */
import { closingSignalOf } from "../../core/client/aborting.ts";
import type { CreateMode, ZooKeeper } from "../../core/client/index.ts";
import { hasTurn, untilTurn } from "../contention/wait-queue.ts";
import type { WaitQueue } from "../contention/wait-queue.ts";
import { createOwnNode, removeOwnNode } from "../contention/own-node.ts";
import type { NodeOptions, OwnNode } from "../contention/own-node.ts";
import { currentOwner } from "../base/instants.ts";
import type { LockListener, NamedQueue } from "../../core/client/recipe-listener.ts";
import { signalOf } from "../base/require.ts";
import { PacedReads } from "../sessions/paced-reads.ts";
import { LostError, SessionLease } from "./session-lease.ts";
import { Signal, unlessAborted } from "../base/waiting.ts";
import type { AcquireOptions } from "../base/require.ts";

/**
 * A held lock. Release it in a `finally` or with `await using`, even after it is lost: while its session lives, its
 * node blocks every contender, including this holder's next `acquire`.
 */
export class Lock implements AsyncDisposable {
  /**
   * The lock's node. The name is never reused, so a transaction that includes `check(lock.path)` fails once another
   * holder has the lock.
   */
  readonly path: string;
  /**
   * A fencing token, greater than that of every earlier holder. A holder can pause between reading `held` and acting,
   * so a resource outside ZooKeeper should refuse tokens below the greatest that it has seen.
   */
  readonly token: number;
  readonly #lease: SessionLease;
  readonly #zk: ZooKeeper;
  readonly #lost: AbortController = new AbortController();
  readonly #ended: Signal = new Signal();
  readonly #note: LockListener | undefined;
  #released: Promise<void> | undefined;

  private constructor(zk: ZooKeeper, node: OwnNode, note: LockListener | undefined) {
    this.path = node.path;
    this.token = node.czxid;
    this.#zk = zk;
    this.#note = note;
    this.#lease = SessionLease.of(zk);
  }

  /** @internal Starts to hold `node`. Undefined if it is already deleted. */
  static async holding(zk: ZooKeeper, node: OwnNode, note?: LockListener): Promise<Lock | undefined> {
    const lock = new Lock(zk, node, note);
    const lost = (why: string): void => {
      note?.("loses", why);
      lock.#lost.abort(new LostError(node.path, why));
      lock.#ended.notify();
    };
    if (!(await lock.#lease.hold(node.path, node.sentAt, lost))) return undefined;
    note?.("acquires", node.path);
    return lock;
  }

  /**
   * Aborts with a {@link LostError} however the lock ends, except by `release`, and before another client can acquire
   * it. If another client deletes the node, it aborts soon afterwards. `run` calls `release` when its function returns.
   * If that function throws, the signal aborts first, because other tasks that it has started may still be working.
   */
  get signal(): AbortSignal {
    return this.#lost.signal;
  }

  /** Neither released nor lost. */
  get held(): boolean {
    return this.#released === undefined && this.#lease.isHeld(this.path);
  }

  /** Resolves when the lock is released or lost. Rejects with the signal's reason. */
  async ended(options?: AcquireOptions): Promise<void> {
    await this.#ended.wait(signalOf("Lock.ended", options));
  }

  /** @internal Tells the holder to stop, when a recipe ends the lock. The node stays until `release`. */
  revoke(reason: unknown): void {
    if (!this.held) return;
    this.#lease.drop(this.path);
    this.#lost.abort(reason);
    this.#ended.notify();
  }

  /**
   * Deletes the lock's node, retrying across connection loss. Resolves when the node or the session is gone, which can
   * take a session timeout. It is safe to call twice, or not to await. An abort ends only the wait.
   */
  release(options?: AcquireOptions): Promise<void> {
    if (this.#released === undefined) {
      this.#note?.("releases");
      this.#lease.drop(this.path);
      this.#ended.notify();
      this.#released = removeOwnNode(this.#zk, this.path);
      // Callers need not await the release.
      this.#released.catch(() => {});
    }
    return unlessAborted(this.#released, closingSignalOf("Lock.release", options));
  }

  /** Calls `release`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** A lock's wait queue, and how this contender joins it. */
export interface LockQueue extends WaitQueue, Pick<NamedQueue, "grants"> {
  /** The name prefix of this contender's node. */
  readonly prefix: string;
  /** The mode of missing parents. Default: `container`. */
  readonly parentMode?: CreateMode | undefined;
  /** Called when an attempt rejects. `gone` resolves once its node is deleted. */
  readonly onWithdraw?: ((gone: Promise<void>) => void) | undefined;
}

export async function acquire(
  zk: ZooKeeper,
  queue: LockQueue,
  node: NodeOptions,
  options?: AcquireOptions,
): Promise<Lock> {
  const signal = signalOf("A lock's acquire", options);
  for (;;) {
    const lock = await contend(zk, queue, node, signal, (own) => untilTurn(zk, queue, own, signal));
    if (lock !== undefined) return lock;
  }
}

/** Undefined if the lock is taken. */
export function tryAcquire(
  zk: ZooKeeper,
  queue: LockQueue,
  node: NodeOptions,
  signal: AbortSignal | undefined,
): Promise<Lock | undefined> {
  return contend(zk, queue, node, signal, (own) => hasTurn(zk, queue, own.path));
}

/** Creates a node, and holds it if it `getsTurn`. Otherwise, and after an abort, the node is deleted. */
export function contend(
  zk: ZooKeeper,
  queue: LockQueue,
  node: NodeOptions,
  signal: AbortSignal | undefined,
  getsTurn: (own: OwnNode) => Promise<boolean>,
): Promise<Lock | undefined> {
  const { parent, prefix, parentMode, onWithdraw } = queue;
  PacedReads.start(zk);
  const note = currentOwner()?.recorder?.onContend(zk.chroot, queue);
  let removed: Promise<void> | undefined;
  const attempt = async (): Promise<Lock | undefined> => {
    const own = await createOwnNode(zk, parent, prefix, node, signal, parentMode);
    try {
      signal?.throwIfAborted();
      const lock = (await getsTurn(own)) ? await Lock.holding(zk, own, note) : undefined;
      if (lock !== undefined) return lock;
    } catch (error) {
      removed = removeOwnNode(zk, own.path).catch(() => {});
      throw error;
    }
    note?.("withdraws");
    await removeOwnNode(zk, own.path);
    return undefined;
  };
  const attempting = attempt();
  return unlessAborted(attempting, signal).catch((error: unknown) => {
    note?.("withdraws");
    const gone = attempting.then((lock) => lock?.release()).catch(() => removed);
    onWithdraw?.(gone);
    throw error;
  });
}
