/** Records the clients' requests, replies and watch events in order. The history checkers read it after the run. */
import type { Millis } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import { Code, codeName } from "../../core/protocol/codes.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { CallerLog } from "./library/caller-log.ts";
import type { RequestLog } from "./request-log.ts";
import type { Act, MisbehaviourName, Request, Watch } from "./steps.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { Reader } from "../../core/jute/reader.ts";
import { readMultiResponse } from "../../core/protocol/multi.ts";
import { hasClass } from "./steps.ts";

/** A `misbehave` step that a client has begun. */
export interface Misbehaved {
  readonly client: string;
  readonly how: MisbehaviourName;
  readonly server: string;
  readonly at: Micros;
  /** When each of its further connections had taken its whole course, and how many did not. */
  readonly doneAt: Micros[];
  cutShort: number;
}

/** The data of a node, for a report. */
export interface NodeValue {
  format(): string;
}

/** One request, sent at `asked`. Without a reply its result fields keep their initial values; it ran at most once. */
export interface Call {
  readonly client: string;
  readonly session: bigint;
  readonly xid: number;
  /** The op code. */
  readonly type: number;
  readonly request: Request;
  readonly server: string;
  readonly users: readonly string[];
  readonly asked: Micros;
  /** Infinity if there was no reply. */
  answered: Micros;
  zxid: number;
  err: number;
  body: Uint8Array;
  /** For a sync: the newest acknowledged write of each epoch when it was sent. */
  readonly known: readonly number[];
  /** The server's epoch at the request, or a later one that the reply shows. */
  epoch: number;
  /** Of decoded traffic: the data that the request writes, for each operation of a multi. */
  written?: readonly (NodeValue | undefined)[];
  /** Of decoded traffic: the data in the reply, for each operation of a multiRead. */
  read?: readonly (NodeValue | undefined)[];
  /** In a recorded test: `file:line` of the user's code that made the request. */
  place?: string | undefined;
}

/** A setWatches request: the watches, and the last zxid that the client had seen. */
export interface Rearmed {
  readonly seen: number;
  readonly data: readonly string[];
  readonly exist: readonly string[];
  readonly child: readonly string[];
  readonly persistent: readonly string[];
  readonly recursive: readonly string[];
}

/** A packet that a client received. `zxid` is from the reply header. */
export type ReceivedPacket =
  | { readonly kind: "reply"; readonly at: Micros; readonly zxid: number; readonly call: Call }
  | ReceivedEvent
  | {
      readonly kind: "rearmed";
      readonly at: Micros;
      readonly zxid: number;
      readonly watches: Rearmed;
      readonly login?: string;
      /** The client's users when it sent the request. A later auth packet may be answered first, but does not count. */
      readonly users?: readonly string[];
    };
export interface ReceivedEvent {
  readonly kind: "event";
  readonly at: Micros;
  readonly zxid: number;
  readonly type: number;
  readonly path: string;
}

export interface Connection {
  readonly client: string;
  readonly session: bigint;
  readonly server: string;
  readonly began: Micros;
  /** How often the client had forgotten its last zxid before. Its view is monotonic while this stays the same. */
  readonly forgotten?: number;
  readonly heard: ReceivedPacket[];
  /** @internal The first reply to a ping with each zxid. Like any reply, it follows the events up to that zxid. */
  pings?: PingReply[];
  /** @internal Of decoded traffic: the watches that the client restored with setWatches. */
  restored?: RestoredWatch[];
}

export interface RestoredWatch {
  readonly watch: Watch;
  /** The last zxid that the client had seen. */
  readonly seen: number;
}

export interface PingReply {
  readonly at: Micros;
  readonly zxid: number;
}

/** A connection to a read-only server. Its requests are not recorded. */
export interface Visit {
  readonly client: string;
  readonly server: string;
  readonly at: Micros;
}

/** A client has left a connection on which nothing arrived from `from` to `to`, although it waited for a reply. */
export interface Timeout extends Pick<Connection, "client" | "server" | "session"> {
  readonly from: Micros;
  readonly to: Micros;
}

