import * as v from "valibot";
import type { Millis } from "../../core/actor.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { PacketType, packetName } from "../../core/protocol/quorum-packets.ts";
import type { DiskVerb } from "../world/disk/faults.ts";
import type { Traced } from "../world/kernel/trace.ts";
import { TRACED } from "../world/kernel/trace.ts";
import type { Schema } from "../base/schema.ts";
import { chosenFrom, count, exactly, instant, oneOf, text, whole } from "../base/schema.ts";
import { escapeLine } from "../../core/base/printable.ts";
import { warnOfUnknownName, warnOnce } from "../../core/base/warnings.ts";

// prettier-ignore
export const FACT_NAMES = [
  "logged", "durable", "applied", "sessionOpened", "sessionClosed", "recovered", "role", "elected", "promised",
  "adopted", "established", "synced", "proposed", "acknowledged", "committed", "activated",
] as const;
/** The name of a protocol event. An `Observer` receives `committed` in `onCommitted`, and so on. */
export type FactName = (typeof FACT_NAMES)[number];

/** A fault's trigger: a time, or the nth occurrence of an event. `nth` counts from scheduling, across restarts. */
export type When =
  /** At a virtual time, in milliseconds. */
  | { readonly at: Millis }
  /** After the nth event of a host: its actor's, or an operation of its disk. `event` narrows it to one kind. */
  | { readonly host: string; readonly nth: number; readonly event?: Traced }
  /** After the nth operation of a kind has taken effect on the disk, and before the actor learns of it. */
  | { readonly host: string; readonly nth: number; readonly disk: DiskVerb; readonly name?: string }
  /**
   * When the host reports this protocol event (`fact`) for the nth time, with this zxid or session if given. A crash
   * drops the effects of the handler that reported it.
   */
  | { readonly host: string; readonly nth: number; readonly fact: FactName; readonly value?: number }
  | PacketPoint
  | WritePoint
  | LogPoint
  | CallPoint;

/**
 * When the nth packet is sent whose line in a `PacketLog` begins with `says`: "PROPOSAL", "LOOKING votes", "create /a".
 * A `cut` loses the packet.
 */
export interface PacketPoint {
  readonly says: string;
  readonly nth: number;
  /** Absent: any sender, or any receiver. */
  readonly from?: string;
  readonly to?: string;
}
/**
 * When a client's nth write is `committed`, `applied` by the client's server (whose crash then drops the reply), or
 * `answered`: the reply is in flight.
 */
export interface WritePoint {
  readonly client: string;
  readonly nth: number;
  readonly write: (typeof WRITE_STAGES)[number];
  /** Count from now. Otherwise the count includes the writes seen while earlier write points were waiting. */
  readonly fromNow?: boolean;
}

/** Testing kit only: when a process logs its nth line that begins with `logs`, such as "enters". */
export interface LogPoint {
  readonly process: string;
  readonly nth: number;
  readonly logs: string;
}

/** Testing kit only: when a process passes a point, such as "reply to create /lock", for the nth time. */
export interface CallPoint {
  readonly process: string;
  readonly nth: number;
  readonly passes: string;
  /** Delays the fault by this time. A healing in between cancels it. */
  readonly after?: Millis;
}

export type ProtocolPoint = Exclude<When, { readonly at: Millis } | LogPoint | CallPoint>;
/** The first word that a process logs when it enters a critical section. */
export const ENTERS = "enters";

/** A trigger that depends only on the events of one host. */
export type HostPoint = Extract<When, { readonly host: string }>;

export const DISK_VERBS: readonly DiskVerb[] = [
  "append",
  "reserve",
  "sync",
  "syncDirectory",
  "readAt",
  "list",
  "rename",
  "remove",
  "truncate",
  "inspect",
  "reclaim",
];
const WRITE_STAGES = ["committed", "applied", "answered"] as const;
const EVENTS = Object.keys(TRACED) as Traced[];

const AT_INSTANT: Schema<When> = v.strictObject(
  { at: instant },
  'expected a moment, like { "at": 1200 } or { "host": "server1", "fact": "proposed", "nth": 3 }',
);
const ON_HOST = { host: text, nth: count };
const AT_DISK: Schema<When> = exactly({ ...ON_HOST, disk: oneOf(DISK_VERBS), name: v.exactOptional(text) });
const AT_FACT: Schema<When> = exactly({ ...ON_HOST, fact: oneOf(FACT_NAMES), value: v.exactOptional(whole) });
/** The first words of packet lines, besides packet types and op codes. */
const OTHER_WORDS = ["LOOKING", "FOLLOWING", "LEADING", "OBSERVING", "greeting", "connect", "session", "event"];
export const FIRST_WORDS: ReadonlySet<string> = new Set([
  ...OTHER_WORDS,
  ...Object.values(PacketType).map(packetName),
  ...Object.values(OpCode).map(opName),
]);
const AT_PACKET: Schema<When> = exactly({
  says: v.pipe(
    text,
    v.check(
      (says) => FIRST_WORDS.has(says.split(" ", 1)[0]!),
      `expected the beginning of a line of a transcript, like "PROPOSAL" or "create /a"; the first word is one of ${[...FIRST_WORDS].join(", ")}`,
    ),
  ),
  nth: count,
  from: v.exactOptional(text),
  to: v.exactOptional(text),
});
const AT_WRITE: Schema<When> = exactly({ client: text, nth: count, write: oneOf(WRITE_STAGES) });
const AT_LOGGING: Schema<When> = exactly({ process: text, nth: count, logs: text });
const AT_EVENT: Schema<When> = exactly({ ...ON_HOST, event: v.exactOptional(oneOf(EVENTS)) });

