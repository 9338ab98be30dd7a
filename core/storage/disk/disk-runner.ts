/**
 * Runs sequences of disk operations that are written as generators, so that they read top to bottom:
 *
 * ```ts
 * function* removeDurably(io: DiskIo, file: FileName): DiskJob {
 *   yield* io.must(io.cx.remove(file));
 *   yield* io.must(io.cx.syncDirectory(LOG_DIRECTORY));
 * }
 * ```
 *
 * A job runs inside the event that resumes it, so it is as synchronous and deterministic as a handler. A server has one
 * runner, whose table sends each outcome to the job that asked. Only the transaction log's hot path bypasses it.
 */
import type { Context, DiskError, DiskOp, DiskOutcome, FileName, Millis } from "../../actor.ts";
import { invariant } from "../../invariant.ts";
import type { Audit } from "../../verify.ts";

const BATCH_OPERATIONS = 128;

export type DiskJob<Result = void> = Generator<void, Result, void>;

/** Ends a job: an operation failed, or the files are not usable. It never leaves the runner. */
export class StorageError extends Error {
  /** Set if an operation failed. */
  readonly code: DiskError | undefined;

  constructor(message: string, code?: DiskError) {
    super(message);
    this.code = code;
  }
}

export interface RunningJob {
  /** When a sleeping job wants {@link onDeadline}; otherwise Infinity. */
  readonly wakeAt: Millis;
  /** The number of its operations that have completed. */
  readonly completed: number;
  onDeadline(cx: Context): void;
  /** The job does not continue and reports nothing. Operations that it has started still happen. */
  cancel(): void;
}

export class DiskRunner {
  readonly #owners = new Map<DiskOp, DiskIo>();

