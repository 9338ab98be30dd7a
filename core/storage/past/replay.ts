/**
 * Replays txns onto a snapshot, and knows when the tree is exact. A snapshot is fuzzy: it may hold effects of later txns,
 * and replaying those passes through states that never existed. A digest that matches proves a state. Without digests,
 * the replay must have passed the end of the snapshot, with no txn missing.
 */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import type { TxnEntry } from "../../protocol/txns.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { NO_LISTENER } from "../../tree/data-tree.ts";
import { DIGEST_VERSION } from "../../tree/digest.ts";
import { emptyTree } from "../snapshot/empty-tree.ts";
import type { SnapshotFile } from "../disk/files.ts";
import { snapshotAfter } from "../disk/files.ts";
import { pathsWithoutAcl } from "../snapshot/missing-acls.ts";
import type { SnapshotDigest } from "../snapshot/snapshot-reader.ts";
import type { Logged, PastFiles } from "./files.ts";
import { decode, follows, load } from "./files.ts";

export class PastTree {
  readonly tree: DataTree;
  /** The last txn that was applied, or the one of the snapshot. */
  zxid: Zxid;
  /** Of that txn. A snapshot does not have it. */
  time: Millis | undefined;
  /** The tree is the one that the ensemble had at `zxid`. */
  isExact: boolean;
  /** The last txn whose effects the snapshot may hold. */
  readonly fuzzyEnd: number;
  /** The txn whose state the snapshot has without any replay, as its recorded digest shows. */
  readonly provenAt: Zxid | undefined;
  readonly #files: PastFiles;
  /** No txn is known to be missing, and no digest behind the snapshot's end has failed to match. */
  #isUnbroken = true;
  /** The digest that the snapshot has recorded for its end. The txn there may have none. */
  #recorded: SnapshotDigest | undefined;

  private constructor(files: PastFiles, tree: DataTree, zxid: Zxid, fuzzyEnd: number, provenAt?: Zxid) {
    this.#files = files;
    this.tree = tree;
    this.zxid = zxid;
    this.fuzzyEnd = fuzzyEnd;
    this.provenAt = provenAt;
    this.isExact = fuzzyEnd <= zxid;
  }

  /** Undefined if the snapshot does not load. */
  static of(files: PastFiles, snapshot: SnapshotFile): PastTree | undefined {
    const { tree, reader } = load(files, snapshot) ?? {};
    if (tree === undefined || reader === undefined) return undefined;
    const { digest, writtenUntil } = reader;
    // A server writes one snapshot at a time.
    const next = snapshotAfter(files.snapshots, snapshot.zxid);
    const fuzzyEnd = writtenUntil ?? (snapshot.zxid === ZXID_ZERO ? 0 : next);
    // The digest leaves out ACLs, and only a replay repairs one that was set while the snapshot was written. A download
    // has no zxid in its name.
    const isAtRest =
      digest !== undefined &&
      (digest.zxid <= snapshot.zxid || (snapshot.zxid < 0 && pathsWithoutAcl(tree).length === 0));
    const isProven = isAtRest && tree.hasDigest(digest);
    const past = new PastTree(files, tree, snapshot.zxid, fuzzyEnd, isProven ? digest.zxid : undefined);
    past.#recorded = digest;
    if (past.isExact && digest !== undefined) past.isExact = past.#isUnbroken = isProven;
    return past;
  }

  /** For logs that reach back to the first txn. Only a digest can confirm that they do. */
  static empty(files: PastFiles): PastTree {
    return new PastTree(files, emptyTree({ ...files.config, digestEnabled: true }), ZXID_ZERO, Infinity);
  }

  /** `beforeApply` sees the tree without the txn. */
  apply(logged: Logged, beforeApply?: (entry: TxnEntry) => void): void {
    const entry = decode(logged);
    const { header, txn, digest = this.#recorded?.zxid === header.zxid ? this.#recorded : undefined } = entry;
    const isAdjacent = follows(this.#files, this.zxid, logged) !== "no";
    beforeApply?.(entry);
    this.tree.apply(header, txn, NO_LISTENER);
    this.zxid = header.zxid;
    this.time = header.time;
    const isPastSnapshot = header.zxid >= this.fuzzyEnd;
    this.#isUnbroken &&= isAdjacent;
    if (digest?.version === DIGEST_VERSION) {
      this.isExact = this.tree.hasDigest(digest);
      this.#isUnbroken = this.isExact || (this.#isUnbroken && !isPastSnapshot);
    } else this.isExact = isAdjacent && (this.isExact || (this.#isUnbroken && isPastSnapshot));
  }
}
