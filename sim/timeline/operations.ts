/** Matches client requests with the transactions that they became. */
import { Reader } from "../../core/jute/reader.ts";
import { codeName } from "../../core/protocol/codes.ts";
import { readStat, readStringVector } from "../../core/protocol/data.ts";
import { isMove } from "../../core/pipeline/moves.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../core/protocol/txns.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import type { Micros } from "../base/time.ts";
import { formatSession, formatZxid } from "../base/names.ts";
import { votersIn } from "../checkers/voters.ts";
import type { Call } from "../workload/history.ts";
import { errorOf, firstError, isWrite } from "../workload/history.ts";
import { formatAct } from "../workload/steps.ts";
import type { ClientEvents, ReusedZxid } from "./event-log.ts";
import { printable } from "./node-values.ts";
import { sessionText } from "../base/finding.ts";

export interface Operation {
  /** Undefined for a txn that a server made without a request, such as a session expiry. */
  readonly call: Call | undefined;
  /** A clause: "client1 creates /a". */
  readonly what: string;
  /** 0 if it is not a txn, or reached no disk. */
  readonly zxid: number;
  readonly writes: boolean;
  /** It opens a session. */
  readonly begins: boolean;
  /** The client whose session it expires, or empty. */
  readonly ends: string;
  /** The session that it closes or expires. */
  readonly closes?: bigint | undefined;
  /** The error that its transaction records instead of a change. */
  readonly error?: string | undefined;
  /** The new voters, if it is a reconfiguration. */
  readonly voters?: readonly string[] | undefined;
}

const DATA_SHOWN = 24;
/** The data of a multi's later operations is left out. */
const VALUES_MAX = 8;

export class Operations {
  readonly #byCall: Map<Call, Operation> = new Map();
  readonly #byZxid: Map<number, Operation> = new Map();
  readonly #reused: (ReusedZxid & { readonly operation: Operation })[] = [];
  readonly #owners: Map<bigint, string> = new Map();

