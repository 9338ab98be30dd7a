/**
 * Ways out where nothing can be taken away any more. What a failure takes is often fewer things than the schedule that
 * happened to show it, in another place: so some of them go, and what is left happens at another time, or is something
 * else.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { FactName } from "../world/host/facts.ts";
import { pick } from "../base/random.ts";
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
 * A handful of its requests and faults, one soon after the other: some of all, or of those about one node, which is one of
 * those that the violation names. Every other time in plain surroundings.
 */
export function* sketches({ scenario, violation }: Failure, times: number, round: number): Iterable<Scenario> {
  const all = scenario.clients.flatMap(({ steps }) => steps);
  const paths = [...new Set(all.flatMap((step) => ("path" in step ? [step.path] : [])))];
  const named = paths.filter((path) => violation.what.includes(path));
  const nodes = named.length > 0 ? named : paths;
  for (let attempt = round * times + 1; attempt <= (round + 1) * times; attempt++) {
    const prng = new Prng(attempt).fork("sketch");
    let at: Millis = 200;
    const chosen = nodes.length > 0 && prng.chance(1, 2) ? about(prng, pick(prng, nodes), all) : some(prng, all);
    const steps = chosen.map((step): Step => ({ ...step, at: (at += 20 + prng.below(300)) }));
    const [client] = scenario.clients;
    const sketch = {
      ...scenario,
      ...(attempt % 2 === 0 && PLAIN_SURROUNDINGS),
      seed: attempt,
      clients: client === undefined ? [] : [{ ...client, steps }],
      faults: some(prng, scenario.faults).map((fault) => ({ ...fault, when: { at: 200 + prng.below(at) } })),
      calmAt: DEFAULT_SCENARIO.calmAt,
    };
    yield vary(prng, sketch);
  }
}

/** What is done to one node, which exists and has no parents. */
function about(prng: Prng, path: string, all: readonly Step[]): Step[] {
  const steps = all.flatMap((step) => ("path" in step && step.path === path ? [{ ...step, path: "/a" }] : []));
  return [{ at: 0, op: "create", path: "/a" }, ...some(prng, steps)];
}

/** In their order. */
function some<T>(prng: Prng, things: readonly T[]): T[] {
  const chosen = new Set<number>();
  for (let left = things.length === 0 ? 0 : prng.below(SKETCHED + 1); left > 0; left--) {
    chosen.add(prng.below(things.length));
  }
  return things.filter((_, i) => chosen.has(i));
}

function vary(prng: Prng, scenario: Scenario): Scenario {
  const { clients, faults, calmAt } = scenario;
  const instants = clients.flatMap(({ steps }) => steps.map(({ at }) => at));
  for (const { when } of faults) if ("at" in when) instants.push(when.at);
  if (instants.length === 0) instants.push(Math.floor(calmAt / 2));
  return {
    ...scenario,
    clients: clients.map((client) => {
      const steps = client.steps.map((step) => (prng.chance(1, 3) ? varyStep(prng, step, scenario) : step));
      return { ...client, steps: steps.sort((a, b) => a.at - b.at) };
    }),
    faults: faults.map((fault) => varyFault(prng, fault, scenario, instants)),
  };
}

/** The same at another time, or the plainest that a client can do: create that node, or go somewhere. */
function varyStep(prng: Prng, step: Step, scenario: Scenario): Step {
  const at = prng.chance(1, 2) ? step.at : prng.below(Math.floor(scenario.calmAt) + 1);
  if (prng.chance(1, 3)) return { ...step, at };
  if ("path" in step) return { at, op: "create", path: step.path };
  if (step.op !== "multi" || step.ops.length === 0) return { at, op: "reconnect", to: pick(prng, serversOf(scenario)) };
  const i = prng.below(step.ops.length);
  return { ...step, at, ops: step.ops.with(i, { op: "create", path: step.ops[i]!.path }) };
}

/** It, another one of its kind, or a plainer one; near something else that happens, or at a protocol point. */
function varyFault(
  prng: Prng,
  scheduled: ScheduledFault,
  scenario: Scenario,
  instants: readonly Millis[],
): ScheduledFault {
  const servers = serversOf(scenario);
  const fault = prng.chance(1, 3) ? drawPlain(prng, servers) : redraw(prng, scheduled.fault, scenario);
  if (prng.chance(1, 3)) return { ...scheduled, fault };
  const at = Math.max(0, pick(prng, instants) + prng.below(200) - 50);
  const point = { host: pick(prng, servers), fact: pick(prng, POINTS), nth: 1 + prng.below(4) };
  return { when: prng.chance(1, 3) ? point : { at }, fault };
}

function redraw(prng: Prng, fault: Fault, scenario: Scenario): Fault {
  if (prng.chance(1, 2)) return fault;
  const servers = serversOf(scenario);
  const stage = { servers, voters: servers.slice(0, scenario.voters), clients: clientsOf(scenario), moment: () => 0 };
  return (kindOf(fault).draw?.(prng, stage)[0]?.fault as Fault | undefined) ?? fault;
}

function drawPlain(prng: Prng, servers: readonly string[]): Fault {
  const host = pick(prng, servers);
  const lasts: Millis = pick(prng, [50, 100, 500, 1000, 2000]);
  if (prng.chance(1, 2)) return { kind: "crash", host, power: "nothing", seed: 0, down: lasts };
  const groups = [[host], servers.filter((other) => other !== host)];
  return { kind: "partition", groups, oneWay: false, lasts };
}
