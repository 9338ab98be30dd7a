/** Scenarios in which a server that is no member calls, or is about to become one. */
import { crashAt, faultAt } from "../sim/faults/records.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import { clientAt } from "./client-at.ts";
import { ENABLED, withVote } from "./membership.ts";
import type { NamedScenario } from "./named-scenario.ts";

const ensemble = { verifyMembers: true };

export const ADMISSION: readonly NamedScenario[] = [
  {
    scenario: scenario({
      name: "stray-server-asks-to-follow",
      about: "A server at another address calls the leader with the id of a stopped follower. It gets no data.",
      ensemble,
      clients: [clientAt("server2", [{ at: 700, op: "create", path: "/a" }])],
      faults: [
        crashAt(400, "server1", { down: 1000 }),
        faultAt(500, { kind: "stray", host: "leader", id: 1, hasKey: false, lasts: 800 }),
      ],
    }),
    shows: [],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "stray-server-votes",
      about:
        "During an election, a server at another address votes with the id of the lost leader. No member counts it.",
      ensemble,
      clients: [clientAt("server2", [{ at: 900, op: "create", path: "/a" }])],
      faults: [
        crashAt(400, "server2", { down: 400 }),
        crashAt(400, "server3", { down: 1000 }),
        faultAt(500, { kind: "stray", host: "server1", id: 3, hasKey: true, lasts: 800 }),
      ],
    }),
    shows: ["epoch changed"],
    told: ["client1 create /a: OK"],
  },
  {
    scenario: scenario({
      name: "reconfig-waits-for-its-joiner",
      about:
        "A reconfig adds a voter that the new quorum needs. The leader holds it until that server is synchronized.",
      voters: 4,
      config: ENABLED,
      ensemble,
      clients: [
        clientAt("server3", [
          { at: 400, op: "reconfig", leaving: "2" },
          { at: 1500, op: "reconfig", joining: withVote(2) },
          { at: 1500, op: "create", path: "/a" },
        ]),
      ],
      faults: [crashAt(600, "server2", { down: 1100 }), crashAt(600, "server1", { down: 2000 })],
    }),
    shows: ["reconfig held", "configuration activated"],
    told: ["client1 reconfig: OK", "client1 reconfig: OK", "client1 create /a: OK"],
  },
];
