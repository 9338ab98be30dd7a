/**
 * A member of an ensemble (Java: QuorumPeer). This class is the interface that the host, the roles (leader and learner,
 * in zab/), the election and the client port call. Most methods only delegate, and are documented in those interfaces.
 * peer-events.ts routes events, and peer-lifecycle.ts decides what the member does next.
 */
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../actor.ts";
import { Prng } from "../base/prng.ts";
import type { SessionId } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import type { EnsembleConfig, ServerConfig } from "../config.ts";
import type { ElectionHost, Screened } from "../election/host.ts";
import type { Vote } from "../election/vote.ts";
import { EXIT_INVALID_INVOCATION } from "../exit-codes.ts";
import { invariant } from "../invariant.ts";
import type { Reader } from "../jute/reader.ts";
import type { Bugs, Mutants } from "../mutants.ts";
import { bugsOf } from "../mutants.ts";
import type { Replies } from "../pipeline/replies.ts";
import type { InFlight, Request } from "../pipeline/request.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { MemberReport, Notification } from "../protocol/election-messages.ts";
import type { Word } from "../protocol/words.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { DiskRunner } from "../storage/disk-runner.ts";
import { Epochs } from "../storage/epochs.ts";
import type { Origin } from "../storage/identity.ts";
import { Lineage } from "../storage/lineage-file.ts";
import type { Recovered } from "../storage/recovery.ts";
import type { TxnLog } from "../storage/txn-log.ts";
import type { DataTree } from "../tree/data-tree.ts";
import type { CommittedLog } from "../zab/committed-log.ts";
import { Leader } from "../zab/leader/leader.ts";
import type { RestoreRequest } from "../zab/restore.ts";
import { Restore } from "../zab/restore.ts";
import type { Proposal, Role, RoleHost } from "../zab/role.ts";
import type { ClientLink } from "./clients/connection.ts";
import type { ClientPort, PortServer, ServerMode, WordAnswer } from "./clients/port.ts";
import type { Database } from "./database.ts";
import { LoginRecord } from "./login-record.ts";
import { Membership } from "./membership.ts";
import { isOfOtherEnsemble, refusesLeaderOf, reportOf, votingZxid } from "./recovery/own-report.ts";
import { PeerEvents } from "./peer-events.ts";
import { PeerLifecycle } from "./peer-lifecycle.ts";
import { Repair } from "./repair.ts";
import { whyNotServing } from "./role-waits.ts";
import { ServerParts } from "./server-parts.ts";
import type { Monitor, ServerFacts } from "./monitoring/monitor.ts";
import type { Waiting } from "./recovery/wait-messages.ts";
import type { Audit } from "../verify.ts";

export interface PeerOptions {
  /** Planted bugs: see mutants.ts. */
  readonly mutants?: Mutants;
}

export class Peer implements Actor, PortServer, RoleHost, ElectionHost {
  readonly config: ServerConfig;
  /** @deprecated Internal. */
  readonly ensemble: EnsembleConfig;
  readonly myId: number;
  /** @deprecated Internal. */
  readonly replies: Replies;
  /** @deprecated Internal. */
  readonly epochs: Epochs;
  /** @deprecated Internal. Records which leader wrote each range ("span") of zxids, to detect diverged histories. */
  readonly lineage: Lineage = new Lineage();
  /** @deprecated Internal. */
  readonly disk: DiskRunner;
  /** @deprecated Internal. */
  readonly repair: Repair;
  /** @deprecated Internal. */
  readonly restore: Restore;
  /** @internal Filled by the layers below this class: the host's TLS, and quorum SASL. */
  readonly logins: LoginRecord = new LoginRecord();
  readonly #bugs: Bugs;
  readonly #parts: ServerParts;
  readonly #port: ClientPort;
  readonly #membership: Membership;
  readonly #life: PeerLifecycle;
  readonly #events: PeerEvents;

