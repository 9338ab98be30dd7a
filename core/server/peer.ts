/**
 * A server of an ensemble: recovers, elects, takes a role, serves clients while it has one, and begins again when the
 * role ends (Java: QuorumPeer). Routes each event to whose it is and owns what outlives a role; what a role does is in
 * zab/, how a leader is found in election/.
 *
 * Between two roles everything that was logged is made durable and applied, so that memory and log are the same history
 * whenever this server votes.
 */
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../actor.ts";
import { Prng } from "../base/prng.ts";
import type { SessionId } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import { ZXID_ZERO, epochOf, formatZxid, packZxid } from "../base/zxid.ts";
import type { EnsembleConfig, ServerConfig } from "../config.ts";
import { Election } from "../election/election.ts";
import type { ElectionHost, Screened } from "../election/election.ts";
import type { Vote } from "../election/vote.ts";
import { EXIT_DATA_DIRECTORY, EXIT_INVALID_INVOCATION, EXIT_OK, EXIT_UNEXPECTED_ERROR } from "../exit-codes.ts";
import { invariant } from "../invariant.ts";
import type { Reader } from "../jute/reader.ts";
import type { Mutants } from "../mutants.ts";
import { NO_MUTANTS } from "../mutants.ts";
import type { Replies } from "../pipeline/replies.ts";
import type { Request } from "../pipeline/request.ts";
import type { ServerState } from "../pipeline/state.ts";
import type { ServerStats } from "../pipeline/stats.ts";
import type { MemberReport, Notification } from "../protocol/election-messages.ts";
import { PeerState } from "../protocol/election-messages.ts";
import type { Word } from "../protocol/words.ts";
import type { QuorumConfig } from "../quorum/config.ts";
import type { QuorumView } from "../quorum/view.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk-runner.ts";
import { startFailure } from "../storage/damage.ts";
import { StorageError } from "../storage/disk-runner.ts";
import { Epochs } from "../storage/epochs.ts";
import { resolveLeftoverRestore } from "../storage/leftover-restore.ts";
import type { Recovered } from "../storage/recovery.ts";
import type { TxnLog } from "../storage/txn-log.ts";
import type { CommittedLog } from "../zab/committed-log.ts";
import { Leader } from "../zab/leader/leader.ts";
import { Learner } from "../zab/learner/learner.ts";
import type { RestoreRequest } from "../zab/restore.ts";
import { Restore } from "../zab/restore.ts";
import type { Proposal, Role, RoleHost } from "../zab/role.ts";
import type { ClientLink } from "./clients/connection.ts";
import type { PortServer, ServerMode, WordAnswer } from "./clients/port.ts";
import type { ClientPort } from "./clients/port.ts";
import { Database } from "./database.ts";
import { deadSessions } from "./dead-sessions.ts";
import { EarlyLearners } from "./early-learners.ts";
import { JoinedMembers } from "./joined-members.ts";
import { configIn, Membership } from "./membership.ts";
import { ElectionBackoff } from "./election-backoff.ts";
import { Rejoin } from "./rejoin.ts";
import { Repair } from "./repair.ts";
import { RoleState } from "./role-state.ts";
import { ServerParts } from "./server-parts.ts";
import type { Monitor, ServerFacts } from "./monitoring/monitor.ts";

export interface PeerOptions {
  /** Bugs to put back: see mutants.ts. */
  readonly mutants?: Mutants;
}

type Phase = "recovering" | "looking" | "in-role" | "settling" | "stopped";

/** Where to go once the last role has settled. */
type Next =
  { readonly kind: "look" } | { readonly kind: "reconfig" | "handover"; readonly designated: number | undefined };

