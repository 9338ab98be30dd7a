/** `vivarium data repair`: repairs a stopped server's files. Lists the lost writes, asks, and keeps the originals. */
import { DamageError, GapInMarksOnly } from "../../core/storage/disk/damage.ts";
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import { REPAIR_REQUESTED, UnfinishedRepair } from "../../core/storage/rewrite/repair-files.ts";
import { letVote, salvage } from "../../core/storage/startup/salvage.ts";
import { timeForAside } from "../../core/storage/rewrite/set-aside.ts";
import { writeSmallFile } from "../../core/storage/disk/small-file.ts";
import { zxidIn } from "../../core/storage/log/txn-log-reader.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { readLog } from "../../net/data/read-files.ts";
import { pathOf, startConfig } from "../../net/data/read-only-host.ts";
import type { SalvagePlan } from "../../net/data/dry-runs.ts";
import { historyOf, planSalvage, predictStart, recoveryOf } from "../../net/data/dry-runs.ts";
import { runJobWriting } from "../../net/data/writing-host.ts";
import { checkMounts } from "../../net/config/missing-mounts.ts";
import { hasNoDataFiles } from "../../net/directories/no-data.ts";
import { claimDirectory, releaseDirectory } from "../../net/system/directories.ts";
import { confirm } from "./confirm.ts";
import { NO_FILES } from "./inspect.ts";
import { hex, recordLine, outliveOutput, say, txnRecord } from "./records.ts";

export interface RepairOptions {
  readonly local?: true;
  readonly yes?: true;
}

const LOST_SHOWN_MAX = 10;

/** Returns whether the server can be started now. */
export async function repair(config: ServeConfig, hasPeers: boolean, options: RepairOptions): Promise<boolean> {
  outliveOutput();
  checkMounts(config);
  const locks: string[] = [];
  try {
    for (const directory of new Set([config.dataDir, config.dataLogDir]))
      locks.push(claimDirectory(directory, "the server must be stopped"));
    const { start: dryRun, loss } = predictStart(config);
    if (!(dryRun instanceof StorageError)) {
      if (hasNoDataFiles(config)) await say(NO_FILES);
      await say(`Nothing to repair: a start recovers ${dryRun.nodes} nodes at zxid ${hex(dryRun.zxid)}.`);
      if (loss !== undefined) await say(`That start drops later writes that may have been acknowledged: ${loss}.`);
      return true;
    }
    if (!(dryRun instanceof DamageError)) throw dryRun;
    await say(`Recovery fails: ${dryRun.message}.`);
    return await (hasPeers && !options.local
      ? repairFromLeader(config, dryRun, options)
      : repairLocally(config, dryRun, hasPeers, options));
  } finally {
    for (const lock of locks) releaseDirectory(lock);
  }
}

async function repairFromLeader(config: ServeConfig, damage: DamageError, options: RepairOptions): Promise<boolean> {
  await say(
    "This is a member of an ensemble. A leader can repair it. Nothing is lost if the other members have their data.",
  );
  await say('If too many members are damaged to elect a leader, see "vivarium data accept-loss --help".');
  if (!(damage instanceof UnfinishedRepair)) {
    if (!(await confirm("Have the next start ask a leader for a repair?", options))) return false;
    runJobWriting(config, (io) => writeSmallFile(io, REWRITE_NOTE, REPAIR_REQUESTED));
  }
  await say("Start the server. It keeps its damaged files, and does not vote until it is repaired.");
  return true;
}

async function repairLocally(
  config: ServeConfig,
  damage: DamageError,
  hasPeers: boolean,
  options: RepairOptions,
): Promise<boolean> {
  const plan = planSalvage(config);
  const { after, removed, lengths } = plan;
  if (after === undefined && !hasPeers) {
    await say("No part of the history is usable. Restore a backup. Nothing was changed.");
    return false;
  }
  await say("The repair would:");
  for (const [file, length] of lengths) await say(`  copy ${pathOf(config, file)}, and cut it at offset ${length}`);
  for (const file of removed) await say(`  set ${pathOf(config, file)} aside`);
  await say(
    `The server would start ${after ? `with ${after.nodes} nodes at zxid ${hex(after.zxid)}` : "with no data"}.`,
  );
  for (const warning of after?.warnings ?? []) await say(`It would log: ${warning}`);
  const keepsAllLogs = damage instanceof GapInMarksOnly;
  if (keepsAllLogs) await say("Every write in the logs would be kept.");
  await printGaps(plan);
  if (!keepsAllLogs) await printLostWrites(config, plan);
  if (hasPeers)
    await say(
      "It would vote without those writes. The ensemble keeps only those that its next leader has: a write that is " +
        "now only on a member that is down would be lost, also when that member returns.",
    );
  else if (!keepsAllLogs)
    await say("New writes will reuse their zxids, which matters if clients use zxids as fencing tokens.");
  if (!(await confirm(keepsAllLogs ? "Go on without the missing transactions?" : "Give these writes up?", options)))
    return false;
  const now = runJobWriting(config, timeForAside);
  runJobWriting(config, (io) => salvage(io, () => recoveryOf(io, config), now));
  if (hasPeers) runJobWriting(config, (io) => letVote(io, startConfig(config)));
  const kept = keepsAllLogs ? "" : ` Any snapshot or log that was given up is in set-aside.${now}, beside version-2.`;
  await say(`Repaired.${kept} Start the server.`);
  return true;
}

async function printGaps({ gaps }: SalvagePlan): Promise<void> {
  if (gaps.length === 0) return;
  const ranges = gaps.map(({ from, to }) => `${hex(from)} to ${hex(to)}`).join(", ");
  await say(`No log has the zxids ${ranges}, but the tree matches a digest that was recorded after them.`);
  await say(
    "If those zxids were used, these may be missing: the opening and closing of sessions, changes below /zookeeper " +
      "such as quotas, and writes that later ones have replaced. A missing session loses its ephemeral nodes.",
  );
}

async function printLostWrites(config: ServeConfig, { removed, lengths, after }: SalvagePlan): Promise<void> {
  const shown: string[] = [];
  let count = 0;
  for (const { file } of historyOf(config).logs) {
    if (!removed.has(file) && !lengths.has(file)) continue;
    for (const entry of readLog(pathOf(config, file), config.server)) {
      if ("damage" in entry || zxidIn(entry.payload, 0) <= (after?.zxid ?? 0)) continue;
      if (count++ < LOST_SHOWN_MAX) shown.push(recordLine(txnRecord(entry, false)));
    }
  }
  await say(`Every later write would be lost, even if it was acknowledged: what is unreadable, and ${count} readable.`);
  for (const line of shown) await say(`  ${line}`);
  if (count > shown.length) await say(`  and ${count - shown.length} more, which "vivarium data print" shows`);
}
