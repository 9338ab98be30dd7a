/** `vivarium data kept`: lists the files that recoveries have kept, with what each set holds. It only reads. */
import path from "node:path";
import { Reader } from "../../core/jute/reader.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readTxnEntry } from "../../core/protocol/txns.ts";
import { logsIn, snapshotsIn } from "../../core/storage/disk/files.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import type { Kept } from "../../net/data/kept.ts";
import { findKept } from "../../net/data/kept.ts";
import { unlessPurged } from "../../net/data/live-files.ts";
import { originalName, readLog, readSnapshot } from "../../net/data/read-files.ts";
import type { DataRecord } from "./records.ts";
import { hex, recordLine, say } from "./records.ts";

export const NO_WRITES: ReadonlySet<number> = new Set([OpCode.createSession, OpCode.closeSession, OpCode.error]);

export async function listKept(config: ServeConfig, json: boolean): Promise<boolean> {
  const sets = await findKept(config.dataDir, config.dataLogDir);
  const records = sets.flatMap((kept) => unlessPurged(() => recordOf(kept, config)) ?? []);
  if (json) await say(JSON.stringify({ kept: records }));
  else if (records.length === 0) await say("No files are kept.");
  else for (const record of records) await say(recordLine(record));
  return true;
}

function recordOf({ name, isPermanent, files, bytes }: Kept, config: ServeConfig): DataRecord {
  return {
    type: /^[a-z-]*[a-z]/.exec(name)![0],
    name,
    bytes,
    purged: isPermanent ? "never" : "beyond-limit",
    ...newestSnapshot(files, config),
    ...transactions(files, config),
    in: [...new Set(files.map((file) => path.dirname(file)))],
  };
}

/** The newest one that can be read. */
function newestSnapshot(files: readonly string[], { server }: ServeConfig): object {
  for (const { file, zxid } of withZxids(files, snapshotsIn).toReversed()) {
    const read = readSnapshot(file, server);
    if (!("damage" in read)) return { snapshot: hex(zxid), nodes: read.tree.nodeCount };
  }
  return {};
}

function transactions(files: readonly string[], { server }: ServeConfig): object {
  const found: { transactions: number; writes: number; first?: string; last?: string; lastTime?: string } = {
    transactions: 0,
    writes: 0,
  };
  for (const { file } of withZxids(files, logsIn)) {
    for (const part of readLog(file, server)) {
      const header = "damage" in part ? undefined : readTxnEntry(new Reader(part.payload))?.header;
      if (header === undefined) continue;
      found.transactions++;
      if (!NO_WRITES.has(header.type)) found.writes++;
      found.first ??= hex(header.zxid);
      found.last = hex(header.zxid);
      found.lastTime = new Date(header.time).toJSON();
    }
  }
  return found;
}

/** The files of one kind, oldest first. */
function withZxids(
  files: readonly string[],
  kindIn: typeof logsIn,
): { readonly file: string; readonly zxid: number }[] {
  // The end of a log that a power loss tore is named after its offset, and an abandoned restore is a snapshot.
  const nameOf = (file: string): string =>
    originalName(file)
      .replace(/-from-\d+$/, "")
      .replace("abandoned-restore.", "snapshot.");
  return files
    .flatMap((file) => kindIn([{ name: nameOf(file), size: 0 }]).map(({ zxid }) => ({ file, zxid })))
    .sort((a, b) => a.zxid - b.zxid);
}
