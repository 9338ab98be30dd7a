/**
 * A learner's handling of txns: a proposal is logged on receipt, acknowledged once it is durable, and applied when it
 * is committed (Java: FollowerZooKeeperServer.logRequest and commit, pendingTxns, SyncRequestProcessor with
 * SendAckRequestProcessor). Synchronization and broadcast take the same path.
 *
 * Invariant: committed <= last. The tree is at `committed`, and `pending` has the txns after it, up to `last`.
 *
 * The leader's packets are checked, never asserted: for an invalid one, methods return the reason why the role must end.
 */
import type { Context, DiskOp, DiskOutcome, Millis } from "../../actor.ts";
import { ByteArena } from "../../base/arena.ts";
import { Deque } from "../../base/deque.ts";
import { invalid } from "../../base/invalid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { formatZxid } from "../../base/zxid.ts";
import { EXIT_UNEXPECTED_ERROR } from "../../exit-codes.ts";
import { invariant } from "../../invariant.ts";
import { Reader } from "../../jute/reader.ts";
import type { Bugs } from "../../mutants.ts";
import type { LogSink } from "../../pipeline/log-and-sync.ts";
import { LogAndSync } from "../../pipeline/log-and-sync.ts";
import { keepPayload } from "../../pipeline/payloads.ts";
import { Request } from "../../pipeline/request.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { TxnDigest, TxnEntry } from "../../protocol/txns.ts";
import { readTxnEntry } from "../../protocol/txns.ts";
import { DIGEST_VERSION } from "../../tree/digest.ts";
import type { Continuity } from "./continuity.ts";
import type { Forwarding } from "./forwarding.ts";
import type { LeaderLink } from "./leader-link.ts";
import { Pause } from "./leader-link.ts";
import type { LearnerConfig } from "./config.ts";
import type { Proposal, RoleHost } from "../role.ts";
import type { Audit } from "../../verify.ts";
import type { InFlight } from "../../pipeline/request.ts";
import { verifyPayload } from "../committed-log.ts";

const TWO_32 = 0x1_0000_0000;

/** Receives the committed txns, in zxid order. */
export type Applier = Pick<RoleHost, "apply">;

interface PendingTxn extends Proposal {
  /** It answers a request of a client here. */
  readonly isLocal: boolean;
}

/** Voters and pending voters acknowledge txns; observers do not. */
export interface LearnerLogOptions {
  readonly acknowledges: boolean;
  /** False: an observer that keeps nothing on disk (syncEnabled=false). */
  readonly logs: boolean;
  /** The tree came from a fuzzy snapshot, so digests cannot be compared yet. */
  readonly isFuzzy: boolean;
  readonly continuity: Continuity;
}

export class LearnerLog implements LogSink {
  readonly #host: RoleHost;
  readonly #link: LeaderLink;
  readonly #forwarding: Forwarding;
  readonly #config: LearnerConfig;
  readonly #options: LearnerLogOptions;
  readonly #logAndSync: LogAndSync;
  readonly #arena = new ByteArena();
  readonly #reader: Reader;
  readonly #bugs: Bugs;
  readonly #applier: Applier;
  /** In zxid order. */
  readonly #pending = new Deque<PendingTxn>();
  /** The newest pending txns, if the history may differ from the leader's. They are logged once a digest matches. */
  readonly #held: PendingTxn[] = [];
  #isFuzzy: boolean;
  /** The newest txn received, and the newest committed one. */
  #last: Zxid;
  #committed: Zxid;
  /** The bytes of the txns that are logged and not durable. */
  #backlog = 0;
  #onSettled: ((cx: Context) => void) | undefined;

  #sendsAcks = false;
  /** The last zxid that the ACK of NEWLEADER covers. Later txns are acknowledged one by one. */
  #adopted: Zxid | undefined;
  /** Later txns that became durable before NEWLEADER was acknowledged. */
  readonly #early: Zxid[] = [];

  /** The number of local clients' writes in flight, and whether a request has been answered in this event. */
  outstanding = 0;
  released = false;

