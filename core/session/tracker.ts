/**
 * Tracks the sessions, their deadlines and their owners (Java: SessionTrackerImpl, LeaderSessionTracker,
 * LearnerSessionTracker). It only reports expired sessions: the caller submits their closeSession txns.
 *
 * A session is: created (on this server only, its txn in flight) → committed (included in snapshots) → closing
 * (requests are refused, its closeSession is in flight) → removed.
 *
 * A learner expires no global session, but reports touches to the leader ({@link SessionTracker.takeTouched}). Local
 * sessions are in {@link SessionTracker.local}, and expire on their own server.
 */
import type { Millis } from "../actor.ts";
import { Buckets } from "../base/buckets.ts";
import type { ServerId, SessionId } from "../base/ids.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import type { Prng } from "../base/prng.ts";
import { invariant } from "../invariant.ts";
import { Code } from "../protocol/codes.ts";
import { EndedSessions } from "./ended-sessions.ts";
import { LocalSessions } from "./local-sessions.ts";
import type { Session, TrackedSession } from "./session.ts";
import { newSession } from "./session.ts";
import type { Audit } from "../verify.ts";

export type { Session } from "./session.ts";

/** An owner of this value marks a node as container (Java: EphemeralType.CONTAINER_EPHEMERAL_OWNER). */
const CONTAINER_OWNER = -0x8000000000000000n;
/** With extended types 0xff in the top byte of an owner marks a TTL node (Java: EphemeralType.validateServerId). */
export const EXTENDED_SERVER_ID_MAX = 254;

/** The first id: the server's in the top byte, then 40 bits of `clock`, then a 16-bit counter from 0. */
export function firstSessionId(serverId: ServerId | number, clock: Millis): SessionId {
  const server = BigInt.asUintN(8, BigInt(serverId)) << 56n;
  const id = BigInt.asIntN(64, server | (BigInt.asUintN(40, BigInt(Math.floor(clock))) << 16n));
  return (id === CONTAINER_OWNER ? id + 1n : id) as SessionId;
}

/**
 * 40 random bits that a server adds to its clock for {@link firstSessionId}. The clock alone repeats if it is set back,
 * and these bits alone repeat if a caller passes a fixed seed.
 */
export function drawSessionIdOffset(prng: Prng): number {
  return prng.below(2 ** 8) * 2 ** 32 + prng.next();
}

/** A client's activity, as a learner reports it to its leader. */
export interface SessionTouch {
  readonly id: SessionId;
  /** The negotiated timeout. */
  readonly timeout: Millis;
}

const NO_TOUCHES: readonly SessionTouch[] = [];

/** The part of a DataTree that {@link SessionTracker.orphans} needs. */
export interface EphemeralOwners {
  sessionsWithEphemerals(): Iterable<bigint>;
}

export class SessionTracker {
  readonly local: LocalSessions;
  readonly ended: EndedSessions = new EndedSessions();
  readonly #serverId: bigint;
  readonly #tickTime: Millis;
  readonly #sessions = new KeyedMap<SessionId, TrackedSession>();
  #deadlines: Buckets<TrackedSession>;
  #nextId: SessionId;
  /** A learner keeps no deadlines, and collects touches for the leader. */
  #isLearner = false;
  #touched: TrackedSession[] = [];
  /** Numbers the batches of touches. A session with another `touchRound` is not in the current batch yet. */
  #round = 1;

  /** `seedFrom` must differ at every start of the same server, or ids could return: see {@link drawSessionIdOffset}. */
  constructor(tickTime: Millis, serverId: ServerId | number, seedFrom: Millis) {
    this.local = new LocalSessions(tickTime);
    this.#tickTime = tickTime;
    this.#serverId = BigInt.asUintN(8, BigInt(serverId));
    this.#deadlines = new Buckets(tickTime);
    this.#nextId = firstSessionId(serverId, seedFrom);
  }

  /**
   * Called when the server begins to lead or to follow. Uncommitted sessions are dropped, closing ones are live again,
   * and no session has an owner (the server that its client uses). On a leader every session gets its full timeout.
   */
  beginRole(role: "leader" | "learner", now: Millis): void {
    this.#isLearner = role === "learner";
    this.#deadlines = new Buckets(this.#tickTime);
    this.#forgetTouched();
    this.local.clear();
    this.ended.clear();
    for (const session of this.#sessions.values()) {
      // Marked as closing, for connections that still refer to it.
      if (!session.committed) {
        session.closing = true;
        this.#sessions.delete(session.id);
        continue;
      }
      session.owner = undefined;
      session.closing = false;
      this.#begin(session, now);
    }
  }

