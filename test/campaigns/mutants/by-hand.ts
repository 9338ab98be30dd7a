/**
 * For each mutant about the smallest scenario that shows it, written by hand: what its bug takes, and what a shrunk
 * schedule is measured by. Server 3 leads first, having the highest id.
 */
import type { MutantName } from "../../../core/mutants.ts";
import type { Scenario, ScheduledFault, When } from "../../../sim/index.ts";
import { FAST_DISK, scenario } from "../../../sim/index.ts";
import { memberLine } from "../../../sim/run/ensemble.ts";
import type { Step } from "../../../sim/workload/steps.ts";

type Said = Parameters<typeof scenario>[0];

function creates(from: number, count: number, every = 20): Step[] {
  return Array.from({ length: count }, (_, i) => ({ at: from + i * every, op: "create", path: `/n${from + i}` }));
}
function crash(host: string, when: number | When, down: number): ScheduledFault {
  return { when: typeof when === "number" ? { at: when } : when, fault: { kind: "crash", host, seed: 1, down } };
}
function isolate(host: string, at: number, lasts: number): ScheduledFault {
  const others = ["server1", "server2", "server3"].filter((other) => other !== host);
  return { when: { at }, fault: { kind: "partition", groups: [[host], others], oneWay: false, lasts } };
}
function lag(to: string, by: number): ScheduledFault {
  return { when: { at: 900 }, fault: { kind: "slow", from: "server3", to, by, lasts: 1000 } };
}

const CORRUPT_LOG: Said = {
  clients: [{ steps: creates(300, 3) }],
  faults: [
    { when: { at: 500 }, fault: { kind: "rot", host: "server1", name: "/log.", offset: 150, mask: 1 } },
    crash("server1", 600, 10),
  ],
};

/** Its first txns, the leader, and then what nobody else has. */
const STRANDED: Said = {
  clients: [{ steps: [at("server3"), ...creates(500, 3), ...creates(1010, 4, 5)] }],
  faults: [isolate("server3", 1000, 1500)],
};
/** Server 1 misses some txns and is told them by a leader of the next epoch. */
const BEHIND: Said = {
  clients: [{ steps: creates(300, 5) }],
  faults: [crash("server1", 290, 500), crash("server3", 700, 500)],
};
/** Txn by txn its log takes longer than the files of the new epoch. */
const BEHIND_FOR_LONG: Said = { ...BEHIND, config: { maxBatchSize: 1 }, disk: { ...FAST_DISK, sync: [1000, 3000] } };

function slowDisk(host: string, at: number, by: number): ScheduledFault {
  return { when: { at }, fault: { kind: "slowDisk", host, by, lasts: 2000 } };
}
function pause(host: string, at: number, lasts: number): ScheduledFault {
  return { when: { at }, fault: { kind: "pause", host, lasts } };
}
/** One client and what it does. */
function alone(...steps: Step[]): Said {
  return { clients: [{ steps }] };
}
const NODE: Step = { at: 300, op: "create", path: "/a" };
const WATCH: Step = { at: 400, op: "getData", path: "/a", watch: true };
const CHANGE: Step = { at: 500, op: "setData", path: "/a" };
const CHANGE_AGAIN: Step = { at: 600, op: "setData", path: "/a" };
function at(server: string, from = 0): Step {
  return { at: from, op: "reconnect", to: server };
}

/** The first one dies in the end. */
const SECOND_AT_FOLLOWER: Said = { clients: [{ steps: [] }, { steps: [at("server1")] }] };

