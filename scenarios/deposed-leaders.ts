/** Scenarios about the clients of a leader that does not know of its successor yet. */
import { faultAt, partitionAt } from "../sim/faults/records.ts";
import type { ClientPlan, Scenario } from "../sim/scenario/scenario.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";

const QUORUM = ["server1", "server2"];

/** Only the followers see their connections close, so server3 leads until syncLimit has passed. */
const DEPOSED: Scenario["faults"] = [
  partitionAt(600, QUORUM, ["server3"], { lasts: 1200 }),
  ...QUORUM.map((from) => faultAt(600, { kind: "cut", from, to: "server3", how: "half" })),
  // The followers' clients stay with them, also if they connect again.
  { ...faultAt(600, { kind: "refuse", host: "server3", port: "client", how: "refused", lasts: 250 }), optional: true },
];

/** It moves before any reply has shown it a zxid of the new epoch, for which server3 would turn it away. */
const NEW_SESSION: Partial<ClientPlan> = {
  ...clientAt("server1", [
    { at: 700, op: "abandon" },
    { at: 860, op: "reconnect", to: "server3" },
    { at: 1900, op: "create", path: "/mine", mode: "ephemeral" },
  ]),
  sessionTimeout: 2000,
  dialect: { forgetsZxid: true },
};

export const DEPOSED_LEADERS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "sync-at-deposed-leader",
      about: "A deposed leader answers no sync, so no read after a sync misses its successor's write.",
      clients: [
        clientAt("server1", [{ at: 800, op: "create", path: "/new" }]),
        clientAt("server3", [
          { at: 860, op: "sync", path: "/" },
          { at: 860, op: "exists", path: "/new" },
          { at: 1900, op: "sync", path: "/" },
          { at: 1900, op: "exists", path: "/new" },
        ]),
      ],
      faults: DEPOSED,
    }),
    shows: [],
    told: ["client2 exists /new: OK"],
    historic: "ZOOKEEPER-1675",
    mutant: "sync-not-confirmed",
  },
  {
    scenario: scenario({
      name: "new-session-at-deposed-leader",
      about: "A deposed leader does not report a session of its successor as expired.",
      clients: [NEW_SESSION],
      faults: DEPOSED,
    }),
    shows: [],
    told: ["client1 create /mine: OK"],
    mutant: "refusal-not-confirmed",
  },
];
