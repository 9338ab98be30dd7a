/**
 * From snapshots and logs to a tree: the newest snapshot that loads, and every logged txn after it (Java:
 * FileTxnSnapLog.restore). It changes no file. Files are read in chunks, so the tree bounds the memory needed.
 */
import type { Millis } from "../../actor.ts";
import type { SessionId } from "../../base/ids.ts";
import { KeyedMap } from "../../base/keyed-map.ts";
import { ZXID_ZERO, nextZxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import { invariant } from "../../invariant.ts";
import type { Bugs } from "../../mutants.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import { DamageError } from "../disk/damage.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import { emptyTree } from "../snapshot/empty-tree.ts";
import { displayName, logsFrom } from "../disk/files.ts";
import type { SnapshotFile } from "../disk/files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { FUZZY_END_UNKNOWN, LogReplay } from "../log/log-replay.ts";
import type { LoadedSnapshot } from "../snapshot/snapshot-loading.ts";
import { loadSnapshot } from "../snapshot/snapshot-loading.ts";
import { logRefusal } from "../../base/invalid.ts";

export interface History extends SnapshotSearch {
  readonly tree: DataTree;
  readonly sessions: Map<SessionId, Millis>;
  readonly snapshotLoadTime: Millis;
  /** The finished replay of the logs. */
  readonly replay: LogReplay;
  /** There was no snapshot and no txn. */
  readonly isEmpty: boolean;
}

/** Gets the tree before the logs are replayed into it. After an error it holds the part that could be read. */
export type OnTree = (tree: DataTree) => void;

/** Snapshots that are tried at most (Java: FileSnap.deserialize). */
const SNAPSHOTS_MAX = 100;

/** Throws where durable txns would be lost silently. */
export function* readHistory(
  io: DiskIo,
  config: ServerConfig,
  { snapshots, logs }: HistoryFiles,
  bugs: Bugs,
  onTree?: OnTree,
): DiskJob<History> {
  const startedAt = io.cx.now;
  const search = yield* loadNewest(io, config, snapshots, bugs);
  const snapshotLoadTime = io.cx.now - startedAt;
  const { loaded, broken, incomplete } = search;
  const tree = loaded?.tree ?? emptyTree(config);
  onTree?.(tree);
  const sessions = loaded?.reader.sessions ?? new KeyedMap<SessionId, Millis>();
  const from = loaded === undefined ? ZXID_ZERO : nextZxid(loaded.zxid);
  const replay = new LogReplay(config, {
    tree,
    sessions,
    from,
    fuzzyUntil: loaded?.reader.hasNoSections ? FUZZY_END_UNKNOWN : (loaded?.reader.writtenUntil ?? ZXID_ZERO),
    logs: logsFrom(logs, from),
    digest: loaded?.reader.digest,
    // Without a snapshot the logs may begin in the middle of the history.
    refuseEntries: loaded === undefined && !config.snapshotTrustEmpty,
    followsSnapshot: loaded !== undefined,
    // Java ignores an incomplete snapshot. An ensemble member may have got it from a leader, so its logs must cover it.
    mustReach: config.ensemble !== undefined && loaded !== undefined ? [...broken, ...incomplete] : broken,
    incomplete,
    bugs,
  });
  const error = yield* attempt(replay.run(io));
  if (error instanceof StorageError) throw unlessUnreadable(search, error);
  invariant(tree.lastProcessedZxid >= (loaded?.zxid ?? ZXID_ZERO), "replay never goes behind its snapshot");
  return {
    ...search,
    tree,
    sessions,
    snapshotLoadTime,
    replay,
    isEmpty: loaded === undefined && replay.txnsReplayed === 0,
  };
}

interface SnapshotSearch {
  loaded: Pick<LoadedSnapshot & SnapshotFile, "tree" | "reader" | "file" | "zxid"> | undefined;
  /** Newer snapshots that look complete and do not load. */
  readonly broken: (SnapshotFile & { readonly error: StorageError })[];
  readonly incomplete: SnapshotFile[];
}

function* loadNewest(
  io: DiskIo,
  config: ServerConfig,
  snapshots: readonly SnapshotFile[],
  bugs: Bugs,
): DiskJob<SnapshotSearch> {
  const search: SnapshotSearch = { loaded: undefined, broken: [], incomplete: [] };
  for (const snapshot of snapshots) {
    if (search.broken.length >= SNAPSHOTS_MAX) break;
    const file = displayName(snapshot.file, config.description);
    const outcome = yield* loadSnapshot(io, snapshot, config);
    const { facts } = io.cx;
    if (outcome.kind === "loaded") {
      outcome.tree.lastProcessedZxid = snapshot.zxid;
      if (outcome.reader.isOldOrCut)
        facts.log("debug", "the snapshot lacks sections that newer servers write", { file });
      search.loaded = { tree: outcome.tree, reader: outcome.reader, file: snapshot.file, zxid: snapshot.zxid };
      return search;
    }
    if (outcome.kind === "incomplete") {
      logRefusal(facts, "warn", "ignoring an incomplete snapshot", { file, reason: outcome.reason, invalid: "file" });
      search.incomplete.push(snapshot);
      continue;
    }
    const { message, code } = outcome.error;
    facts.mark?.("snapshotSkipped");
    logRefusal(facts, "warn", "a snapshot cannot be loaded, trying the one before", {
      file,
      reason: message,
      invalid: "file",
    });
    if (!bugs.brokenSnapshotIgnored)
      search.broken.push({ ...snapshot, error: new StorageError(`${file}: ${message}`, code) });
  }
  if (search.broken.length === 0) return search;
  const reasons = search.broken.map(({ error }) => error.message).join("; ");
  throw unlessUnreadable(
    search,
    new DamageError(`no snapshot can be loaded: ${reasons}. The transaction logs alone do not hold everything`),
  );
}

/** A snapshot that hit an I/O error may be intact, so txns that are missing without it are not reported as damage. */
function unlessUnreadable({ broken }: SnapshotSearch, error: StorageError): StorageError {
  const code = broken.find((snapshot) => snapshot.error.code !== undefined)?.error.code;
  if (code === undefined) return error;
  const advice =
    code === "denied"
      ? "Let the user that this server runs as read the files in its directories"
      : "A snapshot could not be read: check the disk";
  return new StorageError(`${error.message}. ${advice}`, code);
}
