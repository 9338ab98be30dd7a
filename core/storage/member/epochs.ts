/**
 * The epoch files (Java: QuorumPeer.loadDataBase, readLongFromFile, writeLongToFile). `acceptedEpoch` is this server's
 * promise to follow no leader of an earlier epoch. `currentEpoch` is the epoch whose leader's history it has adopted.
 * Each is decimal text without a newline in the snapshot directory, as Java writes it.
 *
 * On disk, accepted >= current >= epoch of the last txn, and neither decreases within one history. A value takes effect
 * in memory only once it is durable (ZOOKEEPER-2307). The roles decide when to raise them.
 */
import type { Context, DiskOp, FileName } from "../../actor.ts";
import { cite } from "../../base/manual.ts";
import { EPOCH_MAX, epochOf } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import type { BeforeEpochWrite } from "../../planted/storage.ts";
import { plantedEpochWrite } from "../../planted/storage.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../disk/disk-runner.ts";
import { explain, StorageError } from "../disk/disk-runner.ts";
import { SNAPSHOT_DIRECTORY, displayName, fileIn, temporaryNameOf } from "../disk/files.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "../disk/small-file.ts";
import { logRefusal } from "../../base/invalid.ts";
import type { Audit } from "../../verify.ts";

export type EpochDone = (cx: Context, ok: boolean) => void;

export const EPOCH_NOT_WRITTEN = "an epoch could not be written";

const ACCEPTED: FileName = fileIn(SNAPSHOT_DIRECTORY, "acceptedEpoch");
const CURRENT: FileName = fileIn(SNAPSHOT_DIRECTORY, "currentEpoch");
export const EPOCH_FILES: readonly FileName[] = [ACCEPTED, CURRENT];
const CURRENT_TEMPORARY: FileName = temporaryNameOf(CURRENT);
/** Zxids are exact below it (base/zxid.ts). */
const EPOCH_LIMIT: number = EPOCH_MAX + 1;
/** Elections do not take an acceptedEpoch further than this beyond the last txn. */
const EPOCHS_AHEAD_MAX: number = 2 ** 20;
/** A backup up to this epoch can be restored into any ensemble, even a new one. That leaves about a tenth of the epochs. */
export const BACKUP_EPOCH_MAX = 1_900_000;

/** An upper bound on the number of epochs that an ensemble goes through while one member is away. */
export const LOST_EPOCHS_MAX = 10_000;
/** Epochs jump by at least this when the operator accepts a loss of data, so that an old disk can detect that later. */
export const LOSS_EPOCH_JUMP = 1000;

/**
 * Whether elections or a restore can have led from the epoch `known` to `epoch`. Any other comes from a corrupt file, and
 * would use up the epochs of the whole ensemble.
 */
export function isReachable(epoch: number, known: number): boolean {
  return epoch <= Math.max(known + EPOCHS_AHEAD_MAX, BACKUP_EPOCH_MAX + LOST_EPOCHS_MAX);
}

/** A file's epoch, undefined if it is missing, or why it is unusable. */
type Found = number | undefined | { readonly error: string };

interface EpochWrite {
  readonly file: FileName;
  readonly epoch: number;
  readonly done: EpochDone;
}

export class Epochs {
  /** Durable values; 0 until {@link load} has finished. */
  accepted = 0;
  current = 0;
  writeFailure = "";
  /** Why the disk refused the last write, for the member's status. */
  diskError: StorageError | undefined;

  readonly #disk: DiskRunner;
  readonly #description: ServerConfig["description"] | undefined;
  readonly #bugs: Bugs;
  readonly #planted: BeforeEpochWrite | undefined;
  readonly #queue: EpochWrite[] = [];
  #isLoaded = false;
  #isBusy = false;

  /** `description` gives the directory's name for messages. */
  constructor(disk: DiskRunner, description?: ServerConfig["description"], bugs: Bugs = NO_BUGS) {
    this.#disk = disk;
    this.#description = description;
    this.#bugs = bugs;
    this.#planted = plantedEpochWrite(bugs, this.#queue, (cx, file, epoch) => this.#publish(cx, file, epoch));
  }

