/** Finds the periods in which a client had no connection for longer than an ordinary reconnect takes. */
import type { Millis } from "../../../core/actor.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import { slownessOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import { clientsOf } from "../../scenario/scenario.ts";
import type { ClientHistory } from "../../workload/history.ts";
import type { Period } from "./outages.ts";

const RECONNECT_MAX: Millis = 5000;

interface Disconnection extends Period {
  readonly client: string;
}

export function disconnectionsOf(scenario: Scenario, history: ClientHistory, end: Micros): Disconnection[] {
  const changes = [
    ...history.connections.map(({ client, began }) => ({ client, at: began, isConnected: true })),
    ...history.visits.map(({ client, at }) => ({ client, at, isConnected: true })),
    ...history.disconnects.map(({ client, at }) => ({ client, at, isConnected: false })),
  ];
  const since = new Map(clientsOf({ clients: scenario.clients }).map((client) => [client, 0]));
  const periods: Disconnection[] = [];
  for (const { client, at, isConnected } of changes.sort((a, b) => a.at - b.at)) {
    const from = since.get(client);
    if (!isConnected) since.set(client, from ?? at);
    else if (from !== undefined) {
      periods.push({ client, from, until: at });
      since.delete(client);
    }
  }
  for (const [client, from] of since) periods.push({ client, from, until: Infinity });
  // The first connection also waits for the first election.
  const limit = (RECONNECT_MAX + 4 * slownessOf(scenario)) * MICROS_PER_MILLI;
  return periods.filter(({ from, until }) => Math.min(until, end) - from > limit).sort((a, b) => a.from - b.from);
}