  constructor(config: ServerConfig, seed: number, options: PeerOptions = {}) {
    invariant(config.ensemble !== undefined, "a peer has an ensemble");
    const prng = new Prng(seed);
    this.#bugs = bugsOf(options.mutants);
    this.config = config;
    this.ensemble = config.ensemble;
    this.myId = config.serverId;
    this.#parts = new ServerParts(config, this.#bugs, prng, this, () => this.#describe());
    ({ replies: this.replies, port: this.#port, disk: this.disk } = this.#parts);
    this.repair = new Repair(this.#parts);
    this.restore = new Restore(config);
    this.epochs = new Epochs(this.disk, config.description, this.#bugs);
    this.#membership = new Membership(config, this.disk, this.#bugs);
    this.#life = new PeerLifecycle(this, this.#parts, this.#membership, prng);
    this.#events = new PeerEvents(this, this.#life, this.#parts);
  }

  /** @deprecated Internal. For tests and checkers. */
  get database(): Database | undefined {
    return this.#life.database;
  }
  /** @deprecated Internal. */
  get role(): Role | undefined {
    return this.#life.active?.role;
  }

  /** Why this member has no leader, or another does not join it, and what the operator can do. The status has all other reasons too. */
  get waiting(): Waiting | undefined {
    return this.#life.loss.waiting;
  }

  /** Replaces the data of the whole ensemble with a backup. The restore begins at the next deadline. */
  requestRestore(request: RestoreRequest): void {
    this.restore.request(request);
  }

  // Actor

  onStarted(cx: Context): void {
    cx.facts.role("looking", 0);
    if (!this.#parts.start(cx)) return;
    if (this.#membership.failure !== undefined) return cx.halt(EXIT_INVALID_INVOCATION, this.#membership.failure);
    this.#life.recover(cx);
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    this.#events.onAccepted(cx, conn, port, from, subject);
  }
  onConnected(cx: Context, conn: ConnId): void {
    this.#events.onConnected(cx, conn);
  }
  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    this.#events.onReceived(cx, conn, bytes);
  }
  onDrained(cx: Context, conn: ConnId): void {
    this.#events.onDrained(cx, conn);
  }
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#events.onClosed(cx, conn, cause);
  }
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#events.onDiskDone(cx, op, outcome);
  }
  onStopRequested(cx: Context): void {
    this.#events.onStopRequested(cx);
  }
  deadline(): Millis {
    return this.#events.deadline();
  }
  onDeadline(cx: Context): void {
    this.#events.onDeadline(cx);
  }

  /** @internal */
  verify(audit: Audit): void {
    const inFlight: InFlight = { requests: [], revalidations: [] };
    this.#events.verify(audit, inFlight);
    this.#parts.verify(audit, inFlight);
    this.#membership.verify(audit);
  }

  // RoleHost

  /** @deprecated Internal. */
  get view(): QuorumView {
    return this.#membership.view;
  }
  /** @deprecated Internal. */
  get state(): ServerState {
    invariant(this.#life.state !== undefined, "there is a role");
    return this.#life.state;
  }
  /** @deprecated Internal. */
  get log(): TxnLog {
    return this.#life.recovered.log;
  }
  /** @deprecated Internal. */
  get committedLog(): CommittedLog {
    return this.#life.recovered.committedLog;
  }
  /** @deprecated Internal. */
  get isTreeFuzzy(): boolean {
    return this.#life.recovered.isFuzzy;
  }
  /** @deprecated Internal. */
  get prng(): Prng {
    return this.#life.rolePrng;
  }

  /** @deprecated Internal. */
  apply(cx: Context, proposal: Proposal): void {
    const { request, payload } = proposal;
    this.#life.beforeApply(proposal);
    const { kind, roleState } = this.#life.inRole;
    roleState.apply.apply(cx, request);
    if (kind === "serving" || !this.#bugs.syncedTxnsNotRemembered) this.committedLog.add(request.zxid, payload);
    this.#parts.onApplied(cx, request);
  }
  /** @deprecated Internal. */
  answerSync(cx: Context, request: Request): void {
    this.#life.inRole.roleState.apply.answerSync(cx, request);
    this.#parts.onApplied(cx, request);
  }
  /** @deprecated Internal. */
  released(cx: Context): void {
    this.#port.resumeHeld(cx);
  }
  /** @deprecated Internal. Does nothing during synchronisation, which may replace the database at any moment. */
  takeSnapshot(cx: Context): void {
    const { active } = this.#life;
    if (active?.kind === "serving") active.roleState.snapshots.take(cx, this.committedLog.max);
  }
  /** @deprecated Internal. */
  replaceDatabase(cx: Context, recovered: Recovered): void {
    this.#life.replaceDatabase(cx, recovered);
  }
  /** @deprecated Internal. */
  serve(cx: Context): void {
    this.#life.serve(cx);
  }
  /** @deprecated Internal. */
  leave(cx: Context, reason: string): void {
    this.#life.endRole(cx, reason, { kind: "look" });
  }
  /** @deprecated Internal. */
  leaveForConfig(cx: Context, designated: number | undefined): void {
    this.#life.endRole(cx, "the configuration changed", { kind: "reconfig", designated });
  }
  /** @deprecated Internal. */
  handOver(cx: Context, designated: number): void {
    this.#life.endRole(cx, `server ${designated} leads next, for a restore`, { kind: "handover", designated });
  }
  /** @deprecated Internal. */
  setVoteEpoch(epoch: number): void {
    this.#life.election.setVoteEpoch(epoch);
  }
  /** @deprecated Internal. */
  lacksExtensions(id: number): boolean {
    return this.#life.rejoin.joined.lacksReport(id);
  }
  /** @deprecated Internal. */
  onJoined(cx: Context, id: number): void {
    this.#life.rejoin.joined.add(cx, [id]);
  }
  /** @deprecated Internal. */
  onOtherHistory(cx: Context, evidence: string): void {
    this.lineage.reset();
    this.repair.needsSnapshot = true;
    this.#life.endRole(cx, evidence, { kind: "snapshot", designated: this.role?.describe().leader });
  }
  /** @deprecated Internal. */
  isOfOtherEnsemble(theirs: Origin): boolean {
    return isOfOtherEnsemble(this.#life.rejoin.member, theirs);
  }
  /** @deprecated Internal. */
  refusesLeaderOf(theirs: Origin): boolean {
    return refusesLeaderOf(this.#life.rejoin.member, theirs);
  }
  /** @deprecated Internal. */
  isOwnConfig(version: Zxid): boolean {
    return this.#membership.isOwn(version);
  }
  /** @deprecated Internal. */
  proposeConfig(cx: Context, config: QuorumConfig): void {
    this.#membership.propose(cx, config);
    this.#life.election.viewChanged(cx);
  }
  /** @deprecated Internal. */
  get isWritingConfig(): boolean {
    return this.#membership.isWriting;
  }
  /** @deprecated Internal. */
  withdrawConfig(cx: Context): void {
    this.#membership.withdraw(cx);
    this.#life.election.viewChanged(cx);
  }
  /** @deprecated Internal. */
  dropDivergedConfig(cx: Context, received: DataTree): boolean {
    if (!this.#membership.dropDiverged(cx, received)) return false;
    this.#life.election.viewChanged(cx);
    return true;
  }
  /** @deprecated Internal. */
  activateConfig(cx: Context, config: QuorumConfig, designated: number | undefined): boolean {
    const leader = this.role?.describe().leader ?? this.myId;
    const changes = this.#membership.activate(
      cx,
      config,
      designated,
      leader,
      this.role?.kind,
      this.#life.recovered.tree,
    );
    this.#life.election.viewChanged(cx);
    // A new voter is recorded as having had data now: it synchronized before it got its vote, and will not do so again.
    const synced = this.role?.describe().learners.flatMap(({ id, synced: isSynced }) => (isSynced ? [id] : [])) ?? [];
    if (this.#life.active?.kind === "serving")
      this.#life.rejoin.joined.add(
        cx,
        [this.myId, ...synced].filter((id) => config.isVoter(id)),
      );
    return changes;
  }

  // ElectionHost

  /** @deprecated Internal. */
  lastZxid(): Zxid {
    return votingZxid(this.#life.rejoin.member);
  }
  /** @deprecated Internal. */
  currentEpoch(): number {
    return this.#bugs.voteIgnoresHistory ? 0 : this.epochs.current;
  }
  /** @deprecated Internal. */
  proxyVote(): Omit<Vote, "round"> | undefined {
    return this.repair.state.value.proxyVote;
  }
  /** @deprecated Internal. */
  report(): MemberReport {
    return reportOf(this.#life.rejoin.member);
  }
  /** @deprecated Internal. */
  screen(cx: Context, from: number, n: Notification): Screened {
    const { rejoin, loss } = this.#life;
    const screened = rejoin.screen(cx, from, n);
    loss.onHeard(cx);
    return screened;
  }
  /** @deprecated Internal. */
  onNewerConfig(cx: Context, config: QuorumConfig, n?: Notification): boolean {
    // Versions do not order the configurations of two histories.
    if (n?.report?.standing?.isOther === true) return false;
    const own = this.#life.rejoin.situation();
    if (n !== undefined && own.member.data.origin.hasData && own.isApart(n)) return false;
    if (!this.#membership.adopt(cx, config, this.#life.recovered.tree)) return false;
    this.#life.election.viewChanged(cx);
    return true;
  }
  /** @deprecated Internal. */
  onElected(cx: Context, vote: Vote): void {
    if (this.#life.electingSince === Infinity) return;
    this.#parts.stats.observe("election_time", cx.now - this.#life.electingSince);
    this.#life.takeRole(cx, vote);
  }
  /** @deprecated Internal. */
  onVoterLooks(cx: Context): void {
    if (this.role instanceof Leader) this.role.onVoterLooks(cx);
  }
  /** @deprecated Internal. Once the leader has named an epoch, its connection shows whether it still leads. */
  onLeaderLooks(cx: Context, mayFollowAnother = false): void {
    if (this.role?.epoch === 0 || mayFollowAnother) this.role?.abort(cx, "the leader has begun another election");
  }
  /** @deprecated Internal. */
  failedAttempts(leader: number): number {
    return this.#life.backoff.failedAttempts(leader);
  }
  /** @deprecated Internal. */
  isElectionOverdue(cx: Context): boolean {
    return cx.now >= this.#life.electingSince + this.#life.backoff.attemptTime;
  }
  /** @deprecated Internal. */
  onVoteNeeded(cx: Context): void {
    if (this.#life.phase.kind === "abstaining") this.#life.lookForLeader(cx);
  }

  // PortServer

  get mode(): ServerMode {
    const kind = this.role?.kind;
    if (kind === undefined) return this.#life.phase.kind === "read-only" ? "read-only" : "follower";
    return kind === "leading" ? "leader" : kind === "observing" ? "observer" : "follower";
  }
  get serving(): boolean {
    return this.#life.active?.kind === "serving" || this.#life.phase.kind === "read-only";
  }
  /** @deprecated Internal. */
  get refusingWrites(): boolean {
    return false;
  }
  /** @deprecated Internal. */
  submitWrite(cx: Context, request: Request, body: Reader): void {
    this.#life.inRole.role.submitWrite(cx, request, body);
  }
  /** @deprecated Internal. */
  submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    this.#life.inRole.role.submitCreateSession(cx, request, timeout);
  }
  /** @deprecated Internal. */
  submitSync(cx: Context, request: Request): void {
    this.#life.inRole.role.submitSync(cx, request);
  }
  /** @deprecated Internal. */
  revalidate(cx: Context, session: SessionId, timeout: Millis, answer: (cx: Context, valid: boolean) => void): void {
    this.#life.inRole.role.revalidate(cx, session, timeout, answer);
  }
  /** @deprecated Internal. */
  confirmedAt(now: Millis): Millis {
    return this.role?.confirmedAt(now) ?? now;
  }

  get monitor(): Monitor {
    return this.#parts.monitor;
  }
  /** @deprecated Internal. */
  answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    return this.monitor.answer(cx, link, word, rest);
  }
  #describe(): ServerFacts {
    const { active, state, phase, isServing, isStopping, lastRole, backoff } = this.#life;
    const { diskError, accepted } = this.epochs;
    const facts = { phase: phase.kind, isStopping, failedRoles: backoff.failedRoles, lastRole, diskError };
    return {
      state: this.serving ? state : undefined,
      mode: this.mode,
      role: active?.role.describe(),
      view: this.view,
      waiting: isServing ? this.waiting : whyNotServing(this.waiting, facts),
      acceptedEpoch: accepted,
      servingSince: active?.kind === "serving" ? active.since : undefined,
    };
  }

  // Released names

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
