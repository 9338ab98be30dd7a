/**
 * Ways out where nothing can be taken away any more. What a failure takes is often fewer things than the schedule that
 * happened to show it, in another place: so some of them go, and what is left happens at another time, or is something
 * else.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { FactName } from "../kernel/facts.ts";
import { pick } from "../faults/fault-kind.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { kindOf } from "../faults/table.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf, DEFAULT_SCENARIO, serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { PLAIN_SURROUNDINGS } from "./plainer.ts";
import type { Failure } from "./search.ts";

/** Where a write can be interrupted. */
const POINTS: readonly FactName[] = ["proposed", "logged", "durable", "acknowledged", "committed", "synced", "adopted"];
/** What a sketch is made of, at most. */
const SKETCHED = 4;

/** One thing less, `times` attempts for each. */
export function* varied({ scenario }: Failure, times: number): Iterable<Scenario> {
  for (let attempt = 1; attempt <= times; attempt++) {
    const dice = new Prng(attempt);
    for (let i = 0; i < scenario.faults.length; i++) {
      yield vary(dice, { ...scenario, seed: attempt, faults: scenario.faults.toSpliced(i, 1) });
    }
    for (const [c, client] of scenario.clients.entries()) {
      for (let s = 0; s < client.steps.length; s++) {
        const clients = scenario.clients.with(c, { ...client, steps: client.steps.toSpliced(s, 1) });
        yield vary(dice, { ...scenario, seed: attempt, clients });
      }
    }
  }
}

/**
 * A handful of its requests and faults, one soon after the other: some of all, or of those about one node, which is one of
 * those that the violation names. Every other time in plain surroundings.
 */
export function* sketches({ scenario, violation }: Failure, times: number, round: number): Iterable<Scenario> {
  const all = scenario.clients.flatMap(({ steps }) => steps);
  const paths = [...new Set(all.flatMap((step) => ("path" in step ? [step.path] : [])))];
  const named = paths.filter((path) => violation.what.includes(path));
  const nodes = named.length > 0 ? named : paths;
  for (let attempt = round * times + 1; attempt <= (round + 1) * times; attempt++) {
    const dice = new Prng(attempt).fork("sketch");
    let at: Millis = 200;
    const chosen = nodes.length > 0 && dice.chance(1, 2) ? about(dice, pick(dice, nodes), all) : some(dice, all);
    const steps = chosen.map((step): Step => ({ ...step, at: (at += 20 + dice.below(300)) }));
    const [client] = scenario.clients;
    const sketch = {
      ...scenario,
      ...(attempt % 2 === 0 && PLAIN_SURROUNDINGS),
      seed: attempt,
      clients: client === undefined ? [] : [{ ...client, steps }],
      faults: some(dice, scenario.faults).map((fault) => ({ ...fault, when: { at: 200 + dice.below(at) } })),
      calmAt: DEFAULT_SCENARIO.calmAt,
    };
    yield vary(dice, sketch);
  }
}

/** What is done to one node, which exists and has no parents. */
function about(dice: Prng, path: string, all: readonly Step[]): Step[] {
  const steps = all.flatMap((step) => ("path" in step && step.path === path ? [{ ...step, path: "/a" }] : []));
  return [{ at: 0, op: "create", path: "/a" }, ...some(dice, steps)];
}

/** In their order. */
function some<T>(dice: Prng, things: readonly T[]): T[] {
  const chosen = new Set<number>();
  for (let left = things.length === 0 ? 0 : dice.below(SKETCHED + 1); left > 0; left--) {
    chosen.add(dice.below(things.length));
  }
  return things.filter((_, i) => chosen.has(i));
}

function vary(dice: Prng, scenario: Scenario): Scenario {
  const { clients, faults, calmAt } = scenario;
  const instants = clients.flatMap(({ steps }) => steps.map(({ at }) => at));
  for (const { when } of faults) if ("at" in when) instants.push(when.at);
  if (instants.length === 0) instants.push(Math.floor(calmAt / 2));
  return {
    ...scenario,
    clients: clients.map((client) => {
      const steps = client.steps.map((step) => (dice.chance(1, 3) ? varyStep(dice, step, scenario) : step));
      return { ...client, steps: steps.sort((a, b) => a.at - b.at) };
    }),
    faults: faults.map((fault) => varyFault(dice, fault, scenario, instants)),
  };
}

/** The same at another time, or the plainest that a client can do: create that node, or go somewhere. */
function varyStep(dice: Prng, step: Step, scenario: Scenario): Step {
  const at = dice.chance(1, 2) ? step.at : dice.below(Math.floor(scenario.calmAt) + 1);
  if (dice.chance(1, 3)) return { ...step, at };
  if ("path" in step) return { at, op: "create", path: step.path };
  if (step.op !== "multi" || step.ops.length === 0) return { at, op: "reconnect", to: pick(dice, serversOf(scenario)) };
  const i = dice.below(step.ops.length);
  return { ...step, at, ops: step.ops.with(i, { op: "create", path: step.ops[i]!.path }) };
}

/** It, another one of its kind, or a plainer one; near something else that happens, or at a protocol point. */
function varyFault(
  dice: Prng,
  scheduled: ScheduledFault,
  scenario: Scenario,
  instants: readonly Millis[],
): ScheduledFault {
  const servers = serversOf(scenario);
  const fault = dice.chance(1, 3) ? drawPlain(dice, servers) : redraw(dice, scheduled.fault, scenario);
  if (dice.chance(1, 3)) return { ...scheduled, fault };
  const at = Math.max(0, pick(dice, instants) + dice.below(200) - 50);
  const point = { host: pick(dice, servers), fact: pick(dice, POINTS), nth: 1 + dice.below(4) };
  return { when: dice.chance(1, 3) ? point : { at }, fault };
}

function redraw(dice: Prng, fault: Fault, scenario: Scenario): Fault {
  if (dice.chance(1, 2)) return fault;
  const servers = serversOf(scenario);
  const stage = { servers, voters: servers.slice(0, scenario.voters), clients: clientsOf(scenario), moment: () => 0 };
  return (kindOf(fault).draw?.(dice, stage)[0]?.fault as Fault | undefined) ?? fault;
}

function drawPlain(dice: Prng, servers: readonly string[]): Fault {
  const host = pick(dice, servers);
  const lasts: Millis = pick(dice, [50, 100, 500, 1000, 2000]);
  if (dice.chance(1, 2)) return { kind: "crash", host, power: "nothing", seed: 0, down: lasts };
  const groups = [[host], servers.filter((other) => other !== host)];
  return { kind: "partition", groups, oneWay: false, lasts };
}