  /** Replaces all sessions by the committed ones of another history. */
  replaceAll(sessions: Iterable<readonly [id: SessionId, timeout: Millis]>, now: Millis): void {
    for (const session of this.#sessions.values()) session.closing = true;
    this.#sessions.clear();
    this.#deadlines = new Buckets(this.#tickTime);
    this.#forgetTouched();
    this.local.clear();
    for (const [id, timeout] of sessions) this.add(id, timeout, now);
  }

  /** A new session. Skips ids in use: a clock set back must not hand out one that was recovered. */
  create(timeout: Millis, now: Millis): SessionId {
    const id = this.#takeId();
    this.#track(id, timeout, now);
    return id;
  }

  createLocal(timeout: Millis, now: Millis): SessionId {
    const id = this.#takeId();
    this.local.add(id, timeout, now);
    return id;
  }

  /**
   * Makes a local session global, like one just created. It can no longer expire locally while its createSession is in
   * flight (ZOOKEEPER-3471). Returns its timeout, or undefined if there is no such local session.
   */
  upgrade(id: SessionId, now: Millis): Millis | undefined {
    const session = this.local.take(id);
    if (session === undefined) return undefined;
    session.local = false;
    this.#sessions.set(id, session);
    this.#begin(session, now);
    return session.timeout;
  }

  /**
   * Returns the session, and tracks it as uncommitted if it is unknown. A leader may revalidate a session before this
   * server has applied its createSession, or prepare one whose id a learner chose.
   */
  ensure(id: SessionId, timeout: Millis, now: Millis): Session {
    return this.#sessions.get(id) ?? this.#track(id, timeout, now);
  }

  /**
   * Marks the session as committed: its createSession was applied, or recovery found it. An unknown one gets a full
   * timeout from `now`; a known one keeps its deadline.
   */
  add(id: SessionId, timeout: Millis, now: Millis): void {
    const session = this.#sessions.get(id) ?? this.#track(id, timeout, now);
    session.timeout = timeout;
    session.committed = true;
  }

  /** Renews the session for its negotiated `timeout`, rounded up to ticks. False if it is unknown or closing. */
  touch(id: SessionId, timeout: Millis, now: Millis): boolean {
    const session = this.#sessions.get(id);
    return session !== undefined && this.#renew(session, timeout, now);
  }

  /** {@link touch} without the lookup. A session that was removed meanwhile counts as closing. */
  renew(session: Session, timeout: Millis, now: Millis): boolean {
    return this.#renew(session as TrackedSession, timeout, now);
  }

  /** A learner reports `id` as touched. Unknown sessions have ended meanwhile, and are ignored. */
  touchFromLearner(id: SessionId, timeout: Millis, now: Millis): void {
    this.touch(id, Math.max(0, timeout), now);
  }

  /**
   * A forwarded request renews its session. Java's leader waits for the learner's ping reply, so after a late ping it
   * may expire a session whose writes it has just committed.
   */
  heardThrough(learner: unknown, id: SessionId, now: Millis): void {
    const session = this.#sessions.get(id);
    if (session === undefined || session.owner !== learner) return;
    this.#renew(session, session.touchTimeout || session.timeout, now);
  }

  get hasTouched(): boolean {
    return this.#touched.length > 0;
  }

  /** The sessions touched since the last call, each once, with its latest timeout. */
  takeTouched(): readonly SessionTouch[] {
    const touched = this.#touched;
    if (touched.length === 0) return NO_TOUCHES;
    this.#forgetTouched();
    return touched.map(({ id, touchTimeout }) => ({ id, timeout: touchTimeout }));
  }

  /**
   * Resumes session `id` at `owner`, if it is alive. Requests through its previous owner now get SESSIONMOVED (Java:
   * LearnerHandler, REVALIDATE; ZooKeeperServer.reopenSession).
   */
  reopen(id: SessionId, timeout: Millis, owner: unknown, now: Millis): boolean {
    if (!this.touch(id, timeout, now)) return false;
    this.#sessions.get(id)!.moves++;
    return this.setOwner(id, owner);
  }

  get(id: SessionId): Session | undefined {
    return this.#sessions.get(id);
  }
  /** Whether requests of the session are to be served. */
  isLive(id: SessionId): boolean {
    return this.#sessions.get(id)?.closing === false;
  }
  /** Whether the session's id was given by this server, at any time. */
  isOfThisServer(id: SessionId): boolean {
    return BigInt.asUintN(8, id >> 56n) === this.#serverId;
  }
  /** Owners of ephemerals that are not known sessions. A leader submits a closeSession for each. */
  orphans(tree: EphemeralOwners): readonly SessionId[] {
    const owners = [...tree.sessionsWithEphemerals()] as SessionId[];
    return owners.filter((id) => !this.#sessions.has(id));
  }
  /** Whether its closeSession is on the way. False for an unknown one. */
  isClosing(id: SessionId): boolean {
    return this.#sessions.get(id)?.closing === true;
  }
  /** Its requests are refused from now on. The session and its deadline stay until {@link remove}. */
  setClosing(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.closing = true;
  }
  /** The closeSessions in flight were lost to a full disk, so those sessions live on with a full timeout. */
  reopenClosing(now: Millis): void {
    for (const session of this.#sessions.values()) {
      if (!session.closing) continue;
      session.closing = false;
      this.#begin(session, now);
    }
  }
  /** Its closeSession was applied, or its creation failed. */
  remove(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    session.closing = true;
    this.#deadlines.remove(session);
    this.#sessions.delete(id);
    this.ended.add(id);
  }

  /** The session moved to `owner`. Requests through its previous owner now get SESSIONMOVED. */
  setOwner(id: SessionId, owner: unknown): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined || session.closing) return false;
    session.owner = owner;
    return true;
  }
  /** Whether `owner` may act for the session. An unowned session goes to the first owner that asks. */
  checkOwner(
    id: SessionId,
    owner: unknown,
  ): typeof Code.OK | typeof Code.UNKNOWNSESSION | typeof Code.SESSIONEXPIRED | typeof Code.SESSIONMOVED {
    const session = this.#sessions.get(id);
    if (session === undefined) return Code.UNKNOWNSESSION;
    if (session.closing) return Code.SESSIONEXPIRED;
    session.owner ??= owner;
    return session.owner === owner ? Code.OK : Code.SESSIONMOVED;
  }

