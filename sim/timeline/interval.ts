/**
 * Formats the requests and txns between two milestones of a timeline (faults, exits, restarts and new leaders). A
 * request that starts and ends within an interval is one clause; one that a milestone interrupts is split across
 * intervals.
 */
import { formatZxid } from "../base/names.ts";
import type { Micros } from "../base/time.ts";
import type { Call, Connection, ReceivedEvent } from "../workload/history.ts";
import type { RunEvent } from "./event-log.ts";
import type { Operation } from "./operations.ts";
import { eventName } from "../workload/watches.ts";
import { answerOf } from "./operations.ts";
import { errorOf } from "../workload/history.ts";
import { byName, grouped, list, plural } from "../base/text.ts";
import { DefaultMap } from "../base/default-map.ts";
import type { Span } from "./span.ts";
import { covering, endOf, TOGETHER } from "./span.ts";

/** What a shortened timeline keeps: `key` always, `turn` (a milestone) if there is room, `minor` last. */
export type Weight = "key" | "turn" | "minor";
export interface Line {
  readonly at: Micros;
  /** Sentences, the last without its full stop. */
  readonly text: string;
  readonly weight: Weight;
  /** The time of its last event, if that is much later than `at`. */
  readonly until?: Micros;
}

/** The kinds of event that a shortened timeline folds, or keeps first. */
export type Topic =
  | "check"
  | "election"
  | "readOnly"
  | "leader"
  | "expiry"
  | "unanswered"
  | "timeout"
  | "dropped"
  | "connect"
  | "reconnect";
export interface About {
  readonly topic?: Topic | undefined;
  readonly clients?: readonly string[];
  /** What the line begins with. */
  readonly subject?: RunEvent | Operation | undefined;
}
/** Its `until` is exact. The finished timeline drops one that is close to `at`. */
export type TopicLine = Line & About;

/** The order of lines at one instant: what a client receives causes what it then logs and sends. */
const RANK = { received: 0, other: 1, sent: 2 } as const;
interface RankedLine extends TopicLine {
  readonly rank: number;
}

/** Which operations are listed where there are too many to list all. */
export interface Listing {
  /** Always listed. */
  readonly isKey: (operation: Operation) => boolean;
  /** A step of the scenario, not a request of the final checks or of a recipe. Listed if there are few. */
  readonly isStep: (operation: Operation) => boolean;
  /** A request that has failed without a reply. */
  readonly isUnanswered: (operation: Operation) => boolean;
  /** The weight of the line for a fault or a logged text. */
  readonly weightOf: (event: RunEvent) => Weight;
}

/** The part of an operation that falls into one interval. */
interface Part {
  readonly operation: Operation;
  readonly at: Micros;
  /** The time of its request, proposal, commit or reply, whichever is last. */
  until: Micros;
  asked: boolean;
  proposedBy: string;
  readonly copies: Copy[];
  committedBy: string;
  answered: boolean;
}

/** A server has a txn on disk, or acknowledges it. */
interface Copy {
  readonly at: Micros;
  readonly host: string;
  readonly step: "durable" | "acknowledged";
}

const PLACES_MAX = 2;
export class Interval {
  readonly #parts: Map<Operation, Part> = new Map();
  readonly #lines: RankedLine[] = [];
  readonly #events: RankedLine[] = [];
  readonly #arrivals: Arrivals[] = [];
  readonly #listedMax: number;

  /** Above `listedMax` requests, they are counted instead of listed. */
  constructor(listedMax: number) {
    this.#listedMax = listedMax;
  }

  add(at: Micros, text: string, weight: Weight = "turn", about: About & Pick<Span, "until"> = {}): void {
    this.#lines.push({ at, text, weight, rank: RANK.other, ...about });
  }

