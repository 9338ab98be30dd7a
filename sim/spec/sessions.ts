/** A client's handshake, and the re-registration of its watches after it has moved to another server. */
import type { Action } from "./action.ts";
import { expects, needs } from "./action.ts";
import type { Zxid } from "./state.ts";

export interface Session {
  /** Undefined until a server has sent it. */
  password: string | undefined;
  /** How often the key had been lost before the epoch in which a server last sent the password. */
  keyLosses?: number;
  /** The password that it had before, its `keyLosses`, and when it was first sent another, in milliseconds. */
  earlier?: { readonly password: string; readonly keyLosses: number; readonly until: number };
  /** The epoch in which its createSession was committed. Infinity for a local session. */
  openedIn: number;
  /** The epoch in which its closeSession was committed. */
  closedIn?: number;
  /** From its createSession. */
  timeout?: number;
  /** `closing`: its client has asked to close it, but that is not committed. */
  status: "open" | "closing" | "closed";
}

export type Sessions = Map<bigint, Session>;

/** A ConnectRequest. `session` is 0 for a new one. */
export interface Hello {
  readonly session: bigint;
  readonly password: string;
  readonly lastZxidSeen: Zxid;
  readonly timeout: number;
  /** Undefined if the request lacks the field. */
  readonly allowsReadOnly: boolean | undefined;
  /** The session when the request was sent. */
  readonly before: Readonly<Session> | undefined;
}

/** The server that answers. `epoch` is 0 unless it serves in a quorum. */
export interface Answering {
  readonly lastZxid: Zxid;
  readonly epoch: number;
  readonly isReadOnly: boolean;
  readonly isLearner?: boolean;
  readonly timeouts: readonly [least: number, most: number];
}

/** What decides which passwords a server may issue and refuse. */
export interface Passwords {
  /** The one that any client can derive from the session's id. */
  readonly derived: string;
  /** A server has asked for public passwords, or cannot check secret ones. */
  readonly hasObstacle: boolean;
  /** How often a fault may have replaced the key, or kept it from the disk: so far, and before this server's epoch. */
  readonly keyLosses: { readonly now: number; readonly beforeEpoch: number };
  /** A key was lost together with the file `secretPasswords`, which shows that there was one. */
  readonly isMarkLost: boolean;
  /** The servers have had the time to end any change between public and secret passwords. */
  readonly isSettled: boolean;
  /** In milliseconds. */
  readonly now: number;
}

interface Handshake {
  readonly hello: Hello;
  readonly server: Answering;
  readonly passwords: Passwords;
}

/**
 * How long a change of passwords may last under one healthy leader. It waits one timeout for a session to reconnect or
 * expire, and another for a lost connect response. The rest is for the leader to notice each, and to tell its learners.
 */
export function settlingTimeOf(maxSessionTimeout: number, tickTime: number): number {
  return 3 * maxSessionTimeout + 5 * tickTime;
}

function wasIssued(password: string, session: Readonly<Session> | undefined): boolean {
  return password === session?.password || password === session?.earlier?.password;
}

/** A client that has missed its new password for a whole timeout cannot count on the old one. */
function isCurrent(password: string, session: Readonly<Session>, now: number): boolean {
  const { earlier, timeout = 0 } = session;
  return password === session.password || (password === earlier?.password && now < earlier.until + timeout);
}

/** For a password that the session has been issued. */
function isOfLostKey(password: string, session: Readonly<Session>, { keyLosses }: Passwords): boolean {
  return ((password === session.password ? session : session.earlier)?.keyLosses ?? 0) < keyLosses.now;
}

