/**
 * The file `version-2/lineage` records where this member's history came from: its ensemble's identity, and its spans.
 * Each span is a range of zxids, with a random id that the leader who wrote them chose. Comparing the ids shows whether
 * two histories with the same zxids have diverged. Apache and earlier releases ignore the file. Without it the history's
 * origin is unknown, which costs a SNAP at most.
 */
import type { Millis } from "../../actor.ts";
import type { Prng } from "../../base/prng.ts";
import type { Zxid } from "../../base/zxid.ts";
import { epochOf, nextZxid, parseZxidHex, zxidHex } from "../../base/zxid.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, explain, StorageError } from "../disk/disk-runner.ts";
import { LINEAGE_FILE, SNAPSHOT_DIRECTORY } from "../disk/files.ts";
import type { EmptyIn, FilesBeside } from "./evidence.ts";
import { beginsNewEnsemble, isLineageLeftOver, restoredIdentity } from "./evidence.ts";
import { marksIn } from "./history-marks.ts";
import type { Identity } from "./identity.ts";
import { formatIdentity, parseIdentity } from "./identity.ts";
import type { Spans } from "./lineage.ts";
import { formatSpans, parseSpans } from "./lineage.ts";
import { entriesOf } from "../disk/listing.ts";
import { formatLoss, parseLoss } from "./loss-record.ts";
import { RecoveryCell } from "./recovery-events.ts";
import type { LossRecord, OpenChoice, SharedLineage, StoredState } from "./recovery-state.ts";
import { NOTHING_STORED } from "./recovery-state.ts";
import { readSmallFile, smallFileText, withChecksum, withoutChecksum, writeSmallFile } from "../disk/small-file.ts";
import type { FileEntry } from "../../actor.ts";
import { invariant } from "../../invariant.ts";

const BYTES_MAX = 4096;

/** How far a recovered history goes, and the last txn whose effects its snapshot may hold. */
interface Extent {
  readonly lastZxid: Zxid;
  readonly fuzzyUntil?: Zxid | undefined;
  /** It could not be loaded, because txns are missing. */
  readonly hasGap?: boolean;
}

export function formatLineage({ spans, identity, loss }: SharedLineage): string {
  return formatIdentity(identity) + formatLoss(loss) + formatSpans(spans);
}

export function parseLineage(text: string): SharedLineage {
  return { spans: parseSpans(text), identity: parseIdentity(text), loss: parseLoss(text) };
}

/** Reads and writes the stored part of a member's recovery state. */
export class Lineage implements SharedLineage {
  readonly #recovery: RecoveryCell;
  /** The file's text. Undefined while it is unknown. */
  #written: string | undefined = formatStored(NOTHING_STORED);

  constructor(recovery: RecoveryCell = new RecoveryCell()) {
    this.#recovery = recovery;
  }

  get spans(): Spans {
    return this.#recovery.stored.spans;
  }
  get identity(): Identity | undefined {
    return this.#recovery.stored.identity;
  }
  get loss(): LossRecord | undefined {
    return this.#recovery.stored.loss;
  }
  get isGivenUp(): boolean {
    return this.#recovery.stored.isGivenUp;
  }
  get openChoice(): OpenChoice | undefined {
    return this.#recovery.stored.openChoice;
  }
  get seededEpoch(): number | undefined {
    return this.#recovery.stored.seededEpoch;
  }
  get salvagedTo(): Zxid | undefined {
    return this.#recovery.stored.salvagedTo;
  }
  get areLogsAwaited(): boolean {
    return this.#recovery.stored.areLogsAwaited;
  }
  get hasServed(): boolean {
    return this.#recovery.memory.hasServed;
  }

