/**
 * Predicts the result of a server's startup, or of a salvage (a repair that cuts off the damaged part of the log), by
 * running the real code on a disk layer that discards writes.
 */
import fs from "node:fs";
import type { Facts, FileName } from "../../core/actor.ts";
import { NO_FACTS } from "../../core/actor.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { counterOf, epochOf } from "../../core/base/zxid.ts";
import type { ServerConfig } from "../../core/config.ts";
import { FUZZY_END_UNKNOWN } from "../../core/storage/log/log-replay.ts";
import { NO_DATABASE } from "../../core/storage/disk/damage.ts";
import type { DiskIo, DiskJob } from "../../core/storage/disk/disk-runner.ts";
import { DiskRunner, StorageError } from "../../core/storage/disk/disk-runner.ts";
import { Epochs } from "../../core/storage/member/epochs.ts";
import { SNAPSHOT_DIRECTORY } from "../../core/storage/disk/files.ts";
import { resolveLeftoverRestore } from "../../core/storage/startup/leftover-restore.ts";
import type { HistoryFiles } from "../../core/storage/disk/listing.ts";
import { listHistory } from "../../core/storage/disk/listing.ts";
import { losslessConfig } from "../../core/storage/startup/lossless.ts";
import type { Recovered } from "../../core/storage/startup/recovery.ts";
import { recover } from "../../core/storage/startup/recovery.ts";
import type { Salvaged } from "../../core/storage/startup/salvage.ts";
import { salvage } from "../../core/storage/startup/salvage.ts";
import { hasChangeAfter } from "../../core/tree/data-age.ts";
import type { DataConfig } from "./config.ts";
import { confirmed } from "./live-files.ts";
import type { Changes } from "./pretended-files.ts";
import { noChanges } from "./pretended-files.ts";
import { pathOf, runJobReadOnly, startConfig } from "./read-only-host.ts";

/** The predicted result of a start. */
export interface Outlook {
  readonly zxid: Zxid;
  readonly nodes: number;
  readonly warnings: readonly string[];
  /** The snapshot that a start would load, if its name is not that of its contents. */
  readonly misnamed?: FileName;
}

export interface SalvagePlan extends Omit<Salvaged, "recovered"> {
  /** Undefined: no part of the history is usable, and the plan sets all of it aside. */
  readonly after: Outlook | undefined;
  /** The gaps that the history would still have. */
  readonly gaps: NonNullable<Recovered["gaps"]>;
}

export function historyOf(config: DataConfig): HistoryFiles {
  const files = runJobReadOnly(config, listHistory);
  if (files instanceof StorageError) throw files;
  return files;
}

/** Only members of an ensemble have epoch files. */
export function hasEpochs(config: DataConfig): boolean {
  return fs.existsSync(pathOf(config, `${SNAPSHOT_DIRECTORY}/acceptedEpoch`));
}

/** The recovery that a server runs at startup, without the purge. */
export function recoveryOf(io: DiskIo, config: DataConfig): DiskJob<Recovered> {
  return recover(io, { ...startConfig(config), purgeInterval: 0 });
}

export interface Prediction {
  readonly start: Outlook | StorageError;
  /** The start succeeds, but only by giving up writes that may have been acknowledged. This is where, and why. */
  readonly loss: string | undefined;
  /** The files that the start would remove and truncate without such a loss. */
  readonly harmless: Changes;
}

export function predictStart(config: DataConfig): Prediction {
  return confirmed(
    () => predictOnce(config),
    ({ start, loss }) => (start instanceof StorageError ? start.message : loss),
  );
}

function predictOnce(config: DataConfig): Prediction {
  const server = startConfig(config);
  const lossless = runJobReadOnly(config, (io) => losslessConfig(io, server));
  if (lossless instanceof StorageError) throw lossless;
  const harmless = noChanges();
  const strict = tryStart(config, lossless, harmless);
  const start = lossless === server ? strict : tryStart(config, server);
  const isLoss = strict instanceof StorageError && !(start instanceof StorageError);
  return { start, loss: isLoss ? strict.message : undefined, harmless };
}

/** Dry-runs a startup. `changes` receives the files that it would remove and truncate. */
export function tryStart(
  config: DataConfig,
  server: ServerConfig = startConfig(config),
  changes: Changes = noChanges(),
): Outlook | StorageError {
  const warnings: string[] = [];
  const { ensemble, description } = server;
  function* job(io: DiskIo): DiskJob<Recovered> {
    yield* resolveLeftoverRestore(io, server);
    const recovery = recover(io, { ...server, purgeInterval: 0 });
    return yield* ensemble === undefined ? recovery : new Epochs(new DiskRunner(), description).load(io, recovery);
  }
  const result = runJobReadOnly(config, job, { facts: collecting(warnings), changes });
  if (result instanceof StorageError) return result;
  if (result.lastZxid < 0 && ensemble === undefined) return new StorageError(NO_DATABASE);
  return outlookOf(result, warnings);
}

export function planSalvage(config: DataConfig): SalvagePlan {
  const warnings: string[] = [];
  const recovery = (io: DiskIo): DiskJob<Recovered> => {
    warnings.length = 0;
    return recoveryOf(io, config);
  };
  const result = runJobReadOnly(config, (io) => salvage(io, () => recovery(io), 0), { facts: collecting(warnings) });
  if (result instanceof StorageError) throw result;
  const { removed, lengths, recovered } = result;
  return { removed, lengths, after: recovered && outlookOf(recovered, warnings), gaps: recovered?.gaps ?? [] };
}

/**
 * A server takes a snapshot's zxid from its name. The contents may be a little later, but the history then neither ends
 * at zxid 0, where it counts as empty, nor in an earlier epoch, whose zxids the server would use again.
 */
function outlookOf(
  { lastZxid, tree, snapshot, fuzzyUntil = lastZxid }: Recovered,
  warnings: readonly string[],
): Outlook {
  const isAhead = fuzzyUntil !== FUZZY_END_UNKNOWN && fuzzyUntil > lastZxid;
  // A leader's snapshot from before the first txn of its epoch records the start of that epoch, and has no later write.
  const hasLaterWrites = isAhead && (counterOf(fuzzyUntil) > 0 || hasChangeAfter(tree, lastZxid));
  const isMisnamed = hasLaterWrites && (lastZxid === 0 || epochOf(fuzzyUntil) > epochOf(lastZxid));
  return { zxid: lastZxid, nodes: tree.nodeCount, warnings, ...(isMisnamed && snapshot && { misnamed: snapshot }) };
}

function collecting(warnings: string[]): Facts {
  return {
    ...NO_FACTS,
    log: (level, message) => void ((level === "warn" || level === "error") && warnings.push(message)),
  };
}
