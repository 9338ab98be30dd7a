/** Which states a server's files cover, for the message that refuses another one. It replays them all, which is slow. */
import type { Millis } from "../../actor.ts";
import type { Zxid } from "../../base/zxid.ts";
import { counterOf } from "../../base/zxid.ts";
import { snapshotAfter } from "../disk/files.ts";
import type { PastFiles } from "./files.ts";
import { follows, loggedFrom } from "./files.ts";
import { PastTree } from "./replay.ts";

interface State {
  readonly zxid: Zxid;
  readonly time: Millis | undefined;
}

/** The files prove the tree at each txn from `first` to `last`. */
export interface Range {
  readonly first: State;
  last: State;
}

/** Oldest first. */
export function reachOf(files: PastFiles): Range[] {
  const ranges: Range[] = [];
  const extend = (past: PastTree): void => {
    const begin = (): Range => {
      const state = { zxid: past.zxid, time: past.time };
      return ranges[ranges.push({ first: state, last: state }) - 1]!;
    };
    const covered = (): number => ranges.at(-1)?.last.zxid ?? -1;
    let range = past.isExact && past.zxid > covered() ? begin() : undefined;
    for (const logged of loggedFrom(files, past.zxid + 1)) {
      if (logged.zxid <= past.zxid) continue;
      if (follows(files, past.zxid, logged) === "no") break;
      past.apply(logged);
      // A later snapshot takes over. Otherwise each snapshot would replay all later logs.
      if (!past.isExact && past.zxid > snapshotAfter(files.snapshots, Math.max(past.fuzzyEnd, covered()))) break;
      if (!past.isExact) range = undefined;
      else if (range !== undefined) range.last = { zxid: past.zxid, time: past.time };
      else if (past.zxid > covered()) range = begin();
    }
    const state = { zxid: past.provenAt!, time: undefined };
    if (past.provenAt !== undefined && past.provenAt > covered()) ranges.push({ first: state, last: state });
  };
  const [firstLog] = files.logs;
  if (firstLog !== undefined && counterOf(firstLog.zxid) === 1) extend(PastTree.empty(files));
  for (const snapshot of files.snapshots.toReversed()) {
    const past = snapshot.zxid > (ranges.at(-1)?.last.zxid ?? -Infinity) ? PastTree.of(files, snapshot) : undefined;
    if (past !== undefined) extend(past);
  }
  return ranges;
}
