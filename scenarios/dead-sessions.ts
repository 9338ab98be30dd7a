/** A session expires while its server still has data to send to the client, which must be disconnected. */
import type { Fault, ScheduledFault } from "../sim/faults/table.ts";
import { FAST_NETWORK } from "../sim/world/network/network.ts";
import type { ClientPlan } from "../sim/scenario/scenario.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { Step } from "../sim/workload/steps.ts";
import { clientAt } from "./client-at.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { faultAt } from "../sim/faults/records.ts";

const FAULT_AT = 600;
const LASTS = 5000;
const HEAL_AT = FAULT_AT + LASTS;
/** A slow client needs two seconds to read twenty events with this path. */
const LONG_PATH = `/${"busy".repeat(16)}`;
const TAKEN_OVER = ["client1 create /lock: OK", "client2 create /lock: OK"];

function holder(server: string, more: Partial<ClientPlan> = {}): Partial<ClientPlan> {
  const steps: Step[] = [
    { at: 300, op: "create", path: "/lock", mode: "ephemeral" },
    { at: 400, op: "addWatch", path: LONG_PATH },
  ];
  return clientAt(server, steps, { sessionTimeout: 400, ...more });
}

/** Takes the lock once the holder's session has expired. */
function contender(before: readonly Step[] = []): Partial<ClientPlan> {
  return clientAt("server2", [...before, { at: 3500, op: "create", path: "/lock", mode: "ephemeral" }]);
}

function writes(path: string, step: (i: number) => { readonly at: number; readonly data?: number }): Step[] {
  const changes = Array.from({ length: 20 }, (_, i): Step => ({ op: "setData", path, ...step(i) }));
  return [{ at: 300, op: "create", path }, ...changes];
}

const EVENTS = writes(LONG_PATH, () => ({ at: 510 }));
const SLOW_HOLDER: ScheduledFault = faultAt(500, {
  kind: "slowReader",
  host: "client1",
  bytesPerMilli: 1,
  lasts: LASTS,
});

/** Partitions `server`. The others see a reset at once. With `half`, the server itself sees none. */
function isolate(server: string, how: "reset" | "half"): ScheduledFault[] {
  const others = othersOf(server);
  const partition: Fault = { kind: "partition", groups: [[server], others], lasts: LASTS };
  const cuts = others.map((from): Fault => ({ kind: "cut", from, to: server, how }));
  return [partition, ...cuts].map((fault) => ({ when: { at: FAULT_AT }, fault }));
}

/** The holder cannot take its session to another server. */
function keepAt(server: string): ScheduledFault {
  return faultAt(FAULT_AT, { kind: "partition", groups: [["client1"], othersOf(server)], lasts: LASTS });
}

function othersOf(server: string): string[] {
  return ["server1", "server2", "server3"].filter((name) => name !== server);
}

export const DEAD_SESSIONS: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "slow-client-when-leader-is-lost",
      about: "A follower loses its leader while a slow client is behind with its watch events. The client is reset.",
      clients: [holder("server1"), contender(EVENTS)],
      faults: [SLOW_HOLDER, ...isolate("server1", "reset"), keepAt("server1")],
      calmAt: HEAL_AT,
    }),
    shows: ["session expired", "watch fired"],
    told: TAKEN_OVER,
    mutant: "backlog-outlives-role",
  },
  {
    scenario: scenario({
      name: "slow-client-when-session-expires",
      about: "A slow client's pings are lost while it is behind with its watch events. It is reset when it expires.",
      clients: [holder("server1"), contender(EVENTS)],
      faults: [SLOW_HOLDER, faultAt(FAULT_AT, { kind: "block", from: "client1", to: "server1", lasts: LASTS })],
      calmAt: HEAL_AT,
    }),
    shows: ["session expired", "watch fired"],
    told: TAKEN_OVER,
    mutant: "backlog-outlives-session",
  },
  {
    scenario: scenario({
      name: "slow-follower-dropped",
      about: "A leader drops a slow follower. Old pings in the leader's send queue do not keep the follower serving.",
      ensemble: { syncLimit: 3 },
      clients: [holder("server1"), contender(writes("/large", (i) => ({ at: FAULT_AT + 50 * i, data: 200 })))],
      faults: [
        faultAt(FAULT_AT, { kind: "slowReader", host: "server1", bytesPerMilli: 2, lasts: LASTS }),
        keepAt("server1"),
      ],
      calmAt: HEAL_AT,
    }),
    shows: ["session expired"],
    told: TAKEN_OVER,
    mutant: "dropped-learner-keeps-queue",
  },
  {
    scenario: scenario({
      name: "short-session-at-a-partitioned-follower",
      about: "A session's timeout is shorter than syncLimit. A partitioned follower disconnects its client in time.",
      ensemble: { syncLimit: 20 },
      clients: [holder("server1"), contender()],
      faults: [...isolate("server1", "half"), keepAt("server1")],
      calmAt: HEAL_AT,
    }),
    shows: ["session expired"],
    told: TAKEN_OVER,
    mutant: "learner-outlasts-session",
  },
  {
    scenario: scenario({
      name: "short-session-at-a-deposed-leader",
      about: "A session's timeout is shorter than syncLimit. A deposed leader disconnects its client in time.",
      ensemble: { syncLimit: 20 },
      clients: [holder("server3"), contender()],
      faults: [...isolate("server3", "half"), keepAt("server3")],
      calmAt: HEAL_AT,
    }),
    shows: ["epoch changed", "session expired"],
    told: TAKEN_OVER,
    mutant: "leader-outlasts-session",
  },
  {
    scenario: scenario({
      name: "global-session-at-a-read-only-server",
      about: "A partitioned server turns read-only. It does not resume a session that the others expire.",
      config: { readOnlyModeEnabled: true },
      network: { ...FAST_NETWORK, connectTimeout: [50_000, 100_000] },
      clients: [holder("server1", { readOnly: true, sessionTimeout: 2000 }), contender()],
      faults: [...isolate("server1", "reset"), keepAt("server1")],
      calmAt: HEAL_AT,
    }),
    shows: ["session expired", "client of a read-only server"],
    told: TAKEN_OVER,
    mutant: "read-only-resumes-session",
  },
];
