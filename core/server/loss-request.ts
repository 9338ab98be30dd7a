/**
 * `vivarium data accept-loss` lets an ensemble continue after a quorum has lost data. It reaches a running server
 * through a file in dataDir, so it needs no port and no extra permission. The file holds the time of the request, so
 * that a leftover file cannot accept a later loss.
 */
import type { FileName, Millis } from "../actor.ts";
import type { DiskIo, DiskJob } from "../storage/disk-runner.ts";
import { DATA_ROOT } from "../storage/listing.ts";
import { readSmallFile, smallFileText } from "../storage/small-file.ts";

export const ACCEPT_LOSS_REQUEST: FileName = "data/accept-loss" as FileName;

/** How long a request stays valid on disk, and as long again in the member that took it. */
export const LOSS_REQUEST_LIFETIME: Millis = 60_000;

/** Removes the file. True if it was a valid request. */
export function* takeLossRequest(io: DiskIo): DiskJob<boolean> {
  const text = smallFileText(yield* io.outcome(readSmallFile(io.cx, ACCEPT_LOSS_REQUEST)));
  if (typeof text !== "string") return false;
  yield* io.must(io.cx.remove(ACCEPT_LOSS_REQUEST));
  yield* io.must(io.cx.syncDirectory(DATA_ROOT));
  if (Math.abs(io.cx.wall - Number(text)) <= LOSS_REQUEST_LIFETIME) return true;
  io.cx.facts.log("warn", "ignoring an old request to accept a loss of data", {});
  return false;
}
