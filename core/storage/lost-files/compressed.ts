/**
 * A job that compresses files by age also reaches those that a restart needs. Its results are no sign of a restore, so
 * the originals count as removed, and are written again.
 */
import type { FileName, InspectedFile } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { isCompressedLog, logsFrom, logsIn, snapshotsIn } from "../disk/files.ts";
import { entriesFor } from "./assessment.ts";

export class CompressedFiles {
  /** A compressed log that a start would try to read, and refuse. */
  blockingLog: FileName | undefined;
  /** The snapshots and logs of which the last inspection has found a compressed copy. */
  originals: ReadonlySet<FileName> = new Set();
  /** They have appeared as `NAME.gz` beside, or in place of, one of the server's snapshots. */
  #snapshots = new Set<FileName>();

  /** Takes the files of each inspection, and returns the others. `skipped` are the snapshots that do not load. */
  separate(files: readonly InspectedFile[], skipped: readonly FileName[]): InspectedFile[] {
    const copies = new Set(files.flatMap(({ file, state }) => (state === "unknown" ? [] : `${file}.gz`)));
    const unknown = files.flatMap(({ file, state }) => (state === "unknown" ? file : []));
    this.#snapshots = new Set(unknown.filter((file) => copies.has(file) || this.#snapshots.has(file)));

    const unloadable = new Set(skipped);
    const present = entriesFor(files.filter(({ file, state }) => state !== "removed" && !unloadable.has(file)));
    const read = logsFrom(logsIn(present), ((snapshotsIn(present)[0]?.zxid ?? -1) + 1) as Zxid);
    this.blockingLog = read.find(({ file }) => isCompressedLog(file))?.file;
    const logs = unknown.filter(isCompressedLog).map((file) => file.split(".", 2).join("."));
    this.originals = new Set([
      ...logs,
      ...Array.from(this.#snapshots, (file) => file.slice(0, -".gz".length)),
    ] as FileName[]);
    return files.filter(({ file }) => !isCompressedLog(file) && !this.#snapshots.has(file));
  }
}
