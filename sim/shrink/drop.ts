/** Shrinks a scenario by removing faults, steps and hosts, with delta debugging. */
import type { ScheduledFault } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { isWrite } from "../workload/history.ts";
import { isRequest } from "../workload/steps.ts";
import type { Step } from "../workload/steps.ts";
import { merged, withoutClient, withoutServer, withSteps } from "./hosts.ts";
import type { Failure, Search } from "./search.ts";
import { drop } from "../base/delta-debugging.ts";

export function* onlyStruck({ scenario, struck }: Failure): Iterable<Scenario> {
  yield { ...scenario, faults: scenario.faults.filter(({ fault }) => struck.has(fault)) };
}

export function dropFaults(search: Search, extraSeeds: number): void {
  const { faults } = search.best.scenario;
  drop(faults, (kept) => search.try({ ...search.best.scenario, faults: kept }, extraSeeds));
}

interface ClientStep {
  readonly client: number;
  readonly step: Step;
}

export function dropSteps(search: Search, extraSeeds: number): void {
  const steps = search.best.scenario.clients.flatMap(({ steps: all }, client) => all.map((step) => ({ client, step })));
  steps.sort((a, b) => a.step.at - b.step.at);
  const before = { steps, faults: search.best.scenario.faults };
  let kept: readonly ClientStep[] = steps;
  drop(steps, (fewer) => {
    const smaller = withSteps(search.best.scenario, (_, i) =>
      fewer.flatMap((one) => (one.client === i ? one.step : [])),
    );
    const found =
      search.try(smaller, extraSeeds) ||
      (before.faults.some(hasCountingTrigger) && tryEarlier(search, smaller, kept, fewer));
    if (found) kept = fewer;
    return found;
  });
}

/** A trigger at the nth txn never fires after writes were removed, so its `nth` is lowered by their number. */
function tryEarlier(
  search: Search,
  smaller: Scenario,
  kept: readonly ClientStep[],
  fewer: readonly ClientStep[],
): boolean {
  const writes = (taken: readonly ClientStep[]): number => taken.filter(({ step }) => writesTxn(step)).length;
  const less = writes(kept) - writes(fewer);
  if (less === 0) return false;
  const faults = smaller.faults.map((fault): ScheduledFault => {
    if (!hasCountingTrigger(fault) || !("nth" in fault.when)) return fault;
    return { ...fault, when: { ...fault.when, nth: Math.max(1, fault.when.nth - less) } };
  });
  return search.try({ ...smaller, faults });
}

function hasCountingTrigger({ when }: ScheduledFault): boolean {
  return "nth" in when && when.nth > 1;
}
export function writesTxn(step: Step): boolean {
  return isRequest(step) && isWrite(step);
}

/** The steps of all clients, in order of time. */
export function stepsOf({ clients }: Scenario): Step[] {
  return clients.flatMap(({ steps }) => steps).sort((a, b) => a.at - b.at);
}

/** Removes clients and servers with their steps and faults, and merges pairs of clients. */
export function* fewerHosts({ scenario }: Failure): Iterable<Scenario> {
  const { voters, observers, clients } = scenario;
  for (let id = voters + observers; id > voters; id--) yield withoutServer(scenario, id);
  for (let client = clients.length; client > 0; client--) yield withoutClient(scenario, client);
  for (let second = clients.length; second > 1; second--) {
    for (let first = 1; first < second; first++) yield merged(scenario, first, second);
  }
  if (voters <= 3) return;
  // Two at a time, to keep the number of voters odd.
  for (let one = voters; one > 1; one--) {
    for (let other = one - 1; other > 0; other--) yield withoutServer(withoutServer(scenario, one), other);
  }
}
