/** Each piece of advice is safe if the other members are the ones that have lost their data. */
import { expect, test } from "vitest";
import { cite } from "../../../../core/base/manual.ts";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { QuorumConfig } from "../../../../core/quorum/config.ts";
import { QuorumView } from "../../../../core/quorum/view.ts";
import { describeWait } from "../../../../core/server/data-loss/wait-messages.ts";
import { waitOf, WAITS } from "../../../../core/server/data-loss/waits.ts";
import { Prng } from "../../../../core/base/prng.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../../core/config.ts";
import { emptyTree } from "../../../../core/storage/snapshot/empty-tree.ts";
import { areDifferentEnsembles, drawIdentity } from "../../../../core/storage/member/evidence.ts";

const text = (version: number) =>
  [1, 2, 3, 4].map((id) => `server.${id}=h${id}:2888:3888${id === 4 ? ":observer" : ""}\n`).join("") +
  `version=${version.toString(16)}`;
const OLD = { id: 0xa, beganEmpty: true, since: 1000, hasData: true, acceptedId: 0, spanIds: [1] };
const NEW = { ...OLD, id: 0xb, since: 2000, spanIds: [2, 3] };
const intact = (id: number, zxid: number, ensemble = OLD) => ({ id, isIntact: true, epoch: 1, zxid, ensemble });
const emptied = (id: number) => ({ id, isIntact: false, epoch: 0, zxid: 0 });

function adviceFor({ voters = [], observers = [], contested = [], ...facts }, myId = 1) {
  const view = new QuorumView(myId, QuorumConfig.parse(text(z(1, 5))) as QuorumConfig);
  const all = {
    view,
    voterCopies: voters,
    observerCopies: observers,
    contestedCopies: contested,
    newMembers: [],
    dataDir: "/data",
    ...facts,
  };
  const wait = waitOf(all);
  const advice = wait && describeWait(wait, all, all);
  if (advice) expect(advice.reason, "the manual quotes the reason").toContain(WAITS[wait].says);
  return advice;
}

test.each([
  ["no voter in its zoo.cfg", { followed: 9 }],
  ["an older configuration", { leader: { config: text(z(1, 0)) } }],
  ["an earlier epoch", { leader: { vote: { peerEpoch: 1 } }, isLeaderOutdated: true }],
])("beside a leader with %s, the warning comes before the advice to join it", (_, facts) => {
  expect(adviceFor(facts)!.reason).toMatch(/only copy.*compare them first.*Only if.*stop this server/);
});

test.each([
  ["the best copy", [intact(1, z(1, 7)), emptied(2)], [], "vivarium data accept-loss /data --copy a:0x100000007"],
  [
    "no history that was given up",
    [intact(1, z(1, 7)), { ...intact(2, z(1, 90), NEW), isIntact: false, isGivenUp: true }],
    [],
    "vivarium data accept-loss /data --copy a:0x100000007",
  ],
  [
    "none that was given up while a member is absent",
    [emptied(1), { ...intact(2, z(1, 90), NEW), isIntact: false, isGivenUp: true }],
    [],
    "vivarium serve zoo.cfg",
  ],
  [
    "no loss while a voter finds no logs",
    [intact(1, z(1, 7)), { ...intact(2, z(1, 2)), isIntact: false, missingLogs: { epoch: 1, reached: z(1, 3) } }],
    [],
    "vivarium serve zoo.cfg",
  ],
  ["no empty start while a voter is absent", [emptied(1), emptied(2)], [emptied(4)], "vivarium serve zoo.cfg"],
  ["no empty start while an observer is absent", [1, 2, 3].map(emptied), [], "vivarium serve zoo.cfg"],
  ["no empty start beside an observer's data", [1, 2, 3].map(emptied), [intact(4, z(1, 7))], "vivarium serve zoo.cfg"],
  ["no empty start if all are empty", [1, 2, 3].map(emptied), [emptied(4)], "vivarium serve zoo.cfg"],
])("after a loss the command names %s", (_, voters, observers, command) => {
  expect(adviceFor({ voters, observers })).toMatchObject({ kind: "data", command });
});

