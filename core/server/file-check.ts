/**
 * Checks, while the server runs, that a restart would find its files. After a loss it suspends the server, which then
 * neither acknowledges nor votes, and has the files written again from memory. If that is unsafe or fails, the server
 * stays suspended, and each later check tries again. docs/internals/recovery.md has the safety argument.
 */
import type { Context, FileName, Inspection, Millis } from "../actor.ts";
import { EXIT_DATA_DIRECTORY, EXIT_OK } from "../exit-codes.ts";
import { invariant } from "../invariant.ts";
import { FILE_CHECK_INTERVAL } from "../limits.ts";
import type { DiskIo, DiskJob, RunningJob } from "../storage/disk-runner.ts";
import { attempt, StorageError, verifyRunning } from "../storage/disk-runner.ts";
import { displayName, logsIn, snapshotFileName } from "../storage/files.ts";
import type { Assessment, Change } from "../storage/lost-files/assessment.ts";
import { assess, entriesFor, isHostFile } from "../storage/lost-files/assessment.ts";
import { CompressedFiles } from "../storage/lost-files/compressed.ts";
import type { Memory } from "../storage/lost-files/rewrite.ts";
import { rewriteLost } from "../storage/lost-files/rewrite.ts";
import type { TxnLog } from "../storage/txn-log.ts";
import type { Audit } from "../verify.ts";
import type { Obstacle } from "./file-waits.ts";
import { describeChange, waitForFiles } from "./file-waits.ts";
import type { ServerParts } from "./server-parts.ts";
import { marksIn } from "../storage/history-marks.ts";

/** How often a suspended server is asked whether its own disk work has ended. */
const REST_POLL: Millis = 2;
/** A recursive removal may still be running, and take the new files too. */
const ATTEMPTS = 5;
const ATTEMPT_PAUSE: Millis = 100;
/** Attempts that keep failing, as with a large tree on a full disk, take one part in this many of the time. */
const RETRY_SHARE = 4;
/** After so many failed inspections in a row, the files count as lost. Before an exit, one is enough. */
const FAILURES_MAX = 3;
/** After so many checks without a loss, a file that no restart reads stops forbidding a repair. */
const FAMILIAR_AFTER = 60;

/** What the check needs of a single server or a member. */
export interface CheckedServer {
  /** Undefined while the server has no data in memory. */
  log(): TxnLog | undefined;
  isDamaged(): boolean;
  /** The log passes no txn on any more. A member leaves its role or its election. */
  onSuspended(cx: Context): void;
  /** Undefined until the server's own disk work has ended. */
  memory(cx: Context): Memory | undefined;
  /** A check has ended. `hasResumed`: it has ended a suspension. */
  onChecked(cx: Context, hasResumed: boolean): void;
}

class Conflict extends StorageError {}

export class FileCheck {
  isSuspended = false;
  /** Why the last attempt to end the suspension has failed. */
  obstacle: Obstacle | undefined;
  /** The snapshots that the start could not load, and that have not been written again. */
  skipped: readonly FileName[] = [];
  readonly #parts: ServerParts;
  readonly #server: CheckedServer;
  #job: RunningJob | undefined;
  /** Undefined until the first deadline. */
  #dueAt: Millis | undefined;
  #request: "none" | "due" | "running" = "none";
  #isExiting = false;
  #failedInspections = 0;
  /** How many checks in a row have seen each suspect, and no loss. */
  #suspects = new Map<string, number>();
  readonly #compressed = new CompressedFiles();
  /** What has been logged of a compressed log. It stops a start, but no write is in danger. */
  #blocksStart: string | undefined;
  /** The host forgets a removed file at `reclaim`, so it is kept here until all are written. */
  readonly #lost = new Set<FileName>();
  /** What has been logged since the files were last complete. */
  readonly #logged = new Set<string>();

  constructor(parts: ServerParts, server: CheckedServer) {
    this.#parts = parts;
    this.#server = server;
  }

  get isEnabled(): boolean {
    return this.#parts.config.description.canInspect?.() === true;
  }

  /** A requested check has not ended, or the files are incomplete. */
  get isPending(): boolean {
    return this.#request !== "none" || this.isSuspended || this.#server.log()?.isSuspended === true;
  }

