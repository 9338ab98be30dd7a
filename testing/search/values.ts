/**
 * Runs one seed with the test's values. After a failure, generated values are shrunk. A fault that waits for the nth
 * request then moves along, or the requests before it could never be removed.
 */
import type { ScheduledFault } from "../../sim/faults/table.ts";
import { hostsOf } from "../../sim/faults/table.ts";
import type { When } from "../../sim/faults/when.ts";
import { muted } from "../report/console-output.ts";
import { encodeValues } from "../report/saved-run.ts";
import { isSameFailure } from "../report/shrink.ts";
import type { Body, Outcome, RunObserver } from "../run/run.ts";
import type { RunPlan } from "../state/plan.ts";
import { runOnce } from "../run/run.ts";
import { isPrecondition } from "../base/errors.ts";
import type { Runner } from "../world/runner.ts";
import { remember } from "./unchanged.ts";
import type { World } from "../world/world.ts";
import type { RunWarnings } from "../warnings/collect.ts";

/** Which values a run gets, and how long they are shrunk if it fails. */
export interface Draw {
  readonly seed: number;
  /** The index of the example to take instead of generated values. */
  readonly example: number | undefined;
  /** Whether shrinking may go on after so many runs. */
  readonly mayShrink: (runs: number) => boolean;
}

export interface Found<Values> {
  readonly values: Values;
  readonly outcome: Outcome;
  /** `tried`: lines for the report, if the test has asked for them. */
  readonly shrinking?: { readonly runs: number; readonly isCutShort: boolean; readonly tried: readonly string[] };
}

/** Where the body's values come from. */
export interface ValueSource<Values> {
  /** The number of examples, which run before the generated values. */
  readonly examples: number;
  readonly warnings: RunWarnings;
  readonly around: RunPlan["around"];
  /** Runs one seed. After a failure, resolves with the smallest values that still fail. */
  search(draw: Draw, run: (values: Values) => Promise<Outcome>): Promise<Found<Values>>;
  /** For values that record their use, such as `fc.gen()`, an unused copy. Otherwise the values themselves. */
  copy(values: Values): Values;
  describe(values: Values): string;
}

/** A test's body, with its generated or given values. */
export interface Subject<Values> {
  readonly body: (world: World, values: Values) => unknown;
  readonly source: ValueSource<Values> | undefined;
  readonly given: Values | undefined;
  /** See {@link Draw.example}. */
  readonly example?: number | undefined;
}

/** Values are shrunk for at least so many runs, however slow the machine is. Saved runs before format 6 had no more. */
export const SHRINK_RUNS = 300;

interface Shrinking extends Pick<Draw, "mayShrink"> {
  /** Called with each run that shrinking makes. */
  readonly spend?: (outcome: Outcome) => Outcome;
}

/** What the processes did in a run without faults. */
interface Calls {
  readonly hosts: readonly string[];
  /** How often the trigger's event occurred. */
  count(when: When): number;
}

/** Each run gets the values as they were generated, even if the run before has consumed them. */
export function bodyWith<Values>({ body, source }: Subject<Values>, values: Values): Body {
  const isPlain = typeof values === "object" && encodeValues(values) !== undefined;
  return (world) => {
    if (isPlain) world.runner.onEnd = remember(values);
    return body(world, source === undefined ? values : source.copy(values));
  };
}

/** True if the seed alone does not determine the run's faults. */
function isPlaced({ search, faults, drawn }: RunPlan): boolean {
  if (search === undefined) return faults !== undefined && drawn === true;
  return search.draws !== "random" || search.span !== undefined;
}

/**
 * `observers` watch the runs up to the first failure. `version` is the format of a saved run whose shrinking is to be
 * repeated exactly. `foundWith`: the faults of the first failure, if the seed alone does not determine them.
 */
