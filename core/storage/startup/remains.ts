/** What can still be read of a damaged history. Without a lineage, only this shows which ensemble it is of. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import type { ServerConfig } from "../../config.ts";
import type { NodeOrigin } from "../../tree/data-age.ts";
import { oldestNode } from "../../tree/data-age.ts";
import type { DataTree } from "../../tree/data-tree.ts";
import type { DiskIo, DiskJob } from "../disk/disk-runner.ts";
import { attempt, StorageError } from "../disk/disk-runner.ts";
import type { LogFile } from "../disk/files.ts";
import type { HistoryFiles } from "../disk/listing.ts";
import { timeOfEntry } from "../rewrite/truncation.ts";
import { TxnLogReader } from "../log/txn-log-reader.ts";

export interface Remains {
  /** The history went at least this far. */
  readonly reached: Zxid;
  readonly oldestNode: NodeOrigin | undefined;
  /** When that node was made, or else the first txn that begins a log. */
  readonly since: Millis | undefined;
}

/** `tree`: what recovery read before it failed. Undefined if there is no file but the empty snapshot of a first start. */
export function* readRemains(
  io: DiskIo,
  config: ServerConfig,
  tree: DataTree | undefined,
  { logs, snapshots }: HistoryFiles,
): DiskJob<Remains | undefined> {
  const reached = Math.max(logs.at(-1)?.zxid ?? 0, snapshots[0]?.zxid ?? 0, tree?.lastProcessedZxid ?? 0) as Zxid;
  if (reached === 0) return undefined;
  const oldest = tree && oldestNode(tree);
  let since = oldest?.ctime;
  for (const log of logs) since ??= yield* firstTxnTime(io, config, log);
  return { reached, oldestNode: oldest, since: since && Math.max(0, since) };
}

function* firstTxnTime(io: DiskIo, config: ServerConfig, log: LogFile): DiskJob<Millis | undefined> {
  const reader = new TxnLogReader(log.zxid, config.juteMaxBuffer + config.juteMaxBufferExtra);
  let step = reader.next();
  for (; step === "more"; step = reader.next())
    if ((yield* attempt(reader.readMore(io, log.file))) instanceof StorageError) return undefined;
  return step === "entry" ? timeOfEntry(reader) : undefined;
}