  /** The log has found its file gone, and takes no write until a check has repaired that. */
  get #isLogWaiting(): boolean {
    return !this.isSuspended && this.#server.log()?.isSuspended === true;
  }

  /** Asks for a check that begins after this call. */
  request(): void {
    if (this.isEnabled) this.#request = "due";
  }

  /** The server stops, and acknowledges nothing more. Only the first call counts. */
  requestLast(): void {
    if (!this.#isExiting && this.#server.log() !== undefined) this.request();
    this.#isExiting = true;
  }

  /** Halts, if the last check has ended. Otherwise returns false, and has to be called again after each check. */
  exit(cx: Context): boolean {
    this.requestLast();
    if (this.#request !== "none" || (this.isPending && this.obstacle === undefined)) return false;
    const failure = this.obstacle
      ? `the files may lack what a restart needs: ${this.obstacle.detail}`
      : this.#blocksStart;
    cx.halt(failure === undefined ? EXIT_OK : EXIT_DATA_DIRECTORY, failure ?? "stopped");
    return true;
  }

  deadline(): Millis {
    if (this.#job !== undefined) return this.#job.wakeAt;
    if (!this.isEnabled || this.#server.log() === undefined) return Infinity;
    return this.#request === "due" || this.#isLogWaiting ? 0 : (this.#dueAt ?? 0);
  }

  onDeadline(cx: Context): void {
    if (cx.now < this.deadline()) return;
    if (this.#job !== undefined) return this.#job.onDeadline(cx);
    this.#dueAt ??= cx.now + FILE_CHECK_INTERVAL;
    if (this.#request === "due") this.#request = "running";
    else if (cx.now < this.#dueAt && !this.#isLogWaiting) return;
    const startedAt = cx.now;
    this.#job = this.#parts.disk.run(cx, this.#check.bind(this), (then, error) => {
      this.#onEnded(then, error instanceof StorageError ? error : undefined, then.now - startedAt);
    });
  }

  *#check(io: DiskIo): DiskJob {
    if (!this.isSuspended) {
      const found = yield* attempt(this.#inspect(io));
      const log = this.#server.log();
      if (log === undefined) return;
      if (!log.isSuspended) {
        this.#failedInspections = found instanceof StorageError ? this.#failedInspections + 1 : 0;
        if (found instanceof StorageError) {
          if (this.#failedInspections < FAILURES_MAX && !this.#isExiting) throw found;
        } else if (!needsSuspension(found)) {
          const error = yield* attempt(this.#tidy(io, found));
          if (!(error instanceof StorageError)) return;
          if (!this.#isExiting || found.losses.length === 0) throw error;
        }
      }
      this.isSuspended = true;
      log.suspend();
      io.cx.facts.mark?.("filesLost");
      this.#server.onSuspended(io.cx);
    }
    for (let left = ATTEMPTS; ; yield* io.sleep(ATTEMPT_PAUSE)) {
      const error = yield* attempt(this.#repair(io));
      if (!(error instanceof StorageError)) return;
      if (error.code !== "missing" || --left === 0) throw error;
    }
  }

  /** Has the host forget purged files, and write its own again. No txn depends on those. */
  *#tidy(io: DiskIo, { files, losses, suspects }: Inspection & Assessment): DiskJob {
    const [first, ...others] = suspects.filter(({ name }) => !this.#suspects.has(name));
    this.#suspects = new Map(suspects.map(({ name }) => [name, (this.#suspects.get(name) ?? 0) + 1]));
    if (first !== undefined) {
      const fields = { file: displayName(first.name, this.#parts.config.description), others: others.length };
      io.cx.facts.log("warn", "another process has written a file here, which a restart would not use", fields);
    }
    if (losses.length > 0 || files.some(({ state }) => state === "removed")) yield* io.must(io.cx.reclaim!());
  }

  *#repair(io: DiskIo): DiskJob {
    let memory: Memory | undefined;
    while ((memory = this.#server.memory(io.cx)) === undefined) yield* io.sleep(REST_POLL);
    // A TRUNC or SNAP that could not be abandoned has begun another log.
    const log = this.#server.log()!;
    log.suspend();
    const recheck = (): DiskJob<Assessment> => this.#inspectForWriting(io);
    const { losses } = yield* recheck();
    for (const { name } of losses) this.#lost.add(name as FileName);
    if (log.missingFile !== undefined) {
      this.#lost.add(log.missingFile);
      this.#report(io.cx, { name: log.missingFile, state: "removed" });
    }
    yield* io.must(io.cx.reclaim!());
    yield* rewriteLost(io, this.#parts.config, memory, this.#lost, recheck);
    if (memory.history === undefined && !this.#server.isDamaged())
      throw new StorageError("files were removed while the history was being replaced");
    this.skipped = [];
    const [again] = (yield* recheck()).losses;
    if (again !== undefined) throw new StorageError(describeChange(again, this.#parts.config.description), "missing");
  }

  *#inspectForWriting(io: DiskIo): DiskJob<Assessment> {
    const found = yield* this.#inspect(io);
    const [conflict] = found.conflicts;
    if (conflict !== undefined) throw new Conflict(describeChange(conflict, this.#parts.config.description));
    return found;
  }

  *#inspect(io: DiskIo): DiskJob<Inspection & Assessment> {
    const outcome = yield* io.must(io.cx.inspect!());
    invariant(outcome.kind === "inspected", "an inspection completes with its findings");
    const { config, stats } = this.#parts;
    const written = stats.lastSnapshot && snapshotFileName(stats.lastSnapshot.zxid, config.snapshotCompression);
    this.skipped = this.skipped.filter((file) => file !== written);
    const others = { ...outcome, files: this.#compressed.separate(outcome.files, this.skipped) };
    const found = assess(others, {
      isMember: config.ensemble !== undefined,
      isDamaged: this.#server.isDamaged(),
      skipped: this.skipped,
      last: this.#server.log()?.appendedZxid ?? Infinity,
      isFamiliar: (name) => (this.#suspects.get(name) ?? 0) >= FAMILIAR_AFTER,
      endsLog: (zxid) => !lacksMarkedLog(others) && (this.#server.log()?.endsFile(zxid) ?? true),
    });
    for (const change of [...found.losses, ...found.conflicts]) this.#report(io.cx, change);
    return { ...outcome, ...found };
  }

  #report(cx: Context, change: Change): void {
    const { config, stats } = this.#parts;
    const text = describeChange(change, config.description);
    if (!this.#isNew(text)) return;
    stats.count("lost_files_count");
    const file = displayName(change.name, config.description);
    cx.facts.log("error", "another process has changed the files that a restart needs", { file, change: text });
  }

  #onEnded(cx: Context, error: StorageError | undefined, took: Millis): void {
    const hasResumed = this.isSuspended && error === undefined;
    this.#job = undefined;
    if (this.#request === "running") this.#request = "none";
    const keepsFailing = this.isSuspended && error !== undefined && error.code !== "missing";
    this.#dueAt = cx.now + Math.max(FILE_CHECK_INTERVAL, keepsFailing ? RETRY_SHARE * took : 0);
    if (error === undefined) this.#onComplete(cx, took);
    else if (this.isSuspended) {
      this.obstacle = { isConflict: error instanceof Conflict, detail: error.message };
      const { reason } = waitForFiles(this.obstacle, this.#parts.config.ensemble !== undefined);
      if (this.#isNew(reason)) cx.facts.log("error", "the files cannot be repaired: taking no writes", { reason });
    } else if (this.#isNew(error.message))
      cx.facts.log("warn", "the check of the files has failed, and will be repeated", { failure: error.message });
    this.#server.onChecked(cx, hasResumed);
  }

  #onComplete(cx: Context, milliseconds: Millis): void {
    const wasIncomplete = this.#logged.size > 0 || this.#blocksStart !== undefined;
    this.#reportCompressed(cx);
    if (wasIncomplete && this.#blocksStart === undefined)
      cx.facts.log("warn", "the files that a restart needs are complete again", { milliseconds });
    this.#logged.clear();
    if (this.isSuspended) {
      this.isSuspended = false;
      this.obstacle = undefined;
      this.#lost.clear();
      this.#server.log()!.resume(cx);
      cx.facts.mark?.("filesRewritten");
    }
    cx.facts.mark?.("filesChecked");
  }

  /** Only while the other files are complete is it safe to advise a move. */
  #reportCompressed(cx: Context): void {
    const before = this.#blocksStart;
    const log = this.#server.isDamaged() ? undefined : this.#compressed.blockingLog;
    const file = log && displayName(log, this.#parts.config.description);
    this.#blocksStart =
      file && `${file} would stop a start. No compressed log is needed: move them out of that directory`;
    if (file === undefined || this.#blocksStart === before) return;
    this.#parts.stats.count("lost_files_count");
    cx.facts.log("error", "another process has compressed a log", { file, reason: this.#blocksStart });
  }

  #isNew(line: string): boolean {
    return this.#logged.size < this.#logged.add(line).size;
  }

  verify(audit: Audit): void {
    verifyRunning(audit, "the check of the files", this.#job);
    if (this.isSuspended) audit.mayIterate();
    audit.holds(this.isSuspended || (this.obstacle ?? this.#lost.size) === 0, "a server with lost files is suspended");
    audit.holds(this.#request !== "running" || this.#job !== undefined, "a requested check is in progress");
  }
}

/** A start insists on a marked log or a later one, even if a snapshot has all its txns. */
function lacksMarkedLog({ files }: Inspection): boolean {
  const intact = entriesFor(files.filter(({ state }) => state === "intact"));
  const newest = logsIn(intact).at(-1)?.zxid ?? -1;
  return marksIn(intact).some(({ zxid, isOfLog }) => isOfLog && zxid > newest);
}

function needsSuspension({ losses, conflicts }: Assessment): boolean {
  return conflicts.length > 0 || losses.some(({ name }) => !isHostFile(name));
}