export class Peer implements Actor, PortServer, RoleHost, ElectionHost {
  readonly config: ServerConfig;
  readonly ensemble: EnsembleConfig;
  readonly myId: number;
  readonly replies: Replies;
  readonly epochs: Epochs;
  readonly disk: DiskRunner;
  readonly repair: Repair;
  readonly restore: Restore;
  readonly #mutants: Mutants;
  readonly #remembersAll: boolean;
  readonly #prng: Prng;
  readonly #parts: ServerParts;
  readonly #stats: ServerStats;
  readonly #port: ClientPort;
  readonly #election: Election;
  readonly #membership: Membership;
  /** The owner of each open connection to another server. All others belong to the client port. */
  readonly #owners = new Map<ConnId, "election" | "role">();
  readonly #joined: JoinedMembers;
  #rejoin: Rejoin | undefined;
  #database: Database | undefined;
  #phase: Phase = "recovering";
  #stopping = false;

  // For as long as a role lasts
  #role: Role | undefined;
  #roleCount = 0;
  #rolePrng: Prng;
  #roleState: RoleState | undefined;
  #serves = false;
  #servingSince: Millis = 0;
  /** A start takes a snapshot, so that the next one has less to replay; a change of role has nothing to do with it. */
  #hasServed = false;

  // Between roles
  #unapplied: readonly Proposal[] = [];
  /** What was durable when the last role ended. */
  #durableAtEnd: Zxid = ZXID_ZERO;
  #next: Next = { kind: "look" };
  readonly #backoff: ElectionBackoff;
  #lookAt: Millis = Infinity;
  #lookingSince: Millis = 0;
  #unavailableSince: Millis = 0;
  #readOnlyAt: Millis = Infinity;
  #readOnly = false;
  /** Learners that came before this server knew that it leads. */
  readonly #early = new EarlyLearners();

