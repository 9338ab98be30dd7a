/**
 * The file `version-2/lineage` records where this member's history came from, and how much of it is known to be
 * committed. It lists spans: each is a range of zxids, with a random id that the leader who wrote them chose. Comparing
 * the ids shows whether two histories with the same zxids have diverged. Apache and earlier releases ignore the file.
 * Without it the history's origin is unknown, which costs a SNAP at most.
 */
import type { Millis } from "../actor.ts";
import type { Prng } from "../base/prng.ts";
import type { Zxid } from "../base/zxid.ts";
import { counterOf, epochOf, nextZxid, parseZxidHex, ZXID_ZERO, zxidHex } from "../base/zxid.ts";
import { crc32 } from "../base/checksums.ts";
import { encodeUtf8 } from "../jute/utf8.ts";
import type { DiskIo, DiskJob } from "./disk-runner.ts";
import { attempt, explain, StorageError } from "./disk-runner.ts";
import { LINEAGE_FILE, SNAPSHOT_DIRECTORY } from "./files.ts";
import type { Spans } from "./lineage.ts";
import { formatSpans, lastTxnAt, parseSpans, withSpan } from "./lineage.ts";
import { entriesOf } from "./listing.ts";
import { readSmallFile, smallFileText, writeSmallFile } from "./small-file.ts";
import type { FileEntry } from "../actor.ts";
import { invariant } from "../invariant.ts";

const BYTES_MAX = 4096;

export class Lineage {
  spans: Spans = [];
  /** The last txn that this server knows to be committed, or 0. It is stored with the rest, and at a graceful stop. */
  committed: Zxid = ZXID_ZERO;
  /** This history has diverged from the running ensemble's. This server does not vote until it has the leader's. */
  isOther = false;
  /** Since when a leader of an earlier epoch has lacked committed txns of this history. Kept in memory only. */
  doubted: { readonly epoch: number; readonly since: Millis } | undefined;
  /** Set if data of this epoch was copied in ("seeded") without epoch files, and no leader has been followed since. */
  seededEpoch: number | undefined;
  /** This process has served with this history. Not stored. */
  hasServed = false;
  #stored: string | undefined = this.#text;

  /** Call it before the epoch files are created. */
  *load(
    io: DiskIo,
    { lastZxid, knownCommitted = ZXID_ZERO }: { readonly lastZxid: Zxid; readonly knownCommitted?: Zxid },
  ): DiskJob {
    const listing = io.track(io.cx.list(SNAPSHOT_DIRECTORY));
    const hasFile = yield* this.#read(io);
    const hasEpochs = hasEpochFiles(entriesOf(yield* io.must(listing)));
    // If data was copied in, an existing lineage file describes the previous data.
    if (!hasEpochs && (hasFile || lastZxid > 0)) {
      this.reset([]);
      this.seededEpoch = lastZxid > 0 ? epochOf(lastZxid) : undefined;
      yield* this.write(io);
    }
    if (this.committed > lastZxid) this.committed = ZXID_ZERO;
    this.noteCommitted(knownCommitted);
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

  /** Begins a span: this server writes the txns from `from` on. */
  begin(last: Zxid, from: Zxid, prng: Prng): void {
    invariant(from > last, "a span begins after the history that it continues");
    this.spans = withSpan(this.spans, Math.max(last, 0) as Zxid, from, 1 + prng.below(0xffff_ffff));
    this.seededEpoch = undefined;
  }

  /** The files hold another history from now on, and the file may be gone. */
  reset(spans: Spans): void {
    this.spans = spans;
    this.committed = ZXID_ZERO;
    this.isOther = false;
    this.#stored = undefined;
  }

  /** The operator has accepted a loss of data: this server votes with its history up to `last`. */
  *resume(io: DiskIo, last: Zxid): DiskJob {
    if (this.committed > last) this.committed = ZXID_ZERO;
    this.isOther = false;
    this.seededEpoch = undefined;
    yield* this.write(io);
  }

  noteCommitted(zxid: Zxid): void {
    const txn = lastTxnAt(this.spans, zxid);
    if (counterOf(txn) > 0 && txn > this.committed) this.committed = txn;
  }

  /** This server follows a leader with this lineage, or with none. Returns whether the file has to be written. */
  adopt(spans: Spans = this.spans): boolean {
    const isNews =
      this.#stored === undefined || this.seededEpoch !== undefined || formatSpans(spans) !== formatSpans(this.spans);
    this.spans = spans;
    this.seededEpoch = undefined;
    if (isNews) this.#stored = undefined;
    return isNews;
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
    const whole = smallFileText(yield* io.outcome(readSmallFile(io.cx, LINEAGE_FILE, BYTES_MAX)), BYTES_MAX);
    if (whole === undefined) return false;
    const text = typeof whole === "string" ? whole.slice(0, whole.lastIndexOf("crc ")) : "";
    if (whole !== `${text}${checksumOf(text)}`) {
      io.cx.facts.log("warn", "ignoring an unusable lineage file", { file: LINEAGE_FILE });
      return false;
    }
    const field = (name: string): Zxid | undefined =>
      parseZxidHex(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1] ?? "");
    this.spans = parseSpans(text);
    this.committed = field("committed") ?? ZXID_ZERO;
    this.seededEpoch = field("seeded");
    this.isOther = /^other$/m.test(text);
    this.#stored = this.#text;
    return true;
  }

  get #text(): string {
    const seeded = this.seededEpoch === undefined ? "" : `seeded ${this.seededEpoch.toString(16)}\n`;
    const other = this.isOther ? "other\n" : "";
    return `version 1\ncommitted ${zxidHex(this.committed)}\n${seeded}${other}${formatSpans(this.spans)}`;
  }
}

function hasEpochFiles(files: readonly FileEntry[]): boolean {
  return files.some(({ name }) => /^(accepted|current)Epoch$/.test(name));
}

function checksumOf(text: string): string {
  return `crc ${(crc32(encodeUtf8(text)) >>> 0).toString(16)}\n`;
}
