/**
 * Checks, while the server runs, that a restart would find its files. After a loss it suspends the log, so that the
 * server acknowledges nothing, and has the files written again from memory. If that is unsafe or fails, the log stays
 * suspended, and each later check tries again. phase.ts has the phases, and docs/internals/damage.md the safety argument.
 */
import type { Context, FileName, Millis } from "../../actor.ts";
import { EXIT_DATA_DIRECTORY, EXIT_OK } from "../../exit-codes.ts";
import { invariant } from "../../invariant.ts";
import type { DiskIo, DiskJob, RunningJob } from "../../storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../../storage/disk/disk-runner.ts";
import { LINEAGE_FILE } from "../../storage/disk/files.ts";
import type { Assessment } from "../../storage/lost-files/assessment.ts";
import { isHostFile, isSmallFile } from "../../storage/lost-files/assessment.ts";
import type { HarmlessMount } from "../../storage/lost-files/late-mount.ts";
import type { Memory, SmallFiles } from "../../storage/lost-files/rewrite.ts";
import { rewriteLost, rewriteSmall } from "../../storage/lost-files/rewrite.ts";
import type { Audit } from "../../verify.ts";
import type { ServerParts } from "../server-parts.ts";
import type { InspectedServer } from "./inspector.ts";
import { Inspector } from "./inspector.ts";
import type { Complete, FilePhase, Obstacle } from "./phase.ts";
import { TRANSITIONS } from "./phase.ts";
import { CheckScheduler } from "./scheduler.ts";
import { describeChange, describeRestore, describeStop, waitForStorage } from "./waits.ts";

/** How often a suspended server is asked whether its own disk work has ended. */
const REST_POLL: Millis = 2;
/** A recursive removal may still be running, and take the new files too. */
const ATTEMPTS = 5;
const ATTEMPT_PAUSE: Millis = 100;
/** Attempts that keep failing, as with a large tree on a full disk, take one part in this many of the time. */
const RETRY_SHARE = 4;
/** After so many failed inspections in a row, the files count as lost. Before an exit, one is enough. */
const FAILURES_MAX = 3;
const NOT_REPAIRED = "the files cannot be repaired: taking no writes";
const DISK_APPEARED = "a disk has appeared under this server: it needs a restart";

/** What the check needs of a single server or a member. */
export interface CheckedServer extends InspectedServer {
  /** Undefined unless this is a member that may write its small files without leaving its role. */
  smallFilesInRole?(): SmallFiles | undefined;
  /** The server has to come to rest. A member leaves its role or its election. */
  onSuspended(cx: Context): void;
  /** Undefined until the server's own disk work has ended. */
  memory(cx: Context): Memory | undefined;
  /** For a member: see data-loss/emptied.ts. */
  giveUpIfEmptied?(io: DiskIo, recheck: () => DiskJob<unknown>): DiskJob<boolean>;
  /** A check has ended. `hasResumed`: it has ended a suspension. */
  onChecked(cx: Context, hasResumed: boolean): void;
}

class Conflict extends StorageError {
  readonly mount: HarmlessMount | undefined;

  constructor(message: string, mount: HarmlessMount | undefined) {
    super(message);
    this.mount = mount;
  }
}

export class FileCheck {
  #phase: FilePhase = { kind: "complete", failedInspections: 0 };
  readonly #parts: ServerParts;
  readonly #server: CheckedServer;
  readonly #inspector: Inspector;
  readonly #scheduler = new CheckScheduler();
  #isExiting = false;

  constructor(parts: ServerParts, server: CheckedServer) {
    this.#parts = parts;
    this.#server = server;
    this.#inspector = new Inspector(parts, server);
  }

  get phase(): FilePhase {
    return this.#phase;
  }

  /** A backup that was unpacked under this server. No purge may remove it. */
  get restored(): readonly FileName[] {
    return this.#inspector.restored;
  }

  get isEnabled(): boolean {
    return this.#parts.config.description.canInspect?.() === true;
  }

  get isSuspended(): boolean {
    return this.#phase.kind !== "complete";
  }

  /** A requested check has not ended, or the files are incomplete. */
  get isPending(): boolean {
    return this.#scheduler.isRequested || this.isSuspended || this.#isLogWaiting;
  }

