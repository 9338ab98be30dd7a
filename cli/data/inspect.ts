/** `vivarium data verify` and `print`. Both only read, and return whether everything is intact. */
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { startFailure } from "../../core/storage/damage.ts";
import { StorageError } from "../../core/storage/disk-runner.ts";
import type { LogFile } from "../../core/storage/files.ts";
import { zxidIn } from "../../core/storage/txn-log-reader.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { kindOfFile, readLog, readSnapshot } from "../../net/data/read-files.ts";
import { noChanges, pathOf } from "../../net/data/read-only-host.ts";
import type { Outlook } from "../../net/data/dry-runs.ts";
import { historyOf, tryStart } from "../../net/data/dry-runs.ts";
import { ExitCode, StartError } from "../../net/start-error.ts";
import type { DataRecord } from "./records.ts";
import { hex, recordLine, outliveOutput, say, snapshotRecords, txnRecord } from "./records.ts";

/** Without a zoo.cfg the server's jute.maxbuffer is unknown, and a large record must not count as damage. */
export const RECORD_BYTES_MAX: number = 256 * 1024 * 1024;

export async function verify(config: ServeConfig, json: boolean): Promise<boolean> {
  outliveOutput();
  const { snapshots, logs } = historyOf(config);
  const changes = noChanges();
  const dryRun = tryStart(config, changes);
  // Data that a server would discard at startup is not damage: a torn tail, or leftovers of an interrupted TRUNC or
  // SNAP.
  const files: DataRecord[] = [
    ...snapshots.toReversed().map(({ file }) => {
      const { damage, ...record } = verifySnapshot(pathOf(config, file), config);
      return { ...record, [changes.removed.has(file) ? "discarded" : "damage"]: damage };
    }),
    ...logs.map(({ file }, i) => {
      const kept = changes.removed.has(file) ? 0 : (changes.lengths.get(file) ?? Infinity);
      return verifyLog(pathOf(config, file), config, kept, logs[i + 1]);
    }),
  ];
  const recovery = predictionOf(dryRun, config);
  const ok = !("error" in recovery) && files.every((file) => file["damage"] === undefined);
  if (json) await say(JSON.stringify({ ok, files, recovery }));
  else {
    for (const file of files) await say(`${file["damage"] === undefined ? "ok     " : "DAMAGED"} ${recordLine(file)}`);
    if ("error" in recovery) await say(`Recovery fails: ${recovery.error}`);
    else {
      for (const warning of recovery.warnings) await say(`A start would log: ${warning}`);
      await say(`Recovery succeeds: ${recovery.nodes} nodes at zxid ${recovery.zxid}`);
    }
  }
  return ok;
}

function predictionOf(
  dryRun: Outlook | StorageError,
  config: ServeConfig,
): { error: string } | (Omit<Outlook, "zxid"> & { zxid: string }) {
  if (dryRun instanceof StorageError) return { error: startFailure(dryRun) };
  if (dryRun.misnamed === undefined) return { ...dryRun, zxid: hex(dryRun.zxid) };
  return {
    error:
      `${pathOf(config, dryRun.misnamed)} holds later writes than its name and the logs account for. If it is a backup ` +
      'that was named by hand, put it in place with "vivarium backup seed". Otherwise its logs are missing',
  };
}

function verifySnapshot(file: string, { server }: ServeConfig): DataRecord {
  const read = readSnapshot(file, server);
  return {
    type: "snapshot",
    file,
    ...("damage" in read ? read : { nodes: read.tree.nodeCount, sessions: read.reader.sessions.size }),
  };
}

/** `kept` is how many bytes of the log a server would keep at startup. */
function verifyLog(file: string, { server }: ServeConfig, kept: number, next: LogFile | undefined): DataRecord {
  const found: { transactions: number; first?: string; last?: string; damage?: string } = { transactions: 0 };
  for (const entry of readLog(file, server, next)) {
    if ("damage" in entry && (entry.offset >= kept || entry.isContinued))
      return { type: "log", file, ...found, discarded: entry.damage };
    if ("damage" in entry) found.damage = entry.damage;
    else {
      const zxid = hex(zxidIn(entry.payload, 0));
      found.transactions++;
      found.first ??= zxid;
      found.last = zxid;
    }
  }
  return { type: "log", file, ...found };
}

export async function print(file: string, options: { readonly json?: true; readonly data?: true }): Promise<boolean> {
  let ok = true;
  for (const record of recordsOf(file, options.data ?? false)) {
    ok &&= record.type !== "damage";
    await say(options.json ? JSON.stringify(record) : recordLine(record));
  }
  return ok;
}

function* recordsOf(file: string, withData: boolean): Generator<DataRecord> {
  const config = { ...DEFAULT_SERVER_CONFIG, juteMaxBuffer: RECORD_BYTES_MAX };
  const kind = kindOfFile(file);
  if (kind === undefined)
    throw new StartError(`${file} is neither a transaction log nor a snapshot`, ExitCode.invocation);
  for (const part of kind === "log" ? readLog(file, config) : [readSnapshot(file, config)]) {
    if ("damage" in part) yield { type: "damage", reason: part.damage };
    else if ("tree" in part) yield* snapshotRecords(part, withData);
    else yield txnRecord(part, withData);
  }
}
