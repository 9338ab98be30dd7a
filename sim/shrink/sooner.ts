/** Shrinking candidates with earlier and rounder times, and shorter gaps. */
import type { Millis } from "../../core/actor.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { DEFAULT_SCENARIO } from "../scenario/scenario.ts";
import type { Failure } from "./search.ts";
import { withSteps } from "./hosts.ts";
import type { Step } from "../workload/steps.ts";

const GAPS: readonly Millis[] = [100, 300, 1000];
const UNITS: readonly Millis[] = [100, 50, 10, 1];

export function* untilFailure({ scenario, violation }: Failure): Iterable<Scenario> {
  const { at } = violation;
  const { clients } = withSteps(scenario, (steps) => steps.filter((step) => step.at <= at));
  const faults = scenario.faults.filter(({ when }) => !("at" in when) || when.at <= at);
  const calmAt = Math.min(scenario.calmAt, Math.ceil(at) + 1);
  yield { ...scenario, clients, faults, calmAt };
  yield { ...scenario, clients, faults };
}

export function* sooner({ scenario }: Failure): Iterable<Scenario> {
  const instants = instantsOf(scenario);
  const last = instants.at(-1) ?? 0;
  for (const calmAt of [DEFAULT_SCENARIO.calmAt, last + 1, last + 100, last + 1000]) yield { ...scenario, calmAt };
  let before = 0;
  for (const instant of [...instants, scenario.calmAt]) {
    for (const gap of GAPS) {
      const less = instant - before - gap;
      if (less <= 0) continue;
      const moved = movedBy(scenario, (at) => (at >= instant ? at - less : at));
      yield moved;
      yield { ...moved, calmAt: scenario.calmAt };
    }
    before = instant;
  }
}

export function* rounderInstants({ scenario }: Failure): Iterable<Scenario> {
  for (const unit of UNITS) yield movedBy(scenario, (at) => Math.round(at / unit) * unit);
  for (const instant of [...instantsOf(scenario), scenario.calmAt]) {
    for (const unit of UNITS) {
      for (const round of [Math.round, Math.ceil]) {
        yield movedBy(scenario, (at) => (at === instant ? round(at / unit) * unit : at));
      }
    }
  }
}

export const byTime = (a: Step, b: Step): number => a.at - b.at;

/** The times of all steps and faults. */
export function timesOf({ clients, faults }: Scenario): Millis[] {
  const steps = clients.flatMap((client) => client.steps.map(({ at }) => at));
  return [...steps, ...faults.flatMap(({ when }) => ("at" in when ? when.at : []))];
}

function instantsOf(scenario: Scenario): Millis[] {
  return [...new Set(timesOf(scenario))].sort((a, b) => a - b);
}

export function movedBy(scenario: Scenario, to: (at: Millis) => Millis): Scenario {
  const moved = withSteps(scenario, (steps) => steps.map((step) => ({ ...step, at: to(step.at) })).sort(byTime));
  const faults = scenario.faults.map((one) => ("at" in one.when ? { ...one, when: { at: to(one.when.at) } } : one));
  return { ...moved, faults, calmAt: to(scenario.calmAt) };
}
