/**
 * Applies committed txns to the tree and writes their replies (Java: FinalRequestProcessor). A txn's watch events are
 * written before its reply, because the tree triggers them while it changes.
 *
 * The caller passes txns in zxid order, each once it is durable on a quorum, which need not include this server.
 * Nothing is validated again: the prepare stage has decided the outcome, and every server must reach the same one.
 * That a txn fits the tree is not asserted, because a fuzzy snapshot may already hold its effects.
 */
import type { Context } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { invariant } from "../invariant.ts";
import type { BeforeApply } from "../planted/pipeline.ts";
import { plantedApply } from "../planted/pipeline.ts";
import { Code } from "../protocol/codes.ts";
import { STAT_BYTES } from "../protocol/data.ts";
import { readMultiRequest, writeMultiEnd, writeMultiHeader, writeMultiResult } from "../protocol/multi.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { SubTxn, Txn } from "../protocol/txns.ts";
import type { ApplyResult, NodeRef, TreeListener } from "../tree/data-tree.ts";
import { NO_LISTENER, NO_NODE } from "../tree/data-tree.ts";
import { Reader } from "../jute/reader.ts";
import type { Writer } from "../jute/writer.ts";
import { readPathRequest } from "../protocol/requests.ts";
import { auditSessionEnd, auditWrite, TxnAudit } from "./audit.ts";
import type { PendingChanges } from "./pending-changes.ts";
import type { Replies } from "./replies.ts";
import type { Origin, Request } from "./request.ts";
import type { ServerState } from "./state.ts";
import { NamespaceCounter } from "./summary.ts";
import { logRefusal } from "../base/invalid.ts";

export class ApplyStage implements TreeListener {
  readonly #state: ServerState;
  readonly #pending: PendingChanges | undefined;
  readonly #namespaces: NamespaceCounter;
  readonly #replies: Replies;
  readonly #audit: TxnAudit;
  readonly #planted: BeforeApply | undefined;

  /** `pending` is notified of applied txns. It is undefined on learners, and where the caller notifies it. */
  constructor(
    state: ServerState,
    pending: PendingChanges | undefined,
    replies: Replies,
    audit: TxnAudit = new TxnAudit(state.config),
  ) {
    this.#state = state;
    this.#audit = audit;
    this.#pending = pending;
    this.#replies = replies;
    this.#namespaces = new NamespaceCounter(state.stats.writes, state.tree);
    this.#planted = plantedApply(state, this);
  }

  /** Applies `request.txn` and replies. The reply to a createSession is written elsewhere. */
  apply(cx: Context, request: Request): void {
    const { txn, origin } = request;
    invariant(txn !== undefined, "only a request with a txn is applied");
    this.#planted?.(request, txn);

    const result = this.#changeTree(cx, request, txn);
    // The tree has the change now, so the prepare stage no longer needs its own record of it.
    this.#pending?.applied(request.zxid);
    this.#changeSessions(cx, request, txn);
    this.#compareDigest(cx, request);

    // Only the client's own server has an origin. A client that lost its connection treats the outcome as unknown.
    if (origin !== undefined && !origin.closed && txn.type !== OpCode.createSession) {
      this.#answer(cx, origin, request, txn, result);
    }
  }

  /** Also triggers the watches, and records the change in the metrics and the audit log. */
  #changeTree(cx: Context, request: Request, txn: Txn): ApplyResult {
    const { tree, stats, config } = this.#state;
    // This comes first, because the txn deletes the ephemerals that the audit log names.
    if (config.audit !== undefined && txn.type === OpCode.closeSession)
      auditSessionEnd(this.#audit, this.#state, request);
    const header = {
      clientId: request.session,
      cxid: request.xid,
      zxid: request.zxid,
      time: request.time,
      type: txn.type,
    };
    const { added, removed } = tree.ttlChanges;
    const result = tree.apply(header, txn, this.#state.watches.isEmpty ? NO_LISTENER : this, cx.pool);
    this.#countTtlNodes(added, removed);
    stats.onApplied?.(header, txn);
    stats.applyLatency.addElapsed(cx.wall - request.time);
    if (result.err === Code.OK) this.#countWrite(txn, result.node);
    if (config.audit !== undefined && request.origin !== undefined)
      auditWrite(this.#audit, this.#state, request, result);
    return result;
  }

  #changeSessions(cx: Context, request: Request, txn: Txn): void {
    const { sessions } = this.#state;
    if (txn.type === OpCode.createSession) sessions.add(request.session, txn.timeOut, cx.now);
    else if (txn.type === OpCode.closeSession) sessions.remove(request.session);
  }

  /** A mismatch is reported and not asserted, because the prediction may come from another server. */
  #compareDigest(cx: Context, { zxid, digest: predicted }: Request): void {
    const { tree } = this.#state;
    const digest = tree.treeDigest.to53();
    cx.facts.applied(zxid, digest);
    if (predicted < 0 || predicted === digest || tree.hasDigest53(predicted)) return;
    this.#state.stats.count("digest_mismatches_count");
    logRefusal(cx.facts, "error", "the tree differs from what its leader predicted", { zxid, invalid: "digest" });
  }

