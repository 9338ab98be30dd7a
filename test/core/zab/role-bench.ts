/**
 * The host of one role, in memory: a server of an ensemble that has read its disk as it does at a start, and what a role asks
 * of it. Database, epochs and log are real, and lie on a disk whose operations complete one by one, when told to.
 */
import type { Context, Facts } from "../../../core/actor.ts";
import { AuthProviders } from "../../../core/auth/providers.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../../core/base/zxid.ts";
import type { EnsembleConfig, ServerConfig } from "../../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { limitsOf } from "../../../core/limits.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { ApplyStage } from "../../../core/pipeline/apply.ts";
import { Replies } from "../../../core/pipeline/replies.ts";
import type { Request } from "../../../core/pipeline/request.ts";
import type { ServerState } from "../../../core/pipeline/state.ts";
import { ServerStats } from "../../../core/pipeline/stats.ts";
import type { QuorumConfig } from "../../../core/quorum/config.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { Repair } from "../../../core/server/repair.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { Database } from "../../../core/server/database.ts";
import { Epochs } from "../../../core/storage/member/epochs.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import { RecoveryCell } from "../../../core/storage/member/recovery-events.ts";
import type { Recovered } from "../../../core/storage/startup/recovery.ts";
import type { TxnLog } from "../../../core/storage/log/txn-log.ts";
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { WatchTable } from "../../../core/watch/watch-table.ts";
import type { CommittedLog } from "../../../core/zab/committed-log.ts";
import { SessionPasswords } from "../../../core/zab/passwords.ts";
import { Restore } from "../../../core/zab/restore.ts";
import { Admission } from "../../../core/election/admission.ts";
import type { Proposal, Role, RoleHost } from "../../../core/zab/role.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";

export const TICK = 1000;
const EVENTS_MAX = 100_000;

/** `epoch:counter` */
export function show(zxid: Zxid): string {
  return zxid < 0 ? `${zxid}` : `${epochOf(zxid)}:${counterOf(zxid)}`;
}

export interface Server {
  readonly myId: number;
  readonly members: QuorumConfig;
  readonly ensemble: EnsembleConfig;
  readonly config: Partial<ServerConfig>;
}

/** It writes no file and causes no election, although the scripted servers take no key. passwords.test.ts has the real one. */
const NO_PASSWORDS = {
  offer: "",
  choice: () => ({ state: undefined, isInDoubt: false }),
  state: { obstacles: new Map() },
  file: { afterWrites: (cx, then) => then(cx) },
  lead: (cx, _facts, then) => then(cx),
  hear: () => false,
  followWithoutKey() {},
} as SessionPasswords;

export abstract class RoleBench extends MemoryDisk implements RoleHost {
  readonly config: ServerConfig;
  ensemble: EnsembleConfig;
  readonly myId: number;
  readonly view: QuorumView;
  disk!: DiskRunner;
  repair!: Repair;
  restore!: Restore;
  epochs!: Epochs;
  recovery = new RecoveryCell();
  lineage!: Lineage;
  passwords = NO_PASSWORDS;
  /** Why the role took its history for another than the leader's. */
  otherHistory: string | undefined;
  state!: ServerState;
  readonly replies: Replies;
  readonly prng: Prng = new Prng(7);
  protected database!: Database;
  readonly #stats = new ServerStats();
  #apply!: ApplyStage;

  /** Why the role ended, once it has. */
  left: string | undefined;
  serving = false;
  voteEpoch = 0;
  /** What the role left behind: logged, or on its way there, and not applied. */
  unapplied: readonly Proposal[] = [];
  readonly committed: Request[] = [];
  readonly synced: Request[] = [];
  snapshotsWanted = 0;
  releases = 0;
  /** What {@link activateConfig} answers. */
  changesRole = false;

