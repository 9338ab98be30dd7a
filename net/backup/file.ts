/** Reads and verifies a backup: a download from an AdminServer, a snapshot file, or a copy of a data directory. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { Millis } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { NO_BUGS } from "../../core/mutants.ts";
import type { DiskIo, DiskJob } from "../../core/storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../../core/storage/disk/disk-runner.ts";
import type { Compression } from "../../core/storage/disk/files.ts";
import { baseNameOf, snapshotsIn } from "../../core/storage/disk/files.ts";
import { pathsWithoutAcl } from "../../core/storage/snapshot/missing-acls.ts";
import { MissingCommit } from "../../core/storage/startup/completeness.ts";
import type { Recovered } from "../../core/storage/startup/recovery.ts";
import { recover, recoverWith } from "../../core/storage/startup/recovery.ts";
import type { Image } from "../../core/storage/rewrite/restore-files.ts";
import type { DataTree } from "../../core/tree/data-tree.ts";
import { NO_NODE } from "../../core/tree/data-tree.ts";
import { PreorderCursor } from "../../core/tree/preorder-cursor.ts";
import type { ServeConfig } from "../config/file.ts";
import { configFromSettings } from "../config/file.ts";
import { dataFiles } from "../directories/data-directory.ts";
import { tryStart } from "../data/dry-runs.ts";
import { confirmed } from "../data/live-files.ts";
import type { Damage } from "../data/read-files.ts";
import { compressionIn, originalName, readSnapshot } from "../data/read-files.ts";
import { runJobReadOnly } from "../data/read-only-host.ts";

export interface Backup {
  readonly image: Image;
  readonly zxid: Zxid;
  /** When a node's data was last written. Undefined if none ever was. */
  readonly newestData: Millis | undefined;
  /** Whether the tree is the one at `zxid`. A snapshot that was written under load may lack earlier writes. */
  readonly isExact: boolean | undefined;
  /** It is fuzzy, or neither a digest, its name nor its logs rule that out. */
  readonly mayBeFuzzy: boolean;
  /** The nodes whose ACL it lacks. In `image`, they admit no client. */
  readonly closed: readonly string[];
  /** A later txn than `zxid`, which its directory records as committed. */
  readonly lacksCommit?: Zxid | undefined;
}

export interface BackupFile extends Backup {
  readonly bytes: number;
  readonly compression: Compression;
}

/** The file's contents decide, so it may have any name. Only a snapshot from before ZooKeeper 3.6 needs its own. */
export function readBackupFile(file: string, config: ServerConfig): BackupFile | Damage {
  const compression = compressionIn(file);
  const read = readSnapshot(file, { ...config, digestEnabled: true }, compression);
  if ("damage" in read) return read;
  const { tree, reader } = read;
  const named = snapshotsIn([{ name: originalName(file), size: 0 }])[0]?.zxid;
  const recorded = reader.lastZxid ?? reader.writtenUntil ?? named;
  if (recorded === undefined)
    return { damage: "it does not record its zxid: its end is cut off, or it is an old snapshot that was renamed" };
  const { digest } = reader;
  const isExact = digest === undefined ? undefined : tree.hasDigest(digest);
  const backup = backupOf({ tree, sessions: reader.sessions }, recorded, isExact);
  // No txn has a zxid whose counter is 0, so none was applied while such a snapshot was written.
  const isAtRest = backup.zxid === named || counterOf(backup.zxid) === 0;
  return { ...backup, mayBeFuzzy: !(backup.isExact ?? isAtRest), bytes: fs.statSync(file).size, compression };
}

const SEED_WITHOUT_TAIL =
  "A power loss may also be the cause, and a server would start without the rest of that log. To seed without those " +
  "writes, start a single server on a copy of the backup, stop it, and seed from that copy";

/**
 * What a single server would recover from these directories. Each holds the files, or has them in `version-2`. No power
 * loss is assumed, because a copy of a running server has the id of another boot too.
 */
