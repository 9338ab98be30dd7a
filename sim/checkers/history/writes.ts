/**
 * Checks that each write got an accurate reply and took effect once (invariant C7), in its client's order (C2), and
 * with the result that ZooKeeper specifies ("data model").
 */
import { Code, codeName } from "../../../core/protocol/codes.ts";
import type { Stat } from "../../../core/protocol/data.ts";
import { OpCode, opName } from "../../../core/protocol/op-codes.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import type { Micros } from "../../base/time.ts";
import { explainMultiReply, explainWriteReply } from "../../model/reply-model.ts";
import { explainWrite } from "../../model/request-model.ts";
import type { TreeModel } from "../../model/tree-model.ts";
import type { Call } from "../../workload/history.ts";
import { isWrite, pathsOf } from "../../workload/history.ts";
import type { Count, HistoryOptions } from "./txns.ts";
import { isEnded, isMove, isRefused, isSessionRefusal } from "./txns.ts";
import { DefaultMap } from "../../base/default-map.ts";
import type { Finding, ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";

/** A server returns these errors without asking its leader. Any other error is a transaction. */
export const REFUSALS_WITHOUT_TXN: ReadonlySet<number> = new Set([
  Code.SESSIONEXPIRED,
  Code.THROTTLEDOP,
  Code.EPHEMERALONLOCALSESSION,
]);

interface Session {
  readonly calls: Map<number, Call>;
  /** The first write that was refused with SESSIONEXPIRED. */
  refused: Call | undefined;
  /** The xid that took effect last. */
  last: number;
}

export class Writes {
  /** Of each node that the present txn has created or changed, just afterwards. */
  stats: Stat[] = [];
  readonly #model: TreeModel;
  readonly #options: HistoryOptions;
  readonly #report: ReportViolation;
  readonly #count: Count;
  readonly #sessions = new DefaultMap<bigint, Session>(() => ({ calls: new Map(), refused: undefined, last: 0 }));
  readonly #zxids: Map<Call, number> = new Map();

  readonly #isLocal: (session: bigint) => boolean;

  /** `isLocal`: whether a session is local, so that no txn creates or closes it. */
  constructor(
    calls: readonly Call[],
    model: TreeModel,
    options: HistoryOptions,
    count: Count,
    isLocal: (session: bigint) => boolean,
  ) {
    this.#isLocal = isLocal;
    this.#model = model;
    this.#options = options;
    this.#report = options.report;
    this.#count = count;
    for (const call of calls) {
      if (isWrite(call.request)) this.#sessions.of(call.session).calls.set(call.xid, call);
    }
  }

  /** The zxid of a write; undefined if it is not in the history. */
  readonly zxidOf = (call: Call): number | undefined => this.#zxids.get(call);

  /** Call it before the txn is applied to the model. `retried`: the writes that the client library has sent again. */
  before(entry: TxnEntry, retried?: ReadonlySet<Call>): void {
    const call = this.#callOf(entry);
    this.stats = [];
    if (call === undefined) return this.#checkUnrequested(entry);
    const { zxid } = entry.header;
    const found = this.#zxids.get(call);
    if (found !== undefined) {
      const twice = finding`${formatCall(call)} happened twice, as ${{ zxid: found }} and ${{ zxid }}`;
      this.#report("C7", twice, momentOf(call));
    }
    if (retried?.has(call) === true && !isRefused(entry))
      this.#report(
        "K1",
        finding`${formatCall(call)} took effect as ${{ zxid }}, but the library sent it again`,
        momentOf(call),
      );
    this.#zxids.set(call, zxid);
    this.#inOrder(call, entry);
    if (isEnded(entry) && this.#model.sessions.has(call.session))
      this.#report(
        "E2",
        finding`${formatCall(call)} was refused as expired while its session was open`,
        momentOf(call),
      );
    if (isSessionRefusal(entry)) return;
    this.#count("data model");
    const wrong = explainWrite(call.request, entry, this.#model, call.users, this.#options);
    if (wrong === undefined) return;
    this.#report("data model", finding`${formatCall(call)}, logged as ${{ zxid }}, ${wrong}`, momentOf(call));
  }

  /** Call it after the txn is applied to the model. */
  after(entry: TxnEntry): void {
    const call = this.#callOf(entry);
    if (call === undefined) return;
    const { header, txn } = entry;
    if (call.answered === Infinity) return this.#count("write without an answer");
    this.#count("C7");
    if (isEnded(entry)) this.#sessions.of(call.session).refused ??= call;
    const err = txn.type === OpCode.error ? txn.err : Code.OK;
    const report = (otherwise: Finding): void =>
      this.#report("C7", finding`${formatCall(call)}${otherwise}`, call.answered);
    const reply = finding` returned ${codeName(call.err)} as of ${{ zxid: call.zxid }}`;
    if (call.zxid !== header.zxid) report(finding`${reply}; in the history it is ${{ zxid: header.zxid }}`);
    if (call.err !== err && txn.type !== OpCode.multi) report(finding`${reply}; the history says ${codeName(err)}`);
    const path = "path" in txn ? txn.path : undefined;
    const wrong =
      txn.type === OpCode.multi
        ? explainMultiReply(call, txn.txns, this.stats)
        : explainWriteReply(call, path, this.#model);
    if (wrong !== undefined) report(finding`, ${{ zxid: header.zxid }}, ${wrong}`);
  }

  /** Checks that each answered write is in the history unless refused, and that none succeeds after SESSIONEXPIRED. */
  end(): void {
    for (const { calls, refused } of this.#sessions.values()) {
      for (const call of calls.values()) {
        if (call.answered === Infinity) continue;
        if (call.err !== Code.OK) {
          if (this.#zxids.has(call) || this.#mayRefuse(call)) continue;
          this.#report(
            "C7",
            finding`${formatCall(call)} returned ${codeName(call.err)} and is not in the history`,
            call.answered,
          );
          continue;
        }
        if (refused !== undefined && call.answered > refused.answered) {
          this.#report("E2", finding`${formatCall(refused)} returned SESSIONEXPIRED, but the session continued`);
        }
        if (this.#zxids.has(call)) continue;
        if (call.request.op === "closeSession" && this.#isLocal(call.session)) continue;
        const reply = finding`${formatCall(call)} was acknowledged as ${{ zxid: call.zxid }} and is not in the history`;
        this.#report("C7", reply, call.answered);
      }
    }
  }

  /** Whether a server may return this error without a txn (limit: refused-requests). */
  #mayRefuse({ err, answered }: Call): boolean {
    const { localSessions, diskFaultAt = Infinity } = this.#options;
    const followsDiskFault = answered >= diskFaultAt;
    if (err === Code.THROTTLEDOP) return true;
    if (err === Code.NOTREADONLY) return followsDiskFault;
    return (localSessions || followsDiskFault) && REFUSALS_WITHOUT_TXN.has(err);
  }

  /** Probes have sessions too, whose requests are not recorded. */
  #checkUnrequested(entry: TxnEntry): void {
    const { clientId, cxid, type, zxid } = entry.header;
    if (isMove(entry)) return;
    const ownTypes: number[] = clientId === 0n ? [OpCode.deleteContainer] : [OpCode.createSession, OpCode.closeSession];
    if (cxid === 0 && (type === OpCode.error || ownTypes.includes(type))) return;
    if (clientId !== 0n && !this.#sessions.has(clientId)) return;
    this.#report(
      "C7",
      finding`${{ zxid }} is a ${opName(type)} with the xid ${cxid}, which session ${{ session: clientId }} never sent`,
    );
  }

  /**
   * A write in flight during a session move may arrive late and be refused, without a reply. closeSession works on any
   * connection, and a read need not wait for a write of an earlier one (limit: unanswered-write).
   */
  #inOrder(call: Call, entry: TxnEntry): void {
    if (call.answered === Infinity && (isRefused(entry) || entry.header.type === OpCode.closeSession)) return;
    const session = this.#sessions.of(call.session);
    this.#count("C2");
    if (call.xid < session.last)
      this.#report("C2", finding`${formatCall(call)} took effect after xid ${session.last}`, momentOf(call));
    session.last = call.xid;
  }

  /** Server-generated requests have cxid 0. */
  #callOf({ header }: TxnEntry): Call | undefined {
    if (header.cxid === 0 || header.type === OpCode.createSession) return undefined;
    return this.#sessions.get(header.clientId)?.calls.get(header.cxid);
  }
}

/** The time of the reply, or of the request if there was none. */
function momentOf({ asked, answered }: Call): Micros {
  return answered === Infinity ? asked : answered;
}

function formatCall(call: Call): Finding {
  const { client, request, session } = call;
  const act = { paths: pathsOf(call), as: "path" in request ? `${request.op} ${request.path}` : request.op };
  return finding`${{ host: client }}'s ${act} (xid ${{ request: call }} of session ${{ session }})`;
}
