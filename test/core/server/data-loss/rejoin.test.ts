/** When a member without its own history votes, and which leader it follows. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { EARLY_LEARNER_HOLD, EARLY_LEARNERS_MAX } from "../../../../core/limits.ts";
import { REPAIR_REQUESTED } from "../../../../core/storage/rewrite/repair-files.ts";
import { ask, RawClient } from "../../../support/raw-client.ts";
import {
  AHEAD,
  damaged,
  EMPTIED,
  emptied,
  following,
  intact,
  LAST,
  leading,
  MemberBench,
  membersOf,
  NEW,
  NO_DATA,
  OURS,
  packet,
  withDamage,
  withData,
} from "../member-bench.ts";
import { GIVEN, SEEDED } from "./situations.ts";

const APACHE = { hasReport: false };
/** Server 2 follows, and server 3 leads. */
const led = (more = {}) => [
  intact(AHEAD, { state: following, leader: 3, ...more }),
  intact(AHEAD, { state: leading, ...more }),
];

const NEEDS_ALL = { emptyStartNeedsAllVoters: true };
const RECOVERS = { recoverFromBestCopy: true };
const OUTDATED = intact(LAST, { joined: [2, 3] });

const sessionsOnly = () => new MemberBench().withData([]).boot();

test.each([
  ["new members", "1 2 3", {}, [NEW], 0],
  ["members that have never had it as a member", "1 2 3 4 5", {}, [intact(0, { joined: [2, 3] })], 0],
  ["a member that has had it as a member", "1 2 3", {}, [intact(LAST)], -1],
  ["a voter with data that has never had it as a member", "1 2 3 4 5", {}, [intact(LAST, { joined: [2] })], LAST],
  ["an Apache server with a history", "1 2 3", {}, [intact(LAST, APACHE)], -1],
  ["an Apache server without one", "1 2 3", {}, [{ ...NEW, ...APACHE }], 0],
  ["a member with an implausible epoch", "1 2 3 4 5", {}, [intact(0, { acceptedEpoch: 2 ** 30 })], 0],
  ["an observer that alone has data", "1 2 3 4o", {}, [NEW, undefined, intact(LAST, { joined: [] })], -1],
  ["some new members, with recoverFromBestCopy", "1 2 3", { recoverFromBestCopy: true }, [NEW], -1],
  ["all new members, with recoverFromBestCopy", "1 2 3", { recoverFromBestCopy: true }, [NEW, NEW], 0],
  ["all voters but no observer, with recoverFromBestCopy", "1 2 3 4o", { recoverFromBestCopy: true }, [NEW, NEW], -1],
  [
    "a voter with a history, with recoverFromBestCopy",
    "1 2 3",
    { recoverFromBestCopy: true },
    [{ ...NEW, currentEpoch: 1, joined: [2] }],
    0,
  ],
  [
    "an empty voter with a list, with recoverFromBestCopy",
    "1 2 3",
    { recoverFromBestCopy: true },
    [{ ...NEW, joined: [3] }],
    -1,
  ],
  ["some new members, with emptyStartNeedsAllVoters", "1 2 3", NEEDS_ALL, [NEW], -1],
  ["all new members, with emptyStartNeedsAllVoters", "1 2 3", NEEDS_ALL, [NEW, NEW], 0],
  ["all voters but no observer, with emptyStartNeedsAllVoters", "1 2 3 4o", NEEDS_ALL, [NEW, NEW], -1],
  ["a voter that has been down since before it joined, with recoverFromBestCopy", "1 2 3", RECOVERS, [OUTDATED], 0],
  ["that voter, with emptyStartNeedsAllVoters", "1 2 3", NEEDS_ALL, [OUTDATED], -1],
  ["that voter, with both settings", "1 2 3", { ...NEEDS_ALL, ...RECOVERS }, [OUTDATED], 0],
  ["all voters, of which none lists it, with emptyStartNeedsAllVoters", "1 2 3", NEEDS_ALL, [OUTDATED, OUTDATED], 0],
])("an empty member votes only while no data can have been lost: beside %s", (_, ids, settings, others, zxid) => {
  expect(emptied(ids, settings).meet(...others).says).toMatchObject({ zxid, lacksHistory: zxid < 0 });
});

