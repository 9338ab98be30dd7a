/** The clients' connections to each server, from which follows what a learner may tell its leader about sessions. */
import type { Millis } from "../../../core/actor.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { KEPT_WRITE_BYTES } from "../../../core/limits.ts";
import { OpCode, WRITES } from "../../../core/protocol/op-codes.ts";
import type { Touch } from "../../../core/protocol/quorum-packets.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Finding } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import { exactSeconds } from "../../base/text.ts";
import type { Micros } from "../../base/time.ts";
import type { TappedEnd } from "../../wire/tap.ts";
import type { PartialRequest } from "./partial-request.ts";

export interface Contact {
  /** 0 until a new session is granted. */
  session: bigint;
  /** As requested. */
  readonly timeout: number;
  /** The handshake and the requests without a reply, and the time of the last reply. */
  unanswered: number;
  answeredAt: Micros;
  /** A part of a request renews the session too. */
  readonly partial: PartialRequest;
  /** So does a client that takes all replies while the server does not read its connection. */
  readonly serverEnd: TappedEnd;
  /** The first request since the server last reported the session. */
  unreported: { readonly xid: number; answeredAt: Micros } | undefined;
  /** When the server last reported the session, or applied its createSession. */
  reportedAt: Micros;
  /** The leader has called the session valid since the handshake. */
  isValidated: boolean;
  /** When the handshake was sent, and whether a server in a quorum has accepted it. */
  readonly openedAt: Micros;
  isGranted: boolean;
  /** The replies and watch events that the server has sent. */
  packets: number;
  /** When the client sent its last request, and the last one after which it had all its replies. */
  sentAt: Micros;
  heardAt: Micros;
  readonly xids: Set<number>;
  /** The xids of the large writes and reconfigurations without a reply. */
  readonly unrepeatable: Set<number>;
  closesSession: boolean;
}

const PRUNE_EVERY = 256;
const HEADER_BYTES = 8;

export class Contacts extends DefaultMap<string, Set<Contact>> {
  /** Called when a learner answers a ping. */
  onReported: ((host: string) => void) | undefined;
  #opened = 0;

  constructor() {
    super(() => new Set());
  }

  open(
    host: string,
    { session, timeout }: Pick<Contact, "session" | "timeout">,
    partial: PartialRequest,
    serverEnd: TappedEnd,
    now: Micros,
  ): Contact {
    const contact: Contact = {
      session,
      timeout,
      partial,
      serverEnd,
      unanswered: 1,
      answeredAt: -1,
      unreported: undefined,
      reportedAt: -1,
      isValidated: false,
      openedAt: now,
      isGranted: false,
      packets: 0,
      sentAt: now,
      heardAt: now,
      xids: new Set(),
      unrepeatable: new Set(),
      closesSession: false,
    };
    if (++this.#opened % PRUNE_EVERY === 0) this.forEach(dropRepeatedAttempts);
    this.of(host).add(contact);
    return contact;
  }

  /** Whether a client can have made `host` renew this session since the time `since`. */
  explains(host: string, { id, timeout }: Touch, since: Micros, config: ServerConfig): boolean {
    for (const one of this.of(host)) {
      const granted = grantedTo(one, config);
      const isActive = one.unanswered > 0 || one.answeredAt >= since || lastRenewalOf(one, granted) >= since;
      if (isActive && (one.session === id || one.session === 0n) && granted === timeout) return true;
    }
    return false;
  }

  /** What `host` knows of a session whose touch no client {@link explains}. */
  describe(host: string, { id, timeout }: Touch, config: ServerConfig): Finding {
    const session = finding`session ${{ session: id }}`;
    const own = [...this.of(host)].filter((one) => one.session === id);
    if (own.length === 0) return finding`${session} has never connected to it`;
    const matching = own.filter((one) => grantedTo(one, config) === timeout);
    if (matching.length === 0) {
      const granted = new Set(own.map((one) => grantedTo(one, config)));
      return finding`${session} has a timeout of ${[...granted].join(" or ")} ms, not ${timeout} ms`;
    }
    const last = Math.max(...matching.map((one) => lastRenewalOf(one, timeout)));
    return finding`it last heard from ${session} at ${exactSeconds(last)} s`;
  }
}

/** `bodyBytes` is the size of the request without its xid and type. */
export function noteRequest(contact: Contact, xid: number, type: number, bodyBytes: number, now: Micros): void {
  contact.unanswered++;
  contact.sentAt = now;
  contact.closesSession ||= type === OpCode.closeSession;
  if (!WRITES.has(type)) return;
  contact.xids.add(xid);
  if (type === OpCode.reconfig || HEADER_BYTES + bodyBytes >= KEPT_WRITE_BYTES) contact.unrepeatable.add(xid);
}

export function noteReply(contact: Contact, xid: number, now: Micros): void {
  contact.packets++;
  contact.answeredAt = now;
  contact.unrepeatable.delete(xid);
  if (contact.unreported?.xid === xid) contact.unreported.answeredAt = Math.min(contact.unreported.answeredAt, now);
  if (--contact.unanswered === 0) contact.heardAt = contact.sentAt;
}

export function grantedTo({ timeout }: Contact, { minSessionTimeout, maxSessionTimeout }: ServerConfig): Millis {
  return Math.min(Math.max(timeout, minSessionTimeout), maxSessionTimeout);
}

/** The latest time at which a connection without an unanswered request can have renewed its session. */
function lastRenewalOf({ answeredAt, partial, serverEnd }: Contact, granted: Millis): Micros {
  return Math.max(answeredAt, partial.renewsUntil(granted), serverEnd.drainedWhilePausedAt ?? -Infinity);
}

/** During an outage, a client repeats a handshake that is closed without an answer. The first explains as much as all. */
function dropRepeatedAttempts(contacts: Set<Contact>): void {
  const seen = new Set<string>();
  for (const one of contacts) {
    if (one.answeredAt >= 0 || !one.partial.isClosed) continue;
    const handshake = `${one.session} ${one.timeout}`;
    if (seen.has(handshake)) contacts.delete(one);
    else seen.add(handshake);
  }
}