  /** The operation's part in this interval, which lasts until `at` from now on. */
  part(at: Micros, operation: Operation): Part {
    const part = this.#partOf(at, operation);
    part.until = at;
    return part;
  }
  copied(operation: Operation, copy: Copy): void {
    this.#partOf(copy.at, operation).copies.push(copy);
  }
  #partOf(at: Micros, operation: Operation): Part {
    let part = this.#parts.get(operation);
    if (part === undefined) {
      part = newPart(at, operation);
      this.#parts.set(operation, part);
    }
    return part;
  }
  connected(subject: RunEvent & { readonly connection: Connection }, isResumed: boolean): void {
    const { began: at, client, server } = subject.connection;
    const none = (): Arrivals["began"] => new DefaultMap(() => new Set());
    if (at - (this.#arrivals.at(-1)?.at ?? -Infinity) > TOGETHER)
      this.#arrivals.push({ at, until: at, subject, began: none(), resumed: none() });
    const arrivals = this.#arrivals.at(-1)!;
    arrivals.until = at;
    arrivals[isResumed ? "resumed" : "began"].of(server).add(client);
  }
  watchFired(subject: RunEvent & { readonly connection: Connection; readonly event: ReceivedEvent }): void {
    const { at, type, path } = subject.event;
    const text = `${subject.connection.client} receives ${eventName(type)} ${path}`;
    this.#events.push({ at, text, subject, weight: "minor", rank: RANK.received });
  }

  lines({ isKey, isStep, isUnanswered }: Listing): TopicLine[] {
    const parts = [...this.#parts.values()]
      .flatMap(splitLateCopies)
      .filter((part) => isKey(part.operation) || !isRoutine(part));
    const keys = parts.filter(({ operation }) => isKey(operation));
    const others = parts.filter(({ operation }) => !isKey(operation));
    const shown = this.#listedMax === Infinity ? others.map((part) => lineOf(part)) : collapsedLines(others);
    const isShort = keys.length + shown.length + this.#events.length <= this.#listedMax;
    const steps = others.filter(({ operation }) => isStep(operation));
    const listed = steps.length <= this.#listedMax && steps.length < others.length ? steps : [];
    const counted = others.filter((part) => !listed.includes(part));
    const suffered = [
      ...counted.filter(isExpiry).map((part) => lineOf(part)),
      ...lineOfUnanswered(counted.filter(({ asked, operation }) => asked && isUnanswered(operation))),
    ];
    const lines = [
      ...this.#lines,
      ...this.#arrivals.map(lineOfArrivals),
      ...keys.map((part) => lineOf(part, "key")),
      ...(isShort
        ? [...shown, ...this.#events]
        : [...collapsedLines(listed), ...count(counted, this.#events), ...suffered]),
    ];
    return lines.filter(({ text }) => text !== "").sort((one, other) => one.at - other.at || one.rank - other.rank);
  }
}

function newPart(at: Micros, operation: Operation): Part {
  return { operation, at, until: at, asked: false, proposedBy: "", copies: [], committedBy: "", answered: false };
}

/** Copies that come after the rest of a part get a part of their own, so that a quick write does not look slow. */
function splitLateCopies(part: Part): Part[] {
  const end = Math.max(part.until, part.at + TOGETHER);
  const late = part.copies.filter(({ at }) => at > end);
  const [first] = late;
  const isDecided = part.committedBy !== "" || part.answered;
  if (first === undefined || !isDecided) return [part];
  return [
    { ...part, copies: part.copies.filter(({ at }) => at <= end) },
    { ...newPart(first.at, part.operation), copies: late },
  ];
}

/** Connections that began at about the same time, as the clients of each server. */
interface Arrivals extends Record<"began" | "resumed", DefaultMap<string, Set<string>>> {
  readonly at: Micros;
  until: Micros;
  readonly subject: RunEvent;
}

function lineOfArrivals({ at, until, subject, began, resumed }: Arrivals): RankedLine {
  const text = [formatArrivals(began, CONNECT), formatArrivals(resumed, RECONNECT)].filter(Boolean).join("; ");
  const line = { at, until, text, subject, weight: "minor", rank: RANK.received } as const;
  const clients = [...began.values(), ...resumed.values()].flatMap((names) => [...names]);
  return { ...line, clients, topic: began.size > 0 ? "connect" : "reconnect" };
}

function lineOfUnanswered(parts: readonly Part[]): RankedLine[] {
  if (parts.length === 0) return [];
  const text = `${plural(parts.length, "request")} ${parts.length === 1 ? "gets" : "get"} no reply`;
  return [{ at: parts[0]!.at, until: parts.at(-1)!.at, text, weight: "minor", rank: RANK.sent, topic: "unanswered" }];
}

function isExpiry({ operation, committedBy }: Part): boolean {
  return operation.ends !== "" && committedBy !== "";
}

type Verb = readonly [one: string, more: string];
const CONNECT: Verb = ["connects", "connect"];
const RECONNECT: Verb = ["reconnects", "reconnect"];

function formatArrivals(to: ReadonlyMap<string, ReadonlySet<string>>, [one, more]: Verb): string {
  const places = Array.from(to, ([server, clients]) => ({ server, clients: [...clients].sort(byName) }));
  places.sort((a, b) => byName(a.server, b.server));
  const [who, ...others] = new Set(places.flatMap(({ clients }) => clients));
  if (places.length > 1 && others.length === 0) return `${who} ${one} to ${list(places.map(({ server }) => server))}`;
  const clauses = places.map(({ server, clients }, i) => {
    const verb = clients.length === 1 ? one : more;
    return i === 0 ? `${list(clients)} ${verb} to ${server}` : `${list(clients)} to ${server}`;
  });
  return clauses.length > PLACES_MAX ? `clients ${more} to ${places.length} servers` : clauses.join(", ");
}

/** Summarizes the requests and events that are not listed. */
function count(parts: readonly Part[], events: readonly Line[]): RankedLine[] {
  const calls = parts.filter(({ asked }) => asked);
  // These requests were counted before the last milestone.
  const replies = parts.filter(({ asked, answered }) => answered && !asked);
  const received = [
    ...(replies.length > 0 ? [replies.length === 1 ? "1 reply" : `${grouped(replies.length)} replies`] : []),
    ...(events.length > 0 ? [plural(events.length, "watch event")] : []),
  ];
  const writes = calls.filter(({ operation }) => operation.writes);
  const zxids = writes.map(({ operation }) => operation.zxid).filter((zxid) => zxid > 0);
  const span =
    zxids.length < 2 ? "" : ` (${formatZxid(least(zxids))} to ${formatZxid(zxids.reduce((a, b) => Math.max(a, b)))})`;
  const reads = calls.length - writes.length;
  const requests = [
    ...(writes.length > 0 ? [`${plural(writes.length, "write")}${span}`] : []),
    ...(reads > 0 ? [plural(reads, "read")] : []),
  ];
  const clauses = [
    ...(requests.length > 0 ? [`make ${list(requests)}`] : []),
    ...(received.length > 0 ? [`receive ${list(received)}`] : []),
  ];
  if (clauses.length === 0) return [];
  const receipts = [...replies.map((part) => ({ at: endOf(part) })), ...events];
  const time = covering([...calls.map(({ at }) => ({ at })), ...receipts]);
  const rank = receipts.some(({ at }) => at === time.at) ? RANK.received : RANK.sent;
  return [{ ...time, text: `clients ${clauses.join(", and ")}`, weight: "minor", rank }];
}

/** `Math.min(...values)` would overflow the stack on a long run. */
function least(values: readonly number[]): number {
  return values.reduce((a, b) => Math.min(a, b), Infinity);
}

/** Late replication of a txn needs no line, and a new session is shown as its client's connection. */
function isRoutine({ asked, proposedBy, answered, committedBy, operation }: Part): boolean {
  if (operation.begins && committedBy !== "") return true;
  return !asked && proposedBy === "" && !answered && committedBy === "";
}

/** One line each; identical failures are collapsed. */
function collapsedLines(parts: readonly Part[]): RankedLine[] {
  const failures = new Map<string, Part[]>();
  for (const part of parts) {
    const failure = failureOf(part);
    if (failure !== "") failures.set(failure, [...(failures.get(failure) ?? []), part]);
  }
  return parts.flatMap((part) => {
    const failure = failureOf(part);
    const [first = part, ...more] = failures.get(failure) ?? [];
    if (part !== first) return [];
    if (more.length === 0) return lineOf(part);
    const text = `${failure}, ${more.length + 1} times`;
    return { ...covering([part, ...more]), text, weight: "minor", rank: RANK.sent };
  });
}

/** "bob creates /lock: NODEEXISTS"; empty unless the request was sent and failed within this interval. */
function failureOf({ operation: { call, what }, asked, answered }: Part): string {
  return asked && answered && call !== undefined && errorOf(call) !== undefined ? `${what}: ${answerOf(call)}` : "";
}

function lineOf(part: Part, weight: Weight = "minor"): RankedLine {
  const isReply = part.answered && !part.asked && part.until === part.at;
  const line = {
    ...covering([part, ...part.copies]),
    text: format(part),
    subject: part.operation,
    weight,
    rank: isReply ? RANK.received : RANK.sent,
  };
  return isExpiry(part) ? { ...line, topic: "expiry", clients: [part.operation.ends] } : line;
}

function format(part: Part): string {
  const { operation, asked, proposedBy, committedBy, answered } = part;
  const { call, what, zxid } = operation;
  const as = zxid > 0 ? `, as ${formatZxid(zxid)}` : "";
  if (call !== undefined && asked && answered) return `${what}: ${answerOf(call)}${as}`;
  if (call === undefined && proposedBy !== "" && committedBy !== "") return `${what}${as}`;
  const clauses: string[] = [];
  if (asked) clauses.push(`${what} at ${call!.server}`);
  clauses.push(...protocol(part));
  if (answered) clauses.push(formatReply(call!, operation, clauses.length > 0));
  return clauses.join("; ");
}

function protocol({ operation, asked, proposedBy, copies, committedBy }: Part): string[] {
  const zxid = formatZxid(operation.zxid);
  let it = `${zxid} (${operation.what})`;
  const clauses: string[] = [];
  const add = (clause: (it: string) => string): void => {
    clauses.push(clause(it));
    it = "it";
  };
  if (asked) it = "it";
  if (proposedBy !== "") add((one) => `${proposedBy} proposes ${one}${asked ? ` as ${zxid}` : ""}`);
  const hostsOf = (step: Copy["step"]): string[] => copies.filter((one) => one.step === step).map(({ host }) => host);
  const disks = hostsOf("durable").sort(byName);
  if (disks.length > 0) add((one) => `${list(disks)} ${disks.length === 1 ? "has" : "have"} ${one} on disk`);
  const early = hostsOf("acknowledged").filter((server) => !disks.includes(server));
  if (early.length > 0) add((one) => `${list(early)} acknowledge${early.length === 1 ? "s" : ""} ${one}`);
  const failed = operation.error === undefined ? "" : ` as a failure (${operation.error})`;
  if (committedBy !== "") add((one) => `${committedBy} commits ${one}${failed}`);
  return clauses;
}

function formatReply(call: Call, { what, zxid }: Operation, named: boolean): string {
  if (!named && zxid === 0) return `${what}: ${answerOf(call)}`;
  const it = named ? "it" : formatZxid(zxid);
  return `${call.client} receives ${answerOf(call)} for ${it}`;
}