  /** Answers a sync once all earlier txns are applied. The path is echoed without validation. */
  answerSync(cx: Context, request: Request): void {
    const { origin } = request;
    invariant(origin !== undefined, "a sync is answered by its client's own server");
    // A sync changes nothing, so only its reply is left out.
    if (origin.closed) return;
    invariant(request.body !== undefined, "a sync keeps its body for the reply");
    const body = new Reader(request.body);
    const { path } = readPathRequest(body);
    const zxid = this.#state.tree.shownZxid;
    if (body.failed) this.#replies.begin(cx, origin.conn, request.xid, zxid, Code.MARSHALLINGERROR);
    else this.#replies.begin(cx, origin.conn, request.xid, zxid, Code.OK).string(path);
    this.#end(cx, origin, request, zxid);
  }

  /**
   * A request through a server that the session has left gets no reply. The connection is closed, so that the client
   * reconnects (ZOOKEEPER-710).
   */
  #answer(cx: Context, origin: Origin, request: Request, txn: Txn, result: ApplyResult): void {
    // For a multi, `result.err` is its first error.
    if (result.err === Code.SESSIONMOVED) {
      request.moved = true;
      return;
    }
    const zxid = this.#state.tree.shownZxid;
    // A failed multi has OK in its header, and its errors in the body.
    const err = txn.type === OpCode.error ? txn.err : txn.type === OpCode.multi ? Code.OK : result.err;
    const w = this.#replies.begin(cx, origin.conn, request.xid, zxid, err);
    if (err === Code.OK) this.#writeBody(w, request, txn, result);
    this.#end(cx, origin, request, zxid);
  }

  #end(cx: Context, origin: Origin, request: Request, zxid: Zxid): void {
    this.#replies.end();
    const latency = cx.now - request.receivedAt;
    this.#state.stats.latency(latency, request.txn !== undefined);
    // As in Apache, a write that has failed does not count, unless it is a multi.
    if (request.txn?.type !== OpCode.error) this.#state.stats.ops.add(request.type);
    origin.replied(request.xid, request.type, zxid, latency);
  }

  /** A txn does not say whether its create answers with a Stat: the request does. */
  #writeBody(w: Writer, request: Request, txn: Txn, result: ApplyResult): void {
    switch (txn.type) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
      case OpCode.createTTL:
        w.string(txn.path);
        return request.type === OpCode.create ? undefined : this.#state.tree.writeStat(w, result.node);
      case OpCode.reconfig:
        this.#state.tree.writeData(w, result.node);
        return this.#state.tree.writeStat(w, result.node);
      case OpCode.setData:
      case OpCode.setACL:
        return this.#state.tree.writeStat(w, result.node);
      case OpCode.multi:
        return writeResults(w, result, request.body);
      case OpCode.delete:
      case OpCode.deleteContainer:
      case OpCode.check:
      case OpCode.createSession:
      case OpCode.closeSession:
      case OpCode.error:
        return;
      default:
        txn satisfies never;
    }
  }

  #countTtlNodes(addedBefore: number, removedBefore: number): void {
    const { tree, stats } = this.#state;
    const { added, removed } = tree.ttlChanges;
    if (added > addedBefore) stats.count("ttl_node_created_count", added - addedBefore);
    if (removed > removedBefore) stats.count("ttl_node_deleted_count", removed - removedBefore);
  }

  #countWrite(txn: Txn | SubTxn, node: NodeRef): void {
    if (txn.type === OpCode.multi) for (const each of txn.txns) this.#countWrite(each, NO_NODE);
    else if (txn.type === OpCode.delete) this.#namespaces.add(txn.path, NO_NODE, 0);
    else if ("data" in txn) this.#namespaces.add(txn.path, node, txn.data?.length ?? 0);
  }

  nodeCreated(path: string, zxid: Zxid, node: NodeRef): void {
    const { tree, watches } = this.#state;
    watches.onCreated(path, zxid, tree.aclId(node), tree.aclId(tree.parent(node)));
    this.#state.stats.watchesFired();
  }
  nodeDataChanged(path: string, zxid: Zxid, node: NodeRef): void {
    this.#state.watches.onDataChanged(path, zxid, this.#state.tree.aclId(node));
    this.#state.stats.watchesFired();
  }
  nodeDeleted(path: string, zxid: Zxid, aclId: number, _parentPath: string, parentNode: NodeRef): void {
    this.#state.watches.onDeleted(path, zxid, aclId, this.#state.tree.aclId(parentNode));
    this.#state.stats.watchesFired();
  }
}

/**
 * In a failed multi every result is an error, with 0 before the one that failed. `asked` is the request's body where
 * the txn came from another server: such a txn has a create where create2 was asked for.
 */
function writeResults(w: Writer, { results, stats }: ApplyResult, asked: Uint8Array | undefined): void {
  const ops = asked === undefined ? undefined : readMultiRequest(new Reader(asked));
  for (let i = 0; i < results.length; i++) {
    const { type, err, path, statAt } = results[i]!;
    if (type === OpCode.error || err !== Code.OK) {
      writeMultiResult(w, { type: OpCode.error, err });
      continue;
    }
    // Every kind of create that answers with a Stat answers as create2.
    const as = ops?.[i]?.type ?? type;
    const hasStat = as !== OpCode.create && as !== OpCode.delete && as !== OpCode.check;
    writeMultiHeader(w, hasStat && as !== OpCode.setData ? OpCode.create2 : as, false, Code.OK);
    if (as !== OpCode.setData && as !== OpCode.delete && as !== OpCode.check) w.string(path!);
    if (hasStat) w.raw(stats, statAt, statAt + STAT_BYTES);
  }
  writeMultiEnd(w);
}
