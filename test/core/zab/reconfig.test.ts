import * as fc from "fast-check";
import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import type { ReconfigRequest } from "../../../core/protocol/requests.ts";
import { AckSet } from "../../../core/quorum/ack-set.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { QuorumView } from "../../../core/quorum/view.ts";
import { designatedLeader, membershipOf, nextConfig, roleAfterReconfig } from "../../../core/zab/reconfig.ts";
import { LeaderReconfigGate } from "../../../core/zab/reconfig.ts";
import type { ReconfigContext } from "../../../core/zab/reconfig.ts";
import { anyConfig, parsed, servers } from "../quorum/arbitraries.ts";

const NOTHING: ReconfigRequest = {
  joiningServers: null,
  leavingServers: null,
  newMembers: null,
  curConfigId: -1 as Zxid,
};
const ZXID = 100 as Zxid;

function asked(
  request: Partial<ReconfigRequest>,
  config: QuorumConfig = servers(3, 7),
  change: Partial<ReconfigContext> = {},
): QuorumConfig | number {
  return nextConfig(
    { ...NOTHING, ...request },
    {
      view: new QuorumView(1, config),
      standaloneEnabled: true,
      syncedFollowers: new Set([2, 3, 4]),
      zxid: ZXID,
      ...change,
    },
  );
}
function membersOf(next: QuorumConfig | number): unknown {
  return typeof next === "number" ? next : next.linesForFile();
}

test("reconfig: removals are applied before additions, and an entry with the same id is replaced", () => {
  const next = asked({
    leavingServers: "3, 9",
    joiningServers: "server.4=c:2888:3888;2181,2=b:2888:3888:observer;2181",
  });
  expect(next).toMatchObject({ version: ZXID, voters: [1, 4], observers: [2] });
  expect(membersOf(next)).toEqual([
    "server.1=a:2888:3888:participant;0.0.0.0:2181",
    "server.2=b:2888:3888:observer;0.0.0.0:2181",
    "server.4=c:2888:3888:participant;0.0.0.0:2181",
  ]);
});

test("reconfig: an empty request keeps the members, and gives the configuration a new version", () => {
  const next = asked({ joiningServers: "", leavingServers: " , " });
  expect(next).toBeInstanceOf(QuorumConfig);
  expect([(next as QuorumConfig).sameMembers(servers(3)), (next as QuorumConfig).version]).toEqual([true, ZXID]);
});

test("reconfig: a full member list replaces the configuration, and its own version is ignored", () => {
  const members = "server.1=a:2888:3888;2181,server.5=e:2888:3888;2181\nserver.3=c:2888:3888:observer\nversion=1";
  const next = asked({ newMembers: members, joiningServers: "nonsense" }, servers(3, 7), {
    syncedFollowers: new Set([5]),
  });
  expect(next).toMatchObject({ version: ZXID, voters: [1, 5], observers: [3] });
  const groups = `${servers(3).text()}\ngroup.1=1:2:3\nweight.1=0`;
  expect(asked({ newMembers: groups })).toMatchObject({ version: ZXID, isHierarchical: true });
});

test("reconfig: a request with several errors gets the same one as from Java's server", () => {
  const bad: Partial<ReconfigRequest> = { curConfigId: 8 as Zxid, newMembers: "nonsense" };
  const pending = new QuorumView(1, servers(3, 7), servers(4, 8));
  expect(asked(bad, undefined, { view: pending })).toBe(Code.RECONFIGINPROGRESS);
  expect(asked(bad)).toBe(Code.BADVERSION);
  expect(asked({ ...bad, curConfigId: 7 as Zxid })).toBe(Code.BADARGUMENTS);
  expect(asked({ newMembers: "server.1=a:1:2" }, servers(3), { syncedFollowers: new Set() })).toBe(Code.BADARGUMENTS);
  expect(asked({}, servers(3), { syncedFollowers: new Set() })).toBe(Code.NEWCONFIGNOQUORUM);
  expect(asked({ curConfigId: -2 as Zxid })).toBe(Code.BADVERSION);
});

test("reconfig: a malformed, ambiguous or unstartable configuration is refused", () => {
  const refused: readonly Partial<ReconfigRequest>[] = [
    { leavingServers: "x" },
    { joiningServers: "server.4" },
    { joiningServers: "observer4=d:1:2;3" },
    { joiningServers: "server.4=d:2888:3888" },
    { joiningServers: "server.4=d:2888;2181" },
    { joiningServers: "server.4=d:2888:3888:voter;2181" },
    { joiningServers: "server.4=c:2888:4888;2184" },
    { joiningServers: "server.4=d:3888:c:2888;2184" },
    { joiningServers: "server.4=d:2888:3888|e:2888:3888;2181" },
    { joiningServers: "server.4=d:1:2;c:3888" },
    { newMembers: "" },
    { newMembers: "server.1=a:1:2,server.2=b:1:2,clientPort=3" },
    { newMembers: "server.1=a:1:2,server.2=b:1:2,group.1=1" },
    { newMembers: "server.1=a:1:2:observer,server.2=b:1:2:observer" },
    { newMembers: Array.from({ length: 20_000 }, (_, i) => `server.${i}=${"h".repeat(20)}:2888:3888`).join() },
  ];
  for (const request of refused) expect([request, asked(request)]).toEqual([request, Code.BADARGUMENTS]);
  const grouped = parsed(`${servers(3, 7).text()}\ngroup.1=1:2:3`);
  expect(asked({ leavingServers: "3" }, grouped)).toBe(Code.BADARGUMENTS);
});

