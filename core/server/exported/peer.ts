/**
 * `Peer` as `vivarium/core` exports it. The implementation is in ../peer/peer.ts. This class adds the members that earlier
 * releases exposed, so that programs which call or override them keep working. Each of them only delegates.
 */
import type { Context, Millis } from "../../actor.ts";
import type { Prng } from "../../base/prng.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { EnsembleConfig } from "../../config.ts";
import type { Screened } from "../../election/host.ts";
import type { Vote } from "../../election/vote.ts";
import type { Reader } from "../../jute/reader.ts";
import type { Replies } from "../../pipeline/replies.ts";
import type { Request } from "../../pipeline/request.ts";
import type { ServerState } from "../../pipeline/state.ts";
import type { MemberReport, Notification } from "../../protocol/election-messages.ts";
import type { Word } from "../../protocol/words.ts";
import type { QuorumConfig } from "../../quorum/config.ts";
import type { QuorumView } from "../../quorum/view.ts";
import type { DiskRunner } from "../../storage/disk/disk-runner.ts";
import type { Epochs } from "../../storage/member/epochs.ts";
import type { Origin } from "../../storage/member/identity.ts";
import type { Lineage } from "../../storage/member/lineage-file.ts";
import type { Recovered } from "../../storage/startup/recovery.ts";
import type { TxnLog } from "../../storage/log/txn-log.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { CommittedLog } from "../../zab/committed-log.ts";
import type { Restore } from "../../zab/restore.ts";
import type { Proposal, Role } from "../../zab/role.ts";
import type { ClientLink } from "../clients/connection.ts";
import type { WordAnswer } from "../clients/port.ts";
import type { Database } from "../database.ts";
import type { Repair } from "../repair.ts";
import type { PeerHosts } from "../peer/lifecycle.ts";
import { PeerActor } from "../peer/peer.ts";
import type { Logins } from "./logins.ts";
import { loginsOn } from "./logins.ts";

/** A member of an ensemble. */
export class Peer extends PeerActor {
  /** @internal A program may override or wrap the members below, so the roles and the election call them. */
  protected override chooseHosts(): PeerHosts {
    return { role: this, election: this };
  }

  /** @deprecated Internal. */
  override get database(): Database | undefined {
    return super.database;
  }
  /** @deprecated Internal. */
  override get role(): Role | undefined {
    return super.role;
  }

  // RoleHost

  /** @deprecated Internal. */
  declare readonly ensemble: EnsembleConfig;
  /** @deprecated Internal. */
  declare readonly epochs: Epochs;
  /** @deprecated Internal. */
  readonly lineage: Lineage = this.roleHost.lineage;
  /** @deprecated Internal. */
  readonly disk: DiskRunner = this.roleHost.disk;
  /** @deprecated Internal. */
  readonly repair: Repair = this.roleHost.repair;
  /** @deprecated Internal. */
  readonly restore: Restore = this.roleHost.restore;
  /** @deprecated Internal. */
  readonly replies: Replies = this.roleHost.replies;
  /** @deprecated Internal. */
  override get view(): QuorumView {
    return super.view;
  }
  /** @deprecated Internal. */
  get state(): ServerState {
    return this.roleHost.state;
  }
  /** @deprecated Internal. */
  get log(): TxnLog {
    return this.roleHost.log;
  }
  /** @deprecated Internal. */
  get committedLog(): CommittedLog {
    return this.roleHost.committedLog;
  }
  /** @deprecated Internal. */
  get isTreeFuzzy(): boolean {
    return this.roleHost.isTreeFuzzy;
  }
  /** @deprecated Internal. */
  get prng(): Prng {
    return this.roleHost.prng;
  }
  /** @deprecated Internal. */
  apply(cx: Context, proposal: Proposal): void {
    this.roleHost.apply(cx, proposal);
  }
  /** @deprecated Internal. */
  answerSync(cx: Context, request: Request): void {
    this.roleHost.answerSync(cx, request);
  }
  /** @deprecated Internal. */
  released(cx: Context): void {
    this.roleHost.released(cx);
  }
  /** @deprecated Internal. */
  override takeSnapshot(cx: Context, rolledAt?: Zxid): void {
    this.roleHost.takeSnapshot(cx, rolledAt);
  }
  /** @deprecated Internal. */
  replaceDatabase(cx: Context, recovered: Recovered): void {
    this.roleHost.replaceDatabase(cx, recovered);
  }
  /** @deprecated Internal. */
  serve(cx: Context): void {
    this.roleHost.serve(cx);
  }
  /** @deprecated Internal. */
  leave(cx: Context, reason: string): void {
    this.roleHost.leave(cx, reason);
  }
  /** @deprecated Internal. */
  leaveForConfig(cx: Context, designated: number | undefined): void {
    this.roleHost.leaveForConfig(cx, designated);
  }
  /** @deprecated Internal. */
  handOver(cx: Context, designated: number): void {
    this.roleHost.handOver(cx, designated);
  }
  /** @deprecated Internal. */
  setVoteEpoch(epoch: number): void {
    this.roleHost.setVoteEpoch(epoch);
  }
  /** @deprecated Internal. */
  lacksExtensions(id: number): boolean {
    return this.roleHost.lacksExtensions(id);
  }
  /** @deprecated Internal. */
  onJoined(cx: Context, id: number): void {
    this.roleHost.onJoined(cx, id);
  }
  /** @deprecated Internal. */
  onOtherHistory(cx: Context, evidence: string): void {
    this.roleHost.onOtherHistory(cx, evidence);
  }
  /** @deprecated Internal. */
  isOfOtherEnsemble(theirs: Origin): boolean {
    return this.roleHost.isOfOtherEnsemble(theirs);
  }
  /** @deprecated Internal. */
  refusesLeaderOf(theirs: Origin): boolean {
    return this.roleHost.refusesLeaderOf(theirs);
  }
  /** @deprecated Internal. */
  isOwnConfig(version: Zxid): boolean {
    return this.roleHost.isOwnConfig(version);
  }
  /** @deprecated Internal. */
  proposeConfig(cx: Context, config: QuorumConfig): void {
    this.roleHost.proposeConfig(cx, config);
  }
  /** @deprecated Internal. */
  get isWritingConfig(): boolean {
    return this.roleHost.isWritingConfig;
  }
  /** @deprecated Internal. */
  withdrawConfig(cx: Context): void {
    this.roleHost.withdrawConfig(cx);
  }
  /** @deprecated Internal. */
  dropDivergedConfig(cx: Context, received: DataTree): boolean {
    return this.roleHost.dropDivergedConfig(cx, received);
  }
  /** @deprecated Internal. */
  activateConfig(cx: Context, config: QuorumConfig, designated: number | undefined): boolean {
    return this.roleHost.activateConfig(cx, config, designated);
  }