  /** A requested epoch is not durable yet. */
  get isWriting(): boolean {
    return this.#queue.length > 0;
  }

  /**
   * Reads both files while `recovery` runs, and checks them against the last txn that it finds.
   *
   * - A missing file is initialised from the txn.
   * - current < epoch of the txn <= accepted is what a crash between the log and the epoch file leaves. A server logs
   *   txns only from a leader that it has accepted, so current is raised. Java refuses to start (ZOOKEEPER-1653).
   * - Any other mismatch means that a file is lost or belongs to another server, and throws.
   */
  *load<History extends { readonly lastZxid: Zxid }>(io: DiskIo, recovery: DiskJob<History>): DiskJob<History> {
    const reads: DiskOp[] = [ACCEPTED, CURRENT, CURRENT_TEMPORARY].map((file) => io.track(readSmallFile(io.cx, file)));
    const history = yield* recovery;
    const [foundAccepted, foundCurrent, temporary] = (yield* io.outcomes(reads)).map((read) =>
      parse(smallFileText(read)),
    );
    const logged = Math.max(0, epochOf(history.lastZxid));
    const accepted = this.#checkAccepted(foundAccepted, foundCurrent, logged);
    const current = this.#checkCurrent(foundCurrent, temporary, logged, accepted);
    invariant(accepted >= current && current >= logged, "acceptedEpoch >= currentEpoch >= the epoch of the last txn");
    // acceptedEpoch first: a crash between the two must not leave a current epoch that was never accepted.
    if (foundAccepted !== accepted) yield* this.#write(io, ACCEPTED, accepted);
    if (foundCurrent !== current) yield* this.#write(io, CURRENT, current);
    this.#isLoaded = true;
    this.#publish(io.cx, ACCEPTED, accepted);
    this.#publish(io.cx, CURRENT, current);
    return history;
  }

  /**
   * Promises to accept no leader of an earlier epoch. Writes happen one at a time, in order. `done` gets false if the
   * write failed ({@link writeFailure}) or a later epoch was accepted meanwhile. It is called within this call if there
   * is nothing to write.
   */
  setAccepted(cx: Context, epoch: number, done: EpochDone): void {
    this.#enqueue(cx, { file: ACCEPTED, epoch, done });
  }

  /** Like {@link setAccepted}; also false when `epoch` has not been accepted. Call it when that history is durable. */
  setCurrent(cx: Context, epoch: number, done: EpochDone): void {
    this.#enqueue(cx, { file: CURRENT, epoch, done });
  }

  /**
   * Rewrites currentEpoch after the damaged part of a history was discarded. No other epoch write may be in progress.
   * It is at least 1, because 0 would mark this server as one that has lost its data.
   */
  *resume(io: DiskIo, last: Zxid): DiskJob {
    const current = Math.max(1, this.current, epochOf(last));
    for (const file of current > this.accepted ? [ACCEPTED, CURRENT] : [CURRENT]) {
      yield* explain(`${this.#name(file)} cannot be written`, writeSmallFile(io, file, `${current}`));
      this.#publish(io.cx, file, current);
    }
  }

  /** Lowers the epochs after a diverged history was replaced by one ending with `last`, from `epoch`'s leader. */
  *restart(io: DiskIo, last: Zxid, epoch: number): DiskJob {
    yield* explain(`${this.#name(CURRENT)} cannot be written`, writeSmallFile(io, CURRENT, `${epochOf(last)}`));
    this.current = epochOf(last);
    yield* explain(`${this.#name(ACCEPTED)} cannot be written`, writeSmallFile(io, ACCEPTED, `${epoch}`));
    this.accepted = epoch;
  }

  /** Writes the files again that are `lost`. No other epoch write may be in progress. */
  *rewrite(io: DiskIo, lost: ReadonlySet<FileName>): DiskJob {
    if (lost.has(ACCEPTED)) yield* writeSmallFile(io, ACCEPTED, `${this.accepted}`);
    if (lost.has(CURRENT)) yield* writeSmallFile(io, CURRENT, `${this.current}`);
  }