  constructor(facts: Facts, { myId, members, ensemble, config }: Server) {
    super(facts);
    this.myId = myId;
    this.ensemble = ensemble;
    this.config = {
      ...DEFAULT_SERVER_CONFIG,
      tickTime: TICK,
      preAllocSize: 0,
      serverId: myId,
      ...config,
      ensemble,
    };
    this.view = new QuorumView(myId, members);
    this.replies = new Replies(this.#stats);
  }

  protected abstract get role(): Role;
  /** Into the list of what can be seen from outside. */
  protected abstract note(line: string): void;

  /** Reads the disk, as at a start. */
  boot(): void {
    this.disk = new DiskRunner();
    this.epochs = new Epochs(this.disk);
    this.recovery = new RecoveryCell(this.recovery.stored);
    this.lineage = new Lineage(this.recovery);
    this.restore = new Restore(this.config);
    this.repair = new Repair(
      { config: this.config, bugs: NO_BUGS, stats: this.#stats, disk: this.disk },
      this.recovery,
    );
    const result = runJob(this, (io) => this.epochs.load(io, this.repair.recover(io, this.view)));
    if (result === "unfinished" || result instanceof Error)
      throw new Error(`this server does not start: ${String(result)}`);
    this.event((cx) => (this.database = new Database(cx, this.config, result, NO_BUGS)));
    this.newState();
  }

  /** Replaces {@link NO_PASSWORDS}, as at a start. */
  loadPasswords(): this {
    this.passwords = new SessionPasswords(this.config, this.disk);
    runJob(this, (io) => this.passwords.load(io));
    return this;
  }

  protected newState(): void {
    const { tree, sessions } = this.database;
    const watches = new WatchTable({ anyoneMayRead: () => true, mayRead: () => true });
    const auth = new AuthProviders(this.config.auth);
    this.state = {
      config: this.config,
      limits: limitsOf(this.config),
      tree,
      sessions,
      watches,
      auth,
      stats: this.#stats,
      bugs: NO_BUGS,
    };
    this.#apply = new ApplyStage(this.state, undefined, this.replies);
  }

  /** The next thing that can happen without the other servers; false when there is nothing. */
  abstract step(): boolean;
  /** Everything that can happen without them. */
  run(): this {
    for (let i = 0; this.step(); i++) if (i > EVENTS_MAX) throw new Error("running in circles");
    return this;
  }
  /** At most `count` steps. Returns whether there were fewer to take. */
  finishesWithin(count: number): boolean {
    for (let i = 0; i < count; i++) if (!this.step()) return true;
    return false;
  }
  completeDisk(): void {
    this.completeOne({
      onDiskDone: (cx, op, outcome): void => {
        if (!this.role.onDiskDone(cx, op, outcome)) this.disk.onDiskDone(cx, op, outcome);
        if (this.left === undefined) this.role.flush(cx);
      },
    });
  }

  // RoleHost

  get admission(): Admission {
    return (this.#admission ??= new Admission(this));
  }
  #admission: Admission | undefined;

  get tree(): DataTree {
    return this.database.tree;
  }
  get log(): TxnLog {
    return this.database.log;
  }
  get committedLog(): CommittedLog {
    return this.database.committedLog;
  }
  apply(cx: Context, proposal: Proposal): void {
    this.#apply.apply(cx, proposal.request);
    this.committedLog.add(proposal.request.zxid, proposal.payload);
    this.committed.push(proposal.request);
  }
  answerSync(_cx: Context, request: Request): void {
    this.synced.push(request);
  }
  serve(): void {
    this.serving = true;
    this.recovery.apply({ does: "serve" });
    this.note("serves");
  }
  leave(cx: Context, reason: string): void {
    if (this.left !== undefined) throw new Error("left twice");
    this.left = reason;
    this.serving = false;
    this.unapplied = this.role.stop(cx);
  }
  leaveForConfig(cx: Context, designated: number | undefined): void {
    this.leave(cx, `the configuration changed, ${designated ?? "no server"} leads`);
  }
  handOver(cx: Context, designated: number): void {
    this.leave(cx, `${designated} leads next`);
  }
  onJoined(): void {}
  isOfOtherEnsemble(): boolean {
    return false;
  }
  objectionTo(): undefined {
    return undefined;
  }
  onOtherHistory(_cx: Context, evidence: string): void {
    this.otherHistory = evidence;
  }
  isOwnConfig(): boolean {
    return true;
  }
  get isTreeFuzzy(): boolean {
    return this.database.isFuzzy;
  }
  lacksExtensions(): boolean {
    return false;
  }
  replaceDatabase(cx: Context, recovered: Recovered): void {
    this.database.replace(cx, recovered);
    this.newState();
  }
  setVoteEpoch(epoch: number): void {
    this.voteEpoch = epoch;
  }
  takeSnapshot(): void {
    this.snapshotsWanted++;
  }
  released(): void {
    this.releases++;
  }
  dropDivergedConfig(): boolean {
    return false;
  }
  withdrawConfig(): void {
    this.view.lastSeen = this.view.current;
  }
  proposeConfig(_cx: Context, config: QuorumConfig): void {
    this.view.lastSeen = config;
    this.note(`config ${show(config.version)} proposed`);
  }
  activateConfig(_cx: Context, config: QuorumConfig, designated: number | undefined): boolean {
    this.view.current = config;
    this.note(`config ${show(config.version)} in force, ${designated ?? "no server"} designated`);
    return this.changesRole;
  }
}
