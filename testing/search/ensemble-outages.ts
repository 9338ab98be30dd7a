/**
 * Plans the outages in which no process reaches any server. A long one uses up retries and deadlines, however the code
 * counts them. A restart of all servers at a lost reply lets a new session meet the unfinished work of its predecessor,
 * which the servers keep for another timeout.
 */
import { crashAt, partitionAt } from "../../sim/faults/records.ts";
import { restartLength } from "../faults/faults.ts";
import type { ProcessPoint } from "../faults/run-search.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { TEST } from "../process/simulated-process.ts";
import type { Millis } from "../../core/actor.ts";

type Schedule = ScheduledFault[];

export interface Limits {
  /** The kinds of fault that the test allows. */
  readonly kinds: readonly unknown[];
  /** The default fault period, or the one that the test has set. */
  readonly period: Millis;
  readonly isPeriodSet: boolean;
}

/** The most promising first. `passed`: the points of a run without faults. */
export function planEnsembleOutages(passed: readonly ProcessPoint[], limits: Limits): Schedule[] {
  const { kinds } = limits;
  const points = passed.filter(({ process }) => process !== TEST);
  const long = kinds.includes("partition") || kinds.includes("crash") ? longOutages(points, limits) : [];
  const restarts = kinds.includes("crash") && kinds.includes("cut") ? restartsAtWrites(points) : [];
  return [...long.flatMap((one, i) => [one, ...restarts.slice(i, i + 1)]), ...restarts.slice(long.length)];
}

/** After the last work has begun, before the first connection, in the middle, and in place of the last write. */
function longOutages(points: readonly ProcessPoint[], { kinds, period, isPeriodSet }: Limits): Schedule[] {
  const session = points.reduce((longest, point) => Math.max(longest, point.session), 0);
  const processes = [...new Set(points.map(({ process }) => process))];
  // A client gives up its session only after more than the timeout, and then has a minute to use up its retries.
  const lasts = 62_000 + 2 * session;
  const latest = isPeriodSet ? period - lasts : Infinity;
  const calls = points.filter(({ type, at }) => (type === "request" || type === "idle") && at < latest);
  const requests = calls.filter(({ type }) => type === "request");
  const start = points.some(({ type }) => type === "connected") ? { at: 0 } : undefined;
  const outageAt = (when: ScheduledFault["when"]): ScheduledFault =>
    kinds.includes("partition")
      ? partitionAt(when, processes, ["servers"], { lasts })
      : crashAt(when, "servers", { down: lasts });
  const outages = [...new Set([calls.at(-1)?.when, start, requests[requests.length >> 1]?.when])]
    .filter((when) => when !== undefined)
    .map((when) => [outageAt(when)]);
  // A request that has been sent still arrives, so only a cut keeps a write from the servers.
  const writes = requests.filter(({ call, faults }) => call?.isWrite === true && faults.includes("lost-request"));
  const write = writes.findLast(({ call }) => call?.isLasting) ?? writes.at(-1);
  return write === undefined ? outages : [...outages, [...write.scheduleOf("lost-request"), outageAt(write.when)]];
}

/** At the first and then the last write of each kind. Ephemeral nodes come first, because they end with the old session. */
function restartsAtWrites(points: readonly ProcessPoint[]): Schedule[] {
  const writes = points.filter(({ type }) => type === "written");
  const lastOfKinds = (list: ProcessPoint[]): ProcessPoint[] => [
    ...new Map(list.map((one) => [one.kind, one])).values(),
  ];
  const rankOf = ({ call }: ProcessPoint): number => (call!.isEphemeral ? 0 : call!.isMulti ? 1 : 2);
  const rounds = [lastOfKinds(writes.toReversed()), lastOfKinds(writes)];
  return [...new Set(rounds.flatMap((round) => round.sort((a, b) => rankOf(a) - rankOf(b))))].map((point) => [
    ...point.scheduleOf("lost-reply"),
    crashAt(point.when, "servers", { down: restartLength(point.session) }),
  ]);
}