  /** When {@link takeExpired} will next have something; Infinity when never. */
  earliest(): Millis {
    return this.#deadlines.earliest();
  }
  /** The expired sessions, in the order of their deadlines. They are now closing; the caller submits the txns. */
  takeExpired(now: Millis, max?: number): SessionId[] {
    return this.#deadlines.takeExpired(now, max).map((session) => {
      session.closing = true;
      return session.id;
    });
  }

  /** Extends the deadline of every session, including local ones. */
  postpone(by: Millis): void {
    this.#deadlines.postpone(by);
    this.local.postpone(by);
  }

  /** Includes uncommitted and closing sessions. */
  get size(): number {
    return this.#sessions.size;
  }
  /** Committed sessions and the timeouts they were created with: what a snapshot holds. */
  *committed(): Iterable<readonly [id: SessionId, timeout: Millis]> {
    for (const session of this.#sessions.values()) if (session.committed) yield [session.id, session.timeout];
  }
  /** Deadlines, soonest first, with their sessions, for `dump`. */
  *deadlines(): Iterable<readonly [at: Millis, sessions: readonly SessionId[]]> {
    for (const [at, sessions] of this.#deadlines.entries()) yield [at, Array.from(sessions, ({ id }) => id)];
  }

  #track(id: SessionId, timeout: Millis, now: Millis): TrackedSession {
    invariant(!this.#sessions.has(id), "a session id is given once");
    const session = newSession(id, timeout, false);
    this.#sessions.set(id, session);
    this.#begin(session, now);
    return session;
  }

  #begin(session: TrackedSession, now: Millis): void {
    if (!this.#isLearner) this.#deadlines.touch(session, now + session.timeout);
  }

  #renew(session: TrackedSession, timeout: Millis, now: Millis): boolean {
    if (session.local) return this.local.renew(session, timeout, now);
    if (session.closing) return false;
    if (!this.#isLearner) {
      session.touchTimeout = timeout;
      this.#deadlines.touch(session, now + timeout);
    } else if (session.touchRound !== this.#round || session.touchTimeout !== timeout) this.#note(session, timeout);
    return true;
  }

  #note(session: TrackedSession, timeout: Millis): void {
    session.touchTimeout = timeout;
    if (session.touchRound === this.#round) return;
    session.touchRound = this.#round;
    this.#touched.push(session);
  }

  #forgetTouched(): void {
    this.#touched = [];
    this.#round++;
  }

  #takeId(): SessionId {
    while (this.#sessions.has(this.#nextId)) this.#step();
    const id = this.#nextId;
    this.#step();
    return id;
  }

  #step(): void {
    this.#nextId = BigInt.asIntN(64, this.#nextId + 1n) as SessionId;
  }

  /** @internal For a server that serves. `opening` and `closing`: the sessions with such a txn on its way. */
  verify(audit: Audit, isLearner: boolean, opening: ReadonlySet<SessionId>, closing: ReadonlySet<SessionId>): void {
    this.local.verify(audit);
    this.#sessions.verify(audit);
    audit.equal("whether sessions are tracked as on a learner", this.#isLearner, isLearner);
    const timed = new Set(this.#deadlines.verify(audit));
    for (const session of timed)
      audit.holds(!isLearner && this.#sessions.get(session.id) === session, "a deadline is that of a leader's session");
    for (const [id, session] of this.#sessions) {
      audit.holds(
        !session.local && session.id === id && this.local.get(id) === undefined,
        "a global session is not local",
      );
      audit.holds(!session.closing || closing.has(id), "a closing session has a closeSession on its way");
      if (isLearner) continue;
      audit.holds(session.closing || timed.has(session), "a session has a deadline");
      audit.holds(session.committed || opening.has(id), "an uncommitted session has a createSession on its way");
    }
    const touched = this.#touched.filter((session) => this.#sessions.get(session.id) === session);
    const marked = [...this.#sessions.values()].filter(({ touchRound }) => touchRound === this.#round);
    audit.sameItems("the sessions to report to the leader", touched, marked);
  }
}
