/**
 * One seed of a campaign: drawn, lived through, judged. The same seed and the same choices come to the same outcome on
 * every machine, in every thread; every hundredth seed is lived through twice to see that this is so.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { MutantName } from "../../core/pipeline/state.ts";
import { findDivergence, formatDivergence } from "../run/determinism.ts";
import type { Budget } from "../faults/budget.ts";
import type { Mark } from "../run/marks.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Report, RunOptions, Violation } from "../run/run-scenario.ts";
import { runScenario } from "../run/run-scenario.ts";
import type { DrawOptions } from "./draw-scenario.ts";
import { drawScenario } from "./draw-scenario.ts";
import { drawStandalone } from "./draw-standalone.ts";

/** What a campaign asks of all its scenarios. */
export interface Choices extends Omit<DrawOptions, "servers"> {
  /** Voters, at least and at most; absent: as the seed has it. */
  readonly servers?: readonly [least: number, most: number];
  /** A bug that is put back into the core. */
  readonly mutant?: MutantName;
  /** A standalone server instead of an ensemble. Absent: in some seeds, unless servers, faults or settings are chosen. */
  readonly standalone?: boolean;
}

/** Plain data: it goes from thread to thread. */
export interface Outcome {
  readonly seed: number;
  /** Over every event of the run. */
  readonly hash: number;
  readonly violation: Violation | undefined;
  readonly events: number;
  readonly lasted: Millis;
  readonly premises: ReadonlyMap<string, number>;
  readonly marks: ReadonlyMap<Mark, number>;
  readonly waived?: Budget;
}

const TWICE_EVERY = 100;
/** A prime, so that shards and the determinism check get their share. */
const STANDALONE_EVERY = 13;
const NOTHING: ReadonlyMap<never, number> = new Map<never, number>();

export function scenarioOf(seed: number, choices: Choices): Scenario {
  const isDefault = [choices.servers, choices.only, choices.config, choices.ensemble].every((one) => one === undefined);
  if (choices.standalone ?? (isDefault && seed % STANDALONE_EVERY === STANDALONE_EVERY - 1))
    return drawStandalone(seed, choices);
  const { servers, ...options } = choices;
  if (servers === undefined) return drawScenario(seed, options);
  const [least, most] = servers;
  return drawScenario(seed, { ...options, servers: least + new Prng(seed).fork("servers").below(most - least + 1) });
}

export function exploreSeed(seed: number, choices: Choices): Outcome {
  const options: RunOptions = choices.mutant === undefined ? {} : { mutants: new Set([choices.mutant]) };
  try {
    const scenario = scenarioOf(seed, choices);
    const report = runScenario(scenario, options);
    const stray = seed % TWICE_EVERY === 0 ? findStray(scenario, report, options) : undefined;
    return { seed, ...report, violation: stray ?? report.violation };
  } catch (error) {
    // What an actor throws is judged in the run; this is the simulator's own.
    return lostOutcome(seed, error instanceof Error ? `${error.name}: ${error.message}` : String(error));
  }
}

/** A seed that came to no end. */
export function lostOutcome(seed: number, what: string): Outcome {
  const violation = { invariant: "the simulator", what, at: 0 };
  return { seed, hash: 0, violation, events: 0, lasted: 0, premises: NOTHING, marks: NOTHING };
}

/** Lives through it once more; if that is another life, says where the two part. */
export function findStray(scenario: Scenario, first: Report, options: RunOptions): Violation | undefined {
  const { hash, lasted } = runScenario(scenario, options);
  if (hash === first.hash) return undefined;
  const found = findDivergence((attach) => {
    runScenario(scenario, {
      ...options,
      attach(world, history, truth) {
        attach(world.trace);
        options.attach?.(world, history, truth);
      },
    });
  });
  const parted =
    found === undefined
      ? "the same seed gave two different runs, but the difference did not recur"
      : formatDivergence(found);
  return { invariant: "determinism", what: parted, at: lasted };
}
