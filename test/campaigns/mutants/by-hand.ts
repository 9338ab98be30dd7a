/**
 * A small scenario for each planted bug that has none in the catalogue. Server 3 leads first, since it has the highest
 * id.
 */
import type { MutantName } from "../../../core/mutants.ts";
import { SCENARIOS } from "../../../scenarios/catalogue.ts";
import type { Scenario, ScheduledFault, When } from "../../../sim/index.ts";
import { scenario } from "../../../sim/index.ts";
import { memberLine } from "../../../sim/ensemble/ensemble.ts";
import type { Step } from "../../../sim/workload/steps.ts";
import { crashAt, faultAt, partitionAt, reset } from "../../../sim/faults/records.ts";

type Parts = Parameters<typeof scenario>[0];

function creates(from: number, count: number, every = 20): Step[] {
  return Array.from({ length: count }, (_, i) => ({ at: from + i * every, op: "create", path: `/n${from + i}` }));
}
function crash(host: string, when: number | When, down: number): ScheduledFault {
  return crashAt(when, host, { seed: 1, down });
}
function isolate(host: string, at: number, lasts: number): ScheduledFault {
  const others = ["server1", "server2", "server3"].filter((other) => other !== host);
  return partitionAt(at, [host], others, { lasts });
}
function slowDisk(host: string, at: number, by: number): ScheduledFault {
  return { when: { at }, fault: { kind: "slowDisk", host, by, lasts: 2000 } };
}
/** A scenario with one client that takes these steps. */
function alone(...steps: Step[]): Parts {
  return { clients: [{ steps }] };
}
const NODE: Step = { at: 300, op: "create", path: "/a" };
const WATCH: Step = { at: 400, op: "getData", path: "/a", watch: true };
const CHANGE: Step = { at: 500, op: "setData", path: "/a" };
const CHANGE_AGAIN: Step = { at: 600, op: "setData", path: "/a" };
function at(server: string, from = 0): Step {
  return { at: from, op: "reconnect", to: server };
}