  /** For a leader whose history ends with `last`. */
  beginsNewEnsemble(currentEpoch: number, last: Zxid): boolean {
    return beginsNewEnsemble(this.#recovery.stored, currentEpoch, last);
  }

  /** Call it before the epoch files are created. */
  *load(io: DiskIo, history: Extent): DiskJob {
    const { lastZxid } = history;
    const listing = io.track(io.cx.list(SNAPSHOT_DIRECTORY));
    const hasFile = yield* this.#read(io);
    const files = entriesOf(yield* io.must(listing));
    if (isLineageLeftOver(filesBeside(files), history.hasGap === true) && (hasFile || lastZxid > 0)) {
      this.#recovery.apply({ does: "findNoEpochs", seededEpoch: lastZxid > 0 ? epochOf(lastZxid) : undefined });
      yield* this.write(io);
    }
    // A salvage removes currentEpoch first, and writes it last.
    if (!files.some(({ name }) => name === "currentEpoch")) yield* this.onSalvaged(io, history);
  }

  /**
   * If the logs that are left end before their fuzzy snapshot does, the tree keeps effects of txns that were given up. No
   * other member has that tree, whatever its zxid. Without common spans, each of them asks for a SNAP.
   */
  *onSalvaged(io: DiskIo, { lastZxid, fuzzyUntil = lastZxid }: Extent): DiskJob {
    if (fuzzyUntil <= lastZxid || this.spans.length === 0) return;
    this.#recovery.apply({ does: "keepLostEffects" });
    yield* this.write(io);
  }

  /** The spans of the history in a directory with these files, for a start that checks whether it is complete. */
  static *spansIn(io: DiskIo, files: readonly FileEntry[]): DiskJob<Spans> {
    const lineage = new Lineage();
    if (!isLineageLeftOver(filesBeside(files), true)) yield* lineage.#read(io);
    return lineage.spans;
  }

  /** Begins a span for a standalone server in a former member's directory: the ensemble may reuse its zxids. */
  static *branch(io: DiskIo, last: Zxid, prng: Prng): DiskJob {
    const lineage = new Lineage();
    if (!(yield* lineage.#read(io))) return;
    lineage.begin(last, nextZxid(last), prng);
    lineage.#recovery.apply({ does: "runStandalone" });
    // A full disk does not stop a standalone server.
    if ((yield* attempt(lineage.write(io))) instanceof StorageError) yield* io.remove([LINEAGE_FILE]);
  }

  /** Drops the stored lineage of a history that is set aside. The new history is of the ensemble with `identity`. */
  static *replace(io: DiskIo, identity: Identity | undefined): DiskJob {
    const lineage = new Lineage(new RecoveryCell({ ...NOTHING_STORED, identity }));
    yield* identity === undefined ? io.remove([LINEAGE_FILE]) : lineage.write(io);
  }

  /** Begins a span: this server writes the txns from `from` on. */
  begin(last: Zxid, from: Zxid, prng: Prng, identity: Identity | undefined = this.identity, emptyIn?: EmptyIn): void {
    invariant(from > last, "a span begins after the history that it continues");
    this.#recovery.apply({ does: "lead", last, from, id: 1 + prng.below(0xffff_ffff), identity, emptyIn });
  }

  /** The spans no longer describe the history, and the file may be gone. */
  reset(): void {
    this.#recovery.apply({ does: "forgetSpans" });
    this.#written = undefined;
  }

  /** An online restore has replaced the history by `tree`. */
  onRestored(tree: DataTree): void {
    const identity = this.identity && restoredIdentity(this.identity, tree);
    this.#recovery.apply({ does: "restore", identity });
    this.#written = undefined;
  }

  /** A leader of the earlier `epoch` lacks txns of this history. Returns since when it has. */
  doubt(epoch: number, now: Millis): Millis {
    this.#recovery.apply({ does: "doubtLeader", epoch, now });
    return this.#recovery.memory.doubted?.since ?? now;
  }

  /** The next election stores the choice. */
  awaitChoice(choice: OpenChoice): void {
    this.#recovery.apply({ does: "awaitChoice", choice });
  }

  /** This server has nothing of its ensemble's history, so it begins a new ensemble. */
  forgetEnsemble(): void {
    this.#recovery.apply({ does: "forgetEnsemble" });
  }

  /** The operator has accepted a loss of data: this server votes with its history up to `last`. */
  *resume(io: DiskIo, last: Zxid): DiskJob {
    this.#recovery.apply({ does: "resume", last });
    yield* this.write(io);
  }

  /** This server follows a leader with this lineage, or with none. Returns whether the file has to be written. */
  adopt(theirs: SharedLineage | undefined, emptyIn?: EmptyIn): boolean {
    this.#recovery.apply({ does: "follow", theirs, emptyIn });
    return !this.isStored;
  }

  get isStored(): boolean {
    return this.#written === this.#text;
  }

  /** One job at a time may write. It may be cancelled. */
  *write(io: DiskIo): DiskJob {
    const text = this.#text;
    this.#written = undefined;
    yield* explain(`${LINEAGE_FILE} cannot be written`, writeSmallFile(io, LINEAGE_FILE, withChecksum(text)));
    this.#written = text;
  }

  /** False if the file is missing or damaged. */
  *#read(io: DiskIo): DiskJob<boolean> {
    const outcome = yield* io.outcome(readSmallFile(io.cx, LINEAGE_FILE, BYTES_MAX));
    // The next start may read it again, and would take its identity and spans for those of this run's txns.
    if (outcome.kind === "failed" && outcome.error !== "missing")
      throw new StorageError(`${LINEAGE_FILE} cannot be read: ${outcome.detail}`, outcome.error);
    const whole = smallFileText(outcome, BYTES_MAX);
    if (whole === undefined) return false;
    const text = withoutChecksum(whole);
    if (text === undefined) {
      io.cx.facts.log("warn", "ignoring an unusable lineage file", { file: LINEAGE_FILE });
      return false;
    }
    this.#recovery.apply({ does: "readLineage", stored: parseStored(text) });
    this.#written = this.#text;
    return true;
  }

  get #text(): string {
    return formatStored(this.#recovery.stored);
  }
}

function formatStored(stored: StoredState): string {
  const seeded = stored.seededEpoch === undefined ? "" : `seeded ${stored.seededEpoch.toString(16)}\n`;
  const other = stored.isGivenUp ? "other\n" : "";
  const salvaged = stored.salvagedTo === undefined ? "" : `salvaged ${zxidHex(stored.salvagedTo)}\n`;
  const logs = stored.areLogsAwaited ? "awaits logs\n" : "";
  const own = stored.continuesOwn ? "continues own\n" : "";
  return `version 1\n${seeded}${other}${salvaged}${logs}${own}${formatChoice(stored.openChoice)}${formatLineage(stored)}`;
}

function parseStored(text: string): StoredState {
  const { spans, identity, loss } = parseLineage(text);
  return {
    spans,
    identity,
    loss,
    isGivenUp: /^other$/m.test(text),
    openChoice: parseChoice(text),
    seededEpoch: parseZxidHex(/^seeded (.*)$/m.exec(text)?.[1] ?? ""),
    salvagedTo: parseZxidHex(/^salvaged (.*)$/m.exec(text)?.[1] ?? ""),
    areLogsAwaited: /^awaits logs$/m.test(text),
    continuesOwn: /^continues own$/m.test(text),
  };
}

function formatChoice(choice: OpenChoice | undefined): string {
  if (choice === undefined) return "";
  const ids = [choice.id, ...(choice.kind === "fork" ? choice.spanIds : [])];
  const sharedUpTo = choice.kind === "fork" ? choice.sharedUpTo : undefined;
  const shared = sharedUpTo === undefined ? "" : `shared ${zxidHex(sharedUpTo)}\n`;
  return `choice ${choice.kind} ${ids.map((id) => id.toString(16)).join(" ")}\n${shared}`;
}

function parseChoice(text: string): OpenChoice | undefined {
  const [, kind, ids] = /^choice (fork|seeded) ([0-9a-f ]+)$/m.exec(text) ?? [];
  if (ids === undefined) return undefined;
  const [id, ...spanIds] = ids.split(" ").map((hex) => Number.parseInt(hex, 16));
  const sharedUpTo = parseZxidHex(/^shared (.*)$/m.exec(text)?.[1] ?? "");
  return kind === "fork" ? { kind, id: id!, spanIds, sharedUpTo } : { kind: "seeded", id: id! };
}

export function hasEpochFiles(files: readonly FileEntry[]): boolean {
  return files.some(({ name }) => /^(accepted|current)Epoch$/.test(name));
}

function filesBeside(files: readonly FileEntry[]): FilesBeside {
  return { hasEpochFiles: hasEpochFiles(files), hasMarks: marksIn(files).length > 0 };
}
