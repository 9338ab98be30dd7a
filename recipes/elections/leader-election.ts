import type { ZooKeeper } from "../../core/client/index.ts";
import { candidatesAt, firstCandidate, nextFirstCandidate } from "./candidates.ts";
import type { FirstCandidate, Leader } from "./candidates.ts";
import { acquire } from "../locks/lock.ts";
import type { Lock } from "../locks/lock.ts";
import { revokeAfterFailure } from "../locks/run-with.ts";
import type { AcquireOptions } from "../base/require.ts";
import { removeOwnNode } from "../contention/own-node.ts";
import type { NodeOptions } from "../contention/own-node.ts";
import {
  callbackOf,
  lenientSignalOf,
  requireFunction,
  signalOf,
  warnIfCannotCreate,
  warnOfBadAcl,
} from "../base/require.ts";
import { acrossSessions, requireSessions } from "../sessions/sessions.ts";
import type { Sessions } from "../sessions/sessions.ts";
import { requirePath } from "../../core/client/paths.ts";
import { bytesOf } from "../../core/client/operations.ts";
import { policyOf } from "../sessions/error-policy.ts";
import { requireOptionNames } from "../../core/client/errors.ts";
import { unlessAborted } from "../base/waiting.ts";
import { onOutage } from "../sessions/outages.ts";

/** Options of a {@link LeaderElection}. */
export interface CandidateOptions extends Pick<NodeOptions, "acl"> {
  /** Identifies this candidate in `candidates()`. A number stands for its text. Default: empty. */
  readonly id?: string | undefined;
  /**
   * Receives the errors of a candidate, which then tries again every second. But if `run` or `elected` is waiting, a
   * server's refusal such as `NOAUTH` also rejects that call, and ends the candidacy. It also receives a `CONNECTIONLOSS`
   * with the causes each time that no server could be reached.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** Reports an error, and returns whether to try again. */
type Report = (error: unknown) => boolean;

export const CANDIDATE_OPTIONS: Readonly<Record<keyof CandidateOptions, true>> = { id: true, acl: true, onError: true };

/**
 * Runs a task in one process at a time. Compatible with Curator's LeaderSelector.
 *
 * Two leaders never have `term.held` true at once, and tokens increase from term to term, under the assumptions of
 * {@link Mutex}. A leader is elected whenever a candidate can reach a quorum. A candidate rejoins in each new session.
 * A partitioned or paused leader has its signal aborted and is fenced by its token. A term starts only on a quorum's
 * confirmation.
 *
 * After you abort `run`, this object's `candidates()` no longer lists its own candidate.
 */
export class LeaderElection {
  readonly #sessions: Sessions;
  readonly #path: string;
  readonly #prefix: string;
  readonly #node: NodeOptions;
  readonly #onError: CandidateOptions["onError"];
  /** Resolves when the nodes of all aborted runs are deleted. */
  #withdrawn: Promise<void> = Promise.resolve();

  /** `path` is the parent of the candidates' nodes. With `prefix` "latch-" it joins a {@link LeaderLatch} election. */
  constructor(sessions: Sessions, path: string, options: CandidateOptions = {}, prefix: "lock-" | "latch-" = "lock-") {
    requireSessions(sessions);
    requireOptionNames("LeaderElection", options, CANDIDATE_OPTIONS);
    requirePath(path);
    const { id, acl } = options;
    const data = typeof id === "number" || typeof id === "bigint" ? String(id) : (id ?? "");
    warnIfCannotCreate("A candidate with this id", () => bytesOf(data));
    warnOfBadAcl("A candidate", acl, path);
    this.#onError = callbackOf("LeaderElection", options, "onError");
    this.#sessions = sessions;
    this.#path = path;
    this.#prefix = prefix;
    this.#node = { data, acl };
  }