  #enqueue(cx: Context, write: EpochWrite): void {
    invariant(this.#isLoaded, "epochs change only after they are loaded");
    this.#queue.push(write);
    this.#next(cx);
  }

  #next(cx: Context): void {
    while (!this.#isBusy && this.#queue.length > 0) {
      const { file, epoch, done } = this.#queue[0]!;
      const present = file === ACCEPTED ? this.accepted : this.current;
      const tooHigh = epoch > (file === CURRENT ? this.accepted : EPOCH_MAX);
      if (epoch > present && !tooHigh) {
        this.#isBusy = true;
        this.#disk.run(
          cx,
          (io) => this.#write(io, file, epoch),
          (then, error) => this.#onWritten(then, error),
        );
        return;
      }
      this.#queue.shift();
      if (epoch !== present) {
        this.writeFailure = tooHigh
          ? `epoch ${epoch} has not been accepted, ${this.accepted} has`
          : `epoch ${present} has come after epoch ${epoch}`;
        if (epoch > EPOCH_MAX) this.writeFailure = `no epoch is left: ${epoch} is beyond the last one, ${EPOCH_MAX}`;
      }
      done(cx, epoch === present);
    }
  }

  *#write(io: DiskIo, file: FileName, epoch: number): DiskJob {
    if (this.#planted && this.#isLoaded) yield* this.#planted(io, temporaryNameOf(file));
    yield* explain(`${this.#name(file)} cannot be written`, writeSmallFile(io, file, `${epoch}`));
  }

  #onWritten(cx: Context, error: StorageError | void): void {
    invariant(this.#isBusy, "one epoch file is written at a time");
    const { file, epoch, done } = this.#queue.shift()!;
    this.#isBusy = false;
    this.diskError = error instanceof StorageError ? error : undefined;
    if (error instanceof StorageError) {
      this.writeFailure = error.message;
      logRefusal(cx.facts, "error", EPOCH_NOT_WRITTEN, { epoch, failure: error.message });
    } else this.#publish(cx, file, epoch);
    done(cx, error === undefined);
    this.#next(cx);
  }

  #publish(cx: Context, file: FileName, epoch: number): void {
    invariant(epoch >= (file === ACCEPTED ? this.accepted : this.current), "an epoch never goes back");
    invariant(file === ACCEPTED || epoch <= this.accepted, "currentEpoch is at most acceptedEpoch");
    if (file === ACCEPTED) cx.facts.promised((this.accepted = epoch));
    else cx.facts.adopted((this.current = epoch));
  }

  #checkAccepted(found: Found, current: Found, logged: number): number {
    if (typeof found === "object") {
      throw new StorageError(
        `${this.#name(ACCEPTED)} is unusable (${found.error}). Read the file acceptedEpoch on every other member, ` +
          `also on those that are stopped. Write the largest of those numbers into this server's file`,
      );
    }
    const accepted = found ?? logged;
    if (typeof current === "number" && current > accepted) {
      throw new StorageError(
        `${this.#name(ACCEPTED)} ${found === undefined ? "is missing" : `holds ${accepted}`}, but the currentEpoch ` +
          `beside it is ${current}. Read the file acceptedEpoch on every other member, also on those that are stopped. ` +
          `Write the largest of those numbers into this server's acceptedEpoch, or ${current} if that is larger`,
      );
    }
    const known = Math.max(logged, typeof current === "number" ? current : 0);
    // A new or emptied member promises the ensemble's epoch, however high, before it gets any data.
    if (known > 0 && !isReachable(accepted, known)) {
      throw new StorageError(
        `${this.#name(ACCEPTED)} holds ${accepted}, which is too high for data that ends in epoch ${known}. ` +
          `Read the file acceptedEpoch on every other member, also on those that are stopped. ` +
          `Write the largest of those numbers into this server's file, or ${known} if that is larger`,
      );
    }
    if (accepted >= logged) return accepted;
    throw new StorageError(
      `${this.#name(ACCEPTED)} holds ${accepted}, but there are transactions of epoch ${logged}. ` +
        `Read the file acceptedEpoch on every other member, also on those that are stopped. ` +
        `Write the largest of those numbers into this server's file, or ${logged} if that is larger`,
    );
  }

  /** `accepted` >= `logged` here. */
  #checkCurrent(found: Found, temporary: Found, logged: number, accepted: number): number {
    if (typeof found === "number" && found < logged && this.#bugs.epochBehindLogRefused) {
      throw new StorageError(`${this.#name(CURRENT)} holds ${found}, but there are transactions of epoch ${logged}`);
    }
    if (typeof found !== "object") return Math.max(found ?? 0, logged);
    // currentEpoch lies between `logged` and `accepted`, so it is known if they are equal. The temporary file counts
    // only if it equals `accepted`, because an interrupted write may have left only the first digits.
    if (logged === accepted || temporary === accepted) return accepted;
    throw new StorageError(
      `${this.#name(CURRENT)} is unusable (${found.error}). Do not guess its number. If all other members serve and ` +
        `have your data, follow ${cite("emptyMember")}, which moves version-2 aside in both dataDir ` +
        `and dataLogDir. Then start this server. Otherwise this server may have the only copy of some writes: ` +
        `follow ${cite("repairEpochFile")}`,
    );
  }

  #name(file: FileName): string {
    return this.#description === undefined ? file : displayName(file, this.#description);
  }

  /** @internal */
  verify(audit: Audit): void {
    audit.equal("whether an epoch is being written", this.#isBusy, this.#queue.length > 0);
    audit.holds(!this.#isBusy || audit.diskOperations > 0, "the write of an epoch waits for the disk");
  }
}

/**
 * For a server without {@link Epochs} that is about to store a tree of `epoch`. If the directory was a member's, it can
 * be one again: the next load raises currentEpoch to match.
 */
export function* raiseAcceptedEpoch(io: DiskIo, epoch: number): DiskJob {
  const found = parse(smallFileText(yield* io.outcome(readSmallFile(io.cx, ACCEPTED))));
  if (found === undefined || (typeof found === "number" && found >= epoch)) return;
  yield* writeSmallFile(io, ACCEPTED, `${epoch}`);
}

/** 0 if the file is missing or unusable. */
export function* storedCurrentEpoch(io: DiskIo): DiskJob<number> {
  const found = parse(smallFileText(yield* io.outcome(readSmallFile(io.cx, CURRENT))));
  return typeof found === "number" ? found : 0;
}

/**
 * For a stopped member whose operator has accepted a loss of data. currentEpoch becomes that of its `last` txn, and at
 * least 1 so that it may vote. acceptedEpoch jumps far ahead, because members that are down may have epochs that the
 * others never saw: the next leader could otherwise reuse their zxids, or be outvoted when they return.
 */
export function* replaceLostEpochs(io: DiskIo, last: Zxid): DiskJob {
  const accepted = parse(smallFileText(yield* io.outcome(readSmallFile(io.cx, ACCEPTED))));
  const known = Math.max(typeof accepted === "number" ? accepted : 0, epochOf(last));
  yield* writeSmallFile(io, ACCEPTED, `${Math.min(known + LOST_EPOCHS_MAX, EPOCH_MAX)}`);
  yield* writeSmallFile(io, CURRENT, `${Math.max(1, epochOf(last))}`);
}

/** Java reads the first line, and may have written -1 where a server had no data at all. */
function parse(text: string | undefined | { readonly error: string }): Found {
  if (typeof text !== "string") return text;
  const line = text.split(/\r?\n/, 1)[0]!;
  if (line === "-1") return 0;
  if (!/^\d{1,19}$/.test(line)) return { error: line === "" ? "it is empty" : "it does not hold a number" };
  const epoch = Number.parseInt(line, 10);
  return epoch < EPOCH_LIMIT ? epoch : { error: `epoch ${line} is beyond what this server can count` };
}
