/** Chooses the missed nodes that can explain a violation, and words them for "Causes". */
import { formatZxid } from "../../sim/base/names.ts";
import { seconds } from "../../sim/base/text.ts";
import { printable } from "../../sim/timeline/node-values.ts";
import type { Operations } from "../../sim/timeline/operations.ts";
import type { Call } from "../../sim/workload/history.ts";
import { pathsOf } from "../../sim/workload/history.ts";
import { formatWatch } from "../../sim/workload/watches.ts";
import type { MissedWatch } from "../../viewer/record/causes.ts";
import { TEST } from "../process/simulated-process.ts";
import type { PathSet } from "../state/tree-reads.ts";
import type { MissedNode } from "./missed-nodes.ts";

const WATCHES_MAX = 2;

export interface Clues {
  /** The processes that the violation names, or whose step broke the condition. */
  readonly suspects: readonly string[];
  /** What the condition read. */
  readonly reads: PathSet;
  readonly calls: readonly Call[];
  readonly operations: Operations;
}

/** `missed` are in order of time. A watch is listed once, with its last missed node. */
export function missedWatchesAmong(missed: readonly MissedNode[], clues: Clues): MissedWatch[] {
  const latest = relevantAmong(missed, clues).toReversed();
  // A process that renews its watch reads the state again, which is enough for most programs.
  const ranked = [...latest.filter(({ end }) => end === "restored"), ...latest.filter(({ end }) => end === "renewed")];
  const byWatch = new Map<string, MissedNode>();
  for (const node of ranked) {
    const key = `${node.request.client} ${formatWatch(node.watch)}`;
    if (!byWatch.has(key)) byWatch.set(key, node);
  }
  return [...byWatch.values()].slice(0, WATCHES_MAX).map(describe);
}

function relevantAmong(missed: readonly MissedNode[], { suspects, reads, calls, operations }: Clues): MissedNode[] {
  const creatorOf = ({ created }: MissedNode): Call | undefined => operations.ofZxid(created.zxid)?.call;
  const foreign = missed.filter((node) => creatorOf(node)?.client !== node.request.client);
  if (suspects.length > 0) return foreign.filter(({ request }) => suspects.includes(request.client));
  const touching = calls.filter((call) => pathsOf(call).some((path) => reads.covers(path)));
  const users = new Set(touching.map(({ client }) => client));
  const ofUsers = foreign.filter(({ request, created }) => users.has(request.client) || reads.covers(created.path));
  if (ofUsers.length > 0) return ofUsers;
  // A process that missed its cue may never have touched the nodes that it should write.
  if ([...users].every((name) => name === TEST)) return foreign;
  return foreign.filter((node) => users.has(creatorOf(node)?.client ?? ""));
}

function describe({ watch, request, created, deleted, end, endsAt }: MissedNode): MissedWatch {
  const zxids = [formatZxid(created.zxid), formatZxid(deleted.zxid)];
  const lifetime = `is created (${zxids[0]}) and at ${seconds(deleted.at)} deleted (${zxids[1]})`;
  const gap = `its ${formatWatch(watch)} is ${end === "restored" ? "restored" : "set again"} only at ${seconds(endsAt)}`;
  return { request, zxids, at: created.at, label: printable(`misses ${created.path}, which ${lifetime}: ${gap}`) };
}
