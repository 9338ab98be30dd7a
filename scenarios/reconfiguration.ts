/** Scenarios in which the membership changes under load and faults. */
import { FAST_DISK } from "../sim/world/disk/disk.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import { ENABLED, withoutVote, withVote } from "./membership.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { crashAt, faultAt } from "../sim/faults/records.ts";

export const RECONFIGURATION: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "smaller-quorum",
      about:
        "Two of five voters are removed and a third crashes. The remaining two are a quorum of the new configuration.",
      voters: 5,
      config: ENABLED,
      clients: [
        clientAt("server4", [
          { at: 400, op: "reconfig", leaving: "1,2" },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: ["server1", "server2", "server3"].map((host) => crashAt(800, host, { down: 1500 })),
    }),
    shows: ["configuration activated"],
    told: ["client1 reconfig: OK", "client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "observer-becomes-a-voter",
      about: "An observer becomes a voter, and the next election needs its vote.",
      observers: 1,
      config: ENABLED,
      clients: [
        clientAt("server2", [
          { at: 400, op: "reconfig", joining: withVote(4) },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: [crashAt(800, "server3", { down: 1500 })],
    }),
    shows: ["observer", "configuration activated", "epoch changed"],
    told: ["client1 reconfig: OK", "client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "leader-removed-by-reconfig",
      about: "The leader is removed. It commits the change and hands over to its designated successor.",
      config: ENABLED,
      clients: [
        clientAt("server2", [
          { at: 400, op: "reconfig", leaving: "3" },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "leader-crash-during-reconfig",
      about: "The leader crashes when only one server has a reconfiguration. It takes effect completely or not at all.",
      voters: 5,
      config: ENABLED,
      clients: [
        clientAt("server4", [
          { at: 400, op: "reconfig", leaving: "1,2" },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: [crashAt({ host: "server4", fact: "logged", nth: 3 }, "server5", { down: 1000 })],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
    historic: "ZOOKEEPER-2172",
  },
  {
    scenario: scenario({
      name: "write-in-flight-during-reconfig",
      about: "Most voters are demoted while a write is in flight. The remaining voters commit it.",
      voters: 5,
      config: ENABLED,
      disk: { ...FAST_DISK, sync: [3000, 3000] },
      clients: [
        clientAt("server4", [
          { at: 400, op: "reconfig", joining: withoutVote(1, 2, 3) },
          { at: 402, op: "create", path: "/a" },
        ]),
      ],
    }),
    shows: ["configuration activated"],
    told: ["client1 reconfig: OK", "client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "demotion-then-immediate-promotion",
      about: "A server is demoted and at once promoted again. The second change has to wait for it to reconnect.",
      config: ENABLED,
      clients: [
        clientAt("server1", [
          { at: 400, op: "reconfig", joining: withoutVote(2) },
          {
            at: 410,
            op: "reconfig",
            joining: `${withVote(2)},${withoutVote(3)}`,
          },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      // The delay makes the leader still see server2 as a follower.
      faults: [faultAt(300, { kind: "slow", from: "server2", to: "server3", by: 50, lasts: 1000 })],
    }),
    shows: ["configuration activated"],
    told: ["client1 reconfig: OK", "client1 reconfig: NEWCONFIGNOQUORUM", "client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "voters-without-a-log",
      about: "Observers without a log become voters, count towards the quorum, and lose power.",
      observers: 2,
      config: ENABLED,
      ensemble: { observerLogs: false },
      calmAt: 6000,
      clients: [
        clientAt("server1", [
          { at: 1010, op: "create", path: "/kept" },
          { at: 1020, op: "reconfig", joining: withVote(4, 5) },
          { at: 4000, op: "exists", path: "/kept" },
        ]),
      ],
      faults: [
        crashAt(300, "server3", { down: 200 }),
        // server3 misses the write, takes part in one more election, and then stays down.
        faultAt(1000, { kind: "pause", host: "server3", lasts: 300 }),
        crashAt(1025, "server3", { down: 500 }),
        crashAt({ host: "server3", fact: "elected", nth: 3 }, "server3", { down: Infinity }),
        crashAt(1026, "server2", { down: 50 }),
        ...["server4", "server5"].map((host) =>
          crashAt({ host: "server2", fact: "established", value: 3, nth: 1 }, host, { power: "nothing", down: 300 }),
        ),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 create /kept: OK", "client1 exists /kept: OK"],
  },
  {
    scenario: scenario({
      name: "observer-promoted-in-older-epoch",
      about: "A demoted server observes an epoch below its accepted one, and is promoted meanwhile.",
      config: ENABLED,
      calmAt: 5000,
      clients: [
        clientAt("server1", [
          { at: 1700, op: "reconfig", joining: withoutVote(3) },
          { at: 3250, op: "reconfig", joining: withVote(3) },
          { at: 4200, op: "create", path: "/a" },
        ]),
      ],
      faults: [
        crashAt(390, "server2", { down: 600 }),
        crashAt(400, "server3", { down: 50 }),
        // Twice it accepts an epoch that no other server learns of; the others establish the one before.
        ...[50, 1500].map((down, i) => ({
          when: { host: "server3", fact: "promised", value: 2 + i, nth: 1 } as const,
          fault: { kind: "crash", host: "server3", seed: 0, down } as const,
        })),
        faultAt(
          { host: "server3", fact: "elected", value: 2, nth: 1 },
          { kind: "slow", from: "server2", to: "server3", by: 300, lasts: 1500 },
        ),
      ],
    }),
    shows: ["configuration activated", "epoch changed"],
    told: ["client1 reconfig: OK", "client1 create /a: OK"],
    mutant: "later-promise-ignored",
  },
  {
    scenario: scenario({
      name: "uncommitted-reconfig-discarded",
      about: "A leader crashes with a reconfiguration that no other server has. It discards the change on rejoining.",
      config: ENABLED,
      clients: [
        clientAt("server3", [
          { at: 400, op: "reconfig", joining: withoutVote(1) },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: [
        ...["server1", "server2"].map((to) =>
          faultAt({ says: "PROPOSAL 1:3", from: "server3", to, nth: 1 }, {
            kind: "cut",
            from: "server3",
            to,
            how: "reset",
          } as const),
        ),
        crashAt({ host: "server3", fact: "durable", value: 0x1_0000_0003, nth: 1 }, "server3", { down: 100 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "reconfig-disabled",
      about: "With reconfiguration disabled, a reconfig request is refused and the membership stays the same.",
      clients: [
        clientAt("server2", [
          { at: 400, op: "reconfig", leaving: "1" },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: [crashAt(800, "server3", { down: 1500 })],
    }),
    shows: ["epoch changed"],
    never: ["configuration activated"],
    told: ["client1 reconfig: RECONFIGDISABLED", "client1 create /a: OK"],
    historic: "ZOOKEEPER-2819",
  },
];