  /**
   * Calls `lead` when elected, then resigns and resolves with its result. `lead` may release the term early. If
   * leadership is lost, `term.signal` aborts, the outcome of `lead` is discarded, and it is called again in the next
   * term. Otherwise, if `lead` throws, `term.signal` aborts and this rejects with that error. It rejects with the signal's
   * reason on an abort before the election.
   */
  async run<T>(lead: (term: Lock) => T | Promise<T>, options?: AcquireOptions): Promise<T> {
    const signal = signalOf("LeaderElection.run", options);
    requireFunction("LeaderElection.run", lead);
    return await this.campaign(lead, signal, this.#reportToCaller);
  }

  /** @internal As `run`. `report` receives each error but those of `lead`. */
  async campaign<T>(lead: (term: Lock) => T | Promise<T>, signal: AbortSignal | undefined, report: Report): Promise<T> {
    const unsubscribe = onOutage(this.#sessions, this.#onError);
    try {
      for (;;) {
        const term = await this.#acquireTerm(signal, report);
        try {
          const result = await lead(term);
          if (!isLost(term)) return result;
        } catch (error) {
          if (isLost(term)) continue;
          revokeAfterFailure(term);
          throw error;
        } finally {
          await this.#resign(term, signal, report);
        }
      }
    } finally {
      unsubscribe();
    }
  }

  /** The candidates' ids in election order. The first leads or is about to. */
  async candidates(options?: AcquireOptions): Promise<string[]> {
    const signal = lenientSignalOf("candidates", options);
    return await acrossSessions(this.#sessions, signal, (zk) => {
      const listing = this.#withdrawn.then(() => candidatesAt(zk, this.#path, this.#prefix));
      return unlessAborted(listing, signal);
    });
  }

  /**
   * Yields the candidate that leads or is about to, or undefined if there is none: at once, and then after each change.
   * It does not join the election. It also follows a path whose candidates are latches.
   *
   * It continues across sessions, and ends when `Sessions` is closed. It may skip leaders, and learns nothing while it has
   * no connection. A leader that has died is first until its session expires. It rejects with the signal's reason, and
   * handles errors as `run` does.
   */
  async *watchLeader(options?: AcquireOptions): AsyncGenerator<Leader | undefined, void> {
    const signal = signalOf("watchLeader", options);
    const queue = { parent: this.#path, prefixes: [...new Set([this.#prefix, "latch-"])] };
    try {
      let first = await this.#follow(signal, (zk) => firstCandidate(zk, queue));
      for (;;) {
        yield first && { id: first.id, token: first.token };
        first = await this.#follow(signal, (zk) => nextFirstCandidate(zk, queue, first, signal));
      }
    } catch (error) {
      if (signal?.aborted === true || !this.#sessions.closed) throw error;
    }
  }

  async #follow(
    signal: AbortSignal | undefined,
    read: (zk: ZooKeeper) => Promise<FirstCandidate | undefined>,
  ): Promise<FirstCandidate | undefined> {
    const unsubscribe = onOutage(this.#sessions, this.#onError);
    try {
      return await this.#retrying(signal, this.#reportToCaller, () =>
        acrossSessions(this.#sessions, signal, (zk) => unlessAborted(read(zk), signal)),
      );
    } finally {
      unsubscribe();
    }
  }

  readonly #reportToCaller: Report = (error) =>
    policyOf(this.#sessions).report(error, { onError: this.#onError }, true);

  #acquireTerm(signal: AbortSignal | undefined, report: Report): Promise<Lock> {
    const onWithdraw = (gone: Promise<void>): void => void (this.#withdrawn = this.#withdrawn.then(() => gone));
    const waitQueue = {
      parent: this.#path,
      prefix: this.#prefix,
      prefixes: [this.#prefix],
      onWithdraw,
      grants: "term",
    } as const;
    return this.#retrying(signal, report, () =>
      acrossSessions(this.#sessions, signal, (zk) => acquire(zk, waitQueue, this.#node, { signal })),
    );
  }

  /** `release` tries only once, and a node that is left blocks every later term. */
  #resign(term: Lock, signal: AbortSignal | undefined, report: Report): Promise<void> {
    let attempts = 0;
    return this.#retrying(signal, report, () =>
      attempts++ === 0 ? term.release() : acrossSessions(this.#sessions, signal, (zk) => removeOwnNode(zk, term.path)),
    );
  }

  async #retrying<T>(signal: AbortSignal | undefined, report: Report, attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (signal?.aborted === true || this.#sessions.closed || !report(error)) throw error;
      }
      await policyOf(this.#sessions).pause(signal);
    }
  }
}

/** A released term is not lost. Read `held` first: reading it can detect the loss and abort the signal. */
function isLost(term: Lock): boolean {
  return !term.held && term.signal.aborted;
}
