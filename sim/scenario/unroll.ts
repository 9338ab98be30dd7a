/** Writes out the repetitions of a scenario, so that runs, checkers and the shrinker see only single steps and faults. */
import * as v from "valibot";
import type { Repeat } from "../base/repeat.ts";
import { repeatSchema, REPETITIONS_MAX, WRITTEN_INDEX } from "../base/repeat.ts";
import type { Step } from "../workload/steps.ts";
import type { Scenario, ScenarioFault } from "./scenario.ts";
import { ScenarioError } from "./scenario.ts";

/** Runs tell steps and faults apart by identity, so an object that a list has twice is copied too. */
export function unrolled(scenario: Scenario): Scenario {
  const { clients, faults } = scenario;
  const total = [...faults, ...clients.flatMap(({ steps }) => steps)].reduce(
    (sum, { repeat }) => sum + (repeat?.times ?? 0),
    0,
  );
  if (total > REPETITIONS_MAX)
    throw new ScenarioError(`repeat: expected ${REPETITIONS_MAX} repetitions at most in all, not ${total}`);
  return {
    ...scenario,
    clients: clients.map((client) => ({ ...client, steps: unrolledSteps(client.steps) })),
    faults: unrolledFaults(faults),
  };
}

/** By how much the last repetition follows the first. */
export function spanOf(repeat: Repeat | undefined): number {
  return repeat === undefined ? 0 : (repeat.times - 1) * repeat.every;
}

/** The API only warns of an invalid `repeat`. The step or fault then happens once. */
function offsetsOf(repeat: Repeat | undefined): number[] {
  if (repeat === undefined || !v.is(repeatSchema, repeat)) return [0];
  return Array.from({ length: repeat.times }, (_, i) => i * repeat.every);
}

function writtenAt<T extends object>(index: number, copy: T): T {
  WRITTEN_INDEX.set(copy, index);
  return copy;
}

/** The written steps keep their order, and repetitions go between them by time. */
function unrolledSteps(steps: readonly Step[]): readonly Step[] {
  if (steps.every(({ repeat }) => repeat === undefined) && new Set(steps).size === steps.length) return steps;
  let earliest = 0;
  const all = steps.flatMap(({ repeat, ...step }, i) => {
    earliest = Math.max(earliest, step.at);
    return offsetsOf(repeat).map((offset) => ({
      order: Math.max(earliest, step.at + offset),
      step: writtenAt(i, { ...step, at: step.at + offset }),
    }));
  });
  return all.sort((a, b) => a.order - b.order).map(({ step }) => step);
}

function unrolledFaults(faults: readonly ScenarioFault[]): readonly ScenarioFault[] {
  const distinct = new Set(faults.map(({ fault }) => fault));
  if (faults.every(({ repeat }) => repeat === undefined) && distinct.size === faults.length) return faults;
  return faults.flatMap(({ repeat, when, fault, ...rest }, i) =>
    offsetsOf(repeat).map((offset) =>
      writtenAt(i, {
        when: "at" in when ? { at: when.at + offset } : { ...when, nth: when.nth + offset },
        fault: distinct.delete(fault) ? fault : { ...fault },
        ...rest,
      }),
    ),
  );
}
