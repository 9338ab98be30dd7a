/**
 * Derives the fields that the client library chooses itself, and its deadlines, from its settings and from the packets
 * of one session. It reports a difference as K1.
 */
import type { Millis } from "../../../core/actor.ts";
import type { ClientConfig } from "../../../core/client/config.ts";
import type { ConnectRequest, ConnectResponse } from "../../../core/protocol/headers.ts";
import { formatZxid } from "../../base/names.ts";
import type { Rearmed } from "../history.ts";
import type { Watch } from "../steps.ts";
import { formatWatch } from "../watches.ts";

const LISTS = {
  data: "data",
  exist: "exists",
  child: "child",
  persistent: "persistent",
  recursive: "persistent recursive",
} as const;
/** Java's limit for the paths of one setWatches request. */
const BATCH_CHARACTERS = 128 * 1024;

export class SessionFields {
  /** The requested timeout, until a server has granted one. */
  timeout: Millis;
  /** The time of the current event, on the client's clock. */
  now: Millis = 0;
  /** The users whose credentials a server has answered. */
  readonly accepted: Set<string> = new Set();
  readonly #config: ClientConfig;
  readonly #isWatched: (watch: Watch) => boolean;
  readonly #wrong: (what: string) => void;
  #key = `0 ${String(new Uint8Array(16))}`;
  /** The newest zxid in the reply to a call, and in any packet but the reply to a ping. */
  #answered: number;
  #seen: number;
  #xid = 0;
  /** On this connection: the users whose credentials are sent, and whether a call is. */
  #users: string[] = [];
  #hasCalled = false;

  constructor(config: ClientConfig, isWatched: (watch: Watch) => boolean, report: (what: string) => void) {
    this.#config = config;
    this.#isWatched = isWatched;
    this.#wrong = report;
    this.timeout = config.sessionTimeout;
    this.#answered = this.#seen = config.lastZxidSeen;
  }

  get hasLogin(): boolean {
    return this.#config.saslMechanism !== undefined;
  }

  /** When the oldest of the requests that were sent at these times has waited too long. */
  overdueAt(sentAt: readonly Millis[]): Millis {
    return (sentAt[0] ?? Infinity) + this.#config.requestTimeout;
  }

  connects({ protocolVersion, lastZxidSeen, timeOut, sessionId, passwd, readOnly }: ConnectRequest): void {
    [this.#users, this.#hasCalled] = [[], false];
    if (`${sessionId} ${String(passwd)}` !== this.#key)
      this.#wrong("connects with another session or password than it was given");
    if (lastZxidSeen !== this.#seen)
      this.#wrong(`connects with the zxid ${formatZxid(lastZxidSeen)}, but has seen ${formatZxid(this.#seen)}`);
    if (protocolVersion !== 0 || timeOut !== this.#config.sessionTimeout || readOnly !== this.#config.readOnly)
      this.#wrong("connects with another version, timeout or readOnly than its settings have");
  }

  granted({ timeOut, sessionId, passwd, readOnly }: ConnectResponse): void {
    this.timeout = timeOut;
    if (!readOnly) this.#key = `${sessionId} ${String(passwd)}`;
  }

  received(zxid: number, answersCall: boolean): void {
    this.#seen = Math.max(this.#seen, zxid);
    if (answersCall) this.#answered = Math.max(this.#answered, zxid);
  }

  authenticates(user: string): void {
    this.#users.push(user);
  }

  /** A call or a setWatches, whose xid is negative. `users`: those that the caller has authenticated as. */
  sends(xid: number, users: readonly string[]): void {
    const missing = users.find((user) => !this.#users.includes(user.split(":")[0]!));
    if (missing !== undefined) this.#wrong(`sends xid ${xid} before the credentials of ${missing}`);
    if (xid < 0) return;
    if (xid <= this.#xid && this.#xid < 2 ** 31 - 2) this.#wrong(`sends xid ${xid} after xid ${this.#xid}`);
    [this.#xid, this.#hasCalled] = [xid, true];
  }

  /** After a call, the library may not have read all replies that have arrived. */
  rewatches(sent: Rearmed): void {
    if (this.#hasCalled ? sent.seen > this.#answered : sent.seen !== this.#answered)
      this.#wrong(
        `sets watches again from ${formatZxid(sent.seen)}, but its last result is of ${formatZxid(this.#answered)}`,
      );
    const watches = Object.entries(LISTS).flatMap(([list, kind]) =>
      sent[list as keyof typeof LISTS].map((path) => ({ kind, path })),
    );
    const characters = watches.reduce((sum, { path }) => sum + path.length, 0);
    if (watches.length > 1 && characters > (this.#config.watchBatchCharacters ?? BATCH_CHARACTERS))
      this.#wrong(`sets watches again with ${characters} characters in one request`);
    const ended = this.#hasCalled ? undefined : watches.find((watch) => !this.#isWatched(watch));
    if (ended !== undefined) this.#wrong(`sets a ${formatWatch(ended)} again, which has no listener`);
  }
}