const FORMS = [AT_INSTANT, AT_EVENT, AT_DISK, AT_FACT, AT_PACKET, AT_WRITE];
/** The keys of the input choose the form, so that an error names the mistake instead of listing all forms. */
export const whenSchema: Schema<When> = chosenFrom(FORMS, (input) => {
  const has = (key: string): boolean => typeof input === "object" && input !== null && key in input;
  if (has("disk")) return AT_DISK;
  if (has("fact")) return AT_FACT;
  if (has("says")) return AT_PACKET;
  if (has("client")) return AT_WRITE;
  if (has("logs")) return AT_LOGGING;
  return has("host") ? AT_EVENT : AT_INSTANT;
});

/** "at 1200 ms", "after the 3rd sync of log on server2's disk". */
export function formatWhen(when: When): string {
  if ("at" in when) return `at ${when.at} ms`;
  const nth = ordinal(when.nth);
  if ("says" in when) {
    const way = `${when.from === undefined ? "" : ` from ${when.from}`}${when.to === undefined ? "" : ` to ${when.to}`}`;
    return `after the ${nth} "${when.says}"${way}`;
  }
  if ("client" in when) return `as ${when.client}'s ${nth} write is ${when.write}`;
  if ("logs" in when) return `as ${when.process} logs "${when.logs}" for the ${nth} time`;
  if ("passes" in when) {
    const moment = when.after === undefined ? "as" : `${when.after} ms after`;
    return `${moment} ${when.process} passes "${when.passes}" for the ${nth} time`;
  }
  if ("disk" in when) {
    return `after the ${nth} ${formatDiskOperation(when.disk, when.name)} on ${when.host}'s disk`;
  }
  if ("fact" in when) {
    const value = when.value === undefined ? "" : ` ${when.value}`;
    return `as ${when.host} reports "${when.fact}${value}" for the ${nth} time`;
  }
  return `after the ${nth} event "${when.event ?? "of any kind"}" of ${when.host}`;
}

/** "sync of log", for files whose names contain "/log.". */
export function formatDiskOperation(verb: DiskVerb, name: string = ""): string {
  const work = verb === "readAt" ? "read" : verb;
  return name === "" ? work : `${work} of ${formatFileName(name)}`;
}
export function formatFileName(name: string): string {
  return name.replace(/^\/|\.$/g, "");
}

/** The hosts that a trigger names. */
export function hostsOfWhen(when: When): readonly string[] {
  if ("at" in when) return [];
  if ("client" in when) return [when.client];
  if ("process" in when) return [when.process];
  const named = "says" in when ? [when.from, when.to] : [when.host];
  return named.filter((name) => name !== undefined);
}

function ordinal(n: number): string {
  const tens = n % 100;
  const ending = tens > 10 && tens < 14 ? "th" : (["th", "st", "nd", "rd"][n % 10] ?? "th");
  return `${n}${ending}`;
}

/** A trigger with a misspelled name never fires. This is cheaper than `whenSchema`, and allows fields that no file has. */
export function warnOfUnknownTrigger(when: ProtocolPoint): void {
  const subject = "A fault's trigger";
  if ("nth" in when && !canCount(when.nth))
    warnOnce(`${subject} never fires, because its "nth" is ${escapeLine(String(when.nth))}. It counts 1, 2, 3, ….`);
  if ("says" in when) warnOfUnknownPacket(when.says);
  else if ("fact" in when) warnOfUnknownName(subject, "protocol event", when.fact, FACT_NAMES);
  else if ("disk" in when) warnOfUnknownName(subject, "disk operation", when.disk, DISK_VERBS);
  else if ("write" in when) warnOfUnknownName(subject, "stage of a write", when.write, WRITE_STAGES);
  else if ("event" in when && when.event !== undefined) warnOfUnknownName(subject, "event", when.event, EVENTS);
}

/** A numeral counts too, and the check of the fields warns of its type. */
function canCount(nth: unknown): boolean {
  return Number.isInteger(Number(nth)) && Number(nth) >= 1;
}

/** How the lines of damaged and unknown packets begin, and that of a snapshot. No scenario file may wait for them. */
const RARE_WORDS = ["a", "(a", "xid", "type", "unknown"];

function warnOfUnknownPacket(says: string): void {
  if (typeof says !== "string") return;
  const begins = (word: string): boolean =>
    word.startsWith(says) || says.startsWith(`${word} `) || says.startsWith(`${word}:`);
  if ([...FIRST_WORDS, ...RARE_WORDS, "connect,"].some(begins)) return;
  const problem = `A fault's trigger never fires, because no ZooKeeper packet begins with "${escapeLine(says)}".`;
  const advice = 'For a protocol of your own, count the events of a host, as in { host, nth: 1, event: "received" }.';
  warnOnce(`${problem} ${advice}`);
}
