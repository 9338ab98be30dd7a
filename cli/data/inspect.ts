/** `vivarium data verify` and `print`. Both only read, and return whether everything is intact. */
import fs from "node:fs";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import { CHECK_MOUNTS, startFailure } from "../../core/storage/disk/damage.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import type { LogFile } from "../../core/storage/disk/files.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { mountProblems } from "../../net/config/missing-mounts.ts";
import { checkSeedFinished } from "../../net/directories/data-directory.ts";
import { unlessPurged } from "../../net/data/live-files.ts";
import { kindOfFile, readLog, readSnapshot } from "../../net/data/read-files.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import type { Outlook } from "../../net/data/dry-runs.ts";
import { historyOf, predictStart } from "../../net/data/dry-runs.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import type { DataRecord } from "./records.ts";
import { hex, recordLine, outliveOutput, say, snapshotRecords, txnRecord } from "./records.ts";

/** Without a zoo.cfg the server's jute.maxbuffer is unknown, and a large record must not count as damage. */
export const RECORD_BYTES_MAX: number = 256 * 1024 * 1024;

export const NO_FILES: string = `There is no snapshot and no log. If this server had data, first ${CHECK_MOUNTS}.`;

export async function verify(config: ServeConfig, json: boolean): Promise<boolean> {
  outliveOutput();
  const verdict = verdictOn(config);
  const { ok, files, recovery } = verdict;
  for (const problem of mountProblems(config))
    await say(`Warning: a server would not start. ${problem}`, process.stderr);
  if (json) await say(JSON.stringify(verdict));
  else {
    for (const file of files) await say(`${file["damage"] === undefined ? "ok     " : "DAMAGED"} ${recordLine(file)}`);
    if ("error" in recovery) await say(`Recovery fails: ${recovery.error}`);
    else {
      if (files.length === 0) await say(NO_FILES);
      const served = `${recovery.nodes} nodes at zxid ${recovery.zxid}`;
      if (recovery.loss !== undefined) await say(`DAMAGED history: ${recovery.loss}`);
      for (const warning of recovery.warnings) await say(`A start would log: ${warning}`);
      await say(
        recovery.loss === undefined
          ? `Recovery succeeds: ${served}`
          : `Recovery loses data: a start would serve ${served}, and drop later writes that may have been acknowledged`,
      );
    }
  }
  return ok;
}

export interface Verdict {
  readonly ok: boolean;
  readonly files: readonly DataRecord[];
  readonly recovery: { error: string } | (Omit<Outlook, "zxid"> & { zxid: string; loss?: string });
}

export function verdictOn(config: ServeConfig): Verdict {
  checkSeedFinished(config);
  const earlierSizes = new Map(historyOf(config).snapshots.map(({ file, size }) => [file, size]));
  const { start, loss, harmless } = predictStart(config);
  const { snapshots, logs } = historyOf(config);
  const served = loss === undefined || start instanceof StorageError ? Infinity : start.zxid;
  // What a start discards without loss is not damage: a tail that was never synced, or leftovers of an interrupted
  // TRUNC or SNAP.
  const files: DataRecord[] = [
    ...snapshots.toReversed().flatMap(({ file }) => {
      const found = unlessPurged(() => verifySnapshot(pathOf(config, file), config, earlierSizes.get(file)));
      if (found === undefined) return [];
      const { damage, ...record } = found;
      return { ...record, [harmless.removed.has(file) ? "discarded" : "damage"]: damage };
    }),
    ...logs.flatMap(({ file }, i) => {
      const kept = harmless.removed.has(file) ? 0 : (harmless.lengths.get(file) ?? Infinity);
      return unlessPurged(() => verifyLog(pathOf(config, file), config, { kept, served }, logs[i + 1])) ?? [];
    }),
  ];
  const recovery = { ...predictionOf(start, config), ...(loss !== undefined && { loss }) };
  const ok = !("error" in recovery) && loss === undefined && files.every((file) => file["damage"] === undefined);
  return { ok, files, recovery };
}

function predictionOf(dryRun: Outlook | StorageError, config: ServeConfig): Verdict["recovery"] {
  if (dryRun instanceof StorageError) return { error: startFailure(dryRun) };
  if (dryRun.misnamed === undefined) return { ...dryRun, zxid: hex(dryRun.zxid) };
  return {
    error:
      `${pathOf(config, dryRun.misnamed)} holds later writes than its name and the logs account for. If it is a backup ` +
      'that was named by hand, put it in place with "vivarium backup seed". Otherwise its logs are missing',
  };
}

/** Undefined for a snapshot that is still being written. Apache's server does that under the final name. */
function verifySnapshot(
  file: string,
  { server }: ServeConfig,
  earlierSize: number | undefined,
): DataRecord | undefined {
  const read = readSnapshot(file, server);
  if ("damage" in read && fs.statSync(file).size !== earlierSize) return undefined;
  return {
    type: "snapshot",
    file,
    ...("damage" in read ? read : { nodes: read.tree.nodeCount, sessions: read.reader.sessions.size }),
  };
}

/** A start discards the bytes from `kept` on without loss. It drops the txns after `served`, which may be a loss. */
function verifyLog(
  file: string,
  { server }: ServeConfig,
  { kept, served }: { readonly kept: number; readonly served: number },
  next: LogFile | undefined,
): DataRecord {
  const found: { transactions: number; first?: string; last?: string; dropped?: number; damage?: string } = {
    transactions: 0,
  };
  for (const entry of readLog(file, server, next)) {
    if ("damage" in entry && (entry.offset >= kept || entry.isContinued))
      return { type: "log", file, ...found, discarded: entry.damage };
    if ("damage" in entry) found.damage = entry.damage;
    else {
      const zxid = zxidIn(entry.payload, 0);
      found.transactions++;
      found.first ??= hex(zxid);
      found.last = hex(zxid);
      if (zxid <= served) continue;
      found.dropped = (found.dropped ?? 0) + 1;
      found.damage ??= `a start would drop its transactions from ${hex(zxid)} on`;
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
