/**
 * Replays the transaction logs onto a tree and the session table (Java: FileTxnSnapLog.fastForwardFromEdits,
 * processTransaction), and detects missing txns. txn-log-reader.ts splits the files into entries.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { cite } from "../../base/manual.ts";
import { ZXID_ZERO, counterOf, epochOf, formatZxid } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { Reader } from "../../jute/reader.ts";
import type { Limits } from "../../limits.ts";
import { committedLimitsOf, limitsOf } from "../../limits.ts";
import type { Bugs } from "../../mutants.ts";
import type { TxnRewrite } from "../../planted/storage.ts";
import { plantedReplay } from "../../planted/storage.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import { readTxnEntry } from "../../protocol/txns.ts";
import type { TxnDigest } from "../../protocol/txns.ts";
import { NO_LISTENER } from "../../tree/data-tree.ts";
import { DIGEST_VERSION } from "../../tree/digest.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { hasChangeAfter } from "../../tree/data-age.ts";
import { CHECK_MOUNTS, DAMAGED_AT, DamageError, Gap, GapBetweenLogs } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { explain, StorageError } from "../disk/disk-runner.ts";
import { SNAPSHOT_DIRECTORY, displayName, isCompressedLog, largerThanAllowed, snapshotAfter } from "../disk/files.ts";
import type { LogFile, SnapshotFile } from "../disk/files.ts";
import { progressLog } from "../disk/progress.ts";
import type { SnapshotDigest } from "../snapshot/snapshot-reader.ts";
import { LastTxns } from "./last-txns.ts";
import type { TornTail } from "./torn-tail.ts";
import { findTornTail } from "./torn-tail.ts";
import type { LogStep } from "./txn-log-reader.ts";
import { TxnLogReader, zxidIn } from "./txn-log-reader.ts";
import { logRefusal } from "../../base/invalid.ts";

/** A txn as it is in the log and on the quorum's wire: header, record, digest. */
export interface LoggedTxn {
  readonly zxid: Zxid;
  readonly payload: Uint8Array;
}

export interface ReplayInput {
  readonly tree: DataTree;
  readonly sessions: Map<SessionId, Millis>;
  /** Entries before it are skipped. */
  readonly from: Zxid;
  /**
   * The last txn whose effects the fuzzy snapshot may hold. The tree is exact once replay has come this far. If the
   * value is {@link FUZZY_END_UNKNOWN}, the tree is exact from the first digest that matches.
   */
  readonly fuzzyUntil: Zxid;
  /** Ascending. */
  readonly logs: readonly LogFile[];
  readonly digest: SnapshotDigest | undefined;
  /** Any entry is fatal, because there is no snapshot to apply it to. */
  readonly refuseEntries: boolean;
  /** The first entry must directly follow the tree's lastProcessedZxid. */
  readonly followsSnapshot: boolean;
  /** Later snapshots that could not be loaded. If the logs skip the zxid of one, txns that only it held are lost. */
  readonly mustReach: readonly SnapshotFile[];
  /** Later snapshots that are truncated, newest first. Java leaves them in a crash, so the next digest decides. */
  readonly incomplete: readonly SnapshotFile[];
  readonly bugs: Bugs;
}

/** A gap in the zxids that may mean lost txns. */
interface SuspectGap {
  /** The error to throw if it does. */
  readonly report: DamageError;
  readonly isBetweenFiles: boolean;
}

/** A log whose first txn, `zxid`, is not the one after `last`. That is normal where an epoch begins. */
export interface Jump {
  readonly last: Zxid;
  readonly zxid: Zxid;
  /** The error to throw if txns are missing there. */
  readonly report: DamageError;
}

export const FUZZY_END_UNKNOWN: Zxid = Infinity as Zxid;

const HOLE_CAUSES =
  "Either the disk lost a write, or this is a copy that was made while the server wrote to the log. " +
  "A repair of such a copy loses only writes that were made during the copying";

const OTHER_CHARSET =
  "a digest does not match, and a path is not ASCII. If Apache ZooKeeper wrote these files with a default charset " +
  `other than UTF-8 or ASCII, they may be intact. Before any repair, see ${cite("apacheCharset")}`;