test("beside data that cannot be loaded, the advice names the kept files and a backup before an empty start", () => {
  const voters = [emptied(1), emptied(2), { ...emptied(3), ensemble: OLD }];
  const { reason, command } = adviceFor({ voters, observers: [emptied(4)] })!;
  expect(reason).toMatch(/server 3 cannot be loaded.*data kept.*backup.*Only if no member's data is wanted.*--empty/);
  expect([reason.includes("has any data"), command]).toEqual([false, "vivarium data kept /data"]);
  expect(adviceFor({ voters })!.command, "an absent member may have the data").toBe("vivarium serve zoo.cfg");
});

const ALL_EMPTY = { voters: [1, 2, 3].map(emptied), observers: [emptied(4)] };
const withoutLogs = (id: number) => ({
  ...intact(id, z(1, 2)),
  isIntact: false,
  missingLogs: { epoch: 1, reached: z(1, 3) },
});

test.each([
  ["noQuorum", { voters: [emptied(1)] }],
  ["noQuorum", { voters: [intact(1, 0)], newMembers: [1] }],
  ["lostEpochs", { voters: [emptied(1), intact(2, z(1, 7))], hasLeader: true, lacksPromises: true }],
  ["bestCopy", { voters: [emptied(1), intact(2, z(1, 7))] }],
  ["bestCopy", { voters: [withoutLogs(1), intact(2, z(1, 7)), withoutLogs(3)] }],
  ["unreadable", { voters: [emptied(1), { ...emptied(2), ensemble: OLD }] }],
  ["noDataYet", { voters: [1, 2].map(emptied), newMembers: [1, 2], lacksDatabase: true }],
  ["noData", { ...ALL_EMPTY, newMembers: [1, 2, 3, 4], lacksDatabase: true }],
])("%s: the first advice of a member without its data is to check its mounts", (name, facts) => {
  const advice = adviceFor({ ...facts, dataLogDir: "/log" });
  const [before] = advice.reason.split(/First check that the volumes of servers? 1\b.* here at \/data and \/log\./);
  expect(advice.name).toBe(name);
  expect(before).not.toBe(advice.reason);
  expect(before).not.toMatch(/command|accept-loss|initialize|restore|start it/i);
});

test.each([
  ["no member has had data", { ...ALL_EMPTY, newMembers: [1, 2, 3, 4], lacksDatabase: true }, true],
  ["a voter is absent", { voters: [1, 2].map(emptied), newMembers: [1, 2], lacksDatabase: true }, true],
  ["the member has a database", { voters: [1, 2].map(emptied), newMembers: [1, 2] }, false],
  ["a voter has had data", { ...ALL_EMPTY, newMembers: [1, 2, 4], lacksDatabase: true }, false],
  [
    "an observer has data",
    { ...ALL_EMPTY, observers: [intact(4, 7)], newMembers: [1, 2, 3], lacksDatabase: true },
    false,
  ],
  ["a voter has data", { voters: [emptied(1), intact(2, z(1, 7))], newMembers: [1], lacksDatabase: true }, false],
])("initialize is advised only for a first start, and never as the command: %s", (_, facts, isAdvised) => {
  const { reason, command } = adviceFor(facts);
  expect(reason.includes("initialize")).toBe(isAdvised);
  expect(/Only if this ensemble never had data, [^.]*initialize/.test(reason)).toBe(isAdvised);
  expect(command).not.toMatch(/initialize|--empty/);
});

test("without a quorum, the advice for a lost member names its myid, and limits how many start", () => {
  expect(adviceFor({ voters: [intact(1, z(1, 7))] })!.reason).toMatch(
    /^no answer from servers 2, 3\. The remaining voters are not a quorum\. .*only until there is a quorum.*its own myid$/,
  );
});

test("after a loss, an absent member is to start first only if it has its data", () => {
  expect(adviceFor({ voters: [intact(1, z(1, 7)), emptied(2)], observers: [emptied(4)] })!.reason).toMatch(
    /on server 2\. The remaining voters are not a quorum\. First check .*\. There is no answer from server 3, .*if it still has its data\./,
  );
});

test("of two ensembles, no single command chooses one, even if the other has no data", () => {
  const [old, others] = [[intact(1, z(1, 7))], [intact(2, z(1, 90), NEW), intact(3, z(1, 90), NEW)]];
  const empty = others.map((copy) => ({ ...copy, ensemble: { ...NEW, hasData: false } }));
  for (const advice of [adviceFor({ voters: old, contested: empty }), adviceFor({ voters: empty, contested: old }, 2)])
    expect(advice).toMatchObject({ kind: "ensemble", command: "vivarium data verify /data" });
  for (const advice of [
    adviceFor({ voters: old, contested: others }),
    adviceFor({ voters: others, contested: old }, 2),
  ]) {
    expect(advice!.command).toBe("vivarium data verify /data");
    expect(advice!.reason).toMatch(/no answer from server 4.*--copy a:0x100000007".*--copy b:0x10000005a"/);
  }
  expect(adviceFor({ voters: [{ ...emptied(1), ensemble: OLD }], contested: others })!.reason).not.toContain(
    "--copy a:",
  );
  expect(adviceFor({ voters: empty, contested: [intact(4, z(1, 7))] }, 2)!.reason).toMatch(
    `server 4, follow ${cite("offlineRestore")}`,
  );
});

const [ONE, FORK] = [intact(1, z(1, 7)), { ...OLD, id: 9, spanIds: [9], isFork: true }];
const GIVEN_UP = { ...intact(2, z(1, 90), NEW), isIntact: false, isGivenUp: true };
test.each([
  [
    "a fork",
    { voters: [ONE], contested: [intact(2, z(2, 1), FORK)] },
    /^data that has diverged.*Server 2 has data up to 0x200000001\. Server 1 has data up to 0x100000007\./,
  ],
  [
    "a fork that is younger than its other side",
    { voters: [ONE], contested: [intact(2, z(2, 1), { ...FORK, since: 3000 })] },
    /^data that has diverged.*Server 1 has data up to 0x100000007, in an ensemble that began empty.*0x200000001\./,
  ],
  [
    "a side that began with a backup",
    { voters: [ONE], contested: [intact(2, z(1, 9), { ...NEW, beganEmpty: false })] },
    /began empty.*Server 2 has data up to 0x100000009\./,
  ],
  [
    "a side that began empty at the same time",
    { voters: [ONE], contested: [intact(2, z(1, 9), { ...NEW, since: OLD.since })] },
    /began empty.*began empty/,
  ],
  [
    "a side that has had only sessions",
    { voters: [ONE], contested: [intact(2, z(1, 9), { ...NEW, hasData: false })] },
    /Server 2 has no data/,
  ],
  [
    "another ensemble, while it serves",
    { isServing: true, voters: [ONE], contested: [intact(2, z(1, 9), NEW)] },
    /Start all members before you choose/,
  ],
  ["voters that it has not heard since it began to serve", { isServing: true, voters: [ONE] }, /^$/],
  ["a leader and a seeded voter", { hasLeader: true, voters: [ONE, intact(2, z(5, 1))], seededVoterAhead: 2 }, /^$/],
  ["a leader and data that was given up", { hasLeader: true, voters: [emptied(1), GIVEN_UP] }, /^$/],
  [
    "an intact quorum and unreadable data",
    { voters: [ONE, intact(2, z(1, 7)), { ...emptied(3), ensemble: OLD }] },
    /^$/,
  ],
  [
    "only voters that have given their data up",
    { voters: [1, 2, 3].map((id) => ({ ...GIVEN_UP, id })), observers: [emptied(4)] },
    /^the data of servers 1, 2, 3 is intact.*gives up any later write$/,
  ],
  [
    "a damaged side",
    { voters: [{ ...ONE, isIntact: false }], contested: [intact(2, z(1, 9), NEW)] },
    /^another ensemble's.*1 has damaged data, readable.*began empty.*2 has data up to/,
  ],
  [
    "an unreadable side",
    { voters: [{ ...emptied(1), ensemble: OLD }], contested: [intact(2, z(1, 9), NEW)] },
    /Server 2 has data.*Server 1 has unreadable data/,
  ],
  [
    "an empty side",
    { voters: [ONE], contested: [intact(2, 0, { ...NEW, hasData: false })] },
    /Server 2 has no data.*--copy b:0x0/,
  ],
  [
    "a seeded voter",
    { voters: [ONE, { ...intact(2, z(5, 1)), isIntact: false }], seededVoterAhead: 2 },
    /^server 2 was given data up to 0x500000001.*--copy a:0x500000001.*--copy a:0x100000007/,
  ],
  [
    "a seeded voter that is down",
    { voters: [ONE, emptied(2)], seededVoterAhead: 3 },
    /^server 3 was given data with writes/,
  ],
  [
    "only data that was given up",
    { voters: [emptied(1), GIVEN_UP, emptied(3)], observers: [emptied(4)] },
    /server 2 is intact, but differs.*quorum\. First check that the volumes of servers 1, 3 .*\. The best copy is that of server 2/,
  ],
  [
    "an observer that is ahead",
    { voters: [ONE, emptied(2)], observers: [intact(4, z(1, 9))] },
    /Server 4 has no vote, but has data up to 0x100000009/,
  ],
  ["a leader with its configuration", { hasLeader: true, voters: [ONE], leader: { config: text(z(1, 5)) } }, /^$/],
  ["a leader that sends none", { hasLeader: true, voters: [ONE], leader: { config: "" } }, /^$/],
  [
    "a leader with a malformed one",
    { hasLeader: true, voters: [1, 2, 3].map(emptied), lacksPromises: true, leader: { config: "server.1=x" } },
    /^$/,
  ],
])("the reason, if any, why a member waits beside %s", (_, facts, reason) => {
  expect(adviceFor(facts)?.reason ?? "").toMatch(reason);
});

test("the command names the log directory, and an observer leaves it to a voter", () => {
  const facts = { voters: [ONE, emptied(2), emptied(3)], dataLogDir: "/log" };
  expect(adviceFor(facts)!.command).toBe("vivarium data accept-loss /data --copy a:0x100000007 --log-dir /log");
  expect(adviceFor(facts, 4)).toMatchObject({
    reason: expect.stringMatching(/quorum\. First check .*\. The best copy.*on one of the voters/),
    command: "vivarium data accept-loss DATA_DIR_OF_A_VOTER --copy a:0x100000007",
  });
});

const UNKNOWN = { id: 0, beganEmpty: false, spanIds: [] };
test.each([
  ["itself", { ...NEW, since: 0, spanIds: [] }, false],
  ["another that began empty", { ...OLD, since: 3000 }, true],
  ["an upgraded one", { ...OLD, beganEmpty: false, since: 3000 }, true],
  ["other data of 0.2.0", { ...UNKNOWN, since: 3000, spanIds: [1] }, true],
  ["its own data after a downgrade", { ...UNKNOWN, since: 0, spanIds: [3] }, false],
  ["its own data after another upgrade", { id: 7, beganEmpty: false, since: 0, spanIds: [3, 4] }, false],
  ["its own backup, by the time", { ...UNKNOWN, since: 2001 }, false],
  ["a fork of itself", { ...NEW, id: 9, spanIds: [9], isFork: true }, true],
  ["an older backup, by the time", { ...UNKNOWN, since: 1999 }, true],
])("an ensemble that began empty is compared with %s", (_, other, areDifferent) => {
  expect([areDifferentEnsembles(NEW, other), areDifferentEnsembles(other, NEW)]).toEqual([areDifferent, areDifferent]);
});

test("an ensemble whose leader has only had sessions begins empty", () => {
  const tree = emptyTree(DEFAULT_SERVER_CONFIG);
  tree.lastProcessedZxid = z(0, 2);
  expect(drawIdentity(new Prng(1), 1500, tree)).toMatchObject({ beganEmpty: true, since: 1500 });
});

test("an ensemble that has restored an empty backup does not begin empty", () => {
  const tree = emptyTree(DEFAULT_SERVER_CONFIG);
  tree.markRestored(z(2, 1));
  expect(drawIdentity(new Prng(1), 1500, tree).beganEmpty).toBe(false);
});