  constructor(
    host: RoleHost,
    link: LeaderLink,
    forwarding: Forwarding,
    learnerConfig: LearnerConfig,
    applier: Applier,
    options: LearnerLogOptions,
  ) {
    const { state, config } = host;
    this.#host = host;
    this.#link = link;
    this.#forwarding = forwarding;
    this.#config = learnerConfig;
    this.#applier = applier;
    this.#options = options;
    this.#isFuzzy = options.isFuzzy;
    this.#bugs = state.bugs;
    this.#logAndSync = new LogAndSync(state, host.log, host.prng.fork("log"), this);
    this.#reader = new Reader(new Uint8Array(0), 0, 0, config.juteMaxBuffer + config.juteMaxBufferExtra);
    this.#last = state.tree.lastProcessedZxid;
    this.#committed = this.#last;
  }

  get last(): Zxid {
    return this.#last;
  }

  /** `data` is valid during the call only. A known txn is skipped. Returns a reason if the role must end. */
  propose(cx: Context, zxid: Zxid, data: Uint8Array | null): string | undefined {
    // Txns that a snapshot already holds may be sent again after it.
    if (zxid <= this.#last) return undefined;

    // The txn is decoded from a copy, because it outlives the packet.
    const payload = data === null ? NO_BYTES : keepPayload(cx, this.#arena, data, data.length);
    const entry = readTxnEntry(this.#reader.reset(payload, 0, payload.length));
    if (entry === undefined)
      return invalid(cx, "message", `the leader proposed ${formatZxid(zxid)}, which cannot be decoded`);
    if (entry.header.zxid !== zxid) {
      const other = formatZxid(entry.header.zxid);
      return invalid(cx, "message", `the leader proposed ${formatZxid(zxid)} with the txn of ${other}`);
    }

    // It must continue the history. If the role ends here, a matched request ends with its connection.
    const local = this.#forwarding.match(entry.header);
    const request = this.#requestOf(cx, entry, local);
    const { continuity } = this.#options;
    const gap = continuity.onProposed(cx, this.#last, request);
    if (gap !== undefined) return gap;
    if (entry.txn.type === OpCode.reconfig) {
      const reason = this.#config.onProposed(cx, request);
      if (reason !== undefined) return reason;
    }

    // It is accepted. After NEWLEADER no txn is held, because its commit may depend on the ACK of this server.
    this.#last = zxid;
    const txn = { request, payload, isLocal: local !== undefined };
    this.#pending.push(txn);
    if (continuity.isInDoubt && this.#adopted === undefined) this.#held.push(txn);
    else this.#append(cx, txn);
    return undefined;
  }

  #append(cx: Context, { request, payload }: PendingTxn): void {
    invariant(request.zxid <= this.#last, "a txn is accepted before it is logged");
    // Only an observer keeps no log, and no quorum counts on its disk.
    if (!this.#options.logs) return;
    const { stats } = this.#host.state;
    stats.totals.proposalsReceived++;
    stats.proposalLatency.addElapsed(cx.wall - request.time);
    this.#backlog += payload.length;
    request.payload = payload;
    this.#logAndSync.logTxn(cx, request, payload);

    // A slow disk pauses reading from the leader, which bounds the memory. #considerBacklog resumes it.
    if (this.#backlog > this.#host.state.limits.learnerBacklogBytes) {
      this.#host.state.limits.crossed?.("learnerBacklogBytes");
      this.#link.pause(cx, Pause.backlog);
    }
    if (this.#sendsAcks && this.#bugs.ackProposalBeforeSync) this.#link.ack(request.zxid);
  }

  #appendHeld(cx: Context, count: number = Infinity): void {
    for (const txn of this.#held.splice(0, count)) this.#append(cx, txn);
  }

  /**
   * Applies the txn at once. `designated` is the next leader, if it is a reconfig. Returns a reason if the role must
   * end; a reconfig may have ended it already.
   */
  commit(cx: Context, zxid: Zxid, designated?: number): string | undefined {
    // The tree has this txn already, as when propose() has skipped it.
    if (zxid <= this.#committed) return undefined;
    const head = this.#pending.peek();
    if (head?.request.zxid !== zxid) {
      const why = head ? ` where ${formatZxid(head.request.zxid)} has to come` : ", which it had not proposed";
      return invalid(cx, "order", `the leader committed ${formatZxid(zxid)}${why}`);
    }

    invariant(zxid <= this.#last, "a txn is received before it is committed");
    this.#pending.shift();
    this.#committed = zxid;
    if (head.isLocal) {
      invariant(this.outstanding > 0, "a local write is forwarded before it is committed");
      this.outstanding--;
      this.released = true;
    }
    cx.facts.committed(zxid);
    const { stats } = this.#host.state;
    stats.totals.commitsReceived++;
    stats.commitLatency.addElapsed(cx.wall - head.request.time);

    // The txn need not be durable here yet: COMMIT says that it is durable on a quorum. During a synchronization that
    // may not hold yet, but no client sees the tree before UPTODATE.
    this.#applier.apply(cx, head);
    if (this.#options.continuity.isInDoubt) {
      const mismatch = this.#checkDigest(cx, head);
      if (mismatch !== undefined) return mismatch;
    }
    return designated === undefined ? undefined : this.#config.onCommitted(cx, head.request, designated);
  }

  /** Logs `applied` if it was held, and all held txns once the doubt has ended. After a mismatch it logs nothing. */
  #checkDigest(cx: Context, applied: PendingTxn): string | undefined {
    const { continuity } = this.#options;
    const mismatch = continuity.onApplied(cx, applied.request);
    if (mismatch !== undefined) return mismatch;
    this.#appendHeld(cx, continuity.isInDoubt ? Number(this.#held[0] === applied) : Infinity);
    return undefined;
  }

  /**
   * For NEWLEADER, whose ACK covers all txns received so far. The leader has now committed every txn that its snapshot
   * reflected, so the tree is no longer fuzzy.
   */
  adopt(cx: Context): void {
    invariant(this.#adopted === undefined, "a learner gets NEWLEADER once");
    this.#appendHeld(cx);
    this.#adopted = this.#last;
    this.#isFuzzy = false;
  }

  /** Calls `then` once the adopted history is durable. */
  whenDurable(cx: Context, then: (cx: Context) => void): void {
    if (this.#bugs.newleaderAckBeforeLog) return then(cx);
    this.#onSettled = then;
    const barrier = Request.internal(OpCode.sync, cx.now);
    if (this.#options.logs) this.#logAndSync.barrier(cx, barrier);
    else this.onLogged(cx, barrier);
  }

  /** Called after NEWLEADER is acknowledged. ACKs of txns may be sent from now on. */
  beginAcks(): void {
    invariant(this.#adopted !== undefined, "txns are acknowledged only after NEWLEADER");
    invariant(this.#held.length === 0, "every txn is logged before the first ACK");
    invariant(this.#onSettled === undefined, "the history up to NEWLEADER is durable before the first ACK");
    invariant(!this.#sendsAcks, "ACKs begin once");
    this.#sendsAcks = this.#options.acknowledges;
    if (!this.#sendsAcks) return;

    // The uncommitted txns up to NEWLEADER are durable, and so are the early ones. onLogged acknowledges the rest.
    for (let i = 0; i < this.#pending.length; i++) {
      const { zxid } = this.#pending.at(i)!.request;
      if (zxid <= this.#adopted) this.#link.ack(zxid);
    }
    for (const zxid of this.#early) this.#link.ack(zxid);
    this.#early.length = 0;
  }

  deadline(): Millis {
    return this.#logAndSync.deadline();
  }
  onDeadline(cx: Context): void {
    this.#logAndSync.onDeadline(cx);
    this.#considerBacklog(cx);
  }
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): boolean {
    if (!this.#logAndSync.onDiskDone(cx, op, outcome)) return false;
    this.#considerBacklog(cx);
    return true;
  }
  onResumed(cx: Context): void {
    this.#logAndSync.onResumed(cx);
    this.#considerBacklog(cx);
  }

  /** Returns the txns that were logged and not committed. Held txns were never acknowledged, so they may be dropped. */
  stop(): readonly Proposal[] {
    this.#onSettled = undefined;
    if (!this.#options.logs) return [];
    const left: Proposal[] = [];
    for (let next = this.#pending.shift(); next !== undefined; next = this.#pending.shift())
      if (!this.#held.includes(next)) left.push(next);
    return left;
  }

  // LogSink

  /** An ACK promises that the txn survives a crash, so none is sent before this call. */
  onLogged(cx: Context, request: Request): void {
    if (request.txn === undefined) {
      invariant(this.#adopted !== undefined, "the only barrier is that of NEWLEADER");
      const then = this.#onSettled;
      this.#onSettled = undefined;
      return then?.(cx);
    }
    this.#backlog -= request.payload!.length;
    if (!this.#options.acknowledges) return;
    // The ACK of NEWLEADER must be the first. Until then, beginAcks is left to acknowledge the txn.
    if (this.#sendsAcks || this.#bugs.firstAckMustBeNewleader) this.#link.ack(request.zxid);
    else if (this.#adopted !== undefined && request.zxid > this.#adopted) this.#early.push(request.zxid);
  }

  onSnapshotDue(cx: Context): void {
    this.#host.takeSnapshot(cx, this.#host.log.appendedZxid);
  }

  onLogFull(cx: Context): void {
    // The others continue without this server, which rejoins after a restart.
    cx.halt(EXIT_UNEXPECTED_ERROR, `no room for the transaction log: ${this.#host.log.failure}`);
  }

  onLogEmptied(): void {}

  /** Nothing is acknowledged before NEWLEADER, but a link that is paused waits for the disk. */
  mayPostponeSync(): boolean {
    return this.#adopted === undefined && this.#backlog <= this.#host.state.limits.learnerBacklogBytes;
  }

  #requestOf(cx: Context, { header, txn, digest }: TxnEntry, local: Request | undefined): Request {
    const request = local ?? new Request(undefined, header.clientId, header.cxid, header.type, cx.now);
    request.proposedAfter = cx.now - request.receivedAt;
    request.txn = txn;
    request.zxid = header.zxid;
    request.time = header.time;
    if (digest !== undefined && this.#isComparable(digest))
      request.digest = (digest.high & 0x1f_ffff) * TWO_32 + digest.low;
    return request;
  }

  #isComparable(digest: TxnDigest): boolean {
    return !this.#isFuzzy && digest.version === DIGEST_VERSION && this.#host.config.digestEnabled;
  }

  #considerBacklog(cx: Context): void {
    if (this.#backlog <= this.#host.state.limits.learnerBacklogBytes) this.#link.resume(cx, Pause.backlog);
  }

  /** `forwarded`: the local writes that were not proposed yet. Returns whether txns wait for the disk. */
  verify(audit: Audit, { requests }: InFlight, forwarded: number): boolean {
    const pending = this.#pending.toArray();
    const unsynced = this.#logAndSync.verify(audit);
    const isWaiting = unsynced.length > 0;
    for (const { request, payload } of pending) {
      verifyPayload(audit, request.zxid, payload);
      requests.push(request);
    }
    audit.equal("the learner's last committed zxid", this.#committed, this.#host.state.tree.lastProcessedZxid);
    audit.equal("the last zxid from the leader", this.#last, pending.at(-1)?.request.zxid ?? this.#committed);
    audit.equal(
      "the number of local writes in flight",
      this.outstanding,
      forwarded + pending.filter(({ isLocal }) => isLocal).length,
    );
    audit.sameItems("the txns that are not logged yet", this.#held, pending.slice(pending.length - this.#held.length));
    audit.equal(
      "the bytes of a learner's txns that are not durable",
      this.#backlog,
      unsynced.reduce((sum, { payload }) => sum + (payload?.length ?? 0), 0),
    );
    audit.holds(isWaiting || this.#onSettled === undefined, "nothing waits for a log that is durable");
    audit.holds(!this.#sendsAcks || this.#early.length === 0, "no ACK is held back after that of NEWLEADER");
    audit.holds(!this.released, "held connections are released in the event of an answer");
    return isWaiting;
  }
}

const NO_BYTES = new Uint8Array(0);
