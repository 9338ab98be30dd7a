/** What a member can write again, after another process has removed its files. */
import { LINEAGE_FILE } from "../../storage/disk/files.ts";
import type { WaitingMember } from "../../storage/lost-files/late-mount.ts";
import type { Memory, SmallFiles } from "../../storage/lost-files/rewrite.ts";
import { hasData } from "../../tree/data-age.ts";
import type { Database } from "../database.ts";
import type { JoinedMembers } from "../joined-members.ts";
import type { PeerParts } from "./parts.ts";
import type { Settling } from "./phase.ts";

/** For a member between two roles. */
export function memoryOf(
  parts: PeerParts,
  { tree, sessions, committedLog, isFuzzy, log }: Database,
  joined: JoinedMembers,
  settling: Settling,
): Memory {
  const unapplied = settling.unapplied.map(({ request, payload }) => ({ zxid: request.zxid, payload }));
  const history = { tree, sessions: sessions.committed(), applied: committedLog.max, isFuzzy, unapplied, log };
  return {
    history: parts.repair.isNeeded || settling.wasInstalling ? undefined : history,
    writeSmallFiles: smallFilesOf(parts, joined),
  };
}

export function smallFilesOf({ epochs, lineage, membership }: PeerParts, joined: JoinedMembers): SmallFiles {
  return function* (io, lost) {
    yield* epochs.rewrite(io, lost);
    if (lost.has(LINEAGE_FILE)) yield* lineage.write(io);
    for (const writer of [joined.file, membership.ownFile]) yield* writer.rewrite(io, lost);
  };
}

/** Undefined once the member has served. */
export function waitingMemberOf({ epochs, lineage, repair }: PeerParts, { tree }: Database): WaitingMember | undefined {
  if (lineage.hasServed) return undefined;
  return {
    isEmpty: epochs.current === 0 && tree.lastProcessedZxid <= 0 && !hasData(tree),
    superseded: (repair.isNeeded && repair.absentLogs?.superseded) || [],
  };
}

/** Whether a serving member has a reconfig, a restore or the write of an epoch in progress. Each may end its role. */
export function isAboutToChange({ epochs, membership, restore, view }: PeerParts): boolean {
  return view.pending || membership.isWriting || restore.isRequested || epochs.isWriting;
}
