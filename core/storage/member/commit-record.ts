/**
 * The file `version-2/lastCommitted` has the last txn that this member has both served and made durable (commits.ts). It
 * is written in the background, and no request waits for it. A missing or torn file only means that less is known.
 *
 * A start takes a history that ends before that txn for damaged (startup/completeness.ts). So whatever shortens the history
 * on purpose calls {@link forgetCommitAfter} first.
 */
import type { Context, DiskOutcome, FileEntry, FileName, Millis } from "../../actor.ts";
import { logRefusal } from "../../base/invalid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { parseZxidHex, zxidHex } from "../../base/zxid.ts";
import type { EnsembleConfig } from "../../config.ts";
import type { DiskIo, DiskJob, DiskRunner, StorageError } from "../disk/disk-runner.ts";
import { baseNameOf, fileIn, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import { readSmallFile, smallFileText, SmallFileWriter, withChecksum, withoutChecksum } from "../disk/small-file.ts";
import { commitAt } from "./commits.ts";
import { hasCommit } from "./evidence.ts";
import type { Commit, SharedLineage } from "./recovery-state.ts";

export const COMMIT_FILE: FileName = fileIn(SNAPSHOT_DIRECTORY, "lastCommitted");

export const COMMIT_RECORD_INTERVAL: Millis = 10_000;
const FORMAT = /^version 1\ncommitted ([0-9a-f]+) ([0-9a-f]{1,8})\n/;

/** Undefined if the file is missing or unusable. */
export function* readCommit(io: DiskIo): DiskJob<Commit | undefined> {
  return parseCommit(yield* io.outcome(readSmallFile(io.cx, COMMIT_FILE)));
}

function parseCommit(outcome: DiskOutcome): Commit | undefined {
  const [, hex = "", id = ""] = FORMAT.exec(withoutChecksum(smallFileText(outcome) ?? "") ?? "") ?? [];
  const zxid = parseZxidHex(hex);
  return zxid === undefined ? undefined : { zxid, spanId: Number.parseInt(id, 16) };
}

/** `data` lists the snapshot directory. */
export function hasCommitFile(data: readonly FileEntry[]): boolean {
  return data.some(({ name }) => name === baseNameOf(COMMIT_FILE));
}

/**
 * Removes the record, unless a history that ends with `end` still reaches it: the member needs it to refuse a leader that
 * lacks the txn. Durable with the next sync of the directory.
 */
export function* forgetCommitAfter(io: DiskIo, data: readonly FileEntry[], end: Zxid): DiskJob {
  if (!hasCommitFile(data)) return;
  const commit = end > 0 ? yield* readCommit(io) : undefined;
  if (commit === undefined || commit.zxid > end) yield* io.remove([COMMIT_FILE]);
}

export class CommitRecord {
  /** The last txn that this member has served, in this process or an earlier one. Its history may have lost it since. */
  served: Commit | undefined;
  /** This process has served since {@link finish} was last called. */
  isUnfinished = false;
  /** When {@link store} is due. */
  dueAt: Millis = Infinity;
  readonly #lineage: SharedLineage;
  readonly #initialCounter: number;
  readonly #interval: Millis;
  readonly #writer: SmallFileWriter;
  /** What the file should have. Undefined until this process has something to record. */
  #wanted: string | undefined;
  #failure: string | undefined;

  constructor(disk: DiskRunner, lineage: SharedLineage, ensemble: EnsembleConfig) {
    this.#lineage = lineage;
    this.#initialCounter = ensemble.initialCounter;
    this.#interval = ensemble.commitRecordInterval ?? COMMIT_RECORD_INTERVAL;
    this.#writer = new SmallFileWriter(disk, COMMIT_FILE, () => this.#wanted!, this.#onFailure.bind(this));
  }

  *load(io: DiskIo): DiskJob {
    const outcome = yield* io.outcome(readSmallFile(io.cx, COMMIT_FILE));
    this.served = parseCommit(outcome);
    if (this.served === undefined && smallFileText(outcome) !== undefined)
      io.cx.facts.log("warn", "ignoring an unusable record of the last commit", { file: COMMIT_FILE });
  }

  /** The member serves a tree at `applied`, or has just stopped serving it. */
  onServed(cx: Context, applied: Zxid): void {
    this.served = commitAt(this.#lineage.spans, applied, this.#initialCounter) ?? this.served;
    this.isUnfinished = true;
    this.dueAt = Math.min(this.dueAt, cx.now + this.#interval);
  }

  /** Begins a write if the record has changed. `durable` is the end of the durable log, if the files may be written. */
  store(cx: Context, durable: Zxid | undefined): void {
    const { spans } = this.#lineage;
    const { served } = this;
    this.dueAt = cx.now + this.#interval;
    if (durable === undefined || served === undefined || !hasCommit(spans, served.zxid, served)) return;
    // A follower can apply a txn before its own log has it, and an observer may keep no log.
    const commit = commitAt(spans, Math.min(served.zxid, durable) as Zxid, this.#initialCounter);
    if (commit === undefined) return;
    this.#wanted = withChecksum(`version 1\ncommitted ${zxidHex(commit.zxid)} ${commit.spanId.toString(16)}\n`);
    this.#writer.store(cx);
  }

  /** For a member that stops. Returns whether it may. It writes even without a change, since the file may have been removed. */
  finish(cx: Context, durable: Zxid): boolean {
    if (this.isUnfinished) {
      this.isUnfinished = false;
      this.#writer.stored = undefined;
      this.store(cx, durable);
    }
    return !this.#writer.isWriting;
  }

  #onFailure(cx: Context, { message: failure }: StorageError): void {
    if (failure !== this.#failure) logRefusal(cx.facts, "warn", "the last commit could not be recorded", { failure });
    this.#failure = failure;
  }
}