const PARTS: Partial<Record<MutantName, Parts>> = {
  "snapshot-failure-ends": {
    faults: [
      {
        // Spare its first snapshot, without which it cannot start.
        when: { host: "server1", fact: "adopted", nth: 1 },
        fault: { kind: "diskError", host: "server1", verb: "sync", name: "snapshot.", error: "io", times: 1 },
      },
    ],
  },

  "votes-compared-strictly": {
    seed: 4,
    ...alone(),
    faults: [
      faultAt(500, reset("server1", "server3")),
      { when: { at: 604 }, fault: { kind: "twin", host: "server2", id: 3, lasts: 500 } },
    ],
  },
  "silence-put-up-with": {
    // A shorter session's lease would end first.
    config: { minSessionTimeout: 6000, maxSessionTimeout: 6000 },
    clients: [
      { steps: [at("server3"), ...creates(300, 40, 100)] },
      {
        steps: [
          at("server1"),
          ...Array.from({ length: 40 }, (_, i) => ({ ...WATCH, watch: false, at: 300 + 100 * i })),
        ],
      },
    ],
    faults: [isolate("server1", 600, 3000)],
    calmAt: 4500,
  },
  "vain-leader-insists": { ...alone(), trouble: "quorum port unreachable" },

  "gossip-adopted-while-serving": {
    voters: 5,
    config: { reconfigEnabled: true, skipAcl: true },
    clients: [{ steps: [{ at: 400, op: "reconfig", joining: memberLine(1, false) }] }],
    faults: [
      { when: { at: 300 }, fault: { kind: "slow", from: "server5", to: "server4", by: 300, lasts: 1000 } },
      faultAt(500, reset("server2", "server5")),
    ],
  },
  "old-quorum-suffices": {
    voters: 5,
    config: { reconfigEnabled: true, skipAcl: true },
    clients: [
      { steps: [{ at: 400, op: "reconfig", joining: [1, 2, 3].map((id) => memberLine(id, false)).join(",") }] },
    ],
    faults: [{ when: { at: 300 }, fault: { kind: "slow", from: "server5", to: "server4", by: 100, lasts: 1000 } }],
  },

  // The first client dies in the end.
  "session-expires-early": { clients: [{ steps: [] }, { steps: [at("server1")] }] },
  "time-runs-without-leader": {
    clients: [{ steps: [{ at: 900, op: "abandon" }] }],
    faults: [slowDisk("server1", 990, 100), slowDisk("server2", 990, 100), crash("server3", 1000, 5000)],
  },
  "close-lost-in-failover": {
    ...alone(
      ...Array.from({ length: 10 }, (_, i): Step[] => [
        { at: 500 + i * 5, op: "create", path: `/e${i}`, mode: "ephemeral" },
        { at: 501 + i * 5, op: "closeSession" },
      ]).flat(),
    ),
    faults: [crash("server3", { host: "server1", fact: "logged", nth: 12 }, 1000)],
  },
  "multi-not-upgraded": {
    ensemble: { localSessionsEnabled: true, localSessionsUpgradingEnabled: true },
    ...alone({ at: 300, op: "multi", ops: [{ op: "create", path: "/e", mode: "ephemeral" }] }),
  },
  "wake-up-lost": alone(),
  "reads-without-zxid": {
    clients: [
      { steps: [at("server1"), NODE, { at: 600, op: "getData", path: "/a" }] },
      { steps: [at("server2"), CHANGE] },
    ],
  },
  "reads-claim-more": alone(NODE, { at: 400, op: "getData", path: "/a" }),

  "event-after-reply": alone(NODE, WATCH, CHANGE, { at: 500, op: "getData", path: "/a" }),
  "event-waits-for-reply": { clients: [{ steps: [] }, { steps: [] }] },
  "one-shot-stays": alone(NODE, WATCH, CHANGE, CHANGE_AGAIN),
  "persistent-used-up": alone(NODE, { at: 400, op: "addWatch", path: "/a" }, CHANGE, CHANGE_AGAIN),
  "acl-change-fires": alone(NODE, WATCH, { at: 500, op: "setACL", path: "/a", acl: "read" }),
  "watches-lost-on-reconnect": {
    clients: [
      { steps: [NODE, WATCH, { at: 500, op: "reconnect" }] },
      { steps: [{ at: 1000, op: "setData", path: "/a" }] },
    ],
  },
  "watch-not-removed": alone(NODE, WATCH, { at: 450, op: "removeWatches", path: "/a", type: "data" }, CHANGE),

  "failed-multi-half-applied": alone({
    at: 300,
    op: "multi",
    ops: [
      { op: "create", path: "/a" },
      { op: "create", path: "/a" },
    ],
  }),
  "acl-not-checked": alone({ at: 300, op: "create", path: "/a", acl: "read" }, CHANGE),
  "multi-read-not-checked": {
    clients: [
      {
        steps: [
          { at: 300, op: "addAuth", user: "alice" },
          { at: 300, op: "create", path: "/a", acl: "alice" },
        ],
      },
      { steps: [{ at: 400, op: "multiRead", paths: ["/a"] }] },
    ],
  },
  "reaper-rests": {
    config: { containerCheckInterval: 500 },
    ...alone(
      { at: 1500, op: "create", path: "/a", mode: "container" },
      { at: 1510, op: "create", path: "/a/x" },
      { at: 1520, op: "delete", path: "/a/x" },
    ),
  },
  "reaper-looks-once": {
    config: { containerCheckInterval: 2000, containerMaxPerMinute: 60 },
    calmAt: 4000,
    ...alone(
      ...["/a", "/b"].flatMap((path): Step[] => [
        { at: 300, op: "create", path, mode: "container" },
        { at: 310, op: "create", path: `${path}/x` },
        { at: 320, op: "delete", path: `${path}/x` },
      ]),
      // The older container is deleted first, so "/b" is still a candidate.
      { at: 2500, op: "create", path: "/b/y" },
    ),
  },
};

export const BY_HAND: ReadonlyMap<MutantName, Scenario> = new Map(
  Object.entries(PARTS).map(([name, parts]) => [name as MutantName, scenario({ ...parts, name })]),
);

/** The scenario that shows a planted bug. Only the storage bugs have none. */
export function writtenFor(name: MutantName): Scenario | undefined {
  return BY_HAND.get(name) ?? SCENARIOS.find(({ mutant }) => mutant === name)?.scenario;
}
