/**
 * Writes a snapshot in slices while txns are still being applied (Java: FileSnap, SnapStream). It is fuzzy: it is named
 * after the last txn applied when it began, and may hold effects of later ones, which replay corrects. The caller
 * decides when to begin, and how long to pause between slices.
 *
 * The file gets its final name when it is complete and synced, so no crash leaves half a snapshot under that name, even
 * if one of the same zxid is replaced.
 */
import { SNAPSHOT_STRETCH_BYTES } from "../../limits.ts";
import type { Context, DirectoryName, DiskOp, FileName, Millis } from "../../actor.ts";
import { adler32 } from "../../base/checksums.ts";
import type { SessionId } from "../../base/ids.ts";
import { counterOf } from "../../base/zxid.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import { Writer } from "../../jute/writer.ts";
import { SNAPSHOT_NODES_PER_EVENT } from "../../limits.ts";
import type { Bugs } from "../../mutants.ts";
import { NO_BUGS } from "../../mutants.ts";
import { plantedSnapshotName } from "../../planted/storage.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { DIGEST_VERSION } from "../../tree/digest.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import { baseNameOf, fileIn, SNAPSHOT_DIRECTORY, snapshotFileName, temporaryNameOf } from "../disk/files.ts";
import { TERMINATOR, snapshotHeader } from "../disk/formats.ts";
import { SnapshotBodyWriter } from "./snapshot-body.ts";
import { encoderFor } from "./snapshot-codecs.ts";
import type { SnapshotEncoder } from "./snapshot-codecs.ts";
import type { SnapshotDigest } from "./snapshot-reader.ts";
import { released } from "../../released.ts";

export type SnapshotConfig = Pick<
  ServerConfig,
  "snapshotCompression" | "digestEnabled" | "serializeLastProcessedZxid" | "limits"
>;

/** For a fuzzy tree from a leader: the last txn whose effects it may hold, and the digest after that txn. */
export type FuzzyEnd = Pick<SnapshotDigest, "zxid" | "high" | "low"> | "unknown";

type Phase = "body" | "closing" | "written";

export class SnapshotWriter {
  zxid: Zxid;
  /** Its final name. */
  file: FileName;
  readonly #temporary: FileName;
  readonly #config: SnapshotConfig;
  readonly #bugs: Bugs;
  readonly #planted: ((last: Zxid) => void) | undefined;
  readonly #tree: DataTree;
  readonly #body: SnapshotBodyWriter;
  readonly #encoder: SnapshotEncoder;

  /** Serialised bytes. The first `#encoded` of them are already compressed and appended to the file. */
  readonly #raw = new Writer(1024);
  #encoded = 0;
  #summed = 0;
  #sum = 1;
  #phase: Phase = "body";

  /** Bytes appended since the last sync began. */
  #stretch = 0;
  /** The file is being renamed, or removed after a failure: it can no longer be abandoned. */
  isFinishing = false;
  /** The size of the file so far. */
  size = 0;
  /** Set it before writing, unless the tree is exactly that of its last txn. */
  fuzzyEnd: FuzzyEnd | undefined;

  /** `sessions` are those of committed createSession txns; `zxid` is the last txn applied. Both as of now. */
  constructor(
    tree: DataTree,
    sessions: Iterable<readonly [SessionId, Millis]>,
    zxid: Zxid,
    config: SnapshotConfig,
    bugs: Bugs = NO_BUGS,
  ) {
    this.zxid = zxid;
    this.file = snapshotFileName(zxid, config.snapshotCompression);
    this.#temporary = temporaryNameOf(this.file);
    this.#config = config;
    this.#bugs = bugs;
    this.#planted = plantedSnapshotName(bugs, this, config.snapshotCompression);
    this.#tree = tree;
    this.#body = new SnapshotBodyWriter(tree, sessions);
    this.#encoder = encoderFor(config.snapshotCompression);
    this.#raw.raw(snapshotHeader());
  }

  get nodeCount(): number {
    return this.#body.nodeCount;
  }

  /**
   * Makes the snapshot durable under its name. It sleeps for `pause`, if given, before each slice of at most `nodes`
   * nodes and about a megabyte. After a failure the partial file is gone, and older snapshots and logs are untouched.
   */
  *write(io: DiskIo, pause?: Millis, nodes: number = SNAPSHOT_NODES_PER_EVENT): DiskJob {
    yield* this.writeTemporary(io, pause, nodes);
    yield* this.publish(io);
  }

  /** The first part of {@link write}: the file is complete and synced, and no start reads it. */
  writeTemporary(io: DiskIo, pause?: Millis, nodes: number = SNAPSHOT_NODES_PER_EVENT): DiskJob {
    return this.#orRemove(io, this.#write(io, pause, nodes));
  }

  /** The second part: the file gets its name in `directory`. */
  publish(io: DiskIo, directory: DirectoryName = SNAPSHOT_DIRECTORY): DiskJob {
    invariant(
      this.#phase === "written" && this.isFinishing,
      "a snapshot is complete and synced before it gets its name",
    );
    return this.#orRemove(io, this.#rename(io, directory));
  }