  /** Starts a job within this call. `done` is called once, in a later event: every job waits for something. */
  run<Result>(
    cx: Context,
    job: (io: DiskIo) => DiskJob<Result>,
    done: (cx: Context, result: Result | StorageError) => void,
  ): RunningJob {
    return new DiskIo(cx, this.#owners, (io) => report(io, job(io), done));
  }

  /** False if no job asked for `op`. */
  onDiskDone(cx: Context, op: DiskOp, outcome: DiskOutcome): boolean {
    const owner = this.#owners.get(op);
    if (owner === undefined) return false;
    this.#owners.delete(op);
    owner.deliver(cx, op, outcome);
    return true;
  }

  verify(audit: Audit): void {
    audit.holds(this.#owners.size <= audit.diskOperations, "the disk operations that jobs wait for are in progress");
  }
}

/** A job's access to the disk and the clock. */
export class DiskIo implements RunningJob {
  /** The context of the current event. Do not keep it across a `yield*`. */
  cx: Context;
  wakeAt: Millis = Infinity;
  completed = 0;
  readonly #owners: Map<DiskOp, DiskIo>;
  readonly #arrived = new Map<DiskOp, DiskOutcome>();
  #lastArrived: DiskOp | undefined;
  #job: DiskJob | undefined;

  constructor(cx: Context, owners: Map<DiskOp, DiskIo>, job: (io: DiskIo) => DiskJob) {
    this.cx = cx;
    this.#owners = owners;
    this.#job = job(this);
    invariant(this.#job.next().done !== true, "a job waits at least once, so its owner holds it before it reports");
  }

  /** Keeps the outcome of `op` for later, while the job does something else. */
  track(op: DiskOp): DiskOp {
    if (!this.#arrived.has(op)) this.#owners.set(op, this);
    return op;
  }

  isDone(op: DiskOp): boolean {
    return this.#arrived.has(op);
  }

  /** Waits for `op`, whether it succeeds or not. */
  *outcome(op: DiskOp): DiskJob<DiskOutcome> {
    this.track(op);
    while (!this.isDone(op)) yield;
    const outcome = this.#arrived.get(op)!;
    this.#arrived.delete(op);
    return outcome;
  }

  /** Waits for all of `ops`. Throws as soon as one fails in a way that `isFatal` accepts. */
  *outcomes(ops: readonly DiskOp[], isFatal: (error: DiskError) => boolean = () => false): DiskJob<DiskOutcome[]> {
    for (const op of ops) this.track(op);
    for (const op of ops) throwIf(this.#arrived.get(op), isFatal);
    const waiting = new Set(ops.filter((op) => !this.isDone(op)));
    // There may be an operation for each file, so an event looks only at the one that it has delivered.
    while (waiting.size > 0) {
      yield;
      const op = this.#lastArrived;
      if (op !== undefined && waiting.delete(op)) throwIf(this.#arrived.get(op), isFatal);
    }
    const outcomes: DiskOutcome[] = [];
    for (const op of ops) outcomes.push(yield* this.outcome(op));
    return outcomes;
  }

  /** Waits for `op`, and throws if it fails. */
  *must(op: DiskOp): DiskJob<DiskOutcome> {
    const outcome = yield* this.outcome(op);
    throwIf(outcome, anyError);
    return outcome;
  }

  /** Waits for all of `ops`, then throws if one failed. A file that is already gone is no failure. */
  *all(ops: readonly DiskOp[]): DiskJob {
    for (const outcome of yield* this.outcomes(ops)) throwIf(outcome, unlessMissing);
  }

  *remove(files: readonly FileName[]): DiskJob {
    for (const batch of batchesOf(files)) yield* this.all(batch.map((file) => this.cx.remove(file)));
  }

  /** Waits for the read `op`, and throws if it fails. */
  *bytes(op: DiskOp): DiskJob<{ readonly bytes: Uint8Array; readonly endOfFile: boolean }> {
    const outcome = yield* this.must(op);
    invariant(outcome.kind === "read", "a read completes with bytes");
    return outcome;
  }

  /** The owner of the job has to include {@link wakeAt} in its deadline. */
  *sleep(duration: Millis): DiskJob {
    this.wakeAt = this.cx.now + duration;
    while (this.wakeAt !== Infinity) yield;
  }

  deliver(cx: Context, op: DiskOp, outcome: DiskOutcome): void {
    this.#arrived.set(op, outcome);
    this.#lastArrived = op;
    this.completed++;
    this.#resume(cx);
  }

  onDeadline(cx: Context): void {
    if (cx.now < this.wakeAt) return;
    this.wakeAt = Infinity;
    this.#resume(cx);
  }

  cancel(): void {
    this.#job = undefined;
    this.wakeAt = Infinity;
  }

  #resume(cx: Context): void {
    this.cx = cx;
    this.#job?.next();
  }
}

/** Divides work on many files, so that a host has few of them open, and other operations do not queue behind them all. */
export function* batchesOf<Item>(items: readonly Item[]): Generator<readonly Item[]> {
  for (let start = 0; start < items.length; start += BATCH_OPERATIONS)
    yield items.slice(start, start + BATCH_OPERATIONS);
}

export const anyError = (): boolean => true;
export const unlessMissing = (error: DiskError): boolean => error !== "missing";

export function throwIf(outcome: DiskOutcome | undefined, isFatal: (error: DiskError) => boolean): void {
  if (outcome?.kind === "failed" && isFatal(outcome.error)) throw new StorageError(outcome.detail, outcome.error);
}

/** Runs `job`, and returns its error instead of throwing it. */
export function* attempt<Result>(job: DiskJob<Result>): DiskJob<Result | StorageError> {
  try {
    return yield* job;
  } catch (error) {
    if (error instanceof StorageError) return error;
    throw error;
  }
}

/** Runs `job`, and puts `prefix` before the message of its error. */
export function* explain<Result>(prefix: string, job: DiskJob<Result>): DiskJob<Result> {
  const result = yield* attempt(job);
  if (!(result instanceof StorageError)) return result;
  result.message = `${prefix}: ${result.message}`;
  throw result;
}

function* report<Result>(
  io: DiskIo,
  job: DiskJob<Result>,
  done: (cx: Context, result: Result | StorageError) => void,
): DiskJob {
  const result = yield* attempt(job);
  done(io.cx, result);
}

/** A job that has not reported yet sleeps, or waits for the disk. */
export function verifyRunning(audit: Audit, what: string, job: RunningJob | undefined): void {
  if (job !== undefined)
    audit.holds(job.wakeAt !== Infinity || audit.diskOperations > 0, `${what} sleeps or waits for the disk`);
}