export interface InSession {
  readonly client: string;
  readonly session: bigint;
  readonly server: string;
  readonly timeout: Millis;
}

/** A packet that keeps a session alive and is no {@link Call}. */
export interface KeepAlive extends Pick<Call, "session" | "server" | "epoch" | "asked" | "answered"> {
  readonly kind: "ping" | "resume" | "setWatches";
}

/** Unusual behaviour of clients that the recorded packets do not show. */
export const CLIENT_MODES = [
  "other protocol version",
  "handshake without readOnly",
  "handshake without a password",
  "wrong password",
  "old password refused",
  "resume with another timeout",
  "timeout below the minimum",
  "timeout above the maximum",
  "new session from zxid 0",
  "setWatches",
  "watches in several packets",
  "library's watches in several packets",
  "watches since zxid 0",
  "watches since an event",
  "event under a chroot",
  "library retries a read",
  "library retries a write",
  "library's request times out",
  "library logs in with SASL",
  "library at a read-only server",
  "library finds a quorum from a read-only server",
] as const;
export type ClientMode = (typeof CLIENT_MODES)[number];

const SYNC = 9;
const NONE: readonly number[] = [];
const NO_BODY: Uint8Array = new Uint8Array(0);

export class ClientHistory {
  readonly calls: Call[] = [];
  readonly connections: Connection[] = [];
  readonly visits: Visit[] = [];
  /** When clients left or lost a connection that a server had accepted, a read-only one too. */
  readonly disconnects: { readonly client: string; readonly at: Micros }[] = [];
  /** The steps with an `expect` that ended in the client library's queue, or in an expired session. */
  readonly unsent: {
    readonly client: string;
    readonly request: Request;
    readonly at: Micros;
    readonly isExpired?: boolean;
  }[] = [];
  /** For each client, the steps that have ended and were compared with their expectation. */
  readonly checkedSteps: DefaultMap<string, Set<Act>> = new DefaultMap(() => new Set());
  /** For each client, when it took each of its steps. */
  readonly stepsTakenAt: Map<string, readonly Micros[]> = new Map();
  readonly keepAlives: KeepAlive[] = [];
  readonly timeouts: Timeout[] = [];
  readonly misbehaviours: Misbehaved[] = [];
  readonly modes: Set<ClientMode> = new Set();
  /** One log for each session of a client that uses the client library. */
  readonly callers: CallerLog[] = [];
  /** The writes without a reply that the client library has sent again. */
  readonly retried: Set<Call> = new Set();
  /** When a client first tried to resume each session, successfully or not. */
  readonly resumed: Map<bigint, Micros> = new Map();
  /** The newest zxid of an acknowledged write per epoch, for checking syncs. */
  readonly #known: Map<number, number> = new Map();
  readonly #now: () => Micros;
  readonly #epochOf: (server: string) => number;
  answered = 0;
  /** For a checker that must see each reply as it arrives. */
  onAnswer: ((call: Call) => void) | undefined;

  /** For a checker that must see each time a client receives bytes in a session, at a read-only server too. */
  onHeard: ((client: InSession) => void) | undefined;

  /** @internal For a report of what the scenario's programs saw. It gets nothing of the closing checks. */
  requests: RequestLog | undefined;
  /** @internal When the simulator's own requests and faults began. */
  closingChecksAt: Micros = Infinity;

  /** `epochOf`: the epoch that a server serves in now. */
  constructor(now: () => Micros, epochOf: (server: string) => number) {
    this.#now = now;
    this.#epochOf = epochOf;
  }

  get now(): Micros {
    return this.#now();
  }

  /** @internal The scenario's own part of the run has ended. */
  beginClosingChecks(): void {
    this.closingChecksAt = this.#now();
    this.requests = undefined;
  }