/** Whether a power loss may have taken any part of the logs that was written lately, and not only their end. */
export function mayLackWrites({ forceSync, description }: ServerConfig): boolean {
  return forceSync === false && description.lostPower?.() === true;
}

export class LogReplay {
  txnsReplayed = 0;
  digestMismatches = 0;
  firstMismatchAt: Zxid = ZXID_ZERO;
  /** The last txn after which the tree had the recorded digest. */
  lastMatchAt: Zxid = ZXID_ZERO;
  readonly jumps: Jump[] = [];
  readonly emptyLogs: LogFile[] = [];
  firstReplayed: Zxid | undefined;
  /** The zxid of the last entry read, even if the snapshot has it. */
  lastLogged: Zxid | undefined;
  /** The ends of logs that a power loss left half written. The caller must cut them off before it logs. */
  readonly tornTails: TornTail[] = [];
  /** As in the input, corrected by the digests. */
  fuzzyUntil: Zxid;
  /** The data of the config node before the last reconfig txn that was replayed. */
  replacedConfig: Uint8Array | undefined;

  readonly #config: ServerConfig;
  readonly #input: ReplayInput;
  readonly #limits: Limits;
  readonly #lengthMax: number;
  readonly #committed: LastTxns;
  readonly #entryReader: Reader;
  readonly #planted: TxnRewrite | undefined;
  /** Newest first. */
  readonly #mustReach: readonly SnapshotFile[];
  #index = 0;
  #reader: TxnLogReader | undefined;
  /** The snapshot's digest. It is compared when replay reaches its zxid; before that the tree is fuzzy, and none is. */
  #expectedDigest: SnapshotDigest | undefined;
  #lastZxid: Zxid;
  #lastTime: Millis | undefined;
  /** This file repeats replayed txns, and the warning has been logged. */
  #repeats = false;
  /** The number of gaps inside epochs, and the gap that no digest has resolved yet. */
  #holes = 0;
  #suspectGap: SuspectGap | undefined;
  /** The digest of a replayed txn has been compared. */
  #hasCompared = false;

  constructor(config: ServerConfig, input: ReplayInput) {
    this.#config = config;
    this.#input = input;
    this.#mustReach = input.mustReach.toSorted((a, b) => b.zxid - a.zxid);
    this.#planted = plantedReplay(input.bugs);
    this.#limits = limitsOf(config);
    this.#committed = new LastTxns(committedLimitsOf(config));
    this.#lengthMax = config.juteMaxBuffer + config.juteMaxBufferExtra;
    this.#entryReader = new Reader(new Uint8Array(0), 0, 0, this.#lengthMax);
    this.#lastZxid = input.tree.lastProcessedZxid;
    const { digest, tree } = input;
    this.fuzzyUntil = input.fuzzyUntil;
    this.#expectedDigest = digest !== undefined && digest.zxid >= tree.lastProcessedZxid ? digest : undefined;
  }