test.each([
  ["leads", { state: leading }],
  ["follows", { state: following, leader: 3 }],
])("with emptyStartNeedsAllVoters, a new voter stops waiting for the rest when one voter %s", (_, role) => {
  const bench = emptied("1 2 3 4 5", NEEDS_ALL).meet(OUTDATED);
  expect(bench.says.lacksHistory).toBe(true);
  expect(bench.meet({ ...OUTDATED, ...role }).says.lacksHistory).toBe(false);
});

test.each([
  ["emptyStartNeedsAllVoters", NEEDS_ALL, 0],
  ["recoverFromBestCopy", RECOVERS, 2],
])("only recoverFromBestCopy makes two emptied voters vote for the last copy: %s", (_, settings, leader) => {
  const bench = emptied("1 2 3", settings).meet(intact(LAST), EMPTIED);
  bench.pass(3000);
  expect(bench.votesFor).toBe(leader);
});

test.each([
  ["emptyStartNeedsAllVoters=false", {}, {}, true],
  ["emptyStartNeedsAllVoters", NEEDS_ALL, {}, false],
  ["recoverFromBestCopy", RECOVERS, {}, false],
  ["db.autocreate=false", {}, { dbAutocreate: false }, false],
])(
  "an empty member serves its empty tree in read-only mode only if it waits for no data: %s",
  (_, more, settings, serves) => {
    const bench = emptied("1 2 3", more, { ...settings, readOnlyModeEnabled: true });
    bench.pass(3000);
    expect(bench.member.monitor.status().mode === "read-only").toBe(serves);
  },
);

test("with emptyStartNeedsAllVoters, empty voters elect none of themselves once they have heard of data", () => {
  const unlisted = intact(LAST, { joined: [], state: following, leader: 2 });
  const bench = emptied("1 2 3", NEEDS_ALL).meet(NEW, unlisted).meet(NEW);
  expect(bench.says).toMatchObject({ state: 0, leader: 1, zxid: 0 });
  expect(bench.disconnect(3).meet(NEW).says).toMatchObject({ zxid: -1, lacksHistory: true });
  expect(bench.meet(NEW, NEW).says.zxid, "the voter has returned without its data").toBe(0);
});

test("with recoverFromBestCopy, an empty start waits for an observer only for twice initLimit", () => {
  const bench = emptied("1 2 3 4o", { recoverFromBestCopy: true }).meet(NEW, NEW);
  expect(bench.says.zxid).toBe(-1);
  bench.pass(2000);
  expect(bench.meet(NEW).says.zxid).toBe(0);
});

test("a member that has found its data lost still abstains after a restart beside new members", () => {
  expect(emptied().meet(intact(LAST)).boot().meet(NEW).says).toMatchObject({ zxid: -1, acceptedEpoch: 1 });
});

test.each([
  ["every other voter has answered", "1 2 3", [], 0, ["h3"]],
  ["a voter is absent", "1 2 3 4 5", [led()[0]], 0, []],
  ["a voter is absent, and twice initLimit has passed", "1 2 3 4 5", [led()[0]], 2000, ["h3"]],
  ["those that answer then have lost their epochs too", "1 2 3 4 5", [{ ...led()[0], currentEpoch: 0 }], 2000, []],
])(
  "an emptied member follows a leader only once it knows the promises that it has lost: %s",
  (_, ids, more, time, followed) => {
    const bench = emptied(ids).meet(...led(), ...more);
    bench.pass(time);
    expect(bench.meet(...led(), ...more).meet(...led()).followed).toEqual(followed);
    if (followed.length === 0) expect(bench.member.waiting!.reason).toMatch(/lost its epochs.*server 5/);
  },
);

test("an emptied member accepts the highest epoch of the voters, and not that of an observer", () => {
  const bench = Object.assign(emptied("1 2 3 4o"), { diskHeld: true });
  bench.meet(...[7, 5, 9].map((acceptedEpoch) => intact(LAST, { acceptedEpoch }))).releaseDisk();
  const [first, second, observer] = [7, 5, 9].map((acceptedEpoch) => intact(LAST, { acceptedEpoch }));
  const inTurn = emptied("1 2 3 4o").meet(first, undefined, observer).meet(undefined, second);
  expect([bench.meet().says.acceptedEpoch, inTurn.says.acceptedEpoch]).toEqual([7, 7]);
});

