/** Says that steps have waited while their client was connected to a read-only server, which gets none of them. */
import { list, plural } from "../base/text.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { clientsOf } from "../scenario/scenario.ts";
import type { Act, Step } from "../workload/steps.ts";
import { isRequest } from "../workload/steps.ts";
import type { ClientEvents } from "./event-log.ts";

const NAMED_MAX = 3;

/** `end`: the time at which the run was cut short, or Infinity. */
export function formatReadOnlyWaits(scenario: Scenario, history: ClientEvents, end: Micros): string[] {
  const waits = clientsOf(scenario)
    .map((client, i) => ({ client, count: countWaits(client, scenario.clients[i]?.steps ?? [], history, end) }))
    .filter(({ count }) => count > 0);
  if (waits.length === 0) return [];
  const total = waits.reduce((sum, { count }) => sum + count, 0);
  const clients = waits.length > NAMED_MAX ? plural(waits.length, "client") : list(waits.map(({ client }) => client));
  return [
    `${plural(total, "step")} of ${clients} waited for a quorum: a scenario's "readOnly" client sends no step to a read-only server. A real client could have read there.`,
  ];
}

function countWaits(client: string, steps: readonly Step[], history: ClientEvents, end: Micros): number {
  const visits = history.visits.filter((visit) => visit.client === client);
  if (visits.length === 0) return 0;
  const takenAt = timesTaken(client, history);
  const waited = new Set<Step>();
  for (const visit of visits) {
    const left = history.disconnects?.find((one) => one.client === client && one.at > visit.at)?.at ?? end;
    const lastTaken = steps.findLastIndex((step) => (takenAt.get(step) ?? Infinity) < left);
    for (const step of steps.slice(lastTaken + 1)) {
      if (step.at * MICROS_PER_MILLI >= left) break;
      if (isRequest(step)) waited.add(step);
    }
  }
  return waited.size;
}

/** When each request of the client was last sent, or failed without being sent. */
function timesTaken(client: string, { calls, unsent = [] }: ClientEvents): Map<Act, Micros> {
  const times = new Map<Act, Micros>();
  for (const call of calls) if (call.client === client) times.set(call.request, call.asked);
  for (const step of unsent) if (step.client === client) times.set(step.request, step.at);
  return times;
}
