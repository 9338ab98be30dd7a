/**
 * The data that a member keeps across roles: tree, sessions, log and the last committed txns (Java: ZKDatabase,
 * ZOOKEEPER-2678). Between roles it equals the log on disk, so a vote never understates the log.
 */
import type { Context } from "../actor.ts";
import type { ServerConfig } from "../config.ts";
import { committedLimitsOf } from "../limits.ts";
import type { Bugs } from "../mutants.ts";
import type { TxnRewrite } from "../planted/storage.ts";
import { plantedFastForward } from "../planted/storage.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { SessionTracker } from "../session/tracker.ts";
import type { Recovered } from "../storage/startup/recovery.ts";
import { TxnLog } from "../storage/log/txn-log.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { NO_LISTENER } from "../tree/data-tree.ts";
import { CommittedLog } from "../zab/committed-log.ts";
import type { Proposal } from "../zab/role.ts";
import type { Audit } from "../verify.ts";
import { epochOf } from "../base/zxid.ts";

export class Database {
  readonly #config: ServerConfig;
  readonly #bugs: Bugs;
  readonly #planted: TxnRewrite | undefined;
  readonly sessions: SessionTracker;
  tree: DataTree;
  log: TxnLog;
  committedLog: CommittedLog;
  #fuzzyUntil: number;

  constructor(cx: Context, config: ServerConfig, recovered: Recovered, bugs: Bugs, sessionIdOffset: number = 0) {
    this.#config = config;
    this.#bugs = bugs;
    this.#planted = plantedFastForward(bugs);
    this.sessions = new SessionTracker(config.tickTime, config.serverId, cx.wall + sessionIdOffset);
    this.tree = recovered.tree;
    this.#fuzzyUntil = recovered.fuzzyUntil ?? -1;
    this.log = this.#newLog();
    this.committedLog = this.#newCommittedLog(recovered);
    this.sessions.replaceAll(recovered.sessions, cx.now);
  }

  /** The tree holds effects of txns after its zxid, so their digests do not match it. */
  get isFuzzy(): boolean {
    return this.tree.lastProcessedZxid < this.#fuzzyUntil;
  }

  /** The server has caught up with an established leader. */
  onExact(): void {
    this.#fuzzyUntil = -1;
  }

  /** Replaces the whole history, after SNAP or TRUNC. */
  replace(cx: Context, recovered: Recovered): void {
    this.#fuzzyUntil = recovered.fuzzyUntil ?? -1;
    this.tree = recovered.tree;
    this.log = this.#newLog();
    this.committedLog = this.#newCommittedLog(recovered);
    this.sessions.replaceAll(recovered.sessions, cx.now);
  }

  /** Applies a txn left uncommitted by the last role, so that memory matches the log (ZOOKEEPER-2845, 4712). */
  fastForward(cx: Context, proposal: Proposal): void {
    const { request, payload } = proposal;
    const txn = request.txn!;
    this.tree.apply(
      { clientId: request.session, cxid: request.xid, zxid: request.zxid, time: request.time, type: txn.type },
      this.#planted?.(txn) ?? txn,
      NO_LISTENER,
    );
    if (txn.type === OpCode.createSession) this.sessions.add(request.session, txn.timeOut, cx.now);
    else if (txn.type === OpCode.closeSession) this.sessions.remove(request.session);
    this.committedLog.add(request.zxid, payload, cx.pool);
    cx.facts.applied(request.zxid, this.tree.treeDigest.to53());
  }

  #newLog(): TxnLog {
    return new TxnLog(this.#config, this.tree.lastProcessedZxid, this.#bugs);
  }
  #newCommittedLog(recovered: Recovered): CommittedLog {
    return new CommittedLog(committedLimitsOf(this.#config), recovered.committed, recovered.lastZxid);
  }

  /** @internal */
  verify(audit: Audit): void {
    const [{ max }, last] = [this.committedLog, this.tree.lastProcessedZxid];
    // A leader's tree moves to its epoch without a txn.
    audit.holds(max === last || epochOf(max) < epochOf(last), "the committed log ends with the tree's last txn");
    this.log.verify(audit);
    this.committedLog.verify(audit);
    this.tree.verify(audit);
  }
}