test.each([
  [
    "a quorum with another history and no identity",
    led({ servedSpanId: 77, ensemble: { ...OURS, id: 0, beganEmpty: false, spanIds: [] } }),
    [],
    /epoch 1 is below/,
  ],
  ["a leader that will step down for it", led(), ["h3"], /^$/],
])(
  "a member that has accepted a later epoch waits only beside a leader that it could harm: %s",
  (_, others, followed, reason) => {
    const bench = new MemberBench()
      .withData()
      .put("acceptedEpoch", "5")
      .boot()
      .meet(...others);
    expect([bench.followed, bench.member.waiting?.reason ?? ""]).toEqual([followed, expect.stringMatching(reason)]);
  },
);

test.each([
  ["a note of its loss", emptied, [intact(LAST)], ""],
  ["its lost promises", emptied, [intact(LAST, { acceptedEpoch: 7 })], "acceptedEpoch"],
  ["the epoch after a loss", withDamage, [intact(AHEAD, { recoversUnattended: true }), EMPTIED], "acceptedEpoch"],
  ["its salvaged history", withDamage, [damaged(z(1, 1), { recoversUnattended: true }), EMPTIED], "lineage"],
])("a member that cannot store %s stops", (_, start, others, file) => {
  const bench = start();
  bench.failing = file;
  expect(bench.meet(...others).halted).toMatch(/^3 /);
});

test.each([
  ["1 2 3", "1 2\n", [1, 2]],
  ["1 2", "1 2 3\n", [1, 2]],
  ["1 2 3", "2 x\n", [1]],
])("with the members %s, the stored list %j of members that have joined is reported as %j", (ids, text, joined) => {
  const bench = new MemberBench().withData().put("joinedMembers", text);
  expect(bench.boot(ids).meet({ ...NEW, joined: [9] }).says.joined).toEqual(joined);
});

test.each([
  ["abstains", "was given txns of a later epoch", [SEEDED, intact(LAST)]],
  [
    "votes",
    "has txns of a later epoch of its own",
    [{ ...SEEDED, currentEpoch: 5, acceptedEpoch: 1 }, intact(z(1, 1))],
  ],
  ["votes", "has given up txns of a later epoch", [{ ...SEEDED, isGivenUp: true }, intact(z(1, 1))]],
  ["votes", "was given txns of a later epoch, while the others are no quorum", [SEEDED]],
])("a member with a history %s beside a voter that %s", (verb, _, others) => {
  expect(withData().meet(...others).votesFor).toBe(verb === "votes" ? 1 : 0);
});

test("while it waits, an intact member serves reads and zk_waiting, and a damaged one only its reason in srvr", () => {
  const [whole, broken] = [withData, withDamage].map((start) => start("1 2 3", {}, { readOnlyModeEnabled: true }));
  for (const bench of [whole, broken]) bench.pass(2000);
  expect([whole, broken].map((bench) => ask(bench, "isro"))).toEqual(["ro", "null"]);
  expect(new RawClient(whole, { readOnly: true }).stat("/last")).toBeDefined();
  expect(ask(whole, "mntr")).toContain("zk_waiting\t1\n");
  expect(ask(broken, "srvr why")).toMatch(
    /^Waiting: no answer from servers 2, 3.*\nCommand: vivarium serve zoo.cfg\nName: noQuorum\n$/,
  );
  expect(ask(emptied("1").meet(), "srvr why")).toMatch(/^Zookeeper version/);
});

test.each([
  [{ members: "server.1=x" }, {}, /^2 .*server\.1/],
  [{ members: membersOf("2 3") }, {}, /^2 myid is 1, but there is no line server.1/],
  [{}, { auth: { ...new MemberBench().config.auth, enforcedSchemes: ["none"] } }, /^2 enforce.auth.schemes/],
])("a member with an invalid configuration stops before it touches its disk (%#)", (ensemble, settings, halted) => {
  const bench = emptied("1 2 3", ensemble, settings);
  expect([bench.halted, bench.trace]).toEqual([expect.stringMatching(halted), []]);
});