  constructor(config: ServerConfig, seed: number, options: PeerOptions = {}) {
    invariant(config.ensemble !== undefined, "a peer has an ensemble");
    this.#mutants = options.mutants ?? NO_MUTANTS;
    this.#remembersAll = !this.#mutants.has("synced-txns-not-remembered");
    this.config = config;
    this.ensemble = config.ensemble;
    this.myId = config.serverId;
    this.#backoff = new ElectionBackoff(config, this.#mutants);
    this.#prng = new Prng(seed);
    this.#rolePrng = this.#prng;
    this.#parts = new ServerParts(config, this.#mutants, this.#prng, this, () => this.#describe());
    ({ stats: this.#stats, replies: this.replies, port: this.#port, disk: this.disk } = this.#parts);
    this.repair = new Repair(this.#parts);
    this.restore = new Restore(config);
    this.epochs = new Epochs(this.disk, config.description, this.#mutants);
    this.#membership = new Membership(config, this.disk, this.#mutants);
    this.#joined = new JoinedMembers(this.view, this.disk);
    this.#election = new Election(this, this.#prng.fork("election"), this.#mutants);
  }

  // What roles and the election ask

  get view(): QuorumView {
    return this.#membership.view;
  }
  get state(): ServerState {
    invariant(this.#roleState !== undefined, "there is a role");
    return this.#roleState.state;
  }
  get log(): TxnLog {
    return this.#database!.log;
  }
  get committedLog(): CommittedLog {
    return this.#database!.committedLog;
  }
  get isTreeFuzzy(): boolean {
    return this.#database!.isFuzzy;
  }
  get prng(): Prng {
    return this.#rolePrng;
  }
  lastZxid(): Zxid {
    if (this.#mutants.has("vote-ignores-history")) return 0 as Zxid;
    return this.repair.reportedZxid ?? this.#database!.tree.lastProcessedZxid;
  }
  currentEpoch(): number {
    if (this.#mutants.has("vote-ignores-history")) return 0;
    return this.epochs.current;
  }
  setVoteEpoch(epoch: number): void {
    this.#election.setVoteEpoch(epoch);
  }

  /** For tests and checkers. */
  get database(): Database | undefined {
    return this.#database;
  }
  get role(): Role | undefined {
    return this.#role;
  }

  /** @deprecated Use {@link apply}. */
  commit(cx: Context, proposal: Proposal): void {
    this.apply(cx, proposal);
  }

  apply(cx: Context, proposal: Proposal): void {
    const { request } = proposal;
    this.#roleState!.apply.apply(cx, request);
    if (this.#serves || this.#remembersAll) this.#database!.committedLog.add(request.zxid, proposal.payload);
    this.#parts.onApplied(cx, request);
  }

  answerSync(cx: Context, request: Request): void {
    this.#roleState!.apply.answerSync(cx, request);
    this.#port.onAnswered(cx, request);
  }

  released(cx: Context): void {
    this.#port.resumeHeld(cx);
  }

  takeSnapshot(cx: Context): void {
    // While it is being brought up to date the database may be replaced any moment.
    if (this.#serves) this.#roleState!.snapshots.take(cx, this.committedLog.max);
  }

  replaceDatabase(cx: Context, recovered: Recovered): void {
    this.#database!.replace(cx, recovered);
    // A tree that came as a fuzzy snapshot wants one that is not, as soon as it is whole.
    this.#hasServed = this.#mutants.has("tree-kept-after-half-snap");
    this.#membership.onRecovered(cx, this.#database!.tree);
    this.#election.viewChanged(cx);
    this.#roleState = this.#newRoleState(cx);
  }

  serve(cx: Context): void {
    const role = this.#role!;
    const roleState = this.#roleState!;
    const { state } = roleState;
    this.#serves = true;
    this.#servingSince = cx.now;
    const unavailable = cx.now - this.#unavailableSince;
    this.#stats.observe("unavailable_time", unavailable);
    if (role.kind === "leading") this.#stats.observe("leader_unavailable_time", unavailable);
    else this.#stats.observe(`${this.mode}_sync_time`, cx.now - this.#stats.startedAt);
    state.tree.servedSince = packZxid(role.epoch, 0);
    this.#port.serve(cx, state, roleState.reads);
    if (role.kind === "leading") {
      roleState.startExpiry(cx, role);
      // By a txn, so that all trees stay equal. Java's leader removes their ephemerals from its own tree only.
      for (const session of deadSessions(cx, state.sessions, state.tree)) roleState.closeSession(cx, session);
    }
    cx.facts.role(role.kind, role.epoch);
    cx.facts.log("info", role.kind, {
      epoch: role.epoch,
      leader: role.describe().leader ?? this.myId,
      zxid: formatZxid(state.tree.lastProcessedZxid),
      sessions: state.sessions.size,
    });
    if (!this.#hasServed) roleState.snapshots.take(cx, this.committedLog.max);
    this.#hasServed = true;
    this.#joined.onServing(cx, role.describe().leader ?? this.myId);
    this.restore.onServing(cx, role.epoch, state.tree);
  }

  leave(cx: Context, reason: string): void {
    this.#endRole(cx, reason, { kind: "look" });
  }

  leaveForConfig(cx: Context, designated: number | undefined): void {
    this.#endRole(cx, "the configuration changed", { kind: "reconfig", designated });
  }

  handOver(cx: Context, designated: number): void {
    this.#endRole(cx, `server ${designated} leads next, for a restore`, { kind: "handover", designated });
  }

  lacksExtensions(id: number): boolean {
    return this.#joined.lacksReport(id);
  }

  onJoined(cx: Context, id: number): void {
    this.#joined.add(cx, [id]);
  }

  report(): MemberReport {
    return { acceptedEpoch: this.epochs.accepted, currentEpoch: this.epochs.current, joined: this.#joined.ids };
  }

  screen(cx: Context, from: number, n: Notification): Screened {
    const rejoin = this.#rejoin!;
    this.#joined.onHeard(cx, from, n.report);
    if (this.#mutants.has("wiped-member-votes")) return "counts";
    if (rejoin.onHeard(cx, from, n)) {
      this.#endReadOnly(cx);
      if (this.#phase === "looking") this.#lookForLeader(cx);
      else this.#role?.abort(cx, "this server has lost its data");
    }
    const mayFollow = rejoin.mayFollow;
    if (this.#phase === "looking") rejoin.advance(cx);
    if (n.state !== PeerState.looking) return mayFollow ? "counts" : "ignored";
    return n.report?.currentEpoch === 0 && this.#joined.has(from) ? "abstains" : "counts";
  }

  proposeConfig(cx: Context, config: QuorumConfig): void {
    this.#membership.propose(cx, config);
    this.#election.viewChanged(cx);
  }

  withdrawConfig(cx: Context): void {
    this.#membership.withdraw(cx);
    this.#election.viewChanged(cx);
  }

  activateConfig(cx: Context, config: QuorumConfig, designated: number | undefined): boolean {
    const leader = this.#role?.describe().leader ?? this.myId;
    const tree = this.#database!.tree;
    const changes = this.#membership.activate(cx, config, designated, leader, this.#role?.kind, tree);
    this.#election.viewChanged(cx);
    return changes;
  }

  onNewerConfig(cx: Context, config: QuorumConfig): boolean {
    if (!this.#membership.adopt(cx, config, this.#database!.tree)) return false;
    this.#election.viewChanged(cx);
    return true;
  }

  onElected(cx: Context, vote: Vote): void {
    if (this.#phase !== "looking") return;
    this.#stats.observe("election_time", cx.now - this.#lookingSince);
    this.#takeRole(cx, vote);
  }

  followedInVain(id: number): number {
    return this.#backoff.followedInVain(id);
  }

  onVoterLooks(cx: Context): void {
    if (this.#role instanceof Leader) this.#role.onVoterLooks(cx);
  }

  looksForLong(cx: Context): boolean {
    return cx.now >= this.#lookingSince + this.#backoff.trying;
  }

  onMissed(cx: Context): void {
    if (this.#standsBack) this.#lookForLeader(cx);
  }
  get #standsBack(): boolean {
    return this.#phase === "looking" && this.#backoff.ledInVain && this.#lookAt !== Infinity;
  }

  /** Replaces the data of the whole ensemble. It begins at the next deadline. */
  requestRestore(request: RestoreRequest): void {
    this.restore.request(request);
  }

  #requestLead(cx: Context): void {
    if (this.#serves && this.#mutants.has("restore-without-promise")) {
      this.restore.asked();
      return this.handOver(cx, this.myId);
    }
    const reason = this.#serves ? this.#role!.requestLead(cx) : "this server has no quorum";
    if (reason === undefined) this.restore.asked();
    else this.restore.end(cx, { kind: "refused", reason });
  }

  // What the clients' port asks

  get mode(): ServerMode {
    if (this.#readOnly) return "read-only";
    switch (this.#role?.kind) {
      case "leading":
        return "leader";
      case "observing":
        return "observer";
      default:
        return "follower";
    }
  }
  get serving(): boolean {
    return (this.#serves || this.#readOnly) && !this.#stopping;
  }
  get refusingWrites(): boolean {
    return false;
  }

  submitWrite(cx: Context, request: Request, body: Reader): void {
    this.#role!.submitWrite(cx, request, body);
  }
  submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    this.#role!.submitCreateSession(cx, request, timeout);
  }
  submitSync(cx: Context, request: Request): void {
    this.#role!.submitSync(cx, request);
  }
  revalidate(cx: Context, session: SessionId, timeout: Millis, answer: (cx: Context, valid: boolean) => void): void {
    this.#role!.revalidate(cx, session, timeout, answer);
  }

  get monitor(): Monitor {
    return this.#parts.monitor;
  }
  answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    return this.monitor.answer(cx, link, word, rest);
  }
  #describe(): ServerFacts {
    return {
      state: this.serving ? this.#roleState?.state : undefined,
      mode: this.mode,
      role: this.#role?.describe(),
      view: this.view,
      servingSince: this.#serves ? this.#servingSince : undefined,
    };
  }

  // Events

  onStarted(cx: Context): void {
    cx.facts.role("looking", 0);
    if (!this.#parts.start(cx)) return;
    if (this.#membership.failure !== undefined) return cx.halt(EXIT_INVALID_INVOCATION, this.#membership.failure);
    this.disk.run(
      cx,
      (io) => this.#recover(io),
      (then, result) => this.#onRecovered(then, result),
    );
  }

  *#recover(io: DiskIo): DiskJob<Recovered> {
    yield* resolveLeftoverRestore(io, this.config);
    const recovered = yield* this.epochs.load(io, this.repair.recover(io, this.view));
    // The configuration in the tree is the one that this directory last ran with. A single server's tree has none.
    const last = this.repair.isNeeded ? this.view.current : configIn(recovered.tree);
    yield* this.#joined.load(io, (this.epochs.current > 0 && last?.voters) || []);
    return recovered;
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    this.#port.begin(cx);
    if (port === "election") {
      this.#owners.set(conn, "election");
      this.#election.onAccepted(cx, conn, from);
    } else if (port === "quorum") {
      this.#owners.set(conn, "role");
      this.#onLearner(cx, conn, from);
    } else this.#port.onAccepted(cx, conn, from, subject, port === "secureClient");
    this.#end(cx);
  }

  onConnected(cx: Context, conn: ConnId): void {
    this.#port.begin(cx);
    const isElections = this.#election.onConnected(cx, conn);
    this.#owners.set(conn, isElections ? "election" : "role");
    if (!isElections) this.#role?.onConnected(cx, conn);
    this.#end(cx);
  }

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    if (this.#phase === "stopped") return;
    this.#port.begin(cx);
    const owner = this.#ownerOf(conn);
    if (owner !== this.#port || !this.#stopping) owner?.onReceived(cx, conn, bytes);
    this.#end(cx);
  }

  onDrained(cx: Context, conn: ConnId): void {
    this.#port.begin(cx);
    this.#ownerOf(conn)?.onDrained(cx, conn);
    this.#end(cx);
  }

  /** A failed attempt to connect has no recorded owner, so each part is asked. */
  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#port.begin(cx);
    this.#owners.delete(conn);
    if (!this.#early.onClosed(conn) && !(this.#role?.onClosed(cx, conn, cause) ?? false)) {
      if (!this.#election.onClosed(cx, conn, cause)) this.#port.onClosed(cx, conn, cause);
    }
    this.#end(cx);
  }

  #ownerOf(conn: ConnId): Pick<Actor, "onReceived" | "onDrained"> | undefined {
    const owner = this.#owners.get(conn);
    if (owner === undefined) return this.#port;
    return owner === "role" ? this.#role : this.#election;
  }

  /** An operation belongs to a job of the disk runner, or else to the transaction log. */
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#port.begin(cx);
    if (this.#phase === "settling") this.#onSettlingDiskDone(cx, op, outcome);
    else if (!this.disk.onDiskDone(cx, op, outcome)) this.#role?.onDiskDone(cx, op, outcome);
    this.#end(cx);
  }

  onDeadline(cx: Context): void {
    this.#port.begin(cx);
    if (cx.now >= this.#lookAt) this.#lookForLeader(cx);
    this.#early.onDeadline(cx);
    this.repair.onDeadline(cx);
    if (this.restore.isNew) this.#requestLead(cx);
    else if (this.#role === undefined) this.restore.onDeadline(cx);
    this.#election.onDeadline(cx);
    const role = this.#role;
    if (role !== undefined && role.deadline() <= cx.now) role.onDeadline(cx);
    if (!this.#stopping) {
      if (this.#serves) {
        this.#roleState!.expire(cx);
        this.#roleState!.snapshots.onDeadline(cx);
      }
      this.#port.onDeadline(cx);
      if (cx.now >= this.#readOnlyAt) this.#serveReadOnly(cx);
    }
    this.#port.resumeHeld(cx);
    this.#end(cx);
  }

  onStopRequested(cx: Context): void {
    this.#stopping = true;
    this.#port.begin(cx);
    if (this.#phase === "in-role") this.#endRole(cx, "stopping", { kind: "look" });
    else if (this.#phase !== "settling") this.#halt(cx);
    this.#end(cx);
  }

  deadline(): Millis {
    if (this.restore.isNew) return 0;
    const role = this.#role?.deadline() ?? this.restore.giveUpAt;
    let at = Math.min(this.#election.deadline(), role, this.#lookAt, this.#early.deadline());
    if (this.#stopping) return at;
    at = Math.min(at, this.#port.deadline(), this.#readOnlyAt, this.repair.remindAt);
    return this.#serves ? Math.min(at, this.#roleState!.nextExpiry(), this.#roleState!.snapshots.deadline()) : at;
  }

  /** The end of every event. */
  #end(cx: Context): void {
    this.#role?.flush(cx);
    if (this.#serves) this.#joined.retry(cx);
    if (this.#joined.hasNews && this.#serves) {
      this.#joined.hasNews = false;
      this.#election.announceReport(cx);
    }
    this.replies.flush(cx);
  }

  #onRecovered(cx: Context, result: Recovered | StorageError): void {
    if (result instanceof StorageError) return cx.halt(EXIT_DATA_DIRECTORY, startFailure(result));
    const { tree } = result;
    this.#database = new Database(cx, this.config, result, this.#mutants);
    this.#membership.onRecovered(cx, tree);
    cx.facts.recovered(tree.lastProcessedZxid, tree.treeDigest.to53());
    const milliseconds = cx.now - this.#stats.startedAt;
    this.#parts.stats.recovered(result.txnsReplayed, result.snapshotLoadTime);
    this.#stats.observe("dbinittime", milliseconds);
    this.#unavailableSince = cx.now;
    if (!this.repair.isNeeded)
      cx.facts.log("info", "recovered", {
        zxid: formatZxid(tree.lastProcessedZxid),
        epoch: this.epochs.current,
        nodes: tree.nodeCount,
        sessions: result.sessions.size,
        milliseconds,
      });
    this.#rejoin = new Rejoin(this, cx.now, result.lastZxid <= 0, (then) => this.#lookForLeader(then));
    this.#election.start(cx);
    this.#lookForLeader(cx);
  }

  #lookForLeader(cx: Context): void {
    this.#lookAt = Infinity;
    this.#lookingSince = cx.now;
    this.#phase = "looking";
    this.#stats.count("looking_count");
    if (this.config.readOnlyModeEnabled) this.#readOnlyAt = cx.now + Math.max(2000, this.config.tickTime);
    this.#election.lookForLeader(cx);
  }

  // Roles

  #takeRole(cx: Context, vote: Vote): void {
    invariant(this.#role === undefined, "a server has one role at a time");
    invariant(!this.log.syncing && !this.log.unsynced, "the log is durable between two roles");
    this.#endReadOnly(cx);
    this.#phase = "in-role";
    this.#lookAt = Infinity;
    this.#stats.begin(cx.now);
    this.#roleCount++;
    this.#rolePrng = this.#prng.fork(`role ${this.#roleCount}`);
    const observer = this.#membership.isObserver;
    const kind = vote.leader === this.myId ? "leading" : observer ? "observing" : "following";
    this.#database!.sessions.beginRole(kind === "leading" ? "leader" : "learner", cx.now);
    this.#roleState = this.#newRoleState(cx);
    cx.facts.role(kind, 0);
    this.#election.settled(kind, vote);
    let role: Role;
    if (kind === "leading") role = new Leader(this, this.#early.take(cx));
    else {
      this.#early.turnAway(cx);
      role = new Learner(this, vote, observer);
    }
    this.#role = role;
    role.start(cx);
  }

  #newRoleState(cx: Context): RoleState {
    return new RoleState(this.#parts, this.#database!, cx.now);
  }

  #endRole(cx: Context, reason: string, next: Next): void {
    const role = this.#role;
    if (role === undefined) return;
    if (this.#stopping) cx.facts.log("info", "stopping", {});
    else cx.facts.log("warn", "leaving the role", { role: role.kind, epoch: role.epoch, reason });
    this.#backoff.ended(role.kind, this.#election.vote.leader, this.#serves);
    // One that came to nothing was no end of it.
    if (this.#serves) this.#unavailableSince = cx.now;
    this.#serves = false;
    this.#port.unserve(cx);
    this.#unapplied = role.stop(cx);
    this.#durableAtEnd = this.log.durableZxid;
    this.#role = undefined;
    this.#phase = "settling";
    this.#election.left();
    this.#next = next;
    this.restore.onRoleEnded(cx, reason, next.kind === "handover" && next.designated === this.myId);
    cx.facts.role("looking", 0);
    this.#settle(cx);
  }

  /** Everything logged durable, nothing else under way on the disk that could change it: then on. */
  #settle(cx: Context): void {
    const { log } = this;
    if (!this.#roleState!.snapshots.abandon(cx)) return;
    // What the last role promised counts in the next: told of less, its leader would come to an epoch that is over here.
    if (this.epochs.isWriting || this.repair.isFinishing) return;
    if (log.syncing) return;
    if (log.unsynced && !log.sync(cx)) return;
    const unapplied = this.#unapplied;
    this.#unapplied = [];
    for (const each of unapplied) if (!this.#forgets(each)) this.#database!.fastForward(cx, each);
    if (this.#stopping) return this.#halt(cx);
    const next = this.#next;
    this.#phase = "looking";
    if (next.kind !== "look" && !this.repair.isNeeded) return this.#followUp(cx, next.designated);
    const pause = this.#backoff.next(this.#membership.isObserver, this.#rolePrng);
    if (pause === 0) return this.#lookForLeader(cx);
    this.#lookAt = cx.now + pause;
    if (!this.#backoff.ledInVain) return;
    this.#lookingSince = cx.now;
    this.#election.standBack(cx);
    this.#early.turnAway(cx);
  }

  /** For mutants: it is in the log and stays out of memory. */
  #forgets({ request }: Proposal): boolean {
    if (this.#mutants.has("skip-fast-forward")) return true;
    return request.zxid > this.#durableAtEnd && this.#mutants.has("log-outlives-role");
  }

  #onSettlingDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    const progress = this.disk.onDiskDone(cx, op, outcome) || this.log.onDiskDone(cx, op, outcome);
    if (progress !== "full" && progress !== "io") return this.#settle(cx);
    cx.halt(EXIT_UNEXPECTED_ERROR, `the transaction log can no longer be trusted: ${this.log.failure}`);
  }

  /** After a reconfig or a handover the next role needs no election: the last leader named the next. */
  #followUp(cx: Context, designated: number | undefined): void {
    if (designated === undefined || !this.view.current.isVoter(designated)) return this.#lookForLeader(cx);
    const { vote } = this.#election;
    this.#takeRole(cx, { ...vote, leader: designated });
  }

  #onLearner(cx: Context, conn: ConnId, from: Address): void {
    if (this.#role?.kind === "leading") return this.#role.onAccepted(cx, conn, from);
    if (this.restore.expectsLead || (this.#phase === "looking" && !this.#standsBack)) this.#early.keep(cx, conn, from);
    else cx.close(conn);
  }

  // Without a quorum

  #serveReadOnly(cx: Context): void {
    this.#readOnlyAt = Infinity;
    if (this.#phase !== "looking" || this.repair.isNeeded) return;
    this.#stats.begin(cx.now);
    this.#roleState = this.#newRoleState(cx);
    this.#readOnly = true;
    this.#port.serve(cx, this.state, this.#roleState.reads);
    cx.facts.role("readonly", epochOf(this.lastZxid()));
    cx.facts.log("warn", "no leader: serving reads only", {});
  }

  #endReadOnly(cx: Context): void {
    this.#readOnlyAt = Infinity;
    if (!this.#readOnly) return;
    this.#readOnly = false;
    this.#port.unserve(cx);
  }

  #halt(cx: Context): void {
    this.#phase = "stopped";
    cx.halt(EXIT_OK, "stopped");
  }
}
