/** Shrinking candidates with simpler faults, triggers, requests and paths. */
import type { Millis } from "../../core/actor.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Fault, ScheduledFault } from "../faults/table.ts";
import { kindOf, targetsOf } from "../faults/table.ts";
import type { When } from "../faults/when.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { rounderThan } from "./defaults.ts";
import type { Failure } from "./search.ts";
import { isolate } from "../faults/records.ts";
import { pathsOf } from "../workload/history.ts";
import { isRequest } from "../workload/steps.ts";
import { withSteps } from "./hosts.ts";

export function* simplerFaults({ scenario, struck }: Failure): Iterable<Scenario> {
  const { faults } = scenario;
  for (const [i, scheduled] of faults.entries()) {
    const instead = (other: ScheduledFault): Scenario => ({ ...scenario, faults: faults.with(i, other) });
    const { when, fault } = scheduled;
    const at = struck.get(fault);
    if (!("at" in when)) {
      if (at !== undefined) {
        const millis = at / MICROS_PER_MILLI;
        for (const instant of [Math.ceil(millis), Math.floor(millis)]) yield instead({ when: { at: instant }, fault });
      }
      for (const nth of [1, 2, 3, ...rounderThan(when.nth), when.nth - 1]) {
        if (nth > 0 && nth < when.nth) yield instead({ when: { ...when, nth }, fault });
      }
    }
    for (const simpler of kindOf(fault).simpler?.(fault) ?? []) yield instead({ when, fault: simpler as Fault });
    for (const [key, value] of Object.entries(fault)) {
      if (typeof value !== "number" || key === "seed") continue;
      for (const rounder of rounderThan(value)) yield instead({ when, fault: { ...fault, [key]: rounder } as Fault });
    }
  }
}

/** Replaces an unusual fault with a crash or a partition of its server. */
export function* commonFaults({ scenario, struck }: Failure): Iterable<Scenario> {
  const { faults } = scenario;
  const servers = serversOf(scenario);
  for (const [i, { when, fault }] of faults.entries()) {
    if (fault.kind === "crash" || fault.kind === "partition") continue;
    const at = struck.get(fault);
    const moments: When[] = [when];
    if (at !== undefined && !("at" in when)) moments.push({ at: Math.floor(at / MICROS_PER_MILLI) });
    for (const host of targetsOf(fault)) {
      if (!servers.includes(host)) continue;
      for (const moment of moments) {
        for (const lasts of SPANS) {
          const plain: readonly Fault[] = [
            { kind: "crash", host, seed: 0, down: lasts },
            isolate(host, servers, lasts),
          ];
          for (const one of plain) yield { ...scenario, faults: faults.with(i, { when: moment, fault: one }) };
        }
      }
    }
  }
}
const SPANS: readonly Millis[] = [100, 1000];

const OPTIONAL = ["data", "version", "mode", "ttl", "acl", "stat", "watch", "recursive", "to"] as const;

export function* simplerSteps({ scenario }: Failure): Iterable<Scenario> {
  yield* shorterPaths(scenario);
  yield withSteps(scenario, (steps) => steps.map(withoutOptions));
  for (const [c, client] of scenario.clients.entries()) {
    for (const [s, step] of client.steps.entries()) {
      for (const simpler of simplerThan(step)) {
        yield { ...scenario, clients: scenario.clients.with(c, { ...client, steps: client.steps.with(s, simpler) }) };
      }
    }
  }
}

function* simplerThan(step: Step): Iterable<Step> {
  if (step.op === "multi") {
    for (const op of step.ops) if (op.op !== "check") yield { ...op, at: step.at } as Step;
    for (let i = 0; i < step.ops.length; i++) yield { ...step, ops: step.ops.toSpliced(i, 1) };
    return;
  }
  const fields: Readonly<Record<string, unknown>> = { ...step };
  for (const key of OPTIONAL) {
    if (!(key in fields)) continue;
    const { [key]: _, ...rest } = fields;
    yield rest as unknown as Step;
  }
  // If the bug needs only some txn, a create will do.
  if (step.op !== "create" && "path" in step) yield { at: step.at, op: "create", path: step.path };
}

function withoutOptions(step: Step): Step {
  const left = Object.entries(step).filter(([key]) => !OPTIONAL.some((option) => option === key));
  return step.op === "reconnect" ? step : (Object.fromEntries(left) as unknown as Step);
}

/** Moves nodes up to the root, so that their parents need not be created. Then renames them to /a, /b and so on. */
function* shorterPaths(scenario: Scenario): Iterable<Scenario> {
  const steps = scenario.clients.flatMap((client) => client.steps);
  const paths = new Set(steps.flatMap((request) => (isRequest(request) ? pathsOf({ request }) : [])));
  for (const parent of new Set(Array.from(paths, (path) => path.slice(0, path.lastIndexOf("/"))))) {
    if (parent === "") continue;
    const up = (path: string): string => (path.startsWith(`${parent}/`) ? path.slice(parent.length) : path);
    const unneeded = (step: Step): boolean => step.op === "create" && step.path === parent;
    const moved = withPaths(scenario, up);
    yield withSteps(moved, (own) => own.filter((step) => !unneeded(step)));
    yield moved;
  }
  const names = new Map<string, string>();
  for (const path of paths) {
    for (const name of path.split("/")) {
      if (name !== "" && !names.has(name)) names.set(name, String.fromCharCode(A + (names.size % LETTERS)));
    }
  }
  const renamed = (path: string): string => path.replace(/[^/]+/g, (name) => names.get(name)!);
  if (names.size <= LETTERS) yield withPaths(scenario, renamed);
}

const A = 97;
const LETTERS = 26;

function withPaths(scenario: Scenario, to: (path: string) => string): Scenario {
  const moved = (step: Step): Step => {
    if (step.op === "multi") return { ...step, ops: step.ops.map((op) => ({ ...op, path: to(op.path) })) };
    if (step.op === "multiRead") return { ...step, paths: step.paths.map(to) };
    return "path" in step ? { ...step, path: to(step.path) } : step;
  };
  return withSteps(scenario, (steps) => steps.map(moved));
}