test.each([
  ["adopted", "its own ensemble", OURS, {}, true, "1 2 3 4"],
  ["ignored", "its own ensemble, without reconfigEnabled", OURS, {}, false, "1 2 3"],
  ["ignored", "a history that was given up", OURS, { isGivenUp: true }, true, "1 2 3"],
  ["ignored", "another ensemble", { ...OURS, id: 0xb, spanIds: [] }, {}, true, "1 2 3"],
])(
  "a later configuration in a vote is %s if it is from a member of %s",
  (_, __, ensemble, more, reconfigEnabled, voters) => {
    const said = intact(AHEAD, { config: `${membersOf("1 2 3 4")}version=100000008`, ensemble, ...more });
    expect(withData("1 2 3", {}, { reconfigEnabled }).meet(said).member.view.current.voters.join(" ")).toBe(voters);
  },
);

test("learners that connect during an election wait unread, in a limited number and for a limited time", () => {
  const bench = withData();
  const learners = Array.from({ length: EARLY_LEARNERS_MAX + 1 }, () => bench.accept(undefined, "quorum"));
  expect(learners.slice(-2).map(({ paused, closed }) => [paused, closed])).toEqual([
    [true, false],
    [false, true],
  ]);
  learners[0].cut();
  bench.pass(EARLY_LEARNER_HOLD / 2);
  const later = bench.accept(undefined, "quorum");
  bench.pass(EARLY_LEARNER_HOLD / 2);
  expect([learners.every(({ closed }) => closed), later.closed]).toEqual([true, false]);
});

test("a member without a quorum refuses a restore", () => {
  const [bench, outcomes] = [withData(), []];
  bench.member.requestRestore({ image: bench.member.database, done: (outcome) => outcomes.push(outcome) });
  bench.settle();
  expect(outcomes).toEqual([{ kind: "refused", reason: "this server has no quorum" }]);
});

test.each([
  ["data", withData, { isGivenUp: false, ensemble: { isFork: true } }],
  ["only sessions", sessionsOnly, { isGivenUp: true }],
])(
  "beside a quorum that has used its epoch under another leader, a member waits only if it has data: %s",
  (_, start, says) => {
    const bench = start().meet(...led({ servedSpanId: 77, ensemble: { ...OURS, spanIds: [77] } }));
    expect(bench.says).toMatchObject(says);
  },
);

const OTHER = { ensemble: { ...OURS, id: 0xb, spanIds: [7] } };
const OTHER_EMPTY = { ensemble: { ...OTHER.ensemble, hasData: false } };
const UPGRADED = { ensemble: { ...OURS, id: 0, beganEmpty: false, since: 0, spanIds: [7] } };
const FOR_IT = { leader: 1, zxid: LAST, peerEpoch: 1 };
test.each([
  ["a voter that has not noticed its loss", { ...NEW, ...FOR_IT }, undefined, "data"],
  ["a member of another ensemble, for this member", intact(LAST, { ...OTHER, ...FOR_IT }), undefined, "ensemble"],
  ["a member of an upgraded ensemble, for itself", intact(AHEAD, UPGRADED), undefined, "ensemble"],
  ["a member of an empty ensemble, for itself", intact(AHEAD, OTHER_EMPTY), undefined, "ensemble"],
  [
    "a past member in an empty ensemble, for this member",
    intact(0, { ...OTHER_EMPTY, ...FOR_IT }),
    undefined,
    "ensemble",
  ],
])("a vote counts only if it cannot cost a member its data: that of %s", (_, said, role, waitsFor) => {
  const { member, votesFor } = withData().meet(said);
  expect([votesFor, member.role?.kind, member.waiting?.kind]).toEqual([1, role, waitsFor]);
});