export async function runSeed<Values>(
  plan: RunPlan,
  subject: Subject<Values>,
  observers: () => readonly RunObserver[],
  { mayShrink, spend = (outcome) => outcome }: Shrinking,
  version: number = Infinity,
): Promise<Found<Values> & { readonly foundWith: readonly ScheduledFault[] | undefined }> {
  const movesFaults = version >= 4;
  const again: RunPlan = { ...plan, search: undefined, adapts: undefined };
  /** The smallest failure so far. */
  let best: { readonly values: Values; readonly outcome: Outcome; calls?: Calls } | undefined;
  /** Faults to reuse, because the search would choose others each time. */
  let fixed: readonly ScheduledFault[] | undefined;
  let foundWith: typeof fixed;

  // fast-check shrinks commands and `fc.gen()` by what one run did with them, so that run gets the values themselves.
  const original = (values: Values): Body => bodyWith({ ...subject, source: undefined }, values);
  const copied = version < 6 ? original : (values: Values): Body => bodyWith(subject, values);
  const runWith = (body: Body, faults: typeof fixed, ...more: RunObserver[]): Promise<Outcome> =>
    runOnce({ ...again, ...(faults && { faults, drawn: true }) }, body, muted(), ...more).then(spend);
  const callsOf = async (values: Values): Promise<Calls> => {
    const counter = new CallCounter();
    await runWith(copied(values), [], counter);
    return counter;
  };
  const runSmaller = async (values: Values, failed: NonNullable<typeof best>): Promise<Outcome> => {
    // A reused fault may name a process that smaller values do not start.
    const hasHosts = fixed?.some((one) => !("passes" in one.when)) === true && movesFaults;
    let calls = hasHosts ? await callsOf(values) : undefined;
    const outcome = await runWith(original(values), calls === undefined ? fixed : ofHosts(fixed!, calls));
    const { faults, drawn } = failed.outcome;
    if (outcome.violation !== undefined || !movesFaults || !drawn || !faults.some(({ when }) => nthOf(when) > 1))
      return outcome;
    calls ??= await callsOf(values);
    const moved = move(ofHosts(faults, calls), (failed.calls ??= await callsOf(failed.values)), calls);
    if (moved === undefined) return outcome;
    const second = await runWith(copied(values), moved);
    if (!isSameFailure(second, failed.outcome)) return outcome;
    fixed = moved;
    return second;
  };
  const run = async (values: Values): Promise<Outcome> => {
    const outcome = await (best === undefined
      ? runOnce(plan, original(values), ...observers())
      : runSmaller(values, best));
    if (isPrecondition(outcome.violation?.error)) throw outcome.violation!.error;
    if (outcome.violation === undefined) return outcome;
    if (best === undefined && isPlaced(plan)) fixed = foundWith = outcome.faults;
    if (best === undefined || isSameFailure(outcome, best.outcome)) best = { values, outcome };
    return outcome;
  };
  const { source, given, example } = subject;
  const draw = { seed: plan.seed, example, mayShrink };
  const result = await (source?.search(draw, run) ?? { values: given!, outcome: await run(given!) });
  return { ...result, foundWith };
}

function nthOf(when: When): number {
  return "nth" in when ? when.nth : 0;
}

function ofHosts(faults: readonly ScheduledFault[], { hosts }: Calls): ScheduledFault[] {
  return faults.filter((fault) => hostsOf(fault).every((host) => hosts.includes(host)));
}

/** Keeps each trigger as far from the last event of its kind as it was. Undefined if none moves. */
function move(faults: readonly ScheduledFault[], before: Calls, after: Calls): ScheduledFault[] | undefined {
  const moved = faults.map(({ when, fault }) => {
    const fewer = Math.min(before.count(when) - after.count(when), nthOf(when) - 1);
    return { when: fewer > 0 ? { ...when, nth: nthOf(when) - fewer } : when, fault };
  });
  return moved.some(({ when }, i) => when !== faults[i]!.when) ? moved : undefined;
}

class CallCounter implements RunObserver, Calls {
  readonly #points: { readonly process: string; readonly passes: string; readonly isWrite: boolean }[] = [];
  readonly #lines: { readonly process: string; readonly text: string }[] = [];
  #runner: Runner | undefined;

  get hosts(): readonly string[] {
    return ["servers", ...this.#runner!.servers, ...this.#runner!.clients];
  }

  attach(runner: Runner): void {
    this.#runner = runner;
    runner.onLog((process, text) => this.#lines.push({ process, text }));
    runner.calls.placeWith(({ process, passes }, { type }) => {
      this.#points.push({ process, passes, isWrite: type === "written" });
      return [];
    });
  }

  count(when: When): number {
    if ("logs" in when)
      return this.#lines.filter(({ process, text }) => process === when.process && text.startsWith(when.logs)).length;
    return this.#points.filter(({ process, passes, isWrite }) => {
      if ("passes" in when) return process === when.process && passes === when.passes;
      if ("says" in when) return process === (when.from ?? process) && passes.startsWith(when.says);
      return "client" in when && process === when.client && isWrite;
    }).length;
  }
}
