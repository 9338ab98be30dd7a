/**
 * A learner's side of SNAP and TRUNC (Java: Learner.syncWithLeader). The connection is paused until the new history is
 * durable ("installed"), because nothing may be logged before.
 *
 * A large tree is freed before the new one is loaded, so that memory never holds both. Its files stay. If the transfer
 * then fails, the server reloads them before it leaves the role, so it never votes or serves with an empty tree.
 *
 * The learner writes the zxid and the digest of SNAPEND into the snapshot's digest section, where Apache's format has
 * them. After a SNAP without SNAPEND it writes no such section, and replay compares digests from the first one that
 * matches.
 */
import type { Context, Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { invalid } from "../../base/invalid.ts";
import type { Zxid } from "../../base/zxid.ts";
import { ZXID_ZERO } from "../../base/zxid.ts";
import { invariant } from "../../invariant.ts";
import type { PacketStream } from "../../protocol/quorum-packets.ts";
import { PacketType, readSnapEndDigest } from "../../protocol/quorum-packets.ts";
import { emptyTree } from "../../storage/snapshot/empty-tree.ts";
import type { SharedLineage } from "../../storage/member/recovery-state.ts";
import { SnapshotStreamReader } from "../../storage/snapshot/snapshot-stream.ts";
import type { FuzzyEnd } from "../../storage/snapshot/snapshot-writer.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { Install, Installed, Keeping } from "../install.ts";
import {
  databaseOf,
  installFromDisk,
  installFromMemory,
  installLineage,
  installSnapshot,
  installTruncation,
} from "../install.ts";
import type { LeaderLink } from "./leader-link.ts";
import { Pause } from "./leader-link.ts";
import type { RoleHost } from "../role.ts";
import type { Audit } from "../../verify.ts";
import { verifyRunning } from "../../storage/disk/disk-runner.ts";

/** About what a node takes in memory beside its path and data. */
const NODE_BYTES = 128;

interface SnapshotOffer {
  readonly epoch: number;
  readonly zxid: Zxid;
  /** A leader that sends its lineage also ends the snapshot with SNAPEND. */
  readonly theirs: SharedLineage | undefined;
  readonly keeping: (received: DataTree) => Keeping | undefined;
}

interface IncomingSnapshot extends SnapshotOffer {
  readonly reader: SnapshotStreamReader;
  hasAllNodes: boolean;
}

export class SyncReceiver {
  readonly #host: RoleHost;
  readonly #link: LeaderLink;
  readonly #onInstalled: Installed;
  #snapshot: IncomingSnapshot | undefined;
  #install: Install | undefined;
  readonly #onFreed: () => void;
  /** The server's tree has been freed, and replaced by an empty one. */
  #isFreed = false;
  /** The last durable txn when the tree was freed. */
  #freedAt: Zxid = ZXID_ZERO;

  /** `onFreed` has to drop every reference to the host's earlier `state`. */
  constructor(host: RoleHost, link: LeaderLink, onFreed: () => void, done: Installed) {
    this.#onFreed = onFreed;
    this.#host = host;
    this.#link = link;
    this.#onInstalled = (cx, result) => {
      this.#install = undefined;
      this.#isFreed = false;
      if (!("refused" in result)) link.resume(cx, Pause.installing);
      done(cx, result);
    };
  }

  /** The bytes on the connection are a snapshot, not packets. */
  get isLoading(): boolean {
    return this.#snapshot !== undefined;
  }

  get isInstalling(): boolean {
    return this.#isFreed || this.#install !== undefined;
  }

  /** Changes while a snapshot arrives or is installed. */
  get progress(): number {
    return this.#snapshot?.reader.size ?? this.#install?.progress ?? 0;
  }

  /** SNAP was read; the snapshot's bytes follow it. Returns why the role must end, if it must. */
  beginSnapshot(cx: Context, offer: SnapshotOffer): string | undefined {
    invariant(this.#snapshot === undefined && this.#install === undefined, "one snapshot is received at a time");
    this.#freeTree(cx);
    const reader = new SnapshotStreamReader(() => emptyTree(this.#host.config), this.#host.config);
    this.#snapshot = { ...offer, reader, hasAllNodes: false };
    return this.onBytes(cx, this.#link.stream.takeRest());
  }

  /** The snapshot's next bytes, borrowed. Returns why the role must end, if it must. */
  onBytes(cx: Context, bytes: Uint8Array): string | undefined {
    const snapshot = this.#snapshot!;
    const { reader } = snapshot;
    const { stream } = this.#link;
    const step = snapshot.hasAllNodes ? undefined : reader.accept(bytes);
    if (step === "more") return undefined;
    if (step === "malformed") return invalid(cx, "message", `the leader's snapshot is damaged: ${reader.failure}`);
    snapshot.hasAllNodes = true;
    stream.accept(step === "done" ? reader.rest : bytes);
    const end = snapshot.theirs === undefined ? "unknown" : readFuzzyEnd(stream, snapshot.zxid);
    stream.keep();
    if (end === "malformed") return invalid(cx, "message", "the leader sent a malformed packet after its snapshot");
    if (end !== "partial") this.#installSnapshot(cx, snapshot, end);
    return undefined;
  }

  #installSnapshot(cx: Context, snapshot: IncomingSnapshot, fuzzyEnd: FuzzyEnd | undefined): void {
    const { epoch, theirs, reader } = snapshot;
    const { tree } = reader;
    const { bugs } = this.#host.state;
    this.#snapshot = undefined;
    tree.lastProcessedZxid = snapshot.zxid;
    const sessions = bugs.sessionsNotSynced ? new Map<SessionId, Millis>() : reader.sessions;
    const received = {
      tree,
      sessions,
      fuzzyEnd,
      epoch,
      theirs,
      keeping: snapshot.keeping(tree),
      isTreeFreed: this.#isFreed,
    };
    if (bugs.treeKeptAfterHalfSnap) this.#host.replaceDatabase(cx, databaseOf(tree, sessions));
    this.#begin(cx, () => installSnapshot(cx, this.#host, received, this.#onInstalled));
  }

  beginTruncation(cx: Context, zxid: Zxid, theirs: SharedLineage | undefined): void {
    const beforeReload = (then: Context): void => this.#freeTree(then);
    this.#begin(cx, () => installTruncation(cx, this.#host, { zxid, theirs }, beforeReload, this.#onInstalled));
  }

  beginLineage(cx: Context): void {
    this.#begin(cx, () => installLineage(cx, this.#host, this.#onInstalled));
  }

  beginFromMemory(cx: Context): void {
    this.#begin(cx, () => installFromMemory(cx, this.#host, this.#onInstalled));
  }

  get install(): Install | undefined {
    return this.#install;
  }

  /** Drops what is unfinished. False if memory and disk differ: the role may end only once an install is done. */
  abandon(cx: Context): boolean {
    if (!this.#drop(cx)) return false;
    if (!this.#isFreed) return true;
    cx.facts.log("warn", "the leader's snapshot was not installed; loading the previous data from disk", {});
    this.#install = installFromDisk(cx, this.#host, this.#freedAt, this.#onInstalled);
    return false;
  }

  /** Only a server that is stopping leaves in the middle of an install. Its next start finishes that. */
  stop(cx: Context): void {
    if (!this.#drop(cx)) this.#install!.job.cancel();
  }

  /** False if it is too late: see {@link Install.abandon}. */
  #drop(cx: Context): boolean {
    this.#snapshot = undefined;
    if (this.#install?.abandon(cx) === false) return false;
    this.#install = undefined;
    return true;
  }

  #freeTree(cx: Context): void {
    const { config, state, repair } = this.#host;
    const bytes = state.tree.approximateDataSize + NODE_BYTES * state.tree.nodeCount;
    // A damaged history could not be read again.
    if (repair.isNeeded || bytes <= state.limits.staleTreeKeptBytes) return;
    state.limits.crossed?.("staleTreeKeptBytes");
    this.#freedAt = this.#host.log.durableZxid;
    const standIn = emptyTree(config);
    standIn.lastProcessedZxid = state.tree.lastProcessedZxid;
    this.#host.replaceDatabase(cx, databaseOf(standIn, new Map()));
    this.#isFreed = true;
    this.#onFreed();
  }

  #begin(cx: Context, install: () => Install): void {
    invariant(this.#install === undefined, "one history is installed at a time");
    this.#link.pause(cx, Pause.installing);
    this.#install = install();
  }

  verify(audit: Audit): void {
    verifyRunning(audit, "the installation of a history", this.#install?.job);
    if (this.#install !== undefined) audit.mayIterate();
    audit.holds(!this.#isFreed || this.isLoading || this.#install !== undefined, "a freed tree is being replaced");
  }
}

/** Reads SNAPEND: the last txn that a fuzzy snapshot begun at `begin` may reflect. Undefined if it is not fuzzy. */
function readFuzzyEnd(stream: PacketStream, begin: Zxid): FuzzyEnd | undefined | "partial" | "malformed" {
  const status = stream.next();
  if (status !== "packet") return status;
  if (stream.type !== PacketType.snapEnd) return "malformed";
  if (stream.zxid <= begin) return undefined;
  const digest = readSnapEndDigest(stream.data);
  return digest === undefined ? "unknown" : { zxid: stream.zxid, ...digest };
}