test.each([
  ["neither side lists it as joined", "1 3", [], true],
  ["its own ensemble has served", "1 3", [2], false],
  ["it was a member of the other ensemble", "1 2 3", [], false],
])("a member without data and a member of another ensemble elect a leader only if %s", (_, listed, joined, elects) => {
  const holder = new MemberBench().withData().put("joinedMembers", listed).boot();
  holder.meet(intact(0, { ...OTHER_EMPTY, ...FOR_IT, joined }));
  const swapped = (ids) => ids.map((id) => (Number(id) === 3 ? 3 : 3 - id));
  const empty = new MemberBench().withData([]).put("joinedMembers", swapped(joined).join(" ")).boot();
  empty.meet(intact(AHEAD, { ...OTHER, joined: swapped(listed.split(" ")) }));
  expect([holder.member.role?.kind === "leading", empty.votesFor === 2]).toEqual([elects, elects]);
});

test("a fork is reported only once it is stored, and outlasts a restart beside a quorum that no longer serves", () => {
  const theirs = { ensemble: { ...OURS, spanIds: [77] } };
  const bench = Object.assign(withData(), { diskHeld: true }).meet(...led({ servedSpanId: 77, ...theirs }));
  expect([bench.says.ensemble.isFork, bench.votesFor, bench.followed]).toEqual([undefined, 0, []]);
  bench.releaseDisk();
  bench.boot().meet(intact(z(1, 1), { ...theirs, ...FOR_IT }));
  expect([bench.member.role, bench.member.waiting?.kind]).toEqual([undefined, "ensemble"]);
  // The others have their own volumes again.
  const ensemble = { ...OURS, spanIds: bench.member.roleHost.lineage.spans.map(({ id }) => id) };
  expect(bench.boot().meet(intact(z(1, 1), { ...FOR_IT, ensemble })).member.role?.kind).toBe("leading");
});

test("after a restart, a member still abstains beside a seeded voter, until it hears that the voter is emptied", () => {
  const bench = withData()
    .meet(SEEDED, intact(LAST))
    .boot()
    .meet(undefined, intact(z(1, 1)));
  expect([bench.votesFor, bench.member.waiting!.reason]).toEqual([
    0,
    expect.stringMatching(/^server 2 was given data/),
  ]);
  expect(bench.boot().meet(SEEDED).member.waiting!.reason).toMatch(/^server 2 was given data up to/);
  expect(bench.meet(EMPTIED).votesFor).toBe(1);
});

test.each([
  ["the seeded voter's", false],
  ["its own", true],
])("a member that was down during the choice gives its history up only if the leader lacks it: %s data", (_, isOwn) => {
  const bench = withData().meet(SEEDED, intact(LAST)).boot();
  const spanIds = [...(isOwn ? bench.member.roleHost.lineage.spans.map(({ id }) => id) : []), 77];
  expect(
    bench.meet(...led({ currentEpoch: 1005, ensemble: { ...OURS, id: 9, beganEmpty: false, spanIds } })).says.isGivenUp,
  ).toBe(!isOwn);
});

test.each([
  ["a voter that has served", "1 2 3", "1 2 3", true],
  ["a voter that has never served", "1 2 3", "2", false],
  ["an observer", "1o 2 3", "2 3", true],
])(
  "files of which nothing can be read count as data, unless their ensemble never began: %s",
  (_, ids, joined, hasData) => {
    const bench = new MemberBench().withData().put("joinedMembers", joined);
    for (const name of bench.names()) if (/\/(log|snapshot)\./.test(name)) bench.delete(name);
    expect(bench.boot(ids).member.electionHost.report().standing.ensemble.hasData).toBe(hasData);
  },
);

test("a seeded member that has given its history up still collects its promises before it follows", () => {
  const bench = new MemberBench().withData();
  for (const name of bench.names()) if (name.endsWith("Epoch")) bench.delete(name);
  const ensemble = { ...OURS, id: 0xb, since: 2 ** 47, spanIds: [7], acceptedId: 0xb };
  const chosen = led({ ensemble, acceptsLossAfter: AHEAD });
  bench
    .boot("1 2 3 4 5")
    .meet(...chosen, chosen[0])
    .meet(...chosen);
  expect([bench.says.isGivenUp, bench.followed]).toEqual([true, []]);
  expect(bench.meet(...chosen, chosen[0], chosen[0]).meet(...chosen).followed).toEqual(["h3"]);
});

