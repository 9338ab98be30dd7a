/**
 * Shrinking candidates that remove much of a large failing scenario at once. Any removal changes the later latencies,
 * so a race survives the removal of half the requests about as often as that of one. Each round offers the large
 * removals again, with another seed.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { ScheduledFault } from "../faults/table.ts";
import { hostsOf } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { stepsOf, writesTxn } from "./drop.ts";
import { withoutClient, withSteps } from "./hosts.ts";
import type { Failure } from "./search.ts";
import { movedBy } from "./sooner.ts";

/** The ensemble has a leader by then. */
const START: Millis = 300;

/** A removal of less than this share of the requests and faults is not worth a run. */
const LEAST_SHARE = 0.1;

/** Round 0 changes nothing but what it removes. */
export function* largeRemovals(failure: Failure, round: number): Iterable<Scenario> {
  const prng = new Prng(round).fork("removals");
  const items = (of: Scenario): number => stepsOf(of).length + of.faults.length;
  const most = items(failure.scenario) * (1 - LEAST_SHARE);
  for (const candidate of removals(failure.scenario, round)) {
    if (items(candidate) > most) continue;
    yield round === 0 ? candidate : adjusted(prng, { ...candidate, seed: prng.below(1_000_000) }, failure);
  }
}

/** Ordered roughly by how much they remove. */
function* removals(scenario: Scenario, round: number): Iterable<Scenario> {
  const { clients, faults } = scenario;
  const all = stepsOf(scenario);
  // Steps at time 0 create the parents of the other steps' nodes.
  const later = all.filter(({ at }) => at > 0);
  const without = (steps: readonly Step[]): Scenario => {
    const gone = new Set(steps);
    return withSteps(scenario, (own) => own.filter((step) => !gone.has(step)));
  };
  yield without(all);
  for (let last = 4; last < later.length / 2; last *= 3) yield startedEarly(without(later.slice(0, -last)));
  for (const part of split(later, 2)) yield without(part);
  yield without(later.filter((_, i) => i % 2 === round % 2));
  yield without(all.filter((step) => "path" in step && !writesTxn(step)));
  for (let client = clients.length; client > 0; client--) yield withoutClient(scenario, client);
  for (const part of split(faults, 2)) yield { ...scenario, faults: faults.filter((one) => !part.includes(one)) };
  for (const op of new Set(all.map((step) => step.op))) yield without(all.filter((step) => step.op === op));
  for (const host of serversOf(scenario))
    yield { ...scenario, faults: faults.filter((one) => !hostsOf(one).includes(host)) };
  for (const part of split(all, 4 + (round % 4))) yield without(part);
  for (const part of split(faults, 4 + (round % 4)))
    yield { ...scenario, faults: faults.filter((one) => !part.includes(one)) };
}

/** Up to `count` consecutive parts, the last one first. */
function* split<T>(items: readonly T[], count: number): Iterable<readonly T[]> {
  const size = Math.ceil(items.length / count);
  for (let end = items.length; end > 0; end -= size) yield items.slice(Math.max(0, end - size), end);
}

/** Removes the idle time before the first step or fault. */
function startedEarly(scenario: Scenario): Scenario {
  const faults = scenario.faults.flatMap(({ when }) => ("at" in when ? [when.at] : []));
  const first = Math.min(scenario.calmAt, ...faults, ...stepsOf(scenario).flatMap(({ at }) => (at > 0 ? [at] : [])));
  return first <= START ? scenario : movedBy(scenario, (at) => (at < first ? at : at - first + START));
}

/** Scales `snapCount` and the triggers' `nth`, which after a removal of txns would be reached later or never. */
function adjusted(prng: Prng, candidate: Scenario, { scenario, struck }: Failure): Scenario {
  const writes = (of: Scenario): number => 1 + stepsOf(of).filter(writesTxn).length;
  const scaled = (count: number): number => Math.ceil((count * writes(candidate)) / writes(scenario));
  const faults = candidate.faults.map(({ when, fault }): ScheduledFault => {
    if ("at" in when || prng.chance(1, 2)) return { when, fault };
    const micros = struck.get(fault);
    if (micros === undefined || prng.chance(1, 2)) return { when: { ...when, nth: scaled(when.nth) }, fault };
    return { when: { at: Math.min(candidate.calmAt - 1, Math.floor(micros / MICROS_PER_MILLI)) }, fault };
  });
  const { config } = candidate;
  if (config.snapCount === undefined || prng.chance(1, 3)) return { ...candidate, faults };
  return { ...candidate, faults, config: { ...config, snapCount: Math.max(2, scaled(config.snapCount)) } };
}
