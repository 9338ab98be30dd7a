/**
 * The option `nearRegressions`: varies the faults of a saved run, because a partial fix passes only that exact run. A
 * variation keeps the seed, and repeats, moves or resizes a fault, or adds one in the recovery from it.
 */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../../sim/base/random.ts";
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { CLIENT_FAULTS, resized } from "../faults/faults.ts";
import type { SavedRun } from "../report/saved-run.ts";
import type { Outcome } from "../run/run.ts";
import type { RunPlan } from "../state/plan.ts";
import type { ProcessPoint, RunSearch } from "../faults/run-search.ts";
import { isDrawn } from "../run/schedule.ts";

type Schedule = readonly ScheduledFault[];

/** How often a variation is drawn again if it has been tried. */
const DRAWS_MAX = 20;
/** The points on either side of the first fault that count as near. */
const POINTS_MAX = 32;

export function* runsNear(
  { seed, drawn, learnedPeriod, faults }: SavedRun,
  test: Pick<RunPlan, "faults" | "servers">,
  count: number,
  prng: Prng,
): Generator<RunPlan, void, Outcome> {
  if (count === 0) return;
  if (drawn !== true) {
    // The test may count on exactly the faults that it wrote, so only the seed varies.
    const optional = faults.map((entry) => ({ ...entry, optional: true }));
    for (let nth = 0; nth < count; nth++) yield { seed: prng.below(2 ** 30), faults: optional };
    return;
  }
  const given = faults.map(({ when, fault }) => ({ when, fault }));
  const kinds = isDrawn(test.faults) ? (test.faults ?? CLIENT_FAULTS) : given.map(({ fault }) => fault.kind);
  const [before, after]: [ProcessPoint[], ProcessPoint[]] = [[], []];
  const choose: RunSearch["choose"] = (point, state) => {
    if (state !== "closed" && point.faults.length + point.delays.length > 0)
      (state === "fresh" ? before : after).push(point);
    return [];
  };
  yield { seed, learnedPeriod, faults: kinds, drawn, search: { draws: "nothing", given, choose } };
  before.reverse();

  const servers = Array.from({ length: test.servers ?? 3 }, (_, i) => `server${i + 1}`);
  const faultAmong = (points: readonly ProcessPoint[]): Schedule => {
    if (points.length === 0) return [];
    const point = points[prng.below(1 + prng.below(Math.min(points.length, POINTS_MAX)))]!;
    const name = pick(prng, [...point.faults, ...point.delays]);
    return point.scheduleOf(name, point.delays.includes(name) ? 1 + prng.below(point.session >> 1) : undefined);
  };
  const changeOne = (change: (one: ScheduledFault) => Schedule): Schedule => {
    const chosen = prng.below(Math.max(1, given.length));
    return given.flatMap((one, i) => (i === chosen ? change(one) : one));
  };
  const variations: readonly (() => Schedule)[] = [
    () => changeOne((one) => [one, ...[1, 2, 3].slice(0, 1 + prng.below(3)).flatMap((by) => moved(one, by, servers))]),
    () => [...given, ...faultAmong(after)],
    () => changeOne((one) => moved(one, pick(prng, [-2, -1, 1, 2, 3]), servers)),
    () => changeOne(({ when, fault }) => [{ when, fault: resized(fault, (25 + prng.below(176)) / 100) }]),
    () => [...changeOne(() => []), ...faultAmong(pick(prng, [before, after]))],
  ];
  const tried = new Set([JSON.stringify(given)]);
  for (let nth = 0; nth < count - 1; nth++) {
    let varied = variations[nth % variations.length]!();
    for (let draws = 0; draws < DRAWS_MAX && tried.has(JSON.stringify(varied)); draws++)
      varied = pick(prng, variations)();
    tried.add(JSON.stringify(varied));
    yield { seed, learnedPeriod, faults: varied, drawn };
  }
}

/** The fault at a later or earlier occurrence of its trigger, when its process may use another server. */
function moved({ when: from, fault }: ScheduledFault, by: number, servers: readonly string[]): Schedule {
  // A time only moves back, because a fault must not strike after the healing.
  const when =
    "at" in from ? { at: Math.max(0, from.at - 3 ** (by + 2)) } : { ...from, nth: Math.max(1, from.nth + by) };
  const isClientCut = fault.kind === "cut" && servers.includes(fault.to) && !servers.includes(fault.from);
  return isClientCut ? servers.map((to) => ({ when, fault: { ...fault, to } })) : [{ when, fault: { ...fault } }];
}