test("a member that cannot store a wait for a choice stops", () => {
  const bench = Object.assign(withData(), { failing: "lineage" });
  expect(bench.meet(SEEDED, intact(LAST)).halted).toMatch(/^3 .*lineage/);
});

test("while a voter is absent, a damaged member follows a leader, and an emptied one that has restarted does not", () => {
  const benches = [withDamage("1 2 3 4 5"), emptied("1 2 3 4 5").meet(intact(LAST)).boot("1 2 3 4 5")];
  for (const bench of benches) bench.meet(...led(), led()[0]).meet(...led());
  expect(benches.map(({ followed }) => followed)).toEqual([["h3"], []]);
});

test("a damaged member that is the only one exits", () => expect(withDamage("1").halted).toMatch(/^3 /));

const inRepair = (start) => () => start().put("rewriting", REPAIR_REQUESTED).boot();
const promising = () => withDamage().put("acceptedEpoch", "50000").boot();
const CHOICE = { ...EMPTIED, ensemble: { ...NO_DATA, acceptedId: OURS.id }, acceptsLossAfter: AHEAD };
const CHOICE_OF_SEEDED = intact(LAST, { acceptsLossAfter: z(5, 1) });
test.each([
  ["its last txn after a restart in a repair", inRepair(withData), [EMPTIED], { zxid: -1, lastZxid: LAST }],
  ["its last readable txn after such a restart", inRepair(withDamage), [EMPTIED], { lastZxid: z(1, 2) }],
  ["no lower promise after a loss", promising, [CHOICE, intact(AHEAD)], { leader: 3, acceptedEpoch: 50_000 }],
  ["its history beside a minority that serves", sessionsOnly, [led({ servedSpanId: 77 })[0]], { isGivenUp: false }],
  [
    "its history if a command names a copy of its own ensemble",
    withData,
    [intact(AHEAD, UPGRADED), CHOICE],
    { isGivenUp: false },
  ],
  ["no history once a seeded voter is chosen", withData, [SEEDED, CHOICE_OF_SEEDED], { isGivenUp: true }],
])("a member reports %s", (_, start, others, says) => expect(start().meet(...others).says).toMatchObject(says));

test.each(["full", "io"])("a member whose last fsync fails as its role ends exits with an error: %s", (failure) => {
  const bench = withData("1").meet();
  const client = new RawClient(bench);
  client.created("/durable");
  bench.diskHeld = true;
  client.sendCreate("/pending");
  for (const [name, file] of bench.files) if (name.startsWith("log/")) file.failure = failure;
  bench.requestStop();
  bench.releaseDisk();
  expect(bench.halted).toMatch(/^1 the transaction log can no longer be trusted/);
});

test.each([
  ["a voter with data", withData, "1 2 3", LAST],
  ["an empty observer", emptied, "1o 2 3", 0],
  ["the only voter", emptied, "1 2o", 0],
])("recoverFromBestCopy does not make %s wait for the others", (_, start, ids, lastZxid) => {
  const { member } = start(ids, { recoverFromBestCopy: true }).meet();
  expect(member.electionHost.report().standing).toMatchObject({ lacksHistory: false, lastZxid });
});

test("a member that has given its history up serves it again as the only voter", () => {
  const bench = withData().meet(SEEDED, CHOICE_OF_SEEDED).boot("1").meet();
  expect(new RawClient(bench).stat("/last")).toBeDefined();
  expect(bench.boot().meet(EMPTIED).votesFor, "and keeps it when the ensemble grows").toBe(1);
});

test.each([
  ["its own ensemble", OURS, undefined],
  ["another ensemble", OTHER.ensemble, "leading"],
])("a member learns who has joined only from %s, and remembers it", (_, ensemble, role) => {
  const bench = new MemberBench().withData().put("joinedMembers", "1").boot();
  bench.meet(intact(z(1, 1), { ensemble })).boot();
  expect(bench.meet(undefined, { ...NEW, ...FOR_IT }).member.role?.kind).toBe(role);
});

