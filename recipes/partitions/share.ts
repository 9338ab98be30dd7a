/** Runs the application's work on the items that a member of a `Partitioner` has been given. */
import { warnOnce } from "../../core/client/options.ts";
import { ABORTS, unlessAborted } from "../base/waiting.ts";
import type { Lock } from "../locks/lock.ts";
import { revokeAfterFailure } from "../locks/run-with.ts";
import { callSafely, exceptAbort, giveNotice, policyOf } from "../sessions/error-policy.ts";
import type { ErrorHandler } from "../sessions/error-policy.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { itemOf, itemPath } from "./layout.ts";
import type { SessionLocks } from "./session-locks.ts";

/** The right to work on one item of a {@link Partitioner}. */
export interface Claim {
  /**
   * Aborts when the work must stop: when the item is to move, on `close`, or with a {@link LostError} when the item's lock
   * is lost or the work has failed.
   */
  readonly signal: AbortSignal;
  /** False once the work must stop. Unlike `signal`, it is right immediately after a pause of the process. */
  readonly held: boolean;
  /** A fencing token, greater than that of every earlier claim on this item. */
  readonly token: number;
  /**
   * The node of the item's lock. A transaction with `check(claim.path)` fails once another task has the item. It still
   * succeeds after the signal of a move or of `close`, so the work can save its progress.
   */
  readonly path: string;
}

export type Work = (item: string, claim: Claim) => unknown;

/** Milliseconds from an abort until the application is told that its work has not ended. */
const OVERDUE = 10_000;

/**
 * By the item's path: resolves when all tasks that were started for it have ended. Its lock does not keep the tasks of one
 * process apart, because a task can outlast its session.
 */
const EARLIER_TASKS: WeakMap<Sessions, Map<string, Promise<unknown>>> = new WeakMap();

export class Share {
  readonly #sessions: Sessions;
  readonly #path: string;
  readonly #work: Work;
  readonly #onError: ErrorHandler | undefined;
  /** By the item's name. Each aborts when its item leaves the share. */
  readonly #assigned: Map<string, AbortController> = new Map();
  readonly #locks: Map<string, Lock> = new Map();
  readonly #tasks: Set<Promise<void>> = new Set();
  readonly #earlierTasks: Map<string, Promise<unknown>>;

  constructor(sessions: Sessions, path: string, work: Work, onError: ErrorHandler | undefined) {
    this.#sessions = sessions;
    this.#path = path;
    this.#work = work;
    this.#onError = onError;
    this.#earlierTasks = EARLIER_TASKS.get(sessions) ?? new Map();
    EARLIER_TASKS.set(sessions, this.#earlierTasks);
  }

  get owned(): string[] {
    return [...this.#locks].flatMap(([item, lock]) => (lock.held ? [item] : []));
  }

  /** Starts the tasks of new items, and tells those of the other items to stop. */
  assign(names: readonly string[], locks: SessionLocks): void {
    this.#keepOnly(new Set(names), () => new Error("the item is no longer in this member's share"));
    for (const name of names) if (!this.#assigned.has(name)) this.#start(name, locks);
  }

  /** Tells all tasks to stop. */
  clear(reason: unknown): void {
    this.#keepOnly(new Set(), () => reason);
  }

  /** Resolves when the tasks that have been started have ended, and their locks are released. */
  async ended(): Promise<void> {
    await Promise.all(this.#tasks);
  }

  #keepOnly(names: ReadonlySet<string>, reasonOf: () => unknown): void {
    let reason: unknown;
    for (const [name, assignment] of this.#assigned) {
      if (names.has(name)) continue;
      this.#assigned.delete(name);
      assignment.abort((reason ??= reasonOf()));
    }
  }

  #start(name: string, locks: SessionLocks): void {
    const item = itemOf(name);
    if (item === undefined) return;
    const assignment = new AbortController();
    const { signal } = assignment;
    this.#assigned.set(name, assignment);
    const parent = itemPath(this.#path, name);
    const earlierTasks = this.#earlierTasks;
    const earlier = earlierTasks.get(parent) ?? Promise.resolve();
    const task = unlessAborted(earlier, signal).then(
      () => locks.keep({ parent }, signal, (lock) => this.#workOn(item, lock, signal)),
      () => {},
    );
    const all = earlier.then(() => task);
    this.#tasks.add(task);
    earlierTasks.set(parent, all);
    void task.then(() => this.#tasks.delete(task));
    void all.then(() => earlierTasks.get(parent) === all && earlierTasks.delete(parent));
  }

  async #workOn(item: string, lock: Lock, assignment: AbortSignal): Promise<void> {
    this.#locks.set(item, lock);
    try {
      await this.#call(item, lock);
      await lock.ended();
    } catch (error) {
      revokeAfterFailure(lock);
      callSafely(this.#onError, () => Promise.reject(error as Error));
      await policyOf(this.#sessions).pause(assignment);
    } finally {
      this.#locks.delete(item);
    }
  }

  async #call(item: string, lock: Lock): Promise<void> {
    const { signal, token, path } = lock;
    const claim: Claim = {
      signal,
      token,
      path,
      get held() {
        return lock.held;
      },
    };
    let overdue: ReturnType<typeof setTimeout> | undefined;
    const unsubscribe = ABORTS.on(signal, () => {
      overdue = setTimeout(() => this.#reportOverdue(item), OVERDUE);
      // In some runtimes a timer is a number.
      overdue.unref?.();
    });
    try {
      await exceptAbort(signal, () => this.#work(item, claim));
    } finally {
      unsubscribe();
      clearTimeout(overdue);
    }
  }

  #reportOverdue(item: string): void {
    const message =
      `The work on the item ${JSON.stringify(item)} of ${this.#path} has not ended ${OVERDUE / 1000} s after its signal ` +
      "aborted. The item may stay without an owner until that work ends.";
    if (this.#onError === undefined) warnOnce(message, `overdue work in ${this.#path}`);
    else giveNotice(this.#onError, new Error(message));
  }
}
