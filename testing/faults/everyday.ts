/** Generates fault schedules for routine events: rolling restarts, and an outage that outlasts the sessions. */
import type { Millis } from "../../core/actor.ts";
import type { Prng } from "../../core/base/prng.ts";
import type { Fault, ScheduledFault } from "../../sim/faults/table.ts";
import type { FaultScope } from "./faults.ts";
import { crashAt, faultAt, partitionAt } from "../../sim/faults/records.ts";

type Draw = (prng: Prng, scope: FaultScope) => ScheduledFault[];

const crashServers: Draw = (prng, scope) =>
  outage(prng, scope, (at, down) => scope.servers.map((host) => crashAt(at, host, { down })));
const isolateClients: Draw = (prng, scope) =>
  outage(prng, scope, (at, lasts) => [partitionAt(at, scope.clients, scope.servers, { lasts })]);

/** Each event's generator, with the kinds of fault that the test's `faults` option must allow for it. */
const EVENTS: readonly (readonly [kinds: readonly Fault["kind"][], draw: Draw])[] = [
  [["stop", "crash"], (prng, scope) => stopInTurn(prng, scope.clients, scope)],
  [["crash"], crashServers],
  [["stop"], (prng, scope) => stopInTurn(prng, scope.servers, scope)],
  [["partition"], isolateClients],
];

/** Generates the nth allowed event, round-robin. Empty if the allowed kinds of fault permit none. */
export function drawEveryday(prng: Prng, nth: number, scope: FaultScope): ScheduledFault[] {
  const allowed = EVENTS.filter(([kinds]) => kinds.every((kind) => scope.only?.includes(kind) ?? true));
  if (allowed.length === 0 || scope.clients.length === 0 || !(scope.to - scope.from < Infinity)) return [];
  return allowed[nth % allowed.length]![1](prng, scope);
}

function stopInTurn(
  prng: Prng,
  hosts: readonly string[],
  { from, to, busyFor = Infinity }: FaultScope,
): ScheduledFault[] {
  const gap = Math.floor((to - from) / (hosts.length + 1));
  const start = from + 1 + prng.below(Math.min(gap, Math.floor(busyFor / 2)) + 1);
  const first = prng.below(hosts.length);
  return hosts.map((_, i) => faultAt(start + i * gap, { kind: "stop", host: hosts[(first + i) % hosts.length]! }));
}

/** An outage for at least five sixths of the fault period, which by default is longer than any session timeout. */
function outage(
  prng: Prng,
  { from, to, busyFor = Infinity }: FaultScope,
  faults: (at: Millis, lasts: Millis) => ScheduledFault[],
): ScheduledFault[] {
  const at = from + 1 + prng.below(Math.min(Math.ceil((to - from) / 6), Math.floor(busyFor / 2)) + 1);
  return faults(at, Math.max(1, to - at));
}
