/**
 * The state of the election port's connections (Java: QuorumCnxManager): a record for each connection and for each
 * other server. The greeting is a connection's first message, which gives the sender's id and addresses.
 */
import type { Address, ConnId, Millis } from "../actor.ts";
import { FrameBuffer } from "../jute/frames.ts";
import type { Verdict } from "../protocol/admission-messages.ts";
import { ELECTION_FRAME_MAX } from "../protocol/election-messages.ts";

/** For the greeting on an accepted connection. Java waits `tickTime * syncLimit`, and blocks its listener meanwhile. */
export const GREETING_TIMEOUT: Millis = 3000;
/** A server with a larger id gets this long to connect back after a greeting. A younger link is not replaced. */
export const CALLBACK_WAIT: Millis = 1000;
/** A caller that has had to ask this often is told that its listed address does not answer. */
export const GREETINGS_MAX = 3;
/** The delay between attempts to connect to one peer doubles from the first of these up to the second. */
export const RETRY_MIN: Millis = 100;
export const RETRY_MAX: Millis = 2000;
/** A link that has been silent for this long may be half-open. */
export const SILENCE_MAX: Millis = 5000;
export const NO_BYTES: Uint8Array = new Uint8Array(0);

export class Link {
  readonly conn: ConnId;
  readonly since: Millis;
  readonly frames: FrameBuffer = new FrameBuffer(ELECTION_FRAME_MAX);
  /**
   * - `greeted`: it has asked a larger id to connect back, and stays open for a while in case that one cannot;
   * - `confirming`: it is paused until the member that it claims to be has confirmed the call;
   * - `answered`: it was sent a verdict, and stays open for a while, so that the other end can read that;
   * - `closing`: this side has closed it, and its last event is still to come.
   */
  state: "dialing" | "greeted" | "greeting" | "confirming" | "answered" | "open" | "closing";
  /** Undefined until an accepted connection has sent its greeting. */
  peer: RemotePeer | undefined;
  /** The caller's address, if this server has accepted the connection. */
  from: Address | undefined;
  /** The address that this server has dialled. */
  to: Address | undefined;
  /** The listed address that this server has dialled, or that has confirmed the call. */
  confirmedAt: Address | undefined;
  /** Precedes the first notification. */
  verdict: Verdict | undefined;
  /** The other end has not had this server's call confirmed. */
  isDenied = false;
  /** This server has sent a key, and has got no frame yet. A server that checks keys begins with a verdict. */
  awaitsVerdict = false;
  /** The timeout of dialing or greeting, or the end of an answered connection. */
  until: Millis;
  /** While dialing: the addresses to try if this one fails. */
  fallbacks: readonly Address[] = [];
  /** The bytes of the greeting that have arrived so far. */
  head: Uint8Array = NO_BYTES;
  /** Bytes have arrived after the greeting. */
  wasHeard = false;

  /** With a `peer` the connection is outgoing. */
  constructor(conn: ConnId, now: Millis, timeout: Millis, peer?: RemotePeer) {
    this.conn = conn;
    this.since = now;
    this.until = now + timeout;
    this.state = peer === undefined ? "greeting" : "dialing";
    this.peer = peer;
  }
}

/** Another server, for as long as it is in the active or proposed configuration, or has a connection. */
export class RemotePeer {
  readonly id: number;
  link: Link | undefined;
  /** The one connection that is being dialed. */
  attempt: Link | undefined;
  /** The addresses in its greeting. */
  advertised: readonly Address[] = [];
  /** The last frame for it. Notifications are not acknowledged, so it is sent again on every new link. */
  last: Uint8Array | undefined;
  /** {@link last} has not been sent yet. */
  waiting = false;
  /** It is dialed at `retryAt` until there is a link. */
  wanted = false;
  retryAt: Millis = -Infinity;
  /** Grows with each failed attempt; 0 once a link has brought bytes. */
  retryPause: Millis = 0;
  triedAt: Millis = -Infinity;
  /** The last attempt failed at all its addresses, and it has not connected since. */
  down = false;
  heardAt: Millis = -Infinity;
  /** How often in a row it has asked this server to connect back, and when it last did. */
  greetings = 0;
  greetedAt: Millis = -Infinity;

  constructor(id: number) {
    this.id = id;
  }

  /** Infinity if there is no need to dial. */
  get dialAt(): Millis {
    return this.wanted && this.link === undefined && this.attempt === undefined ? this.retryAt : Infinity;
  }
}
