/**
 * The file `version-2/lineage` records where this member's history came from: its ensemble's identity, and its spans.
 * Each span is a range of zxids, with a random id that the leader who wrote them chose. Comparing the ids shows whether
 * two histories with the same zxids have diverged. Apache and earlier releases ignore the file. Without it the history's
 * origin is unknown, which costs a SNAP at most.
 */
import type { Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import type { Zxid } from "../base/zxid.ts";
import { epochOf, nextZxid, parseZxidHex, zxidHex } from "../base/zxid.ts";
import { crc32 } from "../base/checksums.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, explain, StorageError } from "./disk-runner.ts";
import { LINEAGE_FILE, SNAPSHOT_DIRECTORY } from "./files.ts";
import type { Identity } from "./identity.ts";
import { formatIdentity, parseIdentity } from "./identity.ts";
import type { Spans } from "./lineage.ts";
import { formatSpans, lastTxnAt, parseSpans, withSpan } from "./lineage.ts";
import { entriesOf } from "./listing.ts";
import type { LossRecord } from "./loss-record.ts";
import { formatLoss, lossUnder, parseLoss } from "./loss-record.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "./small-file.ts";
import type { FileEntry } from "../actor.ts";
import { invariant } from "../invariant.ts";

const BYTES_MAX = 4096;

/** How far a recovered history goes, and the last txn whose effects its snapshot may hold. */
interface Extent {
  readonly lastZxid: Zxid;
  readonly fuzzyUntil?: Zxid | undefined;
}

/** What a leader sends of its lineage. */
export interface SharedLineage {
  readonly spans: Spans;
  /** Undefined until a leader has drawn one, and under a leader without one. */
  readonly identity: Identity | undefined;
  readonly loss?: LossRecord | undefined;
}

/**
 * A wait for the operator's choice between two histories. It is stored, so that no restart makes the choice.
 * - `fork`: a quorum serves without this history's spans `spanIds`. `id` stands in for the id of its ensemble.
 * - `seeded`: the voter `id` was given later txns than a quorum has.
 */
export type OpenChoice =
  | { readonly kind: "fork"; readonly id: number; readonly spanIds: readonly number[] }
  | { readonly kind: "seeded"; readonly id: number };

export function formatLineage({ spans, identity, loss }: SharedLineage): string {
  return formatIdentity(identity) + formatLoss(loss) + formatSpans(spans);
}

export function parseLineage(text: string): SharedLineage {
  return { spans: parseSpans(text), identity: parseIdentity(text), loss: parseLoss(text) };
}

export class Lineage implements SharedLineage {
  spans: Spans = [];
  identity: Identity | undefined;
  /** This history is given up for another. This server does not vote until it has a leader's. */
  isOther = false;
  /** It ends when this server leads, follows, or gives its history up. */
  openChoice: OpenChoice | undefined;
  /** Since when a leader of an earlier epoch has lacked txns of this history. Kept in memory only. */
  doubted: { readonly epoch: number; readonly since: Millis } | undefined;
  /** Set if data of this epoch was copied in ("seeded") without epoch files, and no leader has been followed since. */
  seededEpoch: number | undefined;
  loss: LossRecord | undefined;
  /** The loss that the last election accepts. It is recorded once this server leads or follows. Kept in memory only. */
  electedLoss: LossRecord | undefined;
  /** This server has given up its txns after this one, and has neither led nor followed since. */
  salvagedTo: Zxid | undefined;
  /** An automatic recovery has waited for this server's missing logs, and it has neither led nor followed since. */
  areLogsAwaited = false;
  /** This process has served with this history. Not stored. */
  hasServed = false;
  #stored: string | undefined = this.#text;

  /** Call it before the epoch files are created. */
  *load(io: DiskIo, history: Extent): DiskJob {
    const { lastZxid } = history;
    const listing = io.track(io.cx.list(SNAPSHOT_DIRECTORY));
    const hasFile = yield* this.#read(io);
    const files = entriesOf(yield* io.must(listing));
    // If data was copied in, an existing lineage file describes the previous data.
    if (!hasEpochFiles(files) && (hasFile || lastZxid > 0)) {
      this.reset();
      this.identity = this.loss = this.salvagedTo = undefined;
      this.seededEpoch = lastZxid > 0 ? epochOf(lastZxid) : undefined;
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
    this.spans = [];
    yield* this.write(io);
  }

  /** The spans of the history in a directory with these files. */
  static *spansIn(io: DiskIo, files: readonly FileEntry[]): DiskJob<Spans> {
    const lineage = new Lineage();
    if (hasEpochFiles(files)) yield* lineage.#read(io);
    return lineage.spans;
  }

  /** Begins a span for a standalone server in a former member's directory: the ensemble may reuse its zxids. */
  static *branch(io: DiskIo, last: Zxid, prng: Prng): DiskJob {
    const lineage = new Lineage();
    if (!(yield* lineage.#read(io))) return;
    lineage.begin(last, nextZxid(last), prng);
    lineage.isOther = false;
    // A full disk does not stop a standalone server.
    if ((yield* attempt(lineage.write(io))) instanceof StorageError) yield* io.remove([LINEAGE_FILE]);
  }

  /** Drops the stored lineage of a history that is set aside. The new history is of the ensemble with `identity`. */
  static *replace(io: DiskIo, identity: Identity | undefined): DiskJob {
    const lineage = new Lineage();
    lineage.identity = identity;
    yield* identity === undefined ? io.remove([LINEAGE_FILE]) : lineage.write(io);
  }

  /** Begins a span: this server writes the txns from `from` on. */
  begin(last: Zxid, from: Zxid, prng: Prng): void {
    invariant(from > last, "a span begins after the history that it continues");
    this.spans = withSpan(this.spans, Math.max(last, 0) as Zxid, from, 1 + prng.below(0xffff_ffff));
    this.loss = this.#ownLoss;
    this.#endRecovery();
  }

  /** The spans no longer describe the history, and the file may be gone. */
  reset(): void {
    this.spans = [];
    this.isOther = false;
    this.openChoice = undefined;
    this.#stored = undefined;
  }

  /** The operator has accepted a loss of data: this server votes with its history up to `last`. */
  *resume(io: DiskIo, last: Zxid): DiskJob {
    // With nothing left, its ensemble begins anew.
    if (last <= 0) [this.identity, this.spans] = [undefined, []];
    this.isOther = false;
    this.#endRecovery();
    this.salvagedTo = Math.max(last, 0) as Zxid;
    yield* this.write(io);
  }

  /** This server follows a leader with this lineage, or with none. Returns whether the file has to be written. */
  adopt(theirs: SharedLineage | undefined): boolean {
    this.spans = theirs?.spans ?? this.spans;
    this.identity = theirs?.identity;
    this.loss = lossUnder(theirs, this.#ownLoss);
    this.#endRecovery();
    return !this.isStored;
  }

  get #ownLoss(): LossRecord | undefined {
    const { electedLoss, spans } = this;
    return electedLoss === undefined ? this.loss : { ...electedLoss, zxid: lastTxnAt(spans, electedLoss.zxid) };
  }

  #endRecovery(): void {
    this.seededEpoch = this.openChoice = this.electedLoss = this.salvagedTo = undefined;
    this.areLogsAwaited = false;
  }

  get isStored(): boolean {
    return this.#stored === this.#text;
  }

  /** One job at a time may write. It may be cancelled. */
  *write(io: DiskIo): DiskJob {
    const text = this.#text;
    this.#stored = undefined;
    yield* explain(`${LINEAGE_FILE} cannot be written`, writeSmallFile(io, LINEAGE_FILE, `${text}${checksumOf(text)}`));
    this.#stored = text;
  }

  /** False if the file is missing or damaged. */
  *#read(io: DiskIo): DiskJob<boolean> {
    const outcome = yield* io.outcome(readSmallFile(io.cx, LINEAGE_FILE, BYTES_MAX));
    // The next start may read it again, and would take its identity and spans for those of this run's txns.
    if (outcome.kind === "failed" && outcome.error !== "missing")
      throw new StorageError(`${LINEAGE_FILE} cannot be read: ${outcome.detail}`, outcome.error);
    const whole = smallFileText(outcome, BYTES_MAX);
    if (whole === undefined) return false;
    const text = typeof whole === "string" ? whole.slice(0, whole.lastIndexOf("crc ")) : "";
    if (whole !== `${text}${checksumOf(text)}`) {
      io.cx.facts.log("warn", "ignoring an unusable lineage file", { file: LINEAGE_FILE });
      return false;
    }
    ({ spans: this.spans, identity: this.identity, loss: this.loss } = parseLineage(text));
    this.seededEpoch = parseZxidHex(/^seeded (.*)$/m.exec(text)?.[1] ?? "");
    this.isOther = /^other$/m.test(text);
    this.salvagedTo = parseZxidHex(/^salvaged (.*)$/m.exec(text)?.[1] ?? "");
    this.areLogsAwaited = /^awaits logs$/m.test(text);
    this.openChoice = parseChoice(text);
    this.#stored = this.#text;
    return true;
  }

  get #text(): string {
    const seeded = this.seededEpoch === undefined ? "" : `seeded ${this.seededEpoch.toString(16)}\n`;
    const other = this.isOther ? "other\n" : "";
    const salvaged = this.salvagedTo === undefined ? "" : `salvaged ${zxidHex(this.salvagedTo)}\n`;
    const logs = this.areLogsAwaited ? "awaits logs\n" : "";
    return `version 1\n${seeded}${other}${salvaged}${logs}${formatChoice(this.openChoice)}${formatLineage(this)}`;
  }
}

function formatChoice(choice: OpenChoice | undefined): string {
  if (choice === undefined) return "";
  const ids = [choice.id, ...(choice.kind === "fork" ? choice.spanIds : [])];
  return `choice ${choice.kind} ${ids.map((id) => id.toString(16)).join(" ")}\n`;
}

function parseChoice(text: string): OpenChoice | undefined {
  const [, kind, ids] = /^choice (fork|seeded) ([0-9a-f ]+)$/m.exec(text) ?? [];
  if (ids === undefined) return undefined;
  const [id, ...spanIds] = ids.split(" ").map((hex) => Number.parseInt(hex, 16));
  return kind === "fork" ? { kind, id: id!, spanIds } : { kind: "seeded", id: id! };
}

export function hasEpochFiles(files: readonly FileEntry[]): boolean {
  return files.some(({ name }) => /^(accepted|current)Epoch$/.test(name));
}

function checksumOf(text: string): string {
  return `crc ${(crc32(encodeUtf8(text)) >>> 0).toString(16)}\n`;
}