  connected(client: string, session: bigint, server: string, forgotten = 0): Connection {
    const connection: Connection = { client, session, server, began: this.#now(), forgotten, heard: [] };
    this.connections.push(connection);
    return connection;
  }

  /** @internal */
  pingAnswered(connection: Connection, zxid: number): void {
    const pings = (connection.pings ??= []);
    if (pings.at(-1)?.zxid !== zxid) pings.push({ at: this.#now(), zxid });
  }

  disconnected(client: string): void {
    this.disconnects.push({ client, at: this.#now() });
  }

  visited(client: string, server: string): void {
    this.visits.push({ client, server, at: this.#now() });
  }

  misbehaves(client: string, how: MisbehaviourName, server: string): Misbehaved {
    const record: Misbehaved = { client, how, server, at: this.#now(), doneAt: [], cutShort: 0 };
    this.misbehaviours.push(record);
    return record;
  }

  timedOut({ client, server, session }: Connection, after: Millis): void {
    this.timeouts.push({ client, server, session, from: this.#now() - after * MICROS_PER_MILLI, to: this.#now() });
  }

  retry(lost: Call): void {
    if (mayChangeTree(lost.request)) this.retried.add(lost);
    this.modes.add(this.retried.has(lost) ? "library retries a write" : "library retries a read");
  }

  /** The client sets `answered` when the server accepts the packet. */
  keepAlive(kind: KeepAlive["kind"], session: bigint, server: string): KeepAlive {
    const sent = { kind, session, server, epoch: this.#epochOf(server), asked: this.#now(), answered: Infinity };
    this.keepAlives.push(sent);
    return sent;
  }

  ask(to: Connection, xid: number, type: number, request: Request, users: readonly string[]): Call {
    const call: Call = {
      client: to.client,
      session: to.session,
      xid,
      type,
      request,
      server: to.server,
      users,
      asked: this.#now(),
      answered: Infinity,
      zxid: -1,
      err: 0,
      body: NO_BODY,
      known: type === SYNC ? [...this.#known.values()] : NONE,
      epoch: this.#epochOf(to.server),
    };
    this.calls.push(call);
    return call;
  }

  /** The history keeps `body`, so the caller must not reuse it. */
  answer(call: Call, zxid: number, err: number, body: Uint8Array): void {
    call.answered = this.#now();
    call.zxid = zxid;
    call.err = err;
    call.body = body;
    if (zxid > 0) call.epoch = Math.max(call.epoch, epochOf(zxid as Zxid));
    this.answered++;
    this.onAnswer?.(call);
    if (!isWrite(call.request) || err !== Code.OK) return;
    // The start of an epoch is not a write. The close of a local session may be answered with that zxid.
    if (counterOf(zxid as Zxid) === 0) return;
    const epoch = epochOf(zxid as Zxid);
    this.#known.set(epoch, Math.max(zxid, this.#known.get(epoch) ?? 0));
  }
}

/** The paths that a request reads or writes. */
export function pathsOf({ request }: Pick<Call, "request">): readonly string[] {
  if (request.op === "multiRead") return request.paths;
  return (request.op === "multi" ? request.ops : [request]).flatMap((one) => ("path" in one ? [one.path] : []));
}

export function isWrite(request: Request): boolean {
  return hasClass(request, "write");
}

/** A multi of checks is a txn, but it changes nothing. */
export function mayChangeTree(request: Request): boolean {
  return request.op === "multi" ? request.ops.some(({ op }) => op !== "check") : isWrite(request);
}

/** Why a request failed. A failed multi has OK in its header and the error in its body. */
export function errorOf({ request, err, body }: Pick<Call, "request" | "err" | "body">): string | undefined {
  if (err !== Code.OK) return codeName(err);
  if (body.length === 0) return undefined;
  if (request.op !== "multi" && request.op !== "multiRead") return undefined;
  const error = firstError(readMultiResponse(new Reader(body)) ?? []);
  return error !== undefined && request.op === "multi" ? `${error}, nothing applied` : error;
}

export function firstError(parts: readonly { readonly type: number; readonly err?: number }[]): string | undefined {
  const index = parts.findIndex(({ type, err }) => type === OpCode.error && err !== Code.OK);
  return index < 0 ? undefined : `${codeName(parts[index]!.err!)} in operation ${index + 1}`;
}
