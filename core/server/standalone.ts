/**
 * A server without an ensemble (Java: ZooKeeperServerMain, ZooKeeperServer). It recovers, serves clients, and keeps its
 * log and snapshots. This class routes events to the parts.
 */
import { requireKnownOptions } from "../base/options.ts";
import type { Actor, Address, CloseCause, ConnId, Context, DiskOp, DiskOutcome, Millis, Port } from "../actor.ts";
import { KeyedMap } from "../base/keyed-map.ts";
import { Prng } from "../base/prng.ts";
import type { SessionId } from "../base/ids.ts";
import type { Zxid } from "../base/zxid.ts";
import { epochOf, formatZxid, packZxid } from "../base/zxid.ts";
import type { ServerConfig } from "../config.ts";
import { EXIT_DATA_DIRECTORY, EXIT_UNEXPECTED_ERROR } from "../exit-codes.ts";
import type { Reader } from "../jute/reader.ts";
import { ApplyStage } from "../pipeline/apply.ts";
import { LogAndSync } from "../pipeline/log-and-sync.ts";
import { PrepareStage } from "../pipeline/prepare.ts";
import type { LogSink } from "../pipeline/log-and-sync.ts";
import type { Request } from "../pipeline/request.ts";
import { LOCAL_OWNER } from "../pipeline/request.ts";
import type { Mutants } from "../mutants.ts";
import { bugsOf } from "../mutants.ts";
import type { ServerState } from "../pipeline/state.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { Word } from "../protocol/words.ts";
import { SessionTracker } from "../session/tracker.ts";
import { NO_DATABASE, startFailure } from "../storage/disk/damage.ts";
import type { RunningJob } from "../storage/disk/disk-runner.ts";
import { StorageError, verifyRunning } from "../storage/disk/disk-runner.ts";
import { resolveLeftoverRestore } from "../storage/startup/leftover-restore.ts";
import type { Memory } from "../storage/lost-files/rewrite.ts";
import { recover } from "../storage/startup/recovery.ts";
import { storedCurrentEpoch } from "../storage/member/epochs.ts";
import { Lineage } from "../storage/member/lineage-file.ts";
import type { Recovered } from "../storage/startup/recovery.ts";
import type { Image } from "../storage/rewrite/restore-files.ts";
import { TxnLog } from "../storage/log/txn-log.ts";
import type { DataTree } from "../tree/data-tree.ts";
import { NO_LISTENER } from "../tree/data-tree.ts";
import type { SessionPasswords } from "../zab/passwords.ts";
import type { RestoreOutcome, RestoreRequest } from "../zab/restore.ts";
import { ANOTHER_RESTORE, answerRestore, whyUnusable } from "../zab/restore.ts";
import type { ClientLink } from "./clients/connection.ts";
import type { PortServer, ServerMode } from "./clients/port.ts";
import type { WordAnswer } from "./clients/words.ts";
import type { ClientPort } from "./clients/port.ts";
import { deadSessions } from "./dead-sessions.ts";
import { DiskSpace } from "./disk-space.ts";
import { FileCheck } from "./files/check.ts";
import { waitForStorage, withRestore } from "./files/waits.ts";
import type { Writability } from "./files/writability.ts";
import { writability } from "./files/writability.ts";
import { forgetMembers } from "./joined-members.ts";
import type { Monitor } from "./monitoring/monitor.ts";
import { RoleState } from "./role-state.ts";
import { ServerParts } from "./server-parts.ts";
import { StandalonePasswords } from "./standalone-passwords.ts";
import { restoreAlone } from "./standalone-restore.ts";
import type { Audit } from "../verify.ts";

export interface StandaloneOptions {
  /** Planted bugs: see mutants.ts. */
  readonly mutants?: Mutants;
}

/** Everything a server has once its data is loaded. */
interface Serving {
  readonly state: ServerState;
  readonly role: RoleState;
  readonly log: TxnLog;
  // The stages, in the order that a write passes them (Java: ZooKeeperServer.setupRequestProcessors).
  readonly prepare: PrepareStage;
  readonly logAndSync: LogAndSync;
  readonly apply: ApplyStage;
  readonly space: DiskSpace;
}

