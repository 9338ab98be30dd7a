/**
 * The answers that a deposed leader would get wrong: to a sync, and that a session has ended. Each waits until all
 * earlier proposals are committed, and until it is _confirmed_: every voter of a quorum has followed this leader at
 * some time after the client sent the request. (Java confirms nothing: ZOOKEEPER-1675.) Each of these confirms it:
 *
 * - The leader and the follower that forwarded the request are a quorum. That proves nothing about another server's
 *   requests, which may have been sent while this one was in flight.
 * - A quorum answers a round of pings that began after the request arrived.
 * - A quorum acknowledges a proposal that was made after the request arrived.
 *
 * sim/spec/confirmation.ts has the argument. Barriers are passed in the order of their arrival, because SYNC has no id.
 */
import type { Context } from "../../actor.ts";
import { Deque } from "../../base/deque.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import type { InFlight, Request } from "../../pipeline/request.ts";
import { PacketType } from "../../protocol/quorum-packets.ts";
import type { Audit } from "../../verify.ts";
import type { RoleHost } from "../role.ts";
import type { LearnerLink } from "./learner-link.ts";
import type { LearnerTable } from "./learner-table.ts";
import { PingRounds } from "./ping-rounds.ts";

/** `link` is the learner that has forwarded the request. A client of the leader itself has none. */
export type WaitingRequest =
  | { readonly kind: "sync"; readonly link: undefined; readonly request: Request }
  | { readonly kind: "sync"; readonly link: LearnerLink }
  | {
      readonly kind: "revalidation";
      readonly link: LearnerLink | undefined;
      readonly session: SessionId;
      /** The last proposal is the move of this session, so its commit confirms the answer. */
      readonly isLogged: boolean;
      readonly answer: (cx: Context) => void;
    };

interface Barrier {
  readonly waiting: WaitingRequest;
  /** The last proposal before the request. */
  readonly after: Zxid;
  /** The first round of pings that confirms it, or {@link NO_ROUND}. */
  readonly round: number;
}

interface Progress {
  readonly lastProposed: Zxid;
  readonly lastCommitted: Zxid;
}

const NO_ROUND = 0;

export class Barriers {
  readonly rounds: PingRounds;
  readonly #host: RoleHost;
  readonly #table: LearnerTable;
  readonly #progress: Progress;
  readonly #queue = new Deque<Barrier>();
  /** The newest barrier that was not confirmed on arrival. What confirms it also confirms all before it. */
  #lastWithRound: Barrier | undefined;
  #pendingSyncs = 0;

  constructor(host: RoleHost, table: LearnerTable, progress: Progress) {
    this.rounds = new PingRounds(host.view, table);
    this.#host = host;
    this.#table = table;
    this.#progress = progress;
  }

  get pendingSyncs(): number {
    return this.#pendingSyncs;
  }

  /** The request may be answered before this returns. */
  add(cx: Context, waiting: WaitingRequest): void {
    const round = this.#needsNoRound(waiting) ? NO_ROUND : this.rounds.next;
    const barrier = { waiting, after: this.#progress.lastProposed, round };
    if (this.#queue.length === 0 && this.#isDue(barrier)) return this.#answer(cx, waiting);
    this.#queue.push(barrier);
    this.#count(waiting, 1);
    if (round !== NO_ROUND) this.#lastWithRound = barrier;
  }

  #needsNoRound(waiting: WaitingRequest): boolean {
    const { kind, link } = waiting;
    const { view, myId, state } = this.#host;
    if (kind === "revalidation" && waiting.isLogged) return true;
    if (kind === "sync" && state.bugs.syncNotConfirmed) return true;
    // A server that does not know of its vote yet may follow an earlier epoch than it has accepted.
    const counts = link !== undefined && !link.observer && link.acknowledged >= view.lastSeen.version;
    return view.containsQuorum(counts ? [myId, link.id] : [myId]);
  }

  /** A quorum has `zxid`. Call it before the txn is applied, because it may be a later write of a sync's own client. */
  beforeApply(cx: Context, zxid: Zxid): void {
    for (let first = this.#queue.peek(); first !== undefined && first.after < zxid; first = this.#queue.peek())
      this.#pass(cx, first);
  }

  /** Returns whether a request was answered. */
  answerDue(cx: Context): boolean {
    const oldest = this.#queue.peek();
    for (let first = oldest; first !== undefined && this.#isDue(first); first = this.#queue.peek())
      this.#pass(cx, first);
    return this.#queue.peek() !== oldest;
  }

  /** Call it at the end of an event, so that the event's requests share a round. Returns whether one was answered. */
  confirm(cx: Context): boolean {
    if (this.#needsRound) this.rounds.begin(cx);
    return this.answerDue(cx);
  }

  get #needsRound(): boolean {
    return (this.#lastWithRound?.round ?? NO_ROUND) > this.rounds.completed && !this.rounds.isOpen;
  }

  #isDue({ after, round }: Barrier): boolean {
    return after <= this.#progress.lastCommitted && round <= this.rounds.completed;
  }

  #pass(cx: Context, first: Barrier): void {
    this.#queue.shift();
    this.#count(first.waiting, -1);
    if (first === this.#lastWithRound) this.#lastWithRound = undefined;
    this.#answer(cx, first.waiting);
  }

  #count({ kind, link }: WaitingRequest, by: number): void {
    if (kind === "sync") this.#pendingSyncs += by;
    else if (link !== undefined) link.waitingRevalidations += by;
  }

  #answer(cx: Context, waiting: WaitingRequest): void {
    // A learner that has disconnected needs no answer, because it closes the connection or asks the next leader.
    if (waiting.link?.isLive === false) return;
    if (waiting.kind === "revalidation") waiting.answer(cx);
    else if (waiting.link === undefined) this.#host.answerSync(cx, waiting.request);
    // SYNC follows the COMMITs on one connection, so the learner applies them first.
    else this.#table.sendPacket(cx, waiting.link, PacketType.sync, ZXID_ZERO);
  }

  verify(audit: Audit, connected: readonly number[], { requests, revalidations }: InFlight): void {
    const { lastCommitted, lastProposed } = this.#progress;
    const barriers = this.#queue.toArray();
    this.rounds.verify(audit, connected);
    audit.holds(barriers[0] === undefined || !this.#isDue(barriers[0]), "a request is answered when it is due");
    audit.holds(!this.#needsRound, "a request that is not confirmed waits for an open round of pings");
    audit.holds(
      this.#lastWithRound === barriers.findLast(({ round }) => round !== NO_ROUND),
      "the leader knows the last request that needs a round of pings",
    );
    const syncs = barriers.filter(({ waiting }) => waiting.kind === "sync");
    audit.equal("the number of pending syncs", this.#pendingSyncs, syncs.length);
    for (const link of this.#table.links) {
      const own = barriers.filter(({ waiting }) => waiting.kind === "revalidation" && waiting.link === link);
      audit.equal("the number of a learner's waiting revalidations", link.waitingRevalidations, own.length);
    }
    for (const { after, waiting } of barriers) {
      audit.holds(after >= lastCommitted && after <= lastProposed, "no later write overtakes a waiting request");
      if (waiting.link !== undefined) continue;
      if (waiting.kind === "sync") requests.push(waiting.request);
      else revalidations.push(waiting.session);
    }
  }
}
