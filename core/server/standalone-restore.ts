/** Restores a backup on a standalone server, once its clients are disconnected and its log is durable. */
import type { Context } from "../actor.ts";
import type { Zxid } from "../base/zxid.ts";
import { epochOf, packZxid, ZXID_ZERO } from "../base/zxid.ts";
import { EXIT_DATA_DIRECTORY } from "../exit-codes.ts";
import type { DiskIo, DiskJob, RunningJob } from "../storage/disk/disk-runner.ts";
import { attempt, StorageError } from "../storage/disk/disk-runner.ts";
import { raiseAcceptedEpoch } from "../storage/member/epochs.ts";
import type { Image } from "../storage/rewrite/restore-files.ts";
import { RestoreWriter } from "../storage/rewrite/restore-files.ts";
import type { RestoreOutcome } from "../zab/restore.ts";
import type { ServerParts } from "./server-parts.ts";

/** `image` is the backup, and `last` the server's last zxid. The backup gets a later epoch, so zxids only grow. */
export function restoreAlone(
  cx: Context,
  { config, disk }: ServerParts,
  image: Image,
  last: Zxid,
  done: (cx: Context, outcome: RestoreOutcome) => void,
): RunningJob {
  const epoch = Math.max(epochOf(last), epochOf(image.tree.lastProcessedZxid)) + 1;
  const zxid = packZxid(epoch, 1);
  // The backup may come from an ensemble.
  image.tree.fillConfig(new Uint8Array(0), ZXID_ZERO, 0);
  function* store(io: DiskIo): DiskJob<RestoreOutcome> {
    const error = yield* attempt(raiseAcceptedEpoch(io, epoch));
    if (error instanceof StorageError) return { kind: "failed", reason: error.message };
    const refusal = yield* new RestoreWriter(image, zxid, last, config).write(io);
    return refusal === undefined ? { kind: "restored", zxid } : { kind: "failed", reason: refusal.refused };
  }
  return disk.run(cx, store, (then, result) => {
    if (result instanceof StorageError) then.halt(EXIT_DATA_DIRECTORY, result.message);
    else done(then, result);
  });
}
