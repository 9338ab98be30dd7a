import { isFinal, isZooKeeperError } from "../core/client/index.ts";
import type { Credentials, ZooKeeper } from "../core/client/index.ts";
import { isConnectionLost } from "./retry.ts";
import { unlessAborted } from "./waiting.ts";

/** Client options that {@link Sessions} carries from one session to the next. */
export interface Carried {
  /** The client refuses servers that are behind this zxid. */
  readonly lastZxidSeen?: number;
}

/**
 * Opens a client: `(carried) => connect(hosts, { ...options, ...carried })`. If it always returns the same client,
 * there is only one session, and closing that client closes the {@link Sessions}.
 */
export type OpenSession = (carried: Carried) => Promise<ZooKeeper>;

const CLOSED = "the sessions are closed";

/**
 * Opens a new session when the previous one ends, for recipes that outlive a session. Share one per process.
 *
 * It has one client at a time. It carries `addAuth` credentials over, and `lastZxidSeen` so that reads do not go back
 * in time. If no server accepts that zxid, as after a restore, it starts afresh.
 */
export class Sessions implements AsyncDisposable {
  readonly #open: OpenSession;
  #current: Promise<ZooKeeper> | undefined;
  /** The client of the current session, once there is one. */
  #client: ZooKeeper | undefined;
  /** The client of the previous session. */
  #last: ZooKeeper | undefined;
  #carried: Carried = {};
  /** From `addAuth` on earlier sessions. Not part of `Carried`, where it would replace the `auth` option of `open`. */
  #credentials: readonly Credentials[] = [];
  readonly #closing: AbortController = new AbortController();

  /** Calls `open` on first use, and again on the first use after a session ends. */
  constructor(open: OpenSession) {
    this.#open = open;
  }

  /** Whether `close` was called, or the only client was closed. */
  get closed(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * The current session's client, opening one if needed. Waits while no server is reachable. Rejects after `close`, and
   * with what `open` rejects with, such as `AUTHFAILED`; the next call then tries again.
   */
  current(): Promise<ZooKeeper> {
    if (this.closed) return Promise.reject(new Error(CLOSED));
    if (this.#client !== undefined && isFinal(this.#client.state)) this.#leave(this.#client);
    if (this.#current === undefined) {
      this.#current = unlessAborted(this.#openNext(), this.#closing.signal);
      this.#current.catch(() => (this.#current = undefined));
    }
    return this.#current;
  }

  /** Closes the current session, which releases its locks, and stops every recipe that uses this object. */
  async close(): Promise<void> {
    this.#closing.abort(new Error(CLOSED));
    // A client that is still being opened is closed on arrival.
    await this.#client?.close();
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #openNext(): Promise<ZooKeeper> {
    let failure: unknown;
    for (let afresh = false; ;) {
      try {
        const zk = await this.#open(afresh ? {} : this.#carried);
        if (zk === this.#last) throw this.#sameClientError(zk);
        if (this.#credentials.length > 0 && !(await this.#authenticate(zk))) continue;
        if (!afresh || zk.state !== "connectedReadOnly") return this.#onOpened(zk);
        // A read-only server may lack what earlier sessions have seen.
        await zk.close();
        afresh = false;
      } catch (error) {
        // The same error object again means that `open` returns one client, which has given up.
        if (!isConnectionLost(error) || this.closed || error === failure) throw error;
        failure = error;
        // An ensemble that was restored from a backup may never reach that zxid.
        afresh = this.#carried.lastZxidSeen !== undefined;
      }
    }
  }

  /** False if the session expired first. Refused credentials are reported once and dropped, so that new ones can be added. */
  async #authenticate(zk: ZooKeeper): Promise<boolean> {
    for (const credentials of this.#credentials) {
      try {
        await zk.addAuth(credentials.scheme, credentials.auth);
      } catch (error) {
        this.#last = zk;
        if (isZooKeeperError(error, "SESSIONEXPIRED") && !this.closed) return false;
        this.#credentials = this.#credentials.filter((other) => other !== credentials);
        throw error;
      }
    }
    return true;
  }

  /** The error for an `open` that returned the client whose session is over. */
  #sameClientError({ state }: ZooKeeper): Error {
    if (state === "closed") this.#closing.abort(new Error(CLOSED));
    return new Error(this.closed ? CLOSED : `the session ended (${state}), and \`open\` returned the same client`);
  }

  #onOpened(zk: ZooKeeper): ZooKeeper {
    this.#client = zk;
    if (this.closed) void zk.close();
    return zk;
  }

  /** Forgets a client whose session is over, and keeps what the next session needs. */
  #leave(zk: ZooKeeper): void {
    this.#last = zk;
    this.#credentials = zk.addedAuth();
    this.#client = undefined;
    this.#current = undefined;
    // A client that never got a reply has seen no zxid.
    if (zk.lastZxidSeen > 0) this.#carried = { lastZxidSeen: zk.lastZxidSeen };
  }
}

/** Throws a TypeError unless given a `Sessions` object. A common mistake is to pass a client. */
export function requireSessions(sessions: Sessions): void {
  if (typeof (sessions as Partial<Sessions> | undefined)?.current === "function") return;
  throw new TypeError("expected sessions, like new Sessions(() => connect(hosts)): this recipe outlives a session");
}

/** Calls `use` with the current client, and again with the next one if the session expires during the call. */
export async function acrossSessions<T>(
  sessions: Sessions,
  signal: AbortSignal | undefined,
  use: (zk: ZooKeeper) => Promise<T>,
): Promise<T> {
  for (;;) {
    signal?.throwIfAborted();
    const zk = await unlessAborted(sessions.current(), signal);
    try {
      return await use(zk);
    } catch (error) {
      if (!isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
      // A closing client stays current until it is closed.
      if (zk.over) await unlessAborted(zk.close(), signal);
    }
  }
}
