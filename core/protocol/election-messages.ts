/**
 * The wire format of the election port: a greeting (handshake) from the connecting server, then framed notifications
 * (Java: QuorumCnxManager.InitialMessage, FastLeaderElection.buildMsg and its WorkerReceiver). The logic is in
 * election/.
 */
import type { Address } from "../actor.ts";
import { epochOf } from "../base/zxid.ts";
import type { Zxid } from "../base/zxid.ts";
import { Reader } from "../jute/reader.ts";
import { decodeUtf8, utf8Length } from "../jute/utf8.ts";
import type { Writer } from "../jute/writer.ts";

export const PeerState = { looking: 0, following: 1, leading: 2, observing: 3 } as const;
export type PeerState = (typeof PeerState)[keyof typeof PeerState];

/**
 * Java's Long.MIN_VALUE, which a double holds exactly. A server that may not vote sends it as its leader, zxid and
 * peerEpoch (Java: FastLeaderElection.getInitId).
 */
export const LONG_MIN: number = -(2 ** 63);
/** Longer frames close the connection (Java: QuorumCnxManager.PACKETMAXSIZE). */
export const ELECTION_FRAME_MAX: number = 512 * 1024;

const GREETING_V1 = -65_536;
const GREETING_V2 = -65_535;
const GREETING_ADDRESS_MAX = 2048;
const NOTIFICATION_VERSION = 2;

/** The handshake, which identifies the connecting server. */
export interface Greeting {
  /** "anonymous": an observer that has no id; the acceptor gives it a negative one. */
  readonly id: number | "anonymous";
  /** Its election addresses; empty in the oldest format. Untrusted: validate them before connecting. */
  readonly addresses: readonly Address[];
  /** How many bytes it took; frames follow. */
  readonly length: number;
}

/** Version 1, to be sent in one piece: Java reads it with one call. `address` is the own election address. */
export function writeGreeting(w: Writer, id: number, address: Address): void {
  w.long(GREETING_V1);
  w.long(id);
  w.string(address);
}

/** Parses the greeting from a connection's bytes so far. Reads at most 2068 bytes. */
export function readGreeting(bytes: Uint8Array): Greeting | "partial" | "malformed" {
  if (bytes.length < 8) return "partial";
  const r = new Reader(bytes);
  const version = readLong(r);
  if (version === undefined) return "malformed";
  if (version === "max") return { id: "anonymous", addresses: [], length: 8 };
  if (version >= 0) return { id: version, addresses: [], length: 8 };
  if (version !== GREETING_V1 && version !== GREETING_V2) return "malformed";
  if (bytes.length < 20) return "partial";
  const id = readLong(r);
  const length = r.int();
  if (id === undefined || (id !== "max" && id < 0) || length < 1 || length > GREETING_ADDRESS_MAX) return "malformed";
  if (r.remaining < length) return "partial";
  const text = decodeUtf8(bytes, r.offset, r.offset + length);
  const addresses = (version === GREETING_V2 ? text.split("|") : [text]) as Address[];
  return { id: id === "max" ? "anonymous" : id, addresses, length: r.offset + length };
}

export interface Notification {
  readonly state: PeerState;
  /** The proposed leader: an id, or {@link LONG_MIN}. */
  readonly leader: number;
  /** From -1 on, or {@link LONG_MIN}. */
  readonly zxid: Zxid;
  /** The sender's logical clock, or the round of a settled vote (Java: electionEpoch); -1 in a vote before any round. */
  readonly round: number;
  /** Like zxid. */
  readonly peerEpoch: number;
  /** The sender's active configuration, unparsed. Undefined in the old formats. */
  readonly config: string | undefined;
  /** Absent from the messages of Apache's servers. */
  readonly report?: MemberReport;
}

/** Vivarium appends this description of the sender to each notification, where Java has stopped reading. */
export interface MemberReport {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  /** The voters that the sender knows to have had data. If one of them is now empty, it has lost its disk. */
  readonly joined: readonly number[];
  readonly standing: Standing;
}