  *#orRemove(io: DiskIo, job: DiskJob): DiskJob {
    const error = yield* attempt(job);
    if (!(error instanceof StorageError)) return;
    this.isFinishing = true;
    this.#body.close();
    yield* this.discard(io);
    throw new StorageError(`${this.file}: ${error.message}`, error.code);
  }

  /** Removes the file, in place of {@link publish}. */
  *discard(io: DiskIo): DiskJob {
    yield* io.outcome(io.cx.remove(this.#temporary));
  }

  /** Call it after cancelling the job. The partial file is removed in the background. */
  abandon(cx: Context): void {
    invariant(!this.isFinishing, "a snapshot that may already have its name is not abandoned");
    this.#body.close();
    cx.remove(this.#temporary);
  }

  *#write(io: DiskIo, pause: Millis | undefined, nodes: number): DiskJob {
    // An earlier run may have left a temporary file, which `append` would extend.
    yield* io.remove([this.#temporary]);
    let syncing: DiskOp | undefined;
    for (;;) {
      if (pause !== undefined) yield* io.sleep(pause);
      this.#produce(nodes);
      if (this.#encode(io.cx)) break;
      const { limits } = this.#config;
      limits?.crossed?.("snapshotNodesPerEvent");
      if (this.#stretch < (limits?.snapshotStretchBytes ?? SNAPSHOT_STRETCH_BYTES)) continue;
      limits?.crossed?.("snapshotStretchBytes");
      if (syncing !== undefined) yield* io.must(syncing);
      syncing = io.track(io.cx.sync(this.#temporary));
      this.#stretch = 0;
    }
    if (syncing !== undefined) yield* io.must(syncing);
    if (!this.#bugs.snapshotNotSynced) yield* io.must(io.cx.sync(this.#temporary));
    this.isFinishing = true;
  }

  *#rename(io: DiskIo, directory: DirectoryName): DiskJob {
    yield* io.must(io.cx.rename(this.#temporary, fileIn(directory, baseNameOf(this.file))));
    yield* io.must(io.cx.syncDirectory(directory));
  }

  #produce(nodes: number): void {
    const raw = this.#raw;
    const enough = this.#encoder.sliceBytes + this.#encoded;
    let left = nodes;
    while (left-- > 0 && raw.length < enough && this.#phase !== "written") this.#produceOne();
    this.#addToSum();
  }

  #produceOne(): void {
    const raw = this.#raw;
    if (this.#phase === "closing") {
      this.#writeEnd();
      this.#phase = "written";
    } else if (!this.#body.next(raw)) this.#phase = "closing";
  }

  #writeEnd(): void {
    const raw = this.#raw;
    const { lastProcessedZxid, treeDigest } = this.#tree;
    this.#planted?.(lastProcessedZxid);
    this.#seal();
    // A snapshot without the following sections says nothing of how far it is fuzzy.
    if (!this.#config.digestEnabled || this.fuzzyEnd === "unknown") return;
    // The digest at the end of the walk, which replay compares when it reaches that zxid. It is left empty unless the
    // zxid is a txn's, and covers every node that was left out.
    const { zxid, high, low } = this.fuzzyEnd ?? {
      zxid: lastProcessedZxid,
      high: treeDigest.high,
      low: treeDigest.low,
    };
    const some = counterOf(zxid) > 0 && !this.#body.isShortOf(zxid);
    raw.long(some ? zxid : 0);
    raw.int(DIGEST_VERSION);
    raw.int(some ? high : 0);
    raw.int(some ? low : 0);
    this.#seal();
    // Only after the digest section: Apache 3.8 reads the first section as a digest.
    if (!this.#config.serializeLastProcessedZxid) return;
    raw.long(zxid);
    this.#seal();
  }

  /** Ends a section with the running checksum and "/", as Java does. */
  #seal(): void {
    this.#addToSum();
    this.#raw.long(this.#sum);
    this.#raw.string(TERMINATOR);
  }

  #addToSum(): void {
    this.#sum = adler32(this.#raw.bytes, this.#summed, this.#raw.length, this.#sum);
    this.#summed = this.#raw.length;
  }

  /** Appends a slice of what was produced. True if it was the last of the file. */
  #encode(cx: Context): boolean {
    const raw = this.#raw;
    const end = Math.min(raw.length, this.#encoded + this.#encoder.sliceBytes);
    const last = this.#phase === "written" && end === raw.length;
    this.#encoder.encode(raw.bytes, this.#encoded, end, last, (bytes, from, to) => {
      cx.append(this.#temporary, bytes, from, to);
      this.size += to - from;
      this.#stretch += to - from;
    });
    this.#encoded = end;
    // A slice seldom ends where a record does. Unless the rest moves to the front, the buffer grows to the whole file.
    if (raw.length - end < this.#encoder.sliceBytes) {
      raw.bytes.copyWithin(0, end, raw.length);
      released?.(raw.bytes, raw.length - end, raw.length);
      raw.length -= end;
      this.#encoded = 0;
      this.#summed = raw.length;
    }
    return last;
  }
}