test("reconfig: a server may have several addresses with multiAddress.enabled", () => {
  const joiningServers = "server.4=d:2888:3888|e:2888:3888;2181";
  expect(asked({ joiningServers }, undefined, { multiAddress: true })).toMatchObject({ voters: [1, 2, 3, 4] });
});

test.each([
  ["the first TLS port", servers(3), 99, Code.BADARGUMENTS],
  ["another TLS port", parsed("server.1=a:1:2;;2281"), 99, { type: OpCode.reconfig }],
  ["a request that is cut short", servers(3), 30, Code.MARSHALLINGERROR],
])("reconfig: the leader's answer to %s", (_, config, length, answer) => {
  const w = new Writer();
  for (const text of ["server.4=d:1:2;;2281", null, null]) w.string(text);
  w.long(-1);
  const gate = new LeaderReconfigGate(new QuorumView(1, config), false, () => new Set([2, 3, 4]));
  const body = new Reader(w.take().subarray(0, length));
  expect([gate.prepare({ facts: NO_FACTS } as never, { zxid: ZXID } as never, body)]).toMatchObject([answer]);
});

test("reconfig: several servers may use the same loopback or wildcard address", () => {
  const local = parsed("server.1=localhost:2888:3888;2181,server.2=127.0.0.1:2888:3888;2181,server.3=[::1]:2888:3888");
  const joining = "server.4=localhost:2888:3888;2181,server.5=[::1]:2888:3888;[::]:2181";
  expect(asked({ joiningServers: joining }, local)).toMatchObject({ voters: [1, 2, 3, 4, 5] });
});

test("reconfig: at least two voters are required, or one with standaloneEnabled off", () => {
  const one = { leavingServers: "2,3" };
  expect(asked(one)).toBe(Code.BADARGUMENTS);
  expect(asked(one, undefined, { standaloneEnabled: false })).toMatchObject({ voters: [1] });
  expect(asked({ leavingServers: "1,2,3" }, undefined, { standaloneEnabled: false })).toBe(Code.BADARGUMENTS);
});

test("reconfig: the leader counts towards the new configuration's quorum only if it is a voter in it", () => {
  const withLeader = { newMembers: "server.1=a:1:2,server.2=b:1:2,server.4=d:1:2" };
  const without = { newMembers: "server.5=e:1:2,server.2=b:1:2,server.4=d:1:2" };
  const change = { syncedFollowers: new Set([2]) };
  expect(asked(withLeader, undefined, change)).toBeInstanceOf(QuorumConfig);
  expect(asked(without, undefined, change)).toBe(Code.NEWCONFIGNOQUORUM);
  expect(asked(without, undefined, { syncedFollowers: new Set([2, 4, 1]) })).toBeInstanceOf(QuorumConfig);
});

test("reconfig: no client input makes the checks throw", async () => {
  const part = fc.constantFrom("server.4=", "d:1:2", ";", "3", ",", "server.", "|", "[::1]", ":", "-1", "=", "\n", "é");
  const words = fc.option(
    fc.oneof(
      fc.string(),
      fc.array(part).map((parts) => parts.join("")),
    ),
    { nil: null },
  );
  await fc.assert(
    fc.property(words, words, words, (joiningServers, leavingServers, newMembers) => {
      const next = asked({ joiningServers, leavingServers, newMembers });
      if (typeof next !== "number") expect(parsed(next.text()).text()).toBe(next.text());
    }),
    { seed: 1, numRuns: 1000 },
  );
});

function acks(config: QuorumConfig, ...ids: number[]): AckSet {
  const set = new AckSet([config]);
  for (const id of ids) set.add(id);
  return set;
}

test("reconfig: the leader keeps leading if it remains a voter at the same quorum address", () => {
  const before = servers(3, 1);
  const after = servers(5, 2);
  expect(designatedLeader(1, before, after, acks(after, 2, 3, 4), [])).toBe(1);
  const elsewhere = parsed("server.1=a:2999:3888,server.2=b:2888:3888,server.3=c:2888:3888,version=2");
  expect(designatedLeader(1, before, elsewhere, acks(after, 1, 3, 2), [])).toBe(2);
  const observing = parsed(before.text().replace("participant", "observer")).withVersion(ZXID);
  expect(designatedLeader(1, before, observing, acks(after, 1, 3, 2), [])).toBe(2);
  const otherElection = parsed("server.1=a:2888:3999,server.2=b:2888:3888,server.3=c:2888:3888,version=2");
  expect(designatedLeader(1, before, otherElection, acks(after, 2, 3), [])).toBe(1);
});