/** The state of the sender's own data. Its vote may describe another server's. */
export interface Standing {
  /** Its data is damaged or missing. Then `lastZxid` is the last zxid that it can still read. */
  readonly lacksHistory: boolean;
  readonly lastZxid: Zxid;
  /** Its files are intact, but their history has diverged from a leader's. */
  readonly isGivenUp: boolean;
  /** It is configured to go on from the best remaining copy if a quorum loses data (`recoverFromBestCopy`). */
  readonly recoversUnattended: boolean;
  /** Its operator accepts a loss of data if the best remaining copy reaches this zxid. -1 otherwise. */
  readonly acceptsLossAfter: Zxid;
  /** A random id that the leader of its epoch chose, to tell histories apart. 0 if it does not serve, or has no txn. */
  readonly servedSpanId: number;
  readonly ensemble: EnsembleReport;
  /** Its marks show that it had logs, and it finds none. */
  readonly missingLogs?: MissingLogs | undefined;
}

export interface MissingLogs {
  /** The logs went at least this far. */
  readonly reached: Zxid;
  /** An automatic recovery has waited for them. */
  readonly areAwaited: boolean;
}

/** The identity of the sender's ensemble (storage/member/identity.ts), and what depends on it. */
export interface EnsembleReport {
  readonly id: number;
  readonly beganEmpty: boolean;
  readonly since: number;
  readonly spanIds: readonly number[];
  /** A client has written a node of the sender's history. */
  readonly hasData: boolean;
  /** The id of the ensemble that {@link Standing.acceptsLossAfter} is a zxid of. */
  readonly acceptedId: number;
  /** See `Origin.isFork`. */
  readonly isFork?: boolean;
}

/** `VIVA` */
const REPORT_MARK = 0x56495641;
const REPORT_BYTES_MIN = 16;
const STANDING_BYTES = 23;
const ENSEMBLE_BYTES = 22;
const MISSING_LOGS_BYTES = 9;
const SPAN_IDS_MAX = 64;

/** Copies `message`, a notification with its frame's length and a configuration, and adds `report`. */
export function writeWithReport(w: Writer, message: Uint8Array, report: MemberReport): void {
  const start = w.length;
  w.raw(message);
  w.int(REPORT_MARK);
  w.int(report.acceptedEpoch);
  w.int(report.currentEpoch);
  w.int(report.joined.length);
  for (const id of report.joined) w.long(id);
  const { lacksHistory, isGivenUp, recoversUnattended, lastZxid, acceptsLossAfter, servedSpanId } = report.standing;
  for (const flag of [lacksHistory, isGivenUp, recoversUnattended]) w.boolean(flag);
  w.long(lastZxid);
  w.long(acceptsLossAfter);
  w.int(servedSpanId);
  const { id, acceptedId, since, beganEmpty, hasData, spanIds, isFork } = report.standing.ensemble;
  for (const each of [id, acceptedId]) w.int(each);
  w.long(since);
  for (const flag of [beganEmpty, hasData]) w.boolean(flag);
  for (const each of [spanIds.length, ...spanIds]) w.int(each);
  const { missingLogs } = report.standing;
  if (isFork === true || missingLogs !== undefined) w.boolean(isFork === true);
  if (missingLogs !== undefined) {
    w.long(missingLogs.reached);
    w.boolean(missingLogs.areAwaited);
  }
  w.patchInt(start, w.length - start - 4);
}

/** Undefined if there is no report, or it is incomplete or invalid. The sender then counts as an Apache server. */
function readReport(r: Reader): MemberReport | undefined {
  if (r.remaining < REPORT_BYTES_MIN || r.int() !== REPORT_MARK) return undefined;
  const [acceptedEpoch, currentEpoch, count] = [r.int(), r.int(), r.int()];
  if (acceptedEpoch < 0 || currentEpoch < 0 || count < 0 || count * 8 > r.remaining) return undefined;
  const joined = readEach(count, () => r.long());
  const standing = readStanding(r);
  return standing && { acceptedEpoch, currentEpoch, joined, standing };
}

function readStanding(r: Reader): Standing | undefined {
  if (r.remaining < STANDING_BYTES + ENSEMBLE_BYTES) return undefined;
  const [lacksHistory, isGivenUp, recoversUnattended] = [r.boolean(), r.boolean(), r.boolean()];
  const [lastZxid, acceptsLossAfter, servedSpanId] = [r.zxid(), r.zxid(), r.int() >>> 0];
  const ensemble = readEnsemble(r);
  if (!isZxid(lastZxid) || ensemble === undefined) return undefined;
  const missingLogs = readMissingLogs(r);
  return {
    lacksHistory,
    isGivenUp,
    recoversUnattended,
    lastZxid,
    acceptsLossAfter,
    servedSpanId,
    ensemble,
    missingLogs,
  };
}

