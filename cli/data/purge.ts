/** `vivarium data purge` (Java: zkCleanup.sh, PurgeTxnLog). It takes no lock: the server may be running. */
import { StorageError } from "../../core/storage/disk/disk-runner.ts";
import { purge } from "../../core/storage/rewrite/purge.ts";
import type { ServeConfig } from "../../net/config/file.ts";
import { pathOf } from "../../net/data/read-only-host.ts";
import { runJobWriting } from "../../net/data/writing-host.ts";
import { outliveOutput, say } from "./records.ts";

export async function purgeFiles(config: ServeConfig, retain: number, keptSizeLimit: number): Promise<boolean> {
  outliveOutput();
  const { removed, failure } = runJobWriting(config, (io) => purge(io, retain, { keptSizeLimit }));
  for (const file of removed) await say(`Removed ${pathOf(config, file)}`);
  if (failure !== undefined) throw new StorageError(failure);
  if (removed.length === 0) await say("Nothing to remove.");
  return true;
}
