/**
 * Local sessions, which only this server knows (Java: UpgradeableSessionTracker, the local half). They have no txns and
 * no ephemerals, and expire on this server, even a learner. The first ephemeral ({@link makesEphemeral}) makes one
 * global (SessionTracker.upgrade).
 */
import type { Millis } from "../actor.ts";
import { Buckets } from "../base/buckets.ts";
import type { SessionId } from "../base/ids.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import { Reader } from "../jute/reader.ts";
import { readMultiRequest } from "../protocol/multi.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { CreateMode, readCreateRequest } from "../protocol/requests.ts";
import type { Session, TrackedSession } from "./session.ts";
import { newSession } from "./session.ts";
import type { Audit } from "../verify.ts";

export class LocalSessions {
  readonly #sessions = new KeyedMap<SessionId, TrackedSession>();
  readonly #deadlines: Buckets<TrackedSession>;

  constructor(tickTime: Millis) {
    this.#deadlines = new Buckets(tickTime);
  }

  /** `id` is from the same generator as those of global sessions: it may become one. */
  add(id: SessionId, timeout: Millis, now: Millis): Session {
    const session = newSession(id, timeout, true);
    this.#sessions.set(id, session);
    this.#deadlines.touch(session, now + timeout);
    return session;
  }

  get(id: SessionId): Session | undefined {
    return this.#sessions.get(id);
  }
  get size(): number {
    return this.#sessions.size;
  }
  living(): readonly SessionId[] {
    return [...this.#sessions.values()].filter(({ closing }) => !closing).map(({ id }) => id);
  }

  /** False if the session is closing or has expired. */
  renew(session: TrackedSession, timeout: Millis, now: Millis): boolean {
    if (session.closing) return false;
    this.#deadlines.touch(session, now + timeout);
    return true;
  }

  /** The client sent closeSession, so further requests are refused. It stays until {@link remove}. */
  setClosing(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) session.closing = true;
  }

  /** Also marks it as closing, for connections that still refer to it. */
  remove(id: SessionId): void {
    const session = this.take(id);
    if (session !== undefined) session.closing = true;
  }

  /** Removes it for an upgrade to a global session. */
  take(id: SessionId): TrackedSession | undefined {
    const session = this.#sessions.get(id);
    if (session === undefined) return undefined;
    this.#deadlines.remove(session);
    this.#sessions.delete(id);
    return session;
  }

  earliest(): Millis {
    return this.#deadlines.earliest();
  }
  postpone(by: Millis): void {
    this.#deadlines.postpone(by);
  }
  /** Removes and returns the expired sessions, in the order of their deadlines. */
  takeExpired(now: Millis, max?: number): SessionId[] {
    return this.#deadlines.takeExpired(now, max).map((session) => {
      session.closing = true;
      this.#sessions.delete(session.id);
      return session.id;
    });
  }

  /** Deadlines, soonest first, with their sessions, for `dump`. */
  *deadlines(): Iterable<readonly [at: Millis, sessions: readonly SessionId[]]> {
    for (const [at, sessions] of this.#deadlines.entries()) yield [at, Array.from(sessions, ({ id }) => id)];
  }

  clear(): void {
    for (const session of this.#sessions.values()) {
      session.closing = true;
      this.#deadlines.remove(session);
    }
    this.#sessions.clear();
  }

  verify(audit: Audit): void {
    this.#sessions.verify(audit);
    audit.sameItems("the local sessions with a deadline", this.#deadlines.verify(audit), this.#sessions.values());
    for (const [id, session] of this.#sessions)
      audit.holds(session.local && session.id === id, "a local session is filed under its id");
  }
}

/**
 * Whether a request needs a global session: it creates an ephemeral, possibly in a multi (ZOOKEEPER-2725). A malformed
 * request does not, since it will be refused.
 */
export function makesEphemeral(type: number, body: Reader): boolean {
  if (type !== OpCode.create && type !== OpCode.create2 && type !== OpCode.multi) return false;
  const copy = new Reader(body.bytes, body.offset, body.end, body.lengthMax);
  if (type !== OpCode.multi) {
    const { flags } = readCreateRequest(copy);
    return !copy.failed && isEphemeral(flags);
  }
  for (const op of readMultiRequest(copy) ?? []) {
    const creates = op.type === OpCode.create || op.type === OpCode.create2;
    if (creates && isEphemeral(op.request.flags)) return true;
  }
  return false;
}

function isEphemeral(flags: number): boolean {
  return flags === CreateMode.ephemeral || flags === CreateMode.ephemeralSequential;
}
