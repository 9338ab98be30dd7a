/** The number of events after which a run counts as endless. It is several times what a correct run can need. */
import type { Millis } from "../../core/actor.ts";
import type { Finding } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { grantedTimeoutOf, requestsOf, tickOf } from "../scenario/bounds.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import { RECONNECT_DELAY } from "../workload/client.ts";
import { RECONNECT_DELAYS_PER_TIMEOUT } from "../workload/library/client.ts";

const EVENTS_MIN = 2_000_000;
/** For a message and its reply, or for an attempt to connect. */
const EVENTS_PER_EXCHANGE = 20;
/** With the segmentation `bytes`, an exchange has so many times the events. */
const TINY_SEGMENTS_FACTOR = 10;
/** Servers check their files and repeat their votes at about this interval, however long a tick is. */
const SERVER_INTERVAL_MAX: Millis = 400;
/** Clients that do not back off get no more than this, which takes minutes to simulate. */
const EAGER_EVENTS_MAX = 20_000_000;

/** The limit for a part of the run that lasts this long. */
export function eventLimitOf(scenario: Scenario, lasts: Millis): number {
  const { voters, observers, clients, config, network } = scenario;
  const servers = voters + observers;
  const timesIn = (interval: Millis): number => Math.max(0, lasts) / Math.max(1, interval);
  let exchanges = servers * voters * timesIn(Math.min(tickOf(config), SERVER_INTERVAL_MAX));
  let eagerAttempts = 0;
  for (const client of clients) {
    // A request may reach every server, and fire a watch of every client.
    exchanges += requestsOf(client) * (servers + clients.length);
    exchanges += timesIn(grantedTimeoutOf(scenario, client) / 3);
    if (isEager(client)) eagerAttempts += timesIn(reconnectDelayOf(client) / 2);
    else exchanges += timesIn(reconnectDelayOf(client) / 2);
  }
  const each = EVENTS_PER_EXCHANGE * (network.segmentation === "bytes" ? TINY_SEGMENTS_FACTOR : 1);
  return Math.ceil(EVENTS_MIN + exchanges * each + Math.min(eagerAttempts * each, EAGER_EVENTS_MAX));
}

export function explainEventLimit({ clients }: Scenario, limit: number): Finding {
  const remedy = clients.some(isEager)
    ? 'if clients wait out a long outage, give each "reconnectDelayMax": 1000, so that they back off'
    : 'unless a server is in a loop, use longer intervals in "config" and "ensemble", less data, or an earlier "calmAt"';
  return finding`the run exceeds its event limit of ${limit}; ${remedy}`;
}

function isEager(client: ClientPlan): boolean {
  return reconnectDelayOf(client) <= RECONNECT_DELAY;
}

function reconnectDelayOf({ reconnectDelayMax, library, sessionTimeout }: ClientPlan): Millis {
  return reconnectDelayMax ?? (library === true ? sessionTimeout / RECONNECT_DELAYS_PER_TIMEOUT : RECONNECT_DELAY);
}