export function readBackupDirectory(snapshots: string, logs: string, config: ServerConfig): Backup | Damage {
  if (dataFiles(filesIn(snapshots), "snapshot").length === 0) return { damage: "it holds no snapshot" };
  const links = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-backup-"));
  const rootOf = (directory: string, name: string): string => {
    const files = path.resolve(filesIn(directory));
    if (path.basename(files) === "version-2") return path.dirname(files);
    fs.mkdirSync(path.join(links, name));
    fs.symlinkSync(files, path.join(links, name, "version-2"), "junction");
    return path.join(links, name);
  };
  try {
    const dataDir = rootOf(snapshots, "data");
    const source: ServeConfig = configFromSettings({
      clientPort: 0,
      dataDir,
      dataLogDir: path.resolve(filesIn(logs)) === path.resolve(filesIn(snapshots)) ? dataDir : rootOf(logs, "logs"),
      "jute.maxbuffer": config.juteMaxBuffer,
      extendedTypesEnabled: config.extendedTypesEnabled,
    });
    let lacksCommit: Zxid | undefined;
    // A seeding is the choice to go on from these logs, so the record of a later commit refuses nothing.
    function* recovery(io: DiskIo): DiskJob<Recovered> {
      const result = yield* attempt(recover(io, source.server));
      lacksCommit = result instanceof MissingCommit ? result.committed : undefined;
      if (result instanceof MissingCommit) return yield* recoverWith(io, source.server, undefined, NO_BUGS);
      if (result instanceof StorageError) throw result;
      return result;
    }
    const recovered = confirmed(
      () => runJobReadOnly(source, recovery),
      (result) => (result instanceof StorageError ? result.message : undefined),
    );
    if (recovered instanceof StorageError) {
      const wouldStart = !(tryStart(source) instanceof StorageError);
      return { damage: wouldStart ? `${recovered.message}. ${SEED_WITHOUT_TAIL}` : recovered.message };
    }
    const { tree, sessions, lastZxid, digestMismatches, snapshot, txnsReplayed, fuzzyUntil = 0 } = recovered;
    if (txnsReplayed === 0 && snapshot !== undefined) {
      const alone = readBackupFile(path.join(filesIn(snapshots), baseNameOf(snapshot)), config);
      if (!("damage" in alone) && alone.mayBeFuzzy) return { ...alone, lacksCommit };
    }
    const endsEarly = lastZxid < (Number.isFinite(fuzzyUntil) ? fuzzyUntil : newestIn(tree).zxid);
    const hasExactData = digestMismatches > 0 || endsEarly ? false : undefined;
    return { ...backupOf({ tree, sessions }, lastZxid, hasExactData), lacksCommit };
  } finally {
    fs.rmSync(links, { recursive: true });
  }
}

export function filesIn(directory: string): string {
  const inner = path.join(directory, "version-2");
  return fs.existsSync(inner) ? inner : directory;
}

/** The zxid is at least that of every node, so that new writes come after all that the tree shows. */
function backupOf(image: Image, recorded: Zxid, hasExactData: boolean | undefined): Backup {
  const newest = newestIn(image.tree);
  const zxid = Math.max(recorded, newest.zxid) as Zxid;
  image.tree.lastProcessedZxid = zxid;
  const closed = pathsWithoutAcl(image.tree);
  const isExact = closed.length === 0 && hasExactData;
  return {
    image,
    zxid,
    newestData: newest.time > 0 ? newest.time : undefined,
    isExact,
    mayBeFuzzy: isExact === false,
    closed,
  };
}

function newestIn(tree: DataTree): { zxid: number; time: Millis } {
  const newest = { zxid: 0, time: 0 };
  const cursor = new PreorderCursor(tree);
  for (let node = cursor.next(); node !== NO_NODE; node = cursor.next()) {
    newest.zxid = Math.max(newest.zxid, tree.mzxid(node), tree.pzxid(node));
    newest.time = Math.max(newest.time, tree.mtime(node));
  }
  cursor.close();
  return newest;
}
