/**
 * The outcomes of a row, their order, and when ours is worse than Apache's.
 *
 * Two kinds of wait may be worse than Apache's outcome: a quorum that has lost its data waits, and a member stays
 * `apart` where Apache's is `apart` only until the next election. The campaign then runs the command that `vivarium
 * status` states for keeping the current data, whose outcome must be no worse than Apache's last one.
 *
 * Starting together is a race, so such a row fails only if it is worse than Apache's outcomes in all three start
 * orders.
 */
import type { Counts } from "../../interop/support/deployment.ts";

/** From best to worst. */
export const OUTCOMES = {
  all: "every member serves every acknowledged write",
  waits: "a member does not serve, and none serves fewer writes",
  apart: "a member does not serve, and the others serve fewer writes; the rest is in files",
  kept: "every member serves fewer writes; the rest is in files",
  exits: "Apache's member exits, and the others serve fewer writes; the rest is in files",
  destroyed: "an acknowledged write is neither served nor in a file",
  split: "members serve different trees",
} as const;
export type Outcome = keyof typeof OUTCOMES;

export interface Result {
  /** Once all members are started, and the procedure is finished. */
  readonly started: Outcome;
  /** After one more election. */
  readonly elected: Outcome;
  /** If one of our members still waits: the outcome of the command that it states, or what it fails to state. */
  readonly decided?: Outcome | "no reason" | "no command";
}

const rank = (outcome: string): number => Object.keys(OUTCOMES).indexOf(outcome);
export const worst = (a: Outcome, b: Outcome): Outcome => (rank(a) > rank(b) ? a : b);
export const isWait = (outcome: string): boolean => outcome === "waits" || outcome === "apart";

/** `trees` has undefined for a member that does not serve. `files` has the nodes in the files of all members. */
export function classify(
  acknowledged: Counts,
  trees: readonly (Counts | undefined)[],
  files: readonly Counts[],
): Outcome {
  const writes = Object.entries(acknowledged);
  const served = trees.filter((tree) => tree !== undefined);
  if (served.some((tree) => writes.some(([label]) => tree[label] !== served[0]![label]))) return "split";
  if (writes.some(([label, count]) => ![...served, ...files].some((each) => each[label] === count))) return "destroyed";
  const isComplete = served.every((tree) => writes.every(([label, count]) => tree[label] === count));
  if (served.length < trees.length) return isComplete ? "waits" : "apart";
  return isComplete ? "all" : "kept";
}

/** From best to worst. The two in the middle are the waits that may be longer than Apache's. */
const VERDICTS = ["ok", "ok: lost data", "ok: later epoch", "WORSE"] as const;
type Verdict = (typeof VERDICTS)[number];

function compare(ours: Result, apache: Result, hasQuorumLostData: boolean): Verdict {
  const { started, elected, decided = "no command" } = ours;
  if ([started, elected, decided].some((outcome) => rank(outcome) >= rank("exits"))) return "WORSE";
  const worse = (["started", "elected"] as const).filter((when) => rank(ours[when]) > rank(apache[when]));
  if (worse.length === 0) return "ok";
  const isResolved = decided in OUTCOMES && !isWait(decided) && rank(decided) <= rank(apache.elected);
  if (!isResolved) return "WORSE";
  if (hasQuorumLostData && worse.every((when) => ours[when] === "waits")) return "ok: lost data";
  // Apache's member waits too, but only until the next election.
  return apache.started === "apart" && worse.every((when) => ours[when] === "apart") ? "ok: later epoch" : "WORSE";
}

/** Ours is worse only if it is worse than each of the results that Apache can have in this row. */
export function verdictOf(ours: Result, apache: readonly Result[], hasQuorumLostData: boolean): Verdict {
  const verdicts = apache.map((each) => compare(ours, each, hasQuorumLostData));
  return VERDICTS.find((verdict) => verdicts.includes(verdict)) ?? "WORSE";
}
