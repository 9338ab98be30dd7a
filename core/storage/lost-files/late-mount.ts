/**
 * Decides whether a member may be restarted after a disk was mounted under it. The mount hides the files that the member
 * has used so far. If those hold an epoch or a txn that it has acknowledged, a restart would vote without it.
 */
import type { FileName, Inspection } from "../../actor.ts";
import { logsIn, SNAPSHOT_DIRECTORY, snapshotsIn } from "../disk/files.ts";
import { directoryOf } from "../disk/kept-files.ts";
import { EPOCH_FILES } from "../member/epochs.ts";
import { entriesFor } from "./assessment.ts";

/** A member that has not served since its start. */
export interface WaitingMember {
  /** No leader has given it an epoch, and its tree has no txn and no node of a client. */
  readonly isEmpty: boolean;
  /** Its logs whose txns are all in its snapshot. */
  readonly superseded: readonly FileName[];
}

/** A mount that hides nothing of value. `logs`: it has brought logs to a member without any. */
export type HarmlessMount = "logs" | "other";

/** Undefined if no disk has appeared, or if the member must keep running. Its `lost` files are only in its memory. */
export function harmlessMount(
  { files, directories }: Inspection,
  member: WaitingMember,
  lost: ReadonlySet<FileName>,
): HarmlessMount | undefined {
  const hidden = directories.filter(({ state }) => state !== "removed").map(({ directory }) => directory);
  if (hidden.length === 0) return undefined;
  const own = files.filter(({ state }) => state !== "unknown");
  const changed = own.filter(({ file, state }) => state !== "intact" || hidden.includes(directoryOf(file)));
  const gone = [...lost, ...changed.map(({ file }) => file)];
  const entries = entriesFor(gone.map((file) => ({ file })));
  const snapshots = snapshotsIn(entries);
  const lacksDataDir =
    hidden.includes(SNAPSHOT_DIRECTORY) || snapshots.length > 0 || gone.some((file) => EPOCH_FILES.includes(file));
  if (lacksDataDir && (!member.isEmpty || snapshots.some(({ zxid }) => zxid > 0))) return undefined;
  const isOfValue = ({ file }: { readonly file: FileName }): boolean => !member.superseded.includes(file);
  if (logsIn(entries).some(isOfValue)) return undefined;
  const hasNewLogs = logsIn(entriesFor(files.filter(({ state }) => state === "unknown"))).length > 0;
  return hasNewLogs && !logsIn(entriesFor(own)).some(isOfValue) ? "logs" : "other";
}