const SAID: Partial<Record<MutantName, Said>> = {
  "ack-proposal-before-sync": { clients: [{ steps: [] }] },
  "newleader-ack-before-log": BEHIND_FOR_LONG,
  "epoch-before-log": BEHIND_FOR_LONG,
  "epoch-in-memory-first": { clients: [{ steps: [] }] },
  "epoch-behind-log-refused": {
    clients: [{ steps: creates(500, 1) }],
    faults: [
      crash("server1", 290, 500),
      crash("server3", 300, 100),
      crash("server1", { host: "server1", disk: "append", name: "currentEpoch", nth: 3 }, 100),
    ],
  },
  "skip-fast-forward": {
    clients: [{ steps: [...STRANDED.clients![0]!.steps!, ...creates(3000, 2)] }],
    faults: [...STRANDED.faults!, crash("server3", 3500, 100)],
    calmAt: 4000,
  },
  "log-outlives-role": {
    clients: [{ steps: creates(1000, 20, 1) }],
    faults: [crash("server3", { host: "server1", fact: "logged", nth: 10 }, 1000)],
  },
  "append-error-swallowed": {
    clients: [{ steps: creates(300, 3) }],
    faults: [
      {
        when: { at: 310 },
        fault: { kind: "diskError", host: "server1", verb: "append", name: "log.", error: "io", times: 1 },
      },
    ],
  },
  "damage-taken-for-end": CORRUPT_LOG,
  "votes-before-repair": CORRUPT_LOG,
  "wiped-member-votes": { faults: [{ when: { at: 500 }, fault: { kind: "loseDisk", host: "server1", down: 100 } }] },
  "restore-without-promise": {
    clients: [
      {
        steps: [
          { at: 0, op: "reconnect", to: "server1" },
          { at: 500, op: "restore" },
        ],
      },
      { steps: creates(1500, 1) },
    ],
    faults: [crash("server1", { host: "server1", disk: "rename", name: "snapshot.65", nth: 1 }, 2000)],
  },
  "broken-snapshot-ignored": {
    ensemble: { forceSnapshotSync: true },
    clients: [{ steps: creates(300, 1) }],
    faults: [
      crash("server1", 500, 50),
      crash("server1", 800, 100),
      {
        when: { at: 850 },
        fault: { kind: "diskError", host: "server1", verb: "readAt", name: "snapshot.", error: "io", times: 1 },
      },
    ],
  },
  "snapshot-named-too-late": {
    config: { snapCount: 4 },
    clients: [{ steps: creates(300, 30, 1) }],
    faults: [crash("server1", 600, 10)],
  },
  "snapshot-failure-ends": {
    faults: [
      {
        // Its first one it must have: there is nothing else to begin from.
        when: { host: "server1", fact: "adopted", nth: 1 },
        fault: { kind: "diskError", host: "server1", verb: "sync", name: "snapshot.", error: "io", times: 1 },
      },
    ],
  },
  "close-not-replayed": {
    clients: [
      {
        steps: [
          { at: 300, op: "create", path: "/e", mode: "ephemeral" },
          { at: 400, op: "closeSession" },
        ],
      },
    ],
    faults: [crash("server1", 600, 10)],
  },
  "diff-when-absent": STRANDED,
  "diff-from-nothing": { clients: [{ steps: creates(300, 5) }], faults: [crash("server1", 1, 700)] },
  "proposed-from-zero": {
    clients: [{ steps: [...creates(300, 3), ...creates(2000, 1)] }],
    faults: [crash("server1", 290, 900), crash("server3", 700, 100)],
  },
  "synced-txns-not-remembered": {
    observers: 1,
    clients: [{ steps: [...creates(500, 3), ...creates(2000, 1)] }],
    faults: [crash("server3", 290, 500), crash("server4", 290, 1200), crash("server2", 1000, 100)],
  },
  "memory-zxid-from-diff": { clients: [{ steps: creates(300, 5) }], faults: [crash("server1", 290, 500)] },
  "truncate-cuts-too-much": STRANDED,
  "truncate-keeps-next": {
    clients: [{ steps: [...creates(300, 3), at("server3", 990), ...creates(1110, 1)] }],
    faults: [crash("server3", 1, 700), crash("server2", 900, 10), isolate("server3", 1100, 1500)],
  },
  "truncate-error-ignored": {
    ...STRANDED,
    faults: [
      ...STRANDED.faults!,
      {
        when: { at: 1100 },
        fault: { kind: "diskError", host: "server3", verb: "append", name: "rewriting", error: "full", times: 1 },
      },
    ],
  },
  "tree-kept-after-half-snap": {
    clients: [{ steps: [...creates(300, 3), ...creates(1100, 1)] }],
    faults: [
      crash("server3", 1, 700),
      {
        when: { host: "server3", disk: "append", name: "snapshot.1", nth: 1 },
        fault: { kind: "cut", from: "server3", to: "server2", how: "reset" },
      },
      crash("server3", 1500, 10),
    ],
  },
  "sessions-not-synced": {
    clients: [{ steps: creates(300, 2) }],
    faults: [crash("server3", 1, 700), crash("server2", 1000, 3000)],
  },
  "newleader-jumps-queue": BEHIND,
  "served-before-applied": BEHIND,
  "commits-dropped-in-sync-window": {
    clients: [{ steps: creates(750, 150, 1) }],
    faults: [crash("server1", 290, 500)],
  },
  "first-ack-must-be-newleader": BEHIND,
  "commit-without-quorum": { clients: [{ steps: creates(500, 1) }] },
  "old-acks-count": {
    clients: [{ steps: [at("server3"), ...creates(1000, 1)] }],
    faults: [
      slowDisk("server3", 990, 100),
      slowDisk("server1", 990, 1000),
      { when: { at: 1003 }, fault: { kind: "cut", from: "server2", to: "server3", how: "reset" } },
      slowDisk("server2", 1003, 5),
    ],
  },
  "counter-rolls-over": { ensemble: { initialCounter: 0xffff_fff8 }, clients: [{ steps: creates(300, 12) }] },
  "vote-ignores-history": {
    clients: [{ steps: creates(300, 5) }],
    faults: [crash("server3", 290, 500), crash("server1", 700, 500)],
  },
  "sync-is-local": {
    clients: [
      {
        steps: [at("server1"), { at: 300, op: "create", path: "/a" }, { at: 1010, op: "sync", path: "/a" }],
      },
      {
        steps: [at("server2"), { at: 1000, op: "setData", path: "/a", data: "2" }],
      },
    ],
    faults: [lag("server1", 60)],
  },
  "owner-not-checked": {
    clients: [
      {
        pipeline: 10,
        steps: [at("server1"), ...creates(1000, 5, 0), at("server2", 1000), ...creates(1020, 5, 1)],
      },
    ],
    faults: [{ when: { at: 900 }, fault: { kind: "slow", from: "server1", to: "server3", by: 30, lasts: 1000 } }],
  },
  "disk-log-trusted": {
    observers: 1,
    config: { preAllocSize: 0 },
    ensemble: { snapshotSizeFactor: 10 },
    clients: [{ steps: [...creates(300, 5), ...creates(1200, 1)] }],
    faults: [crash("server3", 1, 700), crash("server4", 290, 1200), crash("server2", 900, 10)],
  },
  "snapshot-not-synced": { ensemble: { forceSnapshotSync: true }, ...alone() },

  "epoch-reused": { ...alone(), faults: [crash("server3", 500, 100)] },
  "epoch-waited-for-forever": { seed: 3, ...alone(), faults: [isolate("server3", 4, 103)] },
  "later-promise-ignored": {
    ...alone(),
    faults: [
      crash("server1", 400, 600),
      crash("server3", 500, 50),
      crash("server3", { host: "server3", fact: "promised", value: 2, nth: 1 }, 50),
      crash("server3", { host: "server3", fact: "promised", value: 3, nth: 1 }, 1000),
    ],
  },
  "votes-compared-strictly": {
    seed: 4,
    ...alone(),
    faults: [
      { when: { at: 500 }, fault: { kind: "cut", from: "server1", to: "server3", how: "reset" } },
      { when: { at: 604 }, fault: { kind: "twin", host: "server2", id: 3, lasts: 500 } },
    ],
  },
  "one-learner-stalls-all": alone(),
  "silence-put-up-with": {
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
  "vain-leader-insists": { ...alone(), trouble: "ignores followers" },

  "gossip-adopted-while-serving": {
    voters: 5,
    config: { reconfigEnabled: true, skipAcl: true },
    clients: [{ steps: [{ at: 400, op: "reconfig", joining: memberLine(1, false) }] }],
    faults: [
      { when: { at: 300 }, fault: { kind: "slow", from: "server5", to: "server4", by: 300, lasts: 1000 } },
      { when: { at: 500 }, fault: { kind: "cut", from: "server2", to: "server5", how: "reset" } },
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

  "session-not-checked": {
    clients: [{ sessionTimeout: 200, steps: [at("server1"), { at: 1000, op: "create", path: "/e" }] }],
    faults: [
      { when: { at: 900 }, fault: { kind: "slow", from: "server1", to: "server3", by: 350, lasts: 1000 } },
      pause("client1", 1002, 800),
    ],
  },
  "newer-clients-accepted": {
    seed: 33,
    ...alone(at("server3"), NODE, at("server2", 1479), { at: 1479, op: "setData", path: "/a" }, at("server3", 1486), {
      at: 1486,
      op: "getData",
      path: "/a",
    }),
    faults: [isolate("server3", 1000, 1500)],
  },
  "touches-ignored": SECOND_AT_FOLLOWER,
  "session-expires-early": SECOND_AT_FOLLOWER,
  "requests-not-heard": {
    clients: [{ sessionTimeout: 600, steps: [at("server1"), { at: 360, op: "create", path: "/a" }] }],
    faults: [{ when: { at: 400 }, fault: { kind: "slow", from: "server1", to: "server3", by: 700, lasts: 1000 } }],
  },
  "time-runs-without-leader": {
    clients: [{ steps: [{ at: 900, op: "abandon" }] }],
    faults: [slowDisk("server1", 990, 100), slowDisk("server2", 990, 100), crash("server3", 1000, 5000)],
  },
  "expired-not-closed": alone({ at: 300, op: "create", path: "/e", mode: "ephemeral" }, { at: 400, op: "abandon" }),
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
  "reads-overtake-writes": alone(NODE, { at: 300, op: "getData", path: "/a" }),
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
  "recursive-hears-children": alone(
    NODE,
    { at: 400, op: "addWatch", path: "/a", recursive: true },
    { at: 500, op: "create", path: "/a/b" },
  ),
  "acl-change-fires": alone(NODE, WATCH, { at: 500, op: "setACL", path: "/a", acl: "read" }),
  "watches-lost-on-reconnect": {
    clients: [
      { steps: [NODE, WATCH, { at: 500, op: "reconnect" }] },
      { steps: [{ at: 1000, op: "setData", path: "/a" }] },
    ],
  },
  "missed-changes-untold": {
    clients: [
      { steps: [at("server1"), NODE, WATCH, at("server2", 1010)] },
      { steps: [at("server2"), { at: 1000, op: "setData", path: "/a" }] },
    ],
    faults: [lag("server1", 60)],
  },
  "watch-not-removed": alone(NODE, WATCH, { at: 450, op: "removeWatches", path: "/a", type: "data" }, CHANGE),

  "version-not-checked": alone(NODE, { at: 400, op: "setData", path: "/a", version: 7 }),
  "sequence-reused": alone(
    NODE,
    { at: 400, op: "create", path: "/a/s", mode: "persistentSequential" },
    { at: 500, op: "delete", path: "/a/s0000000000" },
    { at: 600, op: "create", path: "/a/s", mode: "persistentSequential" },
  ),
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
      { at: 2500, op: "create", path: "/a/y" },
    ),
  },
};

export const BY_HAND: ReadonlyMap<MutantName, Scenario> = new Map(
  Object.entries(SAID).map(([name, said]) => [name as MutantName, scenario({ ...said, name })]),
);