export const grant: Action<Handshake & Pick<Hello, "session" | "password" | "timeout">, Sessions> = {
  name: "GrantSession",
  guards: [
    expects("Z1", "a server serves in a quorum, or read-only to a client that allows it",
      ({ hello, server }) => server.isReadOnly ? hello.allowsReadOnly === true : server.epoch > 0),
    needs("C3", "the server has every txn that the client has seen",
      ({ hello, server }) => hello.lastZxidSeen <= server.lastZxid),
    // A deposed leader's own lease has ended by then, but its pings renew those of its learners (limit: late-notice).
    needs("S1", "the session was not closed before the request",
      ({ hello: { before }, server }) =>
        before?.status !== "closed" || (server.isLearner === true && server.epoch < (before.closedIn ?? 0))),
    expects("Z1", "a client resumes the session that it names, with its password",
      ({ hello, session, password, passwords }) =>
        hello.session === 0n || (session === hello.session && (
          hello.password === password || hello.password === passwords.derived || wasIssued(hello.password, hello.before) ||
          hello.before?.password === undefined))),
    needs("E4", "the password does not follow from the id, unless a server needs that",
      ({ password, passwords }) => password !== passwords.derived || passwords.hasObstacle || passwords.isMarkLost),
    needs("E4", "a derived password resumes only a session that has had it",
      ({ hello, password, passwords: { derived, isMarkLost } }) =>
        hello.session === 0n || hello.password !== derived || password === derived || isMarkLost ||
        hello.before?.password === undefined || wasIssued(derived, hello.before)),
    needs("E4", "a derived password resumes no session once the change to secret ones has settled",
      ({ hello, password, passwords: { derived, isSettled } }) =>
        hello.session === 0n || hello.password !== derived || password === derived || !isSettled),
    expects("Z1", "a new session has an id of its own",
      ({ hello, session }, sessions) => hello.session !== 0n || sessions.get(session)?.password === undefined),
    expects("Z1", "the timeout is the requested one, within the server's limits",
      ({ hello, server, timeout }) =>
        timeout === Math.min(Math.max(hello.timeout, server.timeouts[0]), server.timeouts[1])),
  ],
  effect({ session, password, passwords }, sessions) {
    const before = sessions.get(session);
    const old = before?.password ?? password;
    const earlier = old !== password && { earlier: { password: old, keyLosses: before?.keyLosses ?? 0, until: passwords.now } };
    const keyLosses = passwords.keyLosses.beforeEpoch;
    sessions.set(session, { openedIn: Infinity, status: "open", ...before, password, keyLosses, ...earlier });
  },
};

/** The answer "session expired". A local session is known only to its own server (limit: local-session). */
export const refuse: Action<Handshake, Sessions> = {
  name: "RefuseSession",
  guards: [
    needs("E2", "the session has ended or is local, or the password is wrong or its key is lost",
      ({ hello: { session, password, before }, passwords }, sessions) =>
        before === undefined || !isCurrent(password, before, passwords.now) || isOfLostKey(password, before, passwords) ||
        before.openedIn === Infinity || sessions.get(session)?.status !== "open"),
  ],
};

/** One watch of a setWatches request, with the node as the server has it, and the events that the server sends. */
export interface Rewatch {
  readonly kind: "data" | "exists" | "children";
  readonly lastZxidSeen: Zxid;
  readonly node: { readonly mzxid: Zxid; readonly pzxid: Zxid; readonly isCounterFull: boolean } | undefined;
  readonly events: readonly WatchEvent[];
  /** Whether the node's ACL lets the client read. "unknown" if its logins decide, which the history's checker knows. */
  readonly access: "granted" | "denied" | "unknown";
}

export type WatchEvent = "NodeCreated" | "NodeDeleted" | "NodeDataChanged" | "NodeChildrenChanged";

/** An `exists` watch is one on a node that was missing. */
function missedEvent({ kind, lastZxidSeen, node }: Omit<Rewatch, "events">): WatchEvent | undefined {
  if (kind === "exists") return node && "NodeCreated";
  if (node === undefined) return "NodeDeleted";
  if (kind === "data") return node.mzxid > lastZxidSeen ? "NodeDataChanged" : undefined;
  // Its pzxid does not show creates (limit: one-shot-watch-gap).
  if (node.isCounterFull) return "NodeChildrenChanged";
  return node.pzxid > lastZxidSeen ? "NodeChildrenChanged" : undefined;
}

export const rewatch: Action<Rewatch, Sessions> = {
  name: "Rewatch",
  guards: [
    needs("W5", "a watch fires if its node is readable and has changed since the client's last zxid", (watch) => {
      const missed = missedEvent(watch);
      return missed === undefined || watch.access !== "granted" || watch.events.includes(missed);
    }),
    needs("W10", "a watch fires only for such a change",
      (watch) => watch.events.every((event) => event === missedEvent(watch))),
    needs("W10", "a watch fires only if the client may read its node",
      ({ access, events }) => access !== "denied" || events.length === 0),
  ],
};