  // ElectionHost

  /** @deprecated Internal. */
  lastZxid(): Zxid {
    return this.electionHost.lastZxid();
  }
  /** @deprecated Internal. */
  currentEpoch(): number {
    return this.electionHost.currentEpoch();
  }
  /** @deprecated Internal. */
  proxyVote(): Omit<Vote, "round"> | undefined {
    return this.electionHost.proxyVote();
  }
  /** @deprecated Internal. */
  report(): MemberReport {
    return this.electionHost.report();
  }
  /** @deprecated Internal. */
  screen(cx: Context, from: number, n: Notification): Screened {
    return this.electionHost.screen(cx, from, n);
  }
  /** @deprecated Internal. */
  onNewerConfig(cx: Context, config: QuorumConfig, n?: Notification): boolean {
    return this.electionHost.onNewerConfig(cx, config, n);
  }
  /** @deprecated Internal. */
  onElected(cx: Context, vote: Vote): void {
    this.electionHost.onElected(cx, vote);
  }
  /** @deprecated Internal. */
  onVoterLooks(cx: Context): void {
    this.electionHost.onVoterLooks(cx);
  }
  /** @deprecated Internal. */
  onLeaderLooks(cx: Context, mayFollowAnother = false): void {
    this.electionHost.onLeaderLooks(cx, mayFollowAnother);
  }
  /** @deprecated Internal. */
  failedAttempts(leader: number): number {
    return this.electionHost.failedAttempts(leader);
  }
  /** @deprecated Internal. */
  isElectionOverdue(cx: Context): boolean {
    return this.electionHost.isElectionOverdue(cx);
  }
  /** @deprecated Internal. */
  onVoteNeeded(cx: Context): void {
    this.electionHost.onVoteNeeded(cx);
  }

  // PortServer

  /** @deprecated Internal. */
  override get refusingWrites(): boolean {
    return super.refusingWrites;
  }
  /** @deprecated Internal. */
  override submitWrite(cx: Context, request: Request, body: Reader): void {
    super.submitWrite(cx, request, body);
  }
  /** @deprecated Internal. */
  override submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    super.submitCreateSession(cx, request, timeout);
  }
  /** @deprecated Internal. */
  override submitSync(cx: Context, request: Request): void {
    super.submitSync(cx, request);
  }
  /** @deprecated Internal. */
  override revalidate(
    cx: Context,
    session: SessionId,
    timeout: Millis,
    answer: (cx: Context, valid: boolean) => void,
  ): void {
    super.revalidate(cx, session, timeout, answer);
  }
  /** @deprecated Internal. */
  override confirmedAt(now: Millis): Millis {
    return super.confirmedAt(now);
  }
  /** @deprecated Internal. */
  override answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    return super.answerWord(cx, link, word, rest);
  }

  // Former names

  /** @internal */
  get logins(): Logins {
    return loginsOn(this.contacts);
  }
  /** @deprecated Use {@link apply}. */
  commit(cx: Context, proposal: Proposal): void {
    this.apply(cx, proposal);
  }
  /** @deprecated Use {@link failedAttempts}. */
  followedInVain(id: number): number {
    return this.failedAttempts(id);
  }
  /** @deprecated Use {@link isElectionOverdue}. */
  looksForLong(cx: Context): boolean {
    return this.isElectionOverdue(cx);
  }
  /** @deprecated Use {@link onVoteNeeded}. */
  onMissed(cx: Context): void {
    this.onVoteNeeded(cx);
  }
}