  /** The log has found its file gone, and takes no write until a check has repaired that. */
  get #isLogWaiting(): boolean {
    return !this.isSuspended && this.#server.log()?.isSuspended === true;
  }

  /** The only place that changes the phase, and that tells the log and the server of the change. */
  #enter(cx: Context, next: FilePhase): void {
    const before = this.#phase.kind;
    invariant(TRANSITIONS[before].includes(next.kind), `${next.kind} may follow ${before}`);
    this.#phase = next;
    if (before === "complete") {
      this.#server.log()!.suspend();
      cx.facts.mark?.("filesLost", next.kind);
    }
    switch (next.kind) {
      case "paused":
        return;
      case "rewriting":
        return this.#server.onSuspended(cx);
      case "obstructed":
        return this.#logObstacle(cx, next.obstacle);
      case "complete":
        this.#server.log()!.resume(cx);
        return cx.facts.mark?.("filesRewritten");
    }
  }

  // Requests and events

  /** `skipped` are the snapshots that the start could not load. */
  onRecovered(skipped: readonly FileName[] = []): void {
    this.#inspector.skipped = skipped;
  }

  /** Asks for a check that begins after this call. */
  request(): void {
    if (this.isEnabled) this.#scheduler.request();
  }

  /** The server stops, and acknowledges nothing more. Only the first call counts. */
  requestLast(): void {
    if (!this.#isExiting && this.#server.log() !== undefined) this.request();
    this.#isExiting = true;
  }

  /** Halts, if the last check has ended. Otherwise returns false, and has to be called again after each check. */
  exit(cx: Context): boolean {
    this.requestLast();
    const phase = this.#phase;
    if (phase.kind === "obstructed" ? this.#scheduler.isRequested : this.isPending) return false;
    const failures = [
      phase.kind === "obstructed" ? describeStop(phase.obstacle) : this.#inspector.blocksStart,
      describeRestore(this.restored, this.#parts.config.description),
    ].filter((failure) => failure !== undefined);
    if (failures.length === 0) cx.halt(EXIT_OK, "stopped");
    else cx.halt(EXIT_DATA_DIRECTORY, failures.join(". Also, "));
    return true;
  }

  deadline(): Millis {
    const hasWork = this.#scheduler.isRunning || (this.isEnabled && this.#server.log() !== undefined);
    return hasWork ? this.#scheduler.deadline(this.#isLogWaiting) : Infinity;
  }

  onDeadline(cx: Context): void {
    if (cx.now >= this.deadline()) this.#scheduler.onDeadline(cx, this.#isLogWaiting, this.#begin);
  }

  // One check

  readonly #begin = (cx: Context): RunningJob => {
    const startedAt = cx.now;
    return this.#parts.disk.run(cx, this.#check.bind(this), (then, error) => {
      this.#onEnded(then, error instanceof StorageError ? error : undefined, then.now - startedAt);
    });
  };

  *#check(io: DiskIo): DiskJob {
    yield* this.#checkHistory(io);
    yield* this.#parts.passwords.file.restore(io);
  }

  *#checkHistory(io: DiskIo): DiskJob {
    if (this.#phase.kind === "complete") yield* this.#lookForLoss(io, this.#phase);
    if (this.#phase.kind === "complete") return;
    const { kind, lost } = this.#phase;
    if (kind === "paused") {
      const error = yield* attempt(repeatWhileRemoved(io, () => this.#repairInRole(io, lost)));
      if (!(error instanceof StorageError)) return;
      this.#enter(io.cx, { kind: "rewriting", lost });
    }
    yield* repeatWhileRemoved(io, () => this.#repair(io, lost));
  }

  *#lookForLoss(io: DiskIo, phase: Complete): DiskJob {
    const found = yield* attempt(this.#inspector.inspect(io));
    const log = this.#server.log();
    if (log === undefined) return;
    if (!log.isSuspended) {
      phase.failedInspections = found instanceof StorageError ? phase.failedInspections + 1 : 0;
      if (found instanceof StorageError) {
        if (phase.failedInspections < FAILURES_MAX && !this.#isExiting) throw found;
      } else if (!needsSuspension(found)) {
        const error = yield* attempt(this.#inspector.tidy(io, found));
        if (!(error instanceof StorageError)) return;
        if (!this.#isExiting || found.losses.length === 0) throw error;
      } else if (lacksOnlySmallFiles(found) && this.#server.smallFilesInRole?.() !== undefined)
        return this.#enter(io.cx, { kind: "paused", lost: new Set() });
    }
    this.#enter(io.cx, { kind: "rewriting", lost: new Set() });
  }

  /** Throws if the member has to leave its role after all. */
  *#repairInRole(io: DiskIo, lost: Set<FileName>): DiskJob {
    const log = this.#server.log()!;
    while (!log.isAtRest) yield* io.sleep(REST_POLL);
    const found = yield* this.#inspector.inspect(io);
    const smallFiles = this.#server.smallFilesInRole!();
    if (smallFiles === undefined || log.missingFile !== undefined || !lacksOnlySmallFiles(found))
      throw new StorageError("the repair needs a member at rest");
    for (const { name } of found.losses) lost.add(name as FileName);
    yield* io.must(io.cx.reclaim!());
    yield* rewriteSmall(io, this.#parts.config, log.writtenZxid, smallFiles, lost);
    yield* this.#expectComplete(io);
  }

  *#repair(io: DiskIo, lost: Set<FileName>): DiskJob {
    let memory = yield* this.#memoryAtRest(io);
    const log = this.#server.log()!;
    const recheck = (): DiskJob<Assessment> => this.#inspectForWriting(io);
    const { losses } = yield* recheck();
    for (const { name } of losses) lost.add(name as FileName);
    if (log.missingFile !== undefined) {
      lost.add(log.missingFile);
      this.#inspector.report(io.cx, { name: log.missingFile, state: "removed" });
    }
    yield* io.must(io.cx.reclaim!());
    if (yield* this.#givesUp(io, memory, recheck)) {
      // The lineage records that the history is given up.
      lost.add(LINEAGE_FILE);
      memory = yield* this.#memoryAtRest(io);
    }
    yield* rewriteLost(io, this.#parts.config, memory, lost, recheck);
    if (memory.history === undefined && !this.#server.isDamaged())
      throw new StorageError("files were removed while the history was being replaced");
    this.#inspector.skipped = [];
    yield* this.#expectComplete(io);
  }

  *#memoryAtRest(io: DiskIo): DiskJob<Memory> {
    let memory: Memory | undefined;
    while ((memory = this.#server.memory(io.cx)) === undefined) yield* io.sleep(REST_POLL);
    // The log is another if the history was replaced, as by a TRUNC or SNAP that could not be abandoned.
    this.#server.log()!.suspend();
    return memory;
  }

  /** Only in the first attempt, because a suspended member hears nothing new of the others. */
  *#givesUp(io: DiskIo, { history }: Memory, recheck: () => DiskJob<unknown>): DiskJob<boolean> {
    const isAllInTree = history === undefined ? this.#server.isDamaged() : history.unapplied.length === 0;
    if (this.#phase.kind !== "rewriting" || !isAllInTree || this.#server.giveUpIfEmptied === undefined) return false;
    return yield* this.#server.giveUpIfEmptied(io, recheck);
  }

  *#expectComplete(io: DiskIo): DiskJob {
    const [again] = (yield* this.#inspectForWriting(io)).losses;
    if (again !== undefined) throw new StorageError(describeChange(again, this.#parts.config.description), "missing");
  }

  *#inspectForWriting(io: DiskIo): DiskJob<Assessment> {
    const found = yield* this.#inspector.inspect(io, "lost" in this.#phase ? this.#phase.lost : undefined);
    const [conflict] = found.conflicts;
    if (conflict !== undefined)
      throw new Conflict(describeChange(conflict, this.#parts.config.description), found.mount);
    return found;
  }

  #onEnded(cx: Context, error: StorageError | undefined, took: Millis): void {
    const hasResumed = this.isSuspended && error === undefined;
    const keepsFailing = this.isSuspended && error !== undefined && error.code !== "missing";
    this.#scheduler.onEnded(cx, keepsFailing ? RETRY_SHARE * took : 0);
    if (error === undefined) {
      this.#inspector.onComplete(cx, took);
      if (hasResumed) this.#enter(cx, { kind: "complete", failedInspections: 0 });
      cx.facts.mark?.("filesChecked");
    } else if (this.#phase.kind !== "complete") {
      this.#enter(cx, { kind: "obstructed", lost: this.#phase.lost, obstacle: obstacleOf(error) });
    } else if (this.#inspector.isNew(error.message))
      cx.facts.log("warn", "the check of the files has failed, and will be repeated", { failure: error.message });
    this.#server.onChecked(cx, hasResumed);
  }

  #logObstacle(cx: Context, obstacle: Obstacle): void {
    const { reason } = waitForStorage({ writes: "refused", ...obstacle }, this.#parts.config.ensemble !== undefined)!;
    const message = obstacle.mount === undefined ? NOT_REPAIRED : DISK_APPEARED;
    if (this.#inspector.isNew(reason)) cx.facts.log("error", message, { reason });
  }

  verify(audit: Audit): void {
    this.#scheduler.verify(audit);
    if (this.isSuspended) audit.mayIterate();
    const isSettled = this.#phase.kind === "complete" || this.#phase.kind === "obstructed";
    audit.holds(isSettled || this.#scheduler.isRunning, "the first attempt at a repair of the files is in progress");
  }
}

function* repeatWhileRemoved(io: DiskIo, repair: () => DiskJob): DiskJob {
  for (let left = ATTEMPTS; ; yield* io.sleep(ATTEMPT_PAUSE)) {
    const error = yield* attempt(repair());
    if (!(error instanceof StorageError)) return;
    if (error.code !== "missing" || --left === 0) throw error;
  }
}

function obstacleOf(error: StorageError): Obstacle {
  const detail = error.message;
  return error instanceof Conflict
    ? { cause: "foreignFiles", detail, mount: error.mount }
    : { cause: "filesUnwritable", detail };
}

function lacksOnlySmallFiles({ losses, conflicts }: Assessment): boolean {
  return conflicts.length === 0 && losses.every(({ name }) => isSmallFile(name));
}

function needsSuspension({ losses, conflicts }: Assessment): boolean {
  return conflicts.length > 0 || losses.some(({ name }) => !isHostFile(name));
}