export class StandaloneServer implements Actor, PortServer, LogSink {
  readonly mode: ServerMode = "standalone";
  readonly #parts: ServerParts;
  readonly #prng: Prng;
  readonly #port: ClientPort;
  readonly #files: FileCheck;
  readonly #passwords: StandalonePasswords;
  #isRecovering = false;
  #serving: Serving | undefined;
  #stopping = false;
  /** `draining`: clients are disconnected, and pending disk writes finish. `storing`: nothing is served. */
  #restore:
    | { readonly phase: "new" | "draining"; readonly request: RestoreRequest }
    | { readonly phase: "storing"; readonly job: RunningJob }
    | undefined;

  /** No data is loaded before {@link onStarted}. `seed` decides every random choice. */
  constructor(config: ServerConfig, seed: number, options: StandaloneOptions = {}) {
    requireKnownOptions("StandaloneServer", options, { mutants: true });
    this.#prng = new Prng(seed);
    this.#parts = new ServerParts(config, bugsOf(options.mutants), this.#prng, this, () => ({
      state: this.serving ? this.state : undefined,
      mode: this.mode,
      waiting: withRestore(waitForStorage(this.#writability, false), this.#files.restored, config.description),
      refusesWrites: this.refusingWrites,
      passwords: this.serving ? this.passwords.report(config.serverId, () => true) : [],
      hasPublicPasswords: this.passwords.state?.isSecret === false,
      lacksFiles: this.#files.isSuspended,
    }));
    this.#port = this.#parts.port;
    this.#passwords = new StandalonePasswords(this.#parts);
    this.#files = new FileCheck(this.#parts, {
      log: () => this.#serving?.log,
      isDamaged: () => false,
      onSuspended: (cx) => this.#cancelRestore(cx),
      memory: (cx) => this.#memory(cx),
      onChecked: (cx, hasResumed) => this.#onFilesChecked(cx, hasResumed),
    });
  }

  // PortServer

  get serving(): boolean {
    return this.#serving !== undefined && !this.#stopping && !this.#isDraining;
  }
  get #isDraining(): boolean {
    return this.#restore?.phase === "draining";
  }
  get passwords(): SessionPasswords {
    return this.#parts.passwords;
  }
  get refusingWrites(): boolean {
    return this.#writability.writes === "refused";
  }
  get #writability(): Writability {
    return writability(this.#files.phase, this.#serving?.log, this.#serving?.space);
  }
  /** For tests and checkers: the state once it serves. */
  get state(): ServerState | undefined {
    return this.#serving?.state;
  }

  submitWrite(cx: Context, request: Request, body: Reader): void {
    this.#serving!.prepare.prepare(cx, request, body);
  }
  submitCreateSession(cx: Context, request: Request, timeout: Millis): void {
    this.#serving!.prepare.prepareCreateSession(cx, request, timeout);
  }
  submitSync(cx: Context, request: Request): void {
    this.#serving!.logAndSync.barrier(cx, request);
  }

  revalidate(cx: Context, id: SessionId, timeout: Millis, answer: (cx: Context, valid: boolean) => void): void {
    answer(cx, this.#serving!.state.sessions.reopen(id, timeout, LOCAL_OWNER, cx.now));
  }

  confirmedAt(now: Millis): Millis {
    return now;
  }

  get monitor(): Monitor {
    return this.#parts.monitor;
  }
  answerWord(cx: Context, link: ClientLink, word: Word, rest: Uint8Array): WordAnswer {
    return this.monitor.answer(cx, link, word, rest);
  }

  // Events

  onStarted(cx: Context): void {
    if (!this.#parts.start(cx)) return;
    const { config, bugs, disk, passwords } = this.#parts;
    const prng = this.#prng.fork("lineage");
    this.#isRecovering = true;
    disk.run(
      cx,
      function* (io) {
        yield* passwords.load(io);
        yield* resolveLeftoverRestore(io, config);
        const recovered = yield* recover(io, config, bugs);
        const epoch = yield* storedCurrentEpoch(io);
        if (epoch > 0) yield* forgetMembers(io);
        // The clients of a former member have seen the beginning of its last epoch, even if that has no txn.
        const { tree, lastZxid } = recovered;
        if (lastZxid > 0 && epochOf(lastZxid) < epoch) tree.lastProcessedZxid = packZxid(epoch, 0);
        yield* Lineage.branch(io, Math.max(lastZxid, tree.lastProcessedZxid) as Zxid, prng);
        return recovered;
      },
      (then, result) => this.#onRecovered(then, result),
    );
  }

  onAccepted(cx: Context, conn: ConnId, port: Port, from: Address, subject?: string): void {
    this.#port.begin(cx);
    this.#port.onAccepted(cx, conn, from, subject, port === "secureClient");
  }

  onConnected(_cx: Context, _conn: ConnId): void {}

  onReceived(cx: Context, conn: ConnId, bytes: Uint8Array): void {
    if (this.#stopping) return;
    this.#port.begin(cx);
    this.#port.onReceived(cx, conn, bytes);
    this.#parts.replies.flush(cx);
  }

  onDrained(cx: Context, conn: ConnId): void {
    this.#port.begin(cx);
    this.#port.onDrained(cx, conn);
    this.#parts.replies.flush(cx);
  }

  onClosed(cx: Context, conn: ConnId, cause: CloseCause): void {
    this.#port.begin(cx);
    this.#port.onClosed(cx, conn, cause);
  }

  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#port.begin(cx);
    if (!this.#parts.disk.onDiskDone(cx, op, outcome) && this.#serving?.logAndSync.onDiskDone(cx, op, outcome))
      this.#port.resumeHeld(cx);
    this.#parts.replies.flush(cx);
    this.#advanceRestore(cx);
    this.#stopWhenIdle(cx);
  }

  onDeadline(cx: Context): void {
    this.#port.begin(cx);
    this.#advanceRestore(cx);
    if (this.#restore?.phase === "storing") this.#restore.job.onDeadline(cx);
    const serving = this.#serving;
    if (serving === undefined) return this.#port.onDeadline(cx);
    serving.logAndSync.onDeadline(cx);
    this.#files.onDeadline(cx);
    if (!this.#files.isSuspended) serving.space.onDeadline(cx);
    if (this.serving) {
      if (!this.refusingWrites) serving.role.expire(cx);
      if (!this.#files.isSuspended) serving.role.snapshots.onDeadline(cx, this.#files.restored);
      if (!this.#files.isSuspended) this.#passwords.onDeadline(cx, serving.state.sessions);
      this.#port.onDeadline(cx);
    }
    this.#port.resumeHeld(cx);
    this.#parts.replies.flush(cx);
    this.#stopWhenIdle(cx);
  }

  onStopRequested(cx: Context): void {
    this.#stopping = true;
    this.#port.holdInput();
    this.#stopWhenIdle(cx);
  }

  deadline(): Millis {
    if (this.#restore?.phase === "new") return 0;
    if (this.#restore?.phase === "storing") return Math.min(this.#restore.job.wakeAt, this.#port.deadline());
    const serving = this.#serving;
    if (serving === undefined) return this.#port.deadline();
    const { isSuspended } = this.#files;
    const space = isSuspended ? Infinity : serving.space.deadline();
    const urgent = Math.min(serving.logAndSync.deadline(), space, this.#files.deadline());
    if (!this.serving) return urgent;
    const writes = this.refusingWrites ? Infinity : serving.role.nextExpiry();
    const snapshots = isSuspended ? Infinity : serving.role.snapshots.deadline();
    const passwords = isSuspended ? Infinity : this.#passwords.deadline();
    return Math.min(urgent, writes, snapshots, passwords, this.#port.deadline());
  }

  // Restore

  /** Replaces the data with a backup. The restore begins at the next deadline. */
  requestRestore(request: RestoreRequest): void {
    const ownEpoch = this.state === undefined ? 0 : epochOf(this.state.tree.lastProcessedZxid);
    const reason = this.#restore === undefined ? whyUnusable(request.image, ownEpoch) : ANOTHER_RESTORE;
    if (reason === undefined) this.#restore = { phase: "new", request };
    else request.done({ kind: "refused", reason });
  }

  #advanceRestore(cx: Context): void {
    if (this.#restore === undefined || this.#restore.phase === "storing") return;
    const { phase, request } = this.#restore;
    if (phase === "new") {
      if (!this.serving || this.#writability.writes !== "taken") {
        this.#restore = undefined;
        return answerRestore(cx, request, { kind: "refused", reason: NO_WRITES });
      }
      this.#restore = { phase: "draining", request };
      this.#port.removeWatchers();
      this.#port.unserve(cx);
    }
    const { logAndSync, role, state } = this.#serving!;
    if (logAndSync.waiting > 0 || !role.snapshots.abandon(cx)) return;
    const resume = (then: Context, outcome: RestoreOutcome): void => {
      this.#restore = undefined;
      const previous = { tree: state.tree, sessions: new KeyedMap(state.sessions.committed()) };
      this.#serve(then, outcome.kind === "restored" ? request.image : previous);
      answerRestore(then, request, outcome);
    };
    const reason = request.veto(state.tree);
    if (reason !== undefined) return resume(cx, { kind: "refused", reason });
    this.#serving = undefined;
    const job = restoreAlone(cx, this.#parts, request.image, state.tree.lastProcessedZxid, resume);
    this.#restore = { phase: "storing", job };
  }

  // Lost files

  #cancelRestore(cx: Context): void {
    if (this.#restore?.phase !== "draining") return;
    const [{ request }, { state, role, logAndSync }] = [this.#restore, this.#serving!];
    this.#restore = undefined;
    this.#port.serve(cx, state, role.reads);
    // The port has stopped counting these, and will now hear of their end.
    state.stats.inProcess += logAndSync.waitingOfClients;
    answerRestore(cx, request, { kind: "refused", reason: NO_WRITES });
  }

  #memory(cx: Context): Memory | undefined {
    const { state, role, log, logAndSync } = this.#serving!;
    if (!role.snapshots.abandon(cx) || !log.isAtRest) return undefined;
    const { tree, sessions } = state;
    // These are copies, because this server keeps its pipeline during the rewrite, and releases what that applies.
    const unapplied = logAndSync.txns().map(({ zxid, payload }) => ({ zxid, payload: payload!.slice() }));
    const applied = tree.lastProcessedZxid;
    return { history: { tree, sessions: sessions.committed(), applied, isFuzzy: false, unapplied, log } };
  }

  /** Writes wait for the first attempt at a repair. If that fails, they are refused until a later one succeeds. */
  #onFilesChecked(cx: Context, hasResumed: boolean): void {
    if (!hasResumed && this.#files.phase.kind !== "obstructed") return;
    const { log, logAndSync } = this.#serving!;
    if (hasResumed) {
      logAndSync.onResumed(cx);
      this.#onWritable(cx);
    } else {
      log.dropHeld();
      this.#giveUp(cx, logAndSync.takeAll());
    }
    this.#port.resumeHeld(cx);
  }

  #onWritable(cx: Context): void {
    if (this.refusingWrites) return;
    if (!this.#files.isSuspended) this.#serving!.role.snapshots.makeUp(cx);
    if (!this.#stopping) this.#port.onRoom(cx);
  }

  // Recovery

  #onRecovered(cx: Context, result: Recovered | StorageError): void {
    if (result instanceof StorageError) return cx.halt(EXIT_DATA_DIRECTORY, startFailure(result));
    if (result.lastZxid < 0) return cx.halt(EXIT_DATA_DIRECTORY, NO_DATABASE);
    this.#parts.stats.recovered(result.txnsReplayed, result.snapshotLoadTime);
    this.#files.onRecovered(result.skipped);
    this.passwords.isSeeded = result.hasLogs === false;
    this.#passwords.choose(cx, result.sessions.size > 0, (then) => {
      this.#isRecovering = false;
      this.#serve(then, result);
      this.#stopWhenIdle(then);
    });
  }

  #serve(cx: Context, { tree, sessions: recovered }: Image): void {
    const { config, bugs, stats, replies, disk } = this.#parts;
    const sessions = new SessionTracker(config.tickTime, config.serverId, cx.wall + this.#parts.sessionIdOffset);
    // On restart every known session gets a full fresh timeout.
    for (const [id, timeout] of recovered) sessions.add(id, timeout, cx.now);
    closeDeadSessions(cx, sessions, tree);
    const role = new RoleState(this.#parts, { tree, sessions }, cx.now);
    const { state } = role;
    const log = new TxnLog(config, tree.lastProcessedZxid, bugs);
    const logAndSync = new LogAndSync(state, log, this.#prng.fork("log"), this);
    const prepare = new PrepareStage(state, logAndSync);
    const space = new DiskSpace(log, stats, disk, state.limits, (then) => this.#onWritable(then));
    const apply = new ApplyStage(state, prepare.pending, replies);
    this.#serving = { state, role, log, prepare, logAndSync, apply, space };
    role.startExpiry(cx, this);
    this.#port.serve(cx, state, role.reads);
    cx.facts.recovered(tree.lastProcessedZxid, tree.treeDigest.to53());
    const milliseconds = cx.now - stats.startedAt;
    stats.observe("dbinittime", milliseconds);
    cx.facts.log("info", "serving", {
      zxid: formatZxid(tree.lastProcessedZxid),
      nodes: tree.nodeCount,
      sessions: sessions.size,
      milliseconds,
    });
    role.snapshots.take(cx);
  }

  // LogSink

  onLogged(cx: Context, request: Request): void {
    const { apply, role } = this.#serving!;
    if (request.txn === undefined) apply.answerSync(cx, request);
    else apply.apply(cx, request);
    role.snapshots.onApplied(cx, request.zxid);
    if (!this.#isDraining) this.#parts.onApplied(cx, request);
    if (request.payload !== undefined) cx.pool?.release(request.payload);
  }

  onSnapshotDue(cx: Context): void {
    const { role, log } = this.#serving!;
    role.snapshots.takeAt(cx, log.appendedZxid);
  }
  takeSnapshot(cx: Context): void {
    if (this.#files.phase.kind === "obstructed") this.#parts.stats.count("snapshot_error_count");
    else if (!this.#files.isSuspended) this.#serving!.role.snapshots.take(cx);
  }

  onLogFull(cx: Context, lost: Iterable<Request>): void {
    if (this.#isDraining) return cx.halt(EXIT_UNEXPECTED_ERROR, "no room for the transaction log before a restore");
    cx.facts.log("error", "no room for the transaction log: refusing writes until there is, still serving reads");
    this.#giveUp(cx, lost);
    this.#serving!.space.ranOut(cx);
  }

  /** Closes the connections of requests that cannot be acknowledged, so their clients treat the outcomes as unknown. */
  #giveUp(cx: Context, requests: Iterable<Request>): void {
    const { state, role, prepare, log } = this.#serving!;
    for (const request of requests) {
      // Only a suspended log has such txns. Their file may still exist, so their zxids are not used again.
      if (request.zxid <= log.writtenZxid) {
        if (request.origin?.closed === false) this.#port.close(cx, request.origin as ClientLink);
        this.onLogged(cx, request);
        continue;
      }
      if (request.type === OpCode.createSession) state.sessions.remove(request.session);
      // After a lost closeSession the session lives on, but its later requests were dropped, so its connection must
      // close. A lost createSession may be the upgrade of a local session, which also has a connection.
      if (request.type === OpCode.closeSession || request.type === OpCode.createSession) {
        this.#port.onSessionClosed(cx, request);
      }
      this.#port.onLost(cx, request);
    }
    state.sessions.reopenClosing(cx.now);
    prepare.reset();
    role.snapshots.onTxnsLost();
  }

  onLogEmptied(cx: Context): void {
    this.#serving!.space.onLogEmptied(cx);
  }

  /** Halts once all accepted writes are durable and answered. */
  #stopWhenIdle(cx: Context): void {
    if (!this.#stopping || this.#isRecovering) return;
    // The files can be checked only once it is known which tree they must hold.
    if (this.#restore?.phase === "storing" && this.#files.isEnabled) return;
    if (this.#serving === undefined || this.#serving.logAndSync.waiting === 0 || this.refusingWrites)
      this.#files.exit(cx);
  }

  /** @internal */
  verify(audit: Audit): void {
    const serving = this.#serving;
    const requests = serving?.logAndSync.verify(audit) ?? [];
    audit.holds(!this.#isRecovering || audit.diskOperations > 0, "recovery waits for the disk");
    if (this.#restore?.phase === "storing") verifyRunning(audit, "a restore", this.#restore.job);
    audit.holds(
      !this.#isDraining || requests.length > 0 || audit.diskOperations > 0,
      "a restore waits only for the disk",
    );
    this.#parts.verify(audit, { requests, unsynced: [], revalidations: [] });
    this.#files.verify(audit);
    serving?.prepare.verify(audit, requests);
    serving?.space.verify(audit);
    serving?.role.verify(audit);
    serving?.state.tree.verify(audit);
  }
}

const NO_WRITES = "the server takes no writes now";

/** Deletes the ephemerals of sessions that no longer exist. No txn is needed, since there is no other server. */
function closeDeadSessions(cx: Context, sessions: SessionTracker, tree: DataTree): void {
  const zxid = tree.lastProcessedZxid;
  const type = OpCode.closeSession;
  for (const clientId of deadSessions(cx, sessions, tree)) {
    tree.apply({ clientId, cxid: 0, zxid, time: 0, type }, { type, paths: undefined }, NO_LISTENER);
  }
}