  /** `payloads`: every txn that reached a disk. */
  constructor(history: ClientEvents, payloads: ReadonlyMap<number, Uint8Array>, reused: readonly ReusedZxid[] = []) {
    for (const { session, client } of history.connections) this.#owners.set(session, client);
    // kazoo starts its xids over on each connection, so one key can stand for several requests.
    const calls = new Map<string, Call[]>();
    for (const call of history.calls) {
      const key = `${call.session} ${call.xid}`;
      if (isWrite(call.request)) calls.set(key, [...(calls.get(key) ?? []), call]);
    }
    const operationOf = (zxid: number, payload: Uint8Array): Operation | undefined => {
      const entry = readTxnEntry(new Reader(payload));
      if (entry === undefined) return undefined;
      const { clientId, cxid, type } = entry.header;
      // A server's own txns have cxid 0, but some clients start their xids at 0 too.
      const isServerTxn = cxid === 0 && (type === OpCode.createSession || type === OpCode.closeSession);
      const call = isServerTxn ? undefined : callOf(zxid, calls.get(`${clientId} ${cxid}`) ?? [], this.#byCall);
      const what = call === undefined ? this.#formatServerTxn(entry) : clauseOf(call);
      const begins = type === OpCode.createSession;
      const expires = call === undefined && type === OpCode.closeSession;
      const ends = expires ? (this.#owners.get(clientId) ?? "") : "";
      const { txn } = entry;
      const hasFailed = txn.type === OpCode.error && !isMove(cxid, txn);
      const error = hasFailed ? codeName(txn.err) : firstError(txn.type === OpCode.multi ? txn.txns : []);
      const closes = type === OpCode.closeSession ? clientId : undefined;
      const voters = votersIn(payload)?.voters;
      const operation: Operation = { call, what, zxid, writes: true, begins, ends, closes, error, voters };
      if (call !== undefined) this.#byCall.set(call, operation);
      return operation;
    };
    for (const [zxid, payload] of payloads) {
      const operation = operationOf(zxid, payload);
      if (operation !== undefined) this.#byZxid.set(zxid, operation);
    }
    for (const use of reused) {
      const same = this.#reused.find(({ zxid, payload }) => zxid === use.zxid && payload.join() === use.payload.join());
      const operation = same?.operation ?? operationOf(use.zxid, use.payload);
      if (operation !== undefined) this.#reused.push({ ...use, operation });
    }
    for (const call of history.calls) {
      if (this.#byCall.has(call)) continue;
      const writes = isWrite(call.request);
      this.#byCall.set(call, { call, what: clauseOf(call), zxid: 0, writes, begins: false, ends: "" });
    }
  }

  /** Every txn, in order of zxid. */
  get txns(): Operation[] {
    return [...this.#byZxid.values()].sort((one, other) => one.zxid - other.zxid);
  }
  ofCall(call: Call): Operation {
    return this.#byCall.get(call)!;
  }
  /** `seen`: where and when, which matters if the zxid was reused. */
  ofZxid(zxid: number, seen?: { readonly host: string; readonly at: Micros }): Operation | undefined {
    const use = seen && this.#reused.find((one) => one.zxid === zxid && one.host === seen.host && one.since <= seen.at);
    return use?.operation ?? this.#byZxid.get(zxid);
  }
  /** "client1's session 2.0". */
  session(id: bigint): string {
    const owner = this.#owners.get(id);
    return owner === undefined ? `session ${formatSession(id)}` : `${owner}'s session ${formatSession(id)}`;
  }
  get clients(): ReadonlySet<string> {
    return new Set(this.#owners.values());
  }
  /** The client of a session among the subjects of a violation. */
  ownerOf(session: string): string | undefined {
    return [...this.#owners].find(([id]) => sessionText(id) === session)?.[1];
  }

  #formatServerTxn({ header, txn }: TxnEntry): string {
    const session = this.session(header.clientId);
    if (header.type === OpCode.createSession) return `${session} opens`;
    if (header.type === OpCode.closeSession) return `${session} ${header.cxid === 0 ? "expires" : "closes"}`;
    if (isMove(header.cxid, txn)) return `${session} is resumed`;
    const path = "path" in txn ? ` of ${txn.path}` : "";
    return `server-side ${opName(header.type)}${path}`;
  }
}

/** The request whose reply carries the zxid, or else the first one without a reply that no txn has `taken`. */
function callOf(zxid: number, candidates: readonly Call[], taken: ReadonlyMap<Call, unknown>): Call | undefined {
  return (
    candidates.find((call) => call.answered !== Infinity && call.zxid === zxid) ??
    candidates.find((call) => call.answered === Infinity && !taken.has(call)) ??
    candidates.at(-1)
  );
}

function clauseOf(call: Call): string {
  return `${call.client} ${formatRequest(call)}`;
}

/** With its data, if that was recorded: `sets /a to "x"`. */
export function formatRequest({ request, written = [] }: Call): string {
  const values = written.slice(0, VALUES_MAX).map((value) => value?.format());
  return printable(formatAct(request, values));
}

/** The reply in short: "OK", "NONODE", `"x", version 3`. */
export function answerOf(call: Call): string {
  const { request, body, zxid } = call;
  const error = errorOf(call);
  if (error !== undefined) return error;
  const r = new Reader(body);
  const asOf = `as of ${formatZxid(zxid)}`;
  switch (request.op) {
    case "getData": {
      const data = r.buffer();
      return `${call.read?.[0]?.format() ?? formatData(data)}, version ${readStat(r).version}, ${asOf}`;
    }
    case "multiRead": {
      const values = (call.read ?? []).flatMap((value) => value ?? []);
      const shown = values.slice(0, VALUES_MAX).map((value) => value.format());
      return `${shown.join(", ") || "OK"}${values.length > VALUES_MAX ? ", …" : ""}, ${asOf}`;
    }
    case "create": {
      const name = request.mode?.includes("Sequential") === true ? r.string()?.split("/").at(-1) : undefined;
      return name ? `OK, named ${name}` : "OK";
    }
    case "exists":
      return `version ${readStat(r).version}, ${asOf}`;
    case "getChildren":
    case "getChildren2": {
      const names = (readStringVector(r) ?? []).map(String).sort((a, b) => (a < b ? -1 : 1));
      return `${names.length === 0 ? "none" : names.join(", ")}, ${asOf}`;
    }
    default:
      return isWrite(request) ? "OK" : `OK, ${asOf}`;
  }
}

export function formatData(data: Uint8Array | null): string {
  if (data === null) return "null";
  const isText = data.length > 0 && data.length <= DATA_SHOWN && data.every((byte) => byte >= 0x20 && byte < 0x7f);
  return isText ? JSON.stringify(String.fromCharCode(...data)) : `${data.length} bytes`;
}
