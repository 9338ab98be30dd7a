import type { Address, Millis } from "../actor.ts";
import type { SessionId } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import type { SaslInitiator } from "../protocol/sasl.ts";

/** Credentials for `addAuth`. */
export interface Credentials {
  /** The authentication scheme, usually `digest`. */
  readonly scheme: string;
  /** With `digest`: `user:password`. */
  readonly auth: Uint8Array;
}

/** What another client needs to resume a session. Treat it as a secret. */
export interface SessionKey {
  /** The session id. */
  readonly id: SessionId;
  /** The password that the server issued. */
  readonly password: Uint8Array;
}

/** {@link ClientOptions} after validation by {@link configOf}, with every default filled in. */
export interface ClientConfig {
  /** The servers of the connect string. */
  readonly servers: readonly Address[];
  /** The prefix of every path; `/` for none. */
  readonly chroot: string;
  /** The session timeout to request. */
  readonly sessionTimeout: Millis;
  /** Whether to accept a read-only server. */
  readonly readOnly: boolean;
  /** How long to try for the first connection. */
  readonly connectTimeout: Millis;
  /** How long a request may go unanswered before the client reconnects. */
  readonly requestTimeout: Millis;
  /** The cap on the random reconnect delay. */
  readonly reconnectDelayMax: Millis;
  /** A longer request is refused, because a server would drop the connection. */
  readonly requestBytesMax: number;
  /** A longer reply ends the connection (Java: jute.maxbuffer). */
  readonly replyBytesMax: number;
  /** Whether to expire the session after 4/3 of its timeout without contact. */
  readonly expireLocally: boolean;
  /** The session to resume, if any. */
  readonly session: SessionKey | undefined;
  /** Servers behind this zxid are refused. */
  readonly lastZxidSeen: Zxid;
  /** Sent first on every connection. */
  readonly credentials: readonly Credentials[];
  /** The SASL login to run on every connection. */
  readonly saslMechanism?: SaslInitiator | undefined;
  /** @internal The path characters in one SetWatches packet. Only the simulator lowers it. */
  readonly watchBatchCharacters?: number | undefined;
  /** @internal Every reconnection waits for the random delay. Only for stored runs of the simulator. */
  readonly delaysFailover?: boolean | undefined;
}

/** The defaults of {@link ClientOptions}. */
export const DEFAULT_CLIENT_CONFIG: Omit<ClientConfig, "servers"> = Object.freeze({
  chroot: "/",
  sessionTimeout: 30_000,
  readOnly: false,
  connectTimeout: 30_000,
  requestTimeout: Infinity,
  reconnectDelayMax: 1000,
  requestBytesMax: 0xfffff,
  replyBytesMax: 256 * 1024 * 1024,
  expireLocally: true,
  session: undefined,
  lastZxidSeen: 0 as Zxid,
  credentials: [],
});