test("reconfig: a departing leader designates the voter that acknowledged the most later proposals", () => {
  const before = servers(5, 1);
  const after = parsed(
    `${servers(5)
      .text()
      .replace(/server.1=.*\n/, "")
      .replace("b:2888:3888:participant", "b:2888:3888:observer")}`,
  );
  const first = acks(before, 1, 2, 5, 4, 3);
  // 2 observes from now on.
  expect(designatedLeader(1, before, after, first, [])).toBe(3);
  expect(designatedLeader(1, before, after, first, [acks(before, 1, 2, 5, 4)])).toBe(4);
  expect(designatedLeader(1, before, after, first, [acks(before, 4, 5), acks(before, 5), acks(before, 4)])).toBe(5);
  expect(designatedLeader(1, before, after, first, [acks(before, 4, 5), acks(before, 1), acks(before, 5)])).toBe(4);
  expect(designatedLeader(1, before, after, acks(before, 1), [])).toBe(1);
});

test("reconfig: a server of weight 0 is never designated as leader", () => {
  const after = parsed(
    `${servers(4)
      .text()
      .replace(/server.1=.*\n/, "")}\ngroup.1=2:3:4\nweight.2=0`,
  );
  expect(designatedLeader(1, servers(4), after, acks(after, 2, 3, 4), [])).toBe(3);
});

test("reconfig: the designated leader is the old leader, or a voter of the new configuration that acknowledged it", async () => {
  const ids = fc.array(fc.integer({ min: 0, max: 12 }));
  await fc.assert(
    fc.property(
      anyConfig,
      anyConfig,
      fc.nat({ max: 12 }),
      ids,
      fc.array(ids),
      (before, after, leader, acked, later) => {
        const reconfig = acks(after, ...after.voters, ...acked);
        const next = designatedLeader(
          leader,
          before,
          after,
          reconfig,
          later.map((some) => acks(after, ...some)),
        );
        if (next !== leader) expect([after.isVoter(next), reconfig.has(next)]).toEqual([true, true]);
      },
    ),
    { seed: 2, numRuns: 300 },
  );
});

/** Server 1 has led until this change. */
const roleChange = (before: QuorumConfig, after: QuorumConfig) => (id: number, kind, designated: number) =>
  roleAfterReconfig(id, kind, 1, before, after, designated);

test("reconfig: a server stops leading or following if the reconfig changes its role or the leader", () => {
  const before = servers(4, 1, 4);
  const after = servers(4, 2, 3);
  const change = roleChange(before, after);
  expect(change(2, "following", 1)).toEqual({ membership: "participant", ends: false, leader: 1 });
  expect(change(3, "following", 1)).toEqual({ membership: "observer", ends: true, leader: 1 });
  expect(change(4, "observing", 1)).toMatchObject({ membership: "observer", ends: false });
  expect(change(2, "following", 2)).toEqual({ membership: "participant", ends: true, leader: 2 });
  expect(change(1, "leading", 2)).toMatchObject({ ends: true, leader: 2 });
  expect(change(1, "leading", 1)).toMatchObject({ ends: false });
  const promotion = roleChange(before, servers(5, 2));
  expect(promotion(4, "observing", 1)).toEqual({ membership: "participant", ends: true, leader: 1 });
});

test("reconfig: a removed server continues as a non-voter, and an added one takes its configured role", () => {
  const after = servers(2, 2);
  const change = roleChange(servers(4, 1, 4), after);
  expect(membershipOf(3, after)).toBe("participant");
  expect(change(3, "following", 1)).toMatchObject({ membership: "participant", ends: false });
  expect(change(4, "observing", 1)).toMatchObject({ membership: "participant", ends: true });
});

test("reconfig: an uncommitted config makes a learner leave only if its leader was removed or moved", () => {
  const before = servers(3, 1);
  const moved = parsed("server.1=a:2999:3888,server.2=b:2888:3888,version=2");
  expect(roleAfterReconfig(2, "following", 1, before, servers(5, 2), undefined)).toMatchObject({
    ends: false,
    leader: 1,
  });
  expect(roleAfterReconfig(2, "following", 1, before, moved, undefined)).toMatchObject({
    ends: true,
    leader: undefined,
  });
  expect(roleAfterReconfig(2, "following", 3, before, servers(2, 2), undefined)).toMatchObject({ ends: true });
  const [demoted, promoted] = [servers(3, 2, 3), servers(3, 3)];
  expect(roleAfterReconfig(2, "following", 3, before, demoted, undefined).ends).toBe(true);
  expect(roleAfterReconfig(2, "following", 3, demoted, promoted, undefined).ends).toBe(true);
  // Not newer, or nothing but the version is new.
  expect(roleAfterReconfig(2, "following", 1, servers(3, 5), servers(5, 5), 2)).toMatchObject({ ends: false });
  expect(roleAfterReconfig(2, "following", 1, before, servers(3, 2), 2)).toMatchObject({ ends: false });
});