test("a server that is no member does not keep an empty voter from voting", () => {
  expect(emptied("1 2 3 4 5").meet(NEW).hear(9, intact(LAST)).disconnect(9).meet().says.zxid).toBe(0);
});

test.each([2_000_000, 2 ** 30])("an emptied member takes no implausible epoch for a promise: %i", (acceptedEpoch) => {
  expect(emptied().meet(intact(LAST), intact(LAST, { acceptedEpoch })).says.acceptedEpoch).toBe(1);
});

test("an emptied member keeps a promise that only an absent voter has reported, also after a restart", () => {
  const bench = emptied().meet(intact(LAST, { acceptedEpoch: 7 }));
  bench.boot().meet(intact(LAST), intact(LAST));
  expect([bench.halted, bench.says.acceptedEpoch]).toEqual([undefined, 7]);
});

test("a member that has given its history up follows a leader while a voter is absent", () => {
  const chosen = led({ ensemble: { ...OTHER.ensemble, acceptedId: 0xb }, acceptsLossAfter: AHEAD });
  const bench = withData("1 2 3 4 5").meet(...chosen, chosen[0]);
  expect(bench.meet(...chosen, chosen[0]).followed).toEqual(["h3"]);
});

test("a seeded member beside a quorum of an earlier epoch waits for a choice, and not for promises", () => {
  const bench = new MemberBench().withData().withData(["/of-epoch-2"]);
  for (const name of bench.names()) if (name.endsWith("Epoch")) bench.delete(name);
  const ensemble = { ...OURS, beganEmpty: false, spanIds: [77] };
  const others = led({ servedSpanId: 77, ensemble, joined: [] });
  bench.put("joinedMembers", "").boot("1 2 3 4 5");
  expect(bench.meet(...others, others[0]).member.waiting?.kind).toBe("ensemble");
});

test("a member whose only snapshot is named snapshot.0 keeps it when it learns that it has lost its epochs", () => {
  const source = withData("1").meet();
  const bench = new MemberBench();
  bench.write(
    "data/version-2/snapshot.0",
    source.read(source.names().findLast((name) => name.includes("/snapshot."))!),
  );
  bench.boot().meet(intact(LAST, { ensemble: GIVEN.origin }));
  expect([bench.votesFor, bench.names()]).toEqual([0, expect.arrayContaining(["data/version-2/snapshot.0"])]);
});

/** An empty member that no server lists yet, which server 3 has begun to synchronize. */
function joining() {
  const others = led({ joined: [], lastZxid: 0, zxid: 0 });
  const bench = emptied("1 2 3 4 5 6o").meet(...others, others[0]);
  bench.offerEpoch(1);
  return Object.assign(bench.fromLeader(packet("diff", 0)), { others });
}

test("a member that learns of its loss while it adopts an epoch still collects its promises before it follows", () => {
  const bench = Object.assign(joining(), { diskHeld: true }).fromLeader(packet("newLeader", z(1, 0)));
  while (!bench.trace.at(-1)!.includes("currentEpoch")) bench.completeDisk();
  bench.hear(2, led()[0]).releaseDisk();
  bench.dials = [];
  bench.meet(...led(), led()[0]).meet(...led(), led()[0]);
  expect([bench.says.currentEpoch, bench.followed]).toEqual([1, []]);
  expect(bench.hear(5, intact(LAST, { acceptedEpoch: 7 })).says.acceptedEpoch).toBe(7);
});

test("an empty member that has a leader is not disturbed by an observer with data", () => {
  expect(joining().hear(6, intact(LAST, { joined: [] })).member.role?.kind).toBe("following");
});

test("a member stores its promises before it acts on an accepted loss", () => {
  const bench = emptied().meet(intact(LAST));
  const asks = { ...CHOICE, acceptedEpoch: 7, acceptsLossAfter: LAST };
  bench.diskHeld = true;
  bench.meet(undefined, asks).meet(undefined, asks);
  expect(bench.logged.join()).not.toContain("a loss of data is accepted");
  bench.releaseDisk();
  expect([bench.meet().halted, bench.says.leader, bench.says.acceptedEpoch]).toEqual([undefined, 2, 1001]);
});