function readEnsemble(r: Reader): EnsembleReport | undefined {
  const [id, acceptedId, since] = [r.int() >>> 0, r.int() >>> 0, r.zxid()];
  const [beganEmpty, hasData, spans] = [r.boolean(), r.boolean(), r.int()];
  if (!(since >= 0 && since < 2 ** 52) || spans < 0 || spans > Math.min(SPAN_IDS_MAX, r.remaining / 4))
    return undefined;
  const ensemble = { id, acceptedId, since, beganEmpty, hasData, spanIds: readEach(spans, () => r.int() >>> 0) };
  return r.remaining > 0 && r.boolean() ? { ...ensemble, isFork: true } : ensemble;
}

function readMissingLogs(r: Reader): MissingLogs | undefined {
  if (r.remaining < MISSING_LOGS_BYTES) return undefined;
  const missingLogs = { reached: r.zxid(), areAwaited: r.boolean() };
  return isZxid(missingLogs.reached) ? missingLogs : undefined;
}

function isZxid(value: number): boolean {
  return value >= 0 && Number.isSafeInteger(value);
}

function readEach(count: number, read: () => number): number[] {
  const values: number[] = [];
  while (values.length < count) values.push(read());
  return values;
}

const V0_BYTES = 28;
const V1_BYTES = 40;
/** The size of a notification with a configuration, without that text. */
export const NOTIFICATION_BYTES_MIN = 44;

/** Includes the length prefix. Without a configuration, it writes the 40-byte format of version 1. */
export function writeNotification(w: Writer, n: Notification): void {
  const configLength = n.config === undefined ? 0 : utf8Length(n.config);
  w.int(n.config === undefined ? V1_BYTES : NOTIFICATION_BYTES_MIN + configLength);
  w.int(n.state);
  w.long(n.leader);
  w.long(n.zxid);
  w.long(n.round);
  w.long(n.peerEpoch);
  if (n.config === undefined) return w.int(1);
  w.int(NOTIFICATION_VERSION);
  w.string(n.config);
}

/** `bytes[start..end)` is a frame without its length. Undefined if malformed: like Java, the caller ignores it. */
export function readNotification(bytes: Uint8Array, start = 0, end: number = bytes.length): Notification | undefined {
  const size = end - start;
  if (size < V0_BYTES) return undefined;
  const r = new Reader(bytes, start, end);
  const state = r.int();
  const leader = readLong(r);
  const zxid = readLong(r);
  const round = readLong(r);
  if (!isState(state) || !isVoteField(leader) || !isVoteField(zxid) || !isVoteField(round)) {
    return undefined;
  }
  const peerEpoch = size > V0_BYTES ? readLong(r) : zxid < 0 ? zxid : epochOf(zxid as Zxid);
  // A message of 40 bytes ends with a version that Java does not read.
  const hasConfig = size !== V0_BYTES && size !== V1_BYTES && r.int() >= NOTIFICATION_VERSION;
  const config = hasConfig ? r.string() : undefined;
  if (r.failed || !isVoteField(peerEpoch) || config === null) return undefined;
  const notification = { state, leader, zxid: zxid as Zxid, round, peerEpoch, config };
  const report = hasConfig ? readReport(r) : undefined;
  return report === undefined ? notification : { ...notification, report };
}

function isState(value: number): value is PeerState {
  return value >= PeerState.looking && value <= PeerState.observing;
}

function isVoteField(value: number | "max" | undefined): value is number {
  return typeof value === "number" && (value >= -1 || value === LONG_MIN);
}

/** A safe integer, or one of the two limits of Java's long. */
function readLong(r: Reader): number | "max" | undefined {
  const high = r.int();
  const low = r.int();
  if (high === 0x7fff_ffff && low === -1) return "max";
  const value = high * 0x1_0000_0000 + (low >>> 0);
  return Number.isSafeInteger(value) || (value === LONG_MIN && low === 0) ? value : undefined;
}
