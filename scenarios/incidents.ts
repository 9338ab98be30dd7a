/** Outages with the ticks, sessions, latencies and number of clients of a production ensemble. */
import { crashAt, partitionAt } from "../sim/faults/records.ts";
import { PRODUCTION_ELECTION, ticksOf } from "../sim/scenario/production.ts";
import type { ClientPlan } from "../sim/scenario/scenario.ts";
import { scenario, serversOf } from "../sim/scenario/scenario.ts";
import type { NamedScenario } from "./named-scenario.ts";

const SERVERS = serversOf({ voters: 5, observers: 0 });
const SITE_SERVERS = SERVERS.slice(2);
const SITE_CLIENTS = Array.from({ length: 20 }, (_, i) => `client${31 + i}`);

/** Registers an ephemeral node, updates it around the start of the outage, and looks for it afterwards. */
function serviceInstance(number: number): Partial<ClientPlan> {
  const path = `/instance${number}`;
  const offset = 100 * number;
  return {
    sessionTimeout: 30_000,
    reconnectDelayMax: 2000,
    steps: [
      { at: 5000 + offset, op: "create", path, mode: "ephemeral" },
      { at: 18_000 + offset, op: "setData", path, data: "busy" },
      { at: 220_000 + offset, op: "exists", path },
    ],
  };
}

export const INCIDENTS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "data-center-outage",
      about:
        "Three of five servers lose power for two minutes. Of 50 clients, 20 return a minute later and lose their sessions.",
      voters: SERVERS.length,
      config: ticksOf(2000),
      ensemble: PRODUCTION_ELECTION,
      network: { latency: [70_000, 80_000], segmentation: "whole" },
      clients: Array.from({ length: 50 }, (_, i) => serviceInstance(i + 1)),
      faults: [
        ...SITE_SERVERS.map((server) => crashAt(20_000, server, { down: 120_000, power: "nothing" })),
        partitionAt(20_000, SITE_CLIENTS, SERVERS, { lasts: 180_000 }),
      ],
      calmAt: 230_000,
      phases: ["service"],
    }),
    shows: ["epoch changed"],
    told: ["client1 exists /instance1: OK", "client50 exists /instance50: NONODE"],
  },
];