  /** Throws if a log is damaged or txns are missing. */
  *run(io: DiskIo): DiskJob {
    this.#checkSnapshotDigest(io.cx, this.#lastZxid);
    const progress = progressLog(io.cx, "replaying the transaction log");
    for (; this.#index < this.#input.logs.length; this.#index++) {
      const reader = new TxnLogReader(this.#log.zxid, this.#lengthMax, this.#limits.logChunkBytes);
      this.#reader = reader;
      this.#repeats = false;
      if (this.#log.size > this.#limits.logChunkBytes) this.#limits.crossed?.("logChunkBytes");
      do {
        progress(io.cx, { file: this.#name(), transactions: this.txnsReplayed });
        yield* explain(`${this.#name()} cannot be read`, reader.readMore(io, this.#log.file));
      } while (this.#applyChunk(io.cx, reader));
      if (reader.damage !== "") yield* this.#onDamage(io, reader);
      this.#onLogEnd(io.cx, reader);
    }
    // An older snapshot replaces one that does not load, so the logs must cover the whole difference.
    const missing = this.#input.mustReach.filter(({ zxid }) => zxid > this.#lastZxid);
    if (missing.length > 0) {
      const message = `the snapshot of ${formatZxid(missing[0]!.zxid)} cannot be loaded, and without it there is nothing after ${formatZxid(this.#lastZxid)}`;
      throw new DamageError(message, { kind: "files", files: missing.map(({ file }) => file) }, this.#lastZxid);
    }
    if (this.#suspectGap?.isBetweenFiles) throw this.#suspectGap.report;
    this.#warn(io.cx);
  }

  takeCommitted(): LoggedTxn[] {
    return this.#committed.take();
  }

  get #log(): LogFile {
    return this.#input.logs[this.#index]!;
  }

  /** False at the end of the log. */
  #applyChunk(cx: Context, reader: TxnLogReader): boolean {
    let step = reader.next();
    for (; step === "entry"; step = reader.next()) this.#onEntry(cx, reader);
    this.#committed.endChunk(reader.bytes.length);
    return step === "more";
  }

  /** Throws, unless the damage is what an interrupted write left. */
  *#onDamage(io: DiskIo, reader: TxnLogReader): DiskJob {
    const { damage, damageOffset: offset } = reader;
    const next = this.#input.logs[this.#index + 1];
    if (reader.isContinuedBy(next) || this.#input.bugs.damageTakenForEnd) return;
    const report = this.#damageAt(reader.isHole && next === undefined ? `${damage}. ${HOLE_CAUSES}` : damage, offset);
    const isSynced = this.#config.forceSync !== false;
    if ((next === undefined || !isSynced) && this.#config.description.lostPower?.() === true) {
      const before = isSynced ? { zxid: reader.lastZxid, time: this.#lastTime } : undefined;
      const tail = yield* explain(this.#name(), findTornTail(io, this.#log.file, offset, before));
      if (tail !== undefined) return void this.tornTails.push(tail);
    }
    // Other servers leave the remains of a torn tail in place, and continue in a new epoch. The next digest decides.
    if (reader.isFragment && next !== undefined && epochOf(next.zxid) > epochOf(reader.lastZxid)) {
      if (!this.#suspectGap?.isBetweenFiles) this.#suspectGap = { report, isBetweenFiles: true };
      return;
    }
    if (!(yield* explain(`${this.#name()} cannot be read`, this.#isInSnapshot(io, reader)))) throw report;
    io.cx.facts.log("warn", "a log is damaged, but the snapshot has all of its transactions", {
      file: this.#name(),
      offset,
    });
  }

  /** Reads past the damage, and applies nothing. */
  *#isInSnapshot(io: DiskIo, reader: TxnLogReader): DiskJob<boolean> {
    for (let step: LogStep = "damaged"; step !== "end"; step = reader.next()) {
      if (reader.lastZxid >= this.#input.from || (step === "damaged" && !reader.skipDamage())) return false;
      if (step === "more") yield* reader.readMore(io, this.#log.file);
    }
    return true;
  }

  #onLogEnd(cx: Context, reader: TxnLogReader): void {
    const log = this.#log;
    // Only the newest log can have been interrupted before its header was durable; an older one was used before.
    const mustHaveHeader = reader.lacksHeader && !mayLackWrites(this.#config);
    if (mustHaveHeader && log.size > 0 && this.#index < this.#input.logs.length - 1) {
      throw this.#damageAt("the file ends inside its header", 0);
    }
    if (reader.entryCount === 0) this.emptyLogs.push(log);
    if (!reader.endedCleanly) {
      cx.facts.mark?.("partialEntryIgnored");
      cx.facts.log("info", "a transaction log ends in a partial entry", { file: this.#name() });
    }
  }

  #onEntry(cx: Context, reader: TxnLogReader): void {
    const { bytes, start, end } = reader;
    const zxid = zxidIn(bytes, start);
    if (this.#input.refuseEntries) throw this.#withoutSnapshot(zxid);
    this.lastLogged = zxid;
    if (zxid < this.#input.from) return;
    if (zxid <= this.#lastZxid) return this.#skipRepeated(cx, zxid);
    const entry = readTxnEntry(this.#entryReader.reset(bytes, start, end));
    if (entry === undefined) throw this.#unreadable(zxid, reader);
    this.#checkOrder(zxid, reader);
    const { header, txn, digest } = entry;
    this.#lastTime = header.time;
    if (txn.type === OpCode.createSession) this.#input.sessions.set(header.clientId, txn.timeOut);
    else if (txn.type === OpCode.closeSession) this.#input.sessions.delete(header.clientId);
    else if (txn.type === OpCode.reconfig) this.replacedConfig = this.#input.tree.configData()?.slice();
    this.#input.tree.apply(header, this.#planted?.(txn) ?? txn, NO_LISTENER);
    this.txnsReplayed++;
    this.firstReplayed ??= zxid;
    this.#compareDigest(cx, zxid, digest);
    // The txn is too long to send, so a learner that lacks it gets a snapshot.
    if (end - start > this.#lengthMax) this.#committed.take();
    else this.#committed.push(zxid, bytes.subarray(start, end));
  }

  /** Skips txns that were already replayed, as from a copy of a log. Java applies them again, on top of later ones. */
  #skipRepeated(cx: Context, zxid: Zxid): void {
    if (this.#repeats) return;
    this.#repeats = true;
    logRefusal(cx.facts, "warn", "a log repeats transactions that an earlier one has: skipping them", {
      file: this.#name(),
      zxid: formatZxid(zxid),
      after: formatZxid(this.#lastZxid),
      invalid: "file",
    });
  }

  /**
   * Java accepts gaps inside an epoch, because its leader skips a zxid for each malformed multi. But a lost log also
   * leaves a gap. The next digest decides which it is. Without digests, only a gap between two files counts as a loss.
   * Where a file begins an epoch, or has no snapshot before it, only the digest can show a loss.
   */
  #checkOrder(zxid: Zxid, { entryCount }: TxnLogReader): void {
    const last = this.#lastZxid;
    const skips = zxid > last + 1;
    if (skips && snapshotAfter(this.#mustReach, last) < zxid) throw this.#gapAt(last, zxid);
    if (skips && snapshotAfter(this.#input.incomplete, last) < zxid && !this.#suspectGap?.isBetweenFiles)
      this.#suspectGap = { report: this.#gapAt(last, zxid), isBetweenFiles: true };
    const follows = this.txnsReplayed > 0 || this.#input.followsSnapshot;
    if (skips && entryCount === 1 && follows) this.jumps.push({ last, zxid, report: this.#gapAt(last, zxid) });
    if (skips && epochOf(zxid) === epochOf(last) && follows) {
      this.#holes++;
      if (!this.#suspectGap?.isBetweenFiles) {
        this.#suspectGap = { report: this.#gapAt(last, zxid), isBetweenFiles: entryCount === 1 };
      }
    } else if (entryCount === 1 && (epochOf(zxid) > epochOf(last) || !follows))
      this.#suspectGap ??= { report: this.#gapAt(last, zxid), isBetweenFiles: false };
    this.#lastZxid = zxid;
  }

  #compareDigest(cx: Context, zxid: Zxid, digest: TxnDigest | undefined): void {
    if (!this.#config.digestEnabled) return;
    if (this.#expectedDigest !== undefined) return this.#checkSnapshotDigest(cx, zxid);
    if (digest?.version !== DIGEST_VERSION) return;
    const { tree } = this.#input;
    const same = tree.hasDigest(digest);
    // Vivarium 0.1.0 stored a leader's fuzzy snapshot as if it were exact.
    const mayBeUnrecorded = !same && !this.#hasCompared && !this.#input.bugs.snapFuzzinessUnrecorded;
    if (mayBeUnrecorded && this.fuzzyUntil <= zxid && hasChangeAfter(tree, zxid)) this.fuzzyUntil = FUZZY_END_UNKNOWN;
    this.#hasCompared = true;
    if (same && this.fuzzyUntil === FUZZY_END_UNKNOWN) this.fuzzyUntil = zxid;
    if (same || zxid >= this.fuzzyUntil) this.#onDigest(cx, zxid, same);
  }

  #checkSnapshotDigest(cx: Context, zxid: Zxid): void {
    const recorded = this.#expectedDigest;
    if (recorded === undefined || zxid < recorded.zxid) return;
    this.#expectedDigest = undefined;
    if (zxid !== recorded.zxid || !this.#config.digestEnabled) return;
    this.#onDigest(cx, zxid, this.#input.tree.hasDigest(recorded));
  }

  /** `same`: the tree's digest equals the one recorded at `zxid`. */
  #onDigest(cx: Context, zxid: Zxid, same: boolean): void {
    if (same) this.lastMatchAt = zxid;
    else if (this.digestMismatches === 0) this.#warnOfCharset(cx);
    const gap = this.#suspectGap;
    if (same) this.#suspectGap = undefined;
    else if (gap !== undefined && this.digestMismatches === 0) throw gap.report;
    else if (this.digestMismatches++ === 0) this.firstMismatchAt = zxid;
  }

  #warnOfCharset(cx: Context): void {
    const path = this.#input.tree.findNonAsciiPath();
    if (path !== undefined) cx.facts.log("warn", OTHER_CHARSET, { path });
  }

  #gapAt(last: Zxid, zxid: Zxid): DamageError {
    const offset = this.#reader!.entryOffset;
    const message = `transactions are missing: in ${this.#name()}, at offset ${offset}, ${formatZxid(zxid)} comes after ${formatZxid(last)}`;
    const isBetweenLogs = this.#reader!.entryCount === 1 && this.#index > 0 && this.#input.mustReach.length === 0;
    return new (isBetweenLogs ? GapBetweenLogs : Gap)(
      isBetweenLogs ? `${message}. If the log in between still exists, put it back first` : message,
      { kind: "cut", file: this.#log.file, offset },
      last,
    );
  }

  #withoutSnapshot(first: Zxid): DamageError {
    const [incomplete] = this.#input.incomplete;
    const { description } = this.#config;
    if (incomplete !== undefined)
      return new DamageError(
        `${displayName(incomplete.file, description)} is cut short, and ${this.#name()} continues it`,
      );
    // Logs that begin later lack what came before them.
    const mayBeWhole = counterOf(first) === 1 && epochOf(first) <= 1;
    return new DamageError(
      `${this.#name()} holds transactions (${formatZxid(first)} is the first), but there is no snapshot in ` +
        `${displayName(SNAPSHOT_DIRECTORY, description)} that they could follow on. ` +
        `First ${CHECK_MOUNTS}. If they are, put the snapshots back` +
        (mayBeWhole
          ? "; or, if this is the first log that the server ever wrote, set snapshot.trust.empty=true until the server has written a snapshot"
          : ""),
    );
  }

  /** The error for an entry that has a valid checksum but cannot be decoded. */
  #unreadable(zxid: Zxid, { bytes, start, end, entryOffset }: TxnLogReader): StorageError {
    if (readTxnEntry(new Reader(bytes, start, end)) === undefined) {
      return this.#damageAt(`the transaction ${formatZxid(zxid)} is of an unknown kind`, entryOffset);
    }
    return new StorageError(
      `${this.#name()} is intact, but its transaction ${formatZxid(zxid)} is ${largerThanAllowed(end - start)}`,
    );
  }

  #damageAt(damage: string, offset: number): DamageError {
    const { file } = this.#log;
    if (offset === 0 && isCompressedLog(file)) {
      const advice = `${this.#name()} is compressed, and a repair would give it up. If its original is missing or incomplete, decompress it while the server is stopped`;
      return new DamageError(advice, { kind: "files", files: [file] }, this.#lastZxid);
    }
    const message = `${this.#name()} ${DAMAGED_AT} ${offset}: ${damage}`;
    return new DamageError(message, { kind: "cut", file, offset }, this.#lastZxid);
  }

  /** Warns of txns that may be missing from a database that can still be served. */
  #warn(cx: Context): void {
    const times = this.#holes;
    if (times > 0) cx.facts.log("warn", "the log skips zxids", { times });
    const needed = this.#input.fuzzyUntil;
    if (needed <= this.#lastZxid || needed === FUZZY_END_UNKNOWN || counterOf(needed) === 0) return;
    cx.facts.log("warn", "the logs end before the snapshot does: what changed while it was written may be missing", {
      last: formatZxid(this.#lastZxid),
      needed: formatZxid(needed),
    });
  }

  #name(): string {
    return displayName(this.#log.file, this.#config.description);
  }
}
