import { CANDIDATE_OPTIONS, LeaderElection } from "./leader-election.ts";
import type { CandidateOptions } from "./leader-election.ts";
import type { Leader } from "./candidates.ts";
import type { Lock } from "../locks/lock.ts";
import { LostError } from "../locks/session-lease.ts";
import type { AcquireOptions } from "../base/require.ts";
import { callbackOf, signalOf } from "../base/require.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { Signal, unlessAborted } from "../base/waiting.ts";
import { callSafely, exceptAbort, policyOf } from "../sessions/error-policy.ts";
import type { PolicyOptions } from "../sessions/error-policy.ts";
import { closingSignalOf } from "../../core/client/aborting.ts";
import { requireOptionNames } from "../../core/client/errors.ts";

/** Options of a {@link LeaderLatch}. */
export interface LatchOptions extends CandidateOptions {
  /**
   * Called with each term as it begins; `term.signal` aborts if leadership is lost or the latch is closed. If it throws
   * or rejects, `onError` receives the error and the term goes on. To resign, call `term.release()`. A rejection that the
   * abort of `term.signal` has caused is no error.
   */
  readonly onElected?: ((term: Lock) => unknown) | undefined;
}

/** Milliseconds between losing a term and releasing it, so that code that polls `leads` can notice. */
const RELEASE_DELAY = 100;

/**
 * A candidate that stays in the election until it is closed, with the guarantees of {@link LeaderElection}. After a
 * term is lost or released, it rejoins at the back of the queue. Compatible with Curator's LeaderLatch.
 *
 * After you close a latch, its `candidates()` no longer lists its own candidate.
 */
export class LeaderLatch implements AsyncDisposable {
  readonly #election: LeaderElection;
  /** Aborts, with the reason, when there will be no more terms. */
  readonly #closing: AbortController = new AbortController();
  readonly #running: Promise<void>;
  /** Notified when a term begins, and when there will be no more. */
  #elected: Signal = new Signal();
  #term: Lock | undefined;

  /** Joins at once. Without `onError`, an error ends the latch, and rejects a pending `elected` or is an unhandled rejection. */
  constructor(sessions: Sessions, path: string, options: LatchOptions = {}) {
    requireOptionNames("LeaderLatch", options, { ...CANDIDATE_OPTIONS, onElected: true });
    const { id, acl } = options;
    const onError = callbackOf("LeaderLatch", options, "onError");
    this.#election = new LeaderElection(sessions, path, { id, acl, onError }, "latch-");
    this.#running = this.#run(sessions, callbackOf("LeaderLatch", options, "onElected"), { onError, acl });
  }

  /** Whether this process leads at this instant. */
  get leads(): boolean {
    return this.#term?.held === true;
  }

  /** Resolves with the term once this process leads. Rejects with the signal's reason, and when the latch is closed. */
  async elected(options?: AcquireOptions): Promise<Lock> {
    const signal = signalOf("LeaderLatch.elected", options);
    while (!this.leads) {
      this.#closing.signal.throwIfAborted();
      await this.#elected.wait(signal);
    }
    return this.#term!;
  }

  /** The candidates' ids in election order. The first leads or is about to. */
  candidates(options?: AcquireOptions): Promise<string[]> {
    return this.#election.candidates(options);
  }

  /** As {@link LeaderElection.watchLeader}, among the latches on this path. It goes on after this latch is closed. */
  watchLeader(options?: AcquireOptions): AsyncGenerator<Leader | undefined, void> {
    return this.#election.watchLeader(options);
  }

  /**
   * Leaves the election. A current term's signal aborts at once, and this resolves when the term is released. It does
   * not wait for `onElected`, so stop work that must end before the next term first.
   */
  async close(options?: AcquireOptions): Promise<void> {
    this.#closing.abort(new Error("the latch is closed"));
    this.#term?.revoke(new LostError(this.#term.path, "its latch is closed"));
    await unlessAborted(this.#running, closingSignalOf("LeaderLatch.close", options));
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(sessions: Sessions, onElected: LatchOptions["onElected"], { onError, acl }: PolicyOptions): Promise<void> {
    const { signal } = this.#closing;
    const lead = async (term: Lock): Promise<void> => {
      if (signal.aborted) return;
      this.#term = term;
      this.#elected.notify();
      this.#elected = new Signal();
      // Without a handler, a throw ends the latch.
      const notify = (): unknown => exceptAbort(term.signal, () => onElected?.(term));
      if (onError === undefined) notify();
      else callSafely(onError, notify);
      await term.ended({ signal }).catch(() => {});
      if (term.signal.aborted && !signal.aborted) await new Promise((resolve) => setTimeout(resolve, RELEASE_DELAY));
    };
    let hasEnded = false;
    const report = (error: unknown): boolean => {
      hasEnded = !policyOf(sessions).report(error, { onError, acl }, this.#elected.awaited);
      return !hasEnded;
    };
    try {
      while (!signal.aborted) await this.#election.campaign(lead, signal, report);
    } catch (error) {
      const isReported = hasEnded || signal.aborted || sessions.closed || this.#elected.awaited;
      this.#closing.abort(error);
      if (!isReported) throw error;
    } finally {
      this.#elected.notify();
    }
  }
}
