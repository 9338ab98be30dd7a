/**
 * Random shrinking candidates, for when no single removal works. A bug often needs fewer steps and faults than the
 * schedule that found it, but at other times or of other kinds. So these candidates remove some, and move or replace
 * the rest.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { kindOf } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, DEFAULT_SCENARIO, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { DEFAULT_ENVIRONMENT } from "./defaults.ts";
import type { Failure } from "./search.ts";
import { isolate } from "../faults/records.ts";
import type { FactName } from "../faults/when.ts";
import { withSteps } from "./hosts.ts";
import { byTime, timesOf } from "./sooner.ts";

/** The protocol events, as servers report them, at which a fault can interrupt a write. */
const WRITE_EVENTS: readonly FactName[] = [
  "proposed",
  "logged",
  "durable",
  "acknowledged",
  "committed",
  "synced",
  "adopted",
];
/** The most steps, and the most faults, in a scenario from `sketches`. */
const SKETCHED = 4;

/** Removes one step or fault and varies the rest, `times` times for each. */
export function* varied({ scenario }: Failure, times: number): Iterable<Scenario> {
  for (let attempt = 1; attempt <= times; attempt++) {
    const prng = new Prng(attempt);
    for (let i = 0; i < scenario.faults.length; i++) {
      yield vary(prng, { ...scenario, seed: attempt, faults: scenario.faults.toSpliced(i, 1) });
    }
    for (const [c, client] of scenario.clients.entries()) {
      for (let s = 0; s < client.steps.length; s++) {
        const clients = scenario.clients.with(c, { ...client, steps: client.steps.toSpliced(s, 1) });
        yield vary(prng, { ...scenario, seed: attempt, clients });
      }
    }
  }
}

/**
 * Small scenarios of a few of the requests and faults, close together. Half of them use only requests to one node,
 * preferably one that the violation names. Half use the default settings.
 */
export function* sketches({ scenario, violation }: Failure, times: number, round: number): Iterable<Scenario> {
  const all = scenario.clients.flatMap(({ steps }) => steps);
  const paths = [...new Set(all.flatMap((step) => ("path" in step ? [step.path] : [])))];
  const named = paths.filter((path) => violation.subjects?.paths?.includes(path));
  const nodes = named.length > 0 ? named : paths;
  for (let attempt = round * times + 1; attempt <= (round + 1) * times; attempt++) {
    const prng = new Prng(attempt).fork("sketch");
    let at: Millis = 200;
    const chosen = nodes.length > 0 && prng.chance(1, 2) ? stepsOnNode(prng, pick(prng, nodes), all) : some(prng, all);
    const steps = chosen.map((step): Step => ({ ...step, at: (at += 20 + prng.below(300)) }));
    const [client] = scenario.clients;
    const sketch = {
      ...scenario,
      ...(attempt % 2 === 0 && DEFAULT_ENVIRONMENT),
      seed: attempt,
      clients: client === undefined ? [] : [{ ...client, steps }],
      faults: some(prng, scenario.faults).map((fault) => ({ ...fault, when: { at: 200 + prng.below(at) } })),
      calmAt: DEFAULT_SCENARIO.calmAt,
    };
    yield vary(prng, sketch);
  }
}

/** Some of the steps on one node, which is renamed to /a and created first. */
function stepsOnNode(prng: Prng, path: string, all: readonly Step[]): Step[] {
  const steps = all.flatMap((step) => ("path" in step && step.path === path ? [{ ...step, path: "/a" }] : []));
  return [{ at: 0, op: "create", path: "/a" }, ...some(prng, steps)];
}

/** A few random items, in their original order. */
function some<T>(prng: Prng, items: readonly T[]): T[] {
  const chosen = new Set<number>();
  for (let left = items.length === 0 ? 0 : prng.below(SKETCHED + 1); left > 0; left--) {
    chosen.add(prng.below(items.length));
  }
  return items.filter((_, i) => chosen.has(i));
}

function vary(prng: Prng, scenario: Scenario): Scenario {
  const instants = timesOf(scenario);
  if (instants.length === 0) instants.push(Math.floor(scenario.calmAt / 2));
  const mayVary = (step: Step): Step => (prng.chance(1, 3) ? varyStep(prng, step, scenario) : step);
  const moved = withSteps(scenario, (steps) => steps.map(mayVary).sort(byTime));
  return { ...moved, faults: scenario.faults.map((fault) => varyFault(prng, fault, scenario, instants)) };
}

/** Moves a step, or replaces it with a create of its node or a reconnect. */
function varyStep(prng: Prng, step: Step, scenario: Scenario): Step {
  const at = prng.chance(1, 2) ? step.at : prng.below(Math.floor(scenario.calmAt) + 1);
  if (prng.chance(1, 3)) return { ...step, at };
  if ("path" in step) return { at, op: "create", path: step.path };
  if (step.op !== "multi" || step.ops.length === 0) return { at, op: "reconnect", to: pick(prng, serversOf(scenario)) };
  const i = prng.below(step.ops.length);
  return { ...step, at, ops: step.ops.with(i, { op: "create", path: step.ops[i]!.path }) };
}

/** Keeps a fault, regenerates it, or replaces it with a crash or a partition. It may also change its trigger. */
function varyFault(
  prng: Prng,
  scheduled: ScheduledFault,
  scenario: Scenario,
  instants: readonly Millis[],
): ScheduledFault {
  const servers = serversOf(scenario);
  const fault = prng.chance(1, 3) ? drawCommonFault(prng, servers) : redraw(prng, scheduled.fault, scenario);
  if (prng.chance(1, 3)) return { ...scheduled, fault };
  const at = Math.max(0, pick(prng, instants) + prng.below(200) - 50);
  const point = { host: pick(prng, servers), fact: pick(prng, WRITE_EVENTS), nth: 1 + prng.below(4) };
  return { when: prng.chance(1, 3) ? point : { at }, fault };
}

function redraw(prng: Prng, fault: Fault, scenario: Scenario): Fault {
  if (prng.chance(1, 2)) return fault;
  const servers = serversOf(scenario);
  const stage = { servers, voters: servers.slice(0, scenario.voters), clients: clientsOf(scenario), moment: () => 0 };
  return (kindOf(fault).draw?.(prng, stage)[0]?.fault as Fault | undefined) ?? fault;
}

function drawCommonFault(prng: Prng, servers: readonly string[]): Fault {
  const host = pick(prng, servers);
  const lasts: Millis = pick(prng, [50, 100, 500, 1000, 2000]);
  if (prng.chance(1, 2)) return { kind: "crash", host, power: "nothing", seed: 0, down: lasts };
  return isolate(host, servers, lasts);
}
