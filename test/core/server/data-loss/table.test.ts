/** Each guard of the table that stands between a member and a loss of data, in a situation where it alone decides. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { refusesLeaderOf } from "../../../../core/server/data-loss/own-report.ts";
import { screen } from "../../../../core/server/data-loss/screening.ts";
import { Situation } from "../../../../core/server/data-loss/situation.ts";
import { decideOnCheck, decideOnMessage } from "../../../../core/server/data-loss/table.ts";
import { stateAfter } from "../../../../core/storage/member/recovery-events.ts";
import { AHEAD, damaged, EMPTIED, intact, LAST, leading, NEW, NO_DATA, OURS } from "../member-bench.ts";
import {
  SPANS,
  EMPTY,
  LOST,
  GIVEN,
  HELD,
  THEIRS,
  SEEDED,
  APACHE,
  command,
  serving,
  situation,
  lastMessage,
  saidBy,
  OTHER_EPOCH,
  RIVAL,
} from "./situations.ts";

const FORK = { openChoice: { kind: "fork", id: 9, spanIds: [1] } };
const DIVERGED = { spans: [{ ...SPANS[0], id: 77 }], origin: { ...OURS, spanIds: [77] }, activity: "serving" };
const AWAITING = { ...EMPTY, hold: "members" };
const WINNER = { currentEpoch: 1005, state: leading, ensemble: { ...THEIRS, beganEmpty: false } };
const CHOSEN = intact(AHEAD, command(AHEAD, THEIRS, 0xb));
const SEED_CHOSEN = { ...SEEDED, ...command(z(5, 1), GIVEN.origin, 0) };
test.each([
  [
    "otherHistory",
    "a quorum serves in an epoch that it has skipped",
    { spans: [], currentEpoch: 3, acceptedEpoch: 3 },
    serving(OTHER_EPOCH),
  ],
  [
    undefined,
    "a quorum serves in a later epoch than it has had",
    { spans: [] },
    serving({ ...OTHER_EPOCH, currentEpoch: 2 }),
  ],
  [undefined, "a quorum serves in its own last epoch", {}, serving({ servedSpanId: 1 })],
  [undefined, "it is damaged, and a quorum has another history", { damage: "bit" }, serving(OTHER_EPOCH)],
  [undefined, "it has a role, and a quorum has another history", { activity: "between" }, serving(OTHER_EPOCH)],
  [undefined, "an ensemble that began empty serves", {}, serving({ servedSpanId: 7, ensemble: THEIRS })],
  [undefined, "it is seeded, and another ensemble lists it", GIVEN, [intact(AHEAD, { ensemble: THEIRS })]],
  [undefined, "it is seeded, and Apache has a history", GIVEN, [intact(AHEAD, APACHE)]],
  [undefined, "it is an empty observer beside Apache", { ...EMPTY, ids: "1o 2 3" }, [intact(AHEAD, APACHE)]],
  [undefined, "it is the only voter, and an observer lists it", { ...EMPTY, ids: "1 2o" }, [intact(AHEAD)]],
  [
    undefined,
    "it awaits all members, and an observer has a history",
    { ...EMPTY, ids: "1 2o 3", hold: "members" },
    [{ ...NEW, joined: [3] }],
  ],
  [
    undefined,
    "it has data, and so has only an observer",
    { ...GIVEN, ids: "1 2o 3" },
    [intact(AHEAD, { joined: [], ensemble: GIVEN.origin })],
  ],
  ["seededSideServes", "the seeded voter leads", HELD, [intact(z(5, 1), WINNER)]],
  ["seededAhead", "the seeded voter has adopted an epoch, and looks", HELD, [intact(z(5, 1), { ...WINNER, state: 0 })]],
  [
    "seededAhead",
    "another history has a leader of an old epoch",
    HELD,
    [intact(z(5, 1), { ...WINNER, currentEpoch: 1 })],
  ],
  ["seededAhead", "the seeded voter leads an empty ensemble", HELD, [intact(z(5, 1), { ...WINNER, ensemble: THEIRS })]],
  [
    "seededAhead",
    "Apache leads, and the seeded voter is silent",
    HELD,
    [undefined, intact(AHEAD, { ...WINNER, ...APACHE })],
  ],
  [undefined, "the seeded voter leads during a write", { ...HELD, step: "writing" }, [intact(z(5, 1), WINNER)]],
  ["seededAhead", "a voter is seeded ahead", {}, [SEEDED, intact(LAST)]],
  ["seededAhead", "a voter is seeded ahead in the quorum's epoch", {}, [{ ...SEEDED, lastZxid: AHEAD }, intact(LAST)]],
  [undefined, "the seeded voter has given its data up", {}, [{ ...SEEDED, isGivenUp: true }, intact(LAST)]],
  [undefined, "another voter has the seeded txns", {}, [{ ...SEEDED, lastZxid: AHEAD }, intact(AHEAD)]],
  [undefined, "Apache may have the seeded txns", {}, [{ ...SEEDED, lastZxid: AHEAD }, intact(LAST, APACHE)]],
  [
    undefined,
    "a voter has accepted a later epoch than the seeded one",
    {},
    [SEEDED, intact(LAST, { acceptedEpoch: 6 })],
  ],
  [undefined, "it has served, and a voter is seeded ahead", { hasServed: true }, [SEEDED, intact(LAST)]],
  [undefined, "it has a role, and a voter is seeded ahead", { activity: "between" }, [SEEDED, intact(LAST)]],
  [undefined, "it is damaged, and a voter is seeded ahead", { damage: "bit" }, [SEEDED, intact(LAST)]],
  [undefined, "a new voter is seeded ahead", { joined: [1, 3] }, [SEEDED, intact(LAST)]],
  [undefined, "it is a fork, and a voter is seeded ahead", FORK, [SEEDED, intact(LAST)]],
  [
    "seededAhead",
    "only another ensemble has had the seeded voter's epoch",
    { ids: "1 2 3 4 5" },
    [SEEDED, intact(LAST), intact(LAST), intact(z(9, 1), { currentEpoch: 9, ensemble: THEIRS })],
  ],
  [
    "seededAhead",
    "it waits for a seeded voter that is no member now",
    { ...HELD, ids: "1 3 4" },
    [undefined, intact(LAST)],
  ],
  [
    undefined,
    "it is an observer, and a voter is seeded ahead",
    { ids: "1o 2 3 4" },
    [SEEDED, intact(LAST), intact(LAST)],
  ],
  [
    undefined,
    "the member itself is seeded with later writes, and no other voter lists it yet",
    GIVEN,
    [2, 3].map(() => intact(LAST, { joined: [], ensemble: GIVEN.origin })),
  ],
  ["otherHistory", "a quorum has written in its epoch under another leader", {}, serving(saidBy(DIVERGED))],
  [undefined, "those members no longer serve", {}, [2, 3].map(() => saidBy({ ...DIVERGED, activity: "electing" }))],
  [undefined, "those members have not written yet", {}, serving(saidBy({ ...DIVERGED, lastZxid: z(1, 0) }))],
  [undefined, "those members do not know their leader's span", {}, serving(saidBy({ ...DIVERGED, spans: [] }))],
  [
    undefined,
    "it is seeded and writes, and a member lists it",
    { ...GIVEN, step: "writing" },
    [intact(LAST, { ensemble: GIVEN.origin })],
  ],
  [undefined, "it is empty, and a server that is no member lists it", { ...EMPTY, ids: "1 3" }, [intact(0)]],
  ["emptyStart", "it awaits all members, and Apache was seeded", AWAITING, [intact(5, { ...APACHE, currentEpoch: 0 })]],
  ["emptyStart", "it awaits all members, and a voter has had a leader", AWAITING, [intact(0, { joined: [] })]],
  ["emptyStart", "it awaits all members, and a seeded voter abstains", AWAITING, [{ ...SEEDED, joined: [] }]],
  [
    undefined,
    "it is an empty observer, and another has data",
    { ...EMPTY, ids: "1o 2o 3 4" },
    [intact(LAST, { joined: [] })],
  ],
  ["otherSideChosen", "the other ensemble is chosen", {}, [CHOSEN]],
  [
    "otherSideChosen",
    "it lacks its promises, and the other ensemble is chosen",
    { ...GIVEN, damage: "seeded", step: "asking" },
    [CHOSEN],
  ],
  [undefined, "it writes, and the other ensemble is chosen", { step: "writing" }, [CHOSEN]],
  [undefined, "it begins a role, and the other ensemble is chosen", { activity: "between" }, [CHOSEN]],
  ["otherSideChosen", "the seeded voter is chosen", HELD, [SEED_CHOSEN, intact(LAST)]],
  [
    undefined,
    "it has given way to the seeded voter",
    { isGivenUp: true, damage: "given up" },
    [SEED_CHOSEN, intact(LAST)],
  ],
  [undefined, "it serves, and a seeded voter is chosen", { activity: "serving" }, [SEED_CHOSEN, intact(LAST)]],
  [
    undefined,
    "it is the seeded voter that is chosen",
    { ...GIVEN, damage: "seeded" },
    [intact(LAST, command(z(5, 1), OURS, 0)), intact(LAST)],
  ],
])("after a message the row %s applies if %s", (rule, _, own, others) => {
  const s = situation(own, others);
  expect(decideOnMessage(s, lastMessage(s)).rule).toBe(rule);
});

const ASKS = { ...EMPTIED, ...command(AHEAD, NO_DATA, 0xa) };
const PROXY = { proxyVote: { leader: 2, zxid: AHEAD, peerEpoch: 1 } };
const UNATTENDED = { recoversUnattended: true };
test.each([
  ["goOnFrom", "the best copy is named", LOST, [intact(AHEAD), ASKS]],
  [undefined, "the best copy is named during a write", { ...LOST, step: "writing" }, [intact(AHEAD), ASKS]],
  [
    undefined,
    "the best copy is named, but a quorum is intact",
    LOST,
    [intact(AHEAD, command(AHEAD, OURS, 0xa)), intact(LAST)],
  ],
  [
    undefined,
    "the best copy is named, but too few voters run",
    { ...LOST, ids: "1 2 3 4 5 6 7" },
    [intact(AHEAD), ASKS],
  ],
  [
    undefined,
    "it has voted for a copy whose server now leads",
    { ...LOST, ...PROXY },
    [intact(AHEAD, { state: leading }), EMPTIED],
  ],
  [
    undefined,
    "it has voted for a copy, and serves",
    { ...LOST, ...PROXY, activity: "serving" },
    [intact(AHEAD), EMPTIED],
  ],
  [undefined, "it recovers unattended beside a seeded voter", HELD, [{ ...SEEDED, ...UNATTENDED }, damaged(LAST)]],
  [
    undefined,
    "it recovers unattended, and is the seeded voter",
    { ...GIVEN, damage: "seeded" },
    [2, 3].map(() => damaged(LAST, { ...UNATTENDED, ensemble: { ...OURS, since: 0 } })),
  ],
  [undefined, "the best copy is named on a server that is no member", LOST, [intact(AHEAD), EMPTIED, ASKS]],
  [
    "dropConfig",
    "a copy is named beside a pending reconfig",
    { proposed: "1 4 5" },
    [intact(LAST, command(LAST, OURS, 0xa))],
  ],
  [
    undefined,
    "that happens during a write",
    { proposed: "1 4 5", step: "writing" },
    [intact(LAST, command(LAST, OURS, 0xa))],
  ],
])("at a check the action is %s if %s", (does, _, own, others) => {
  expect(decideOnCheck(situation(own, others)).action?.does).toBe(does);
});

test("the epoch after a loss is far above the member's own too", () => {
  const own = { damage: "bit", currentEpoch: 4000, acceptedEpoch: 4000 };
  expect(decideOnCheck(situation(own, [intact(AHEAD), ASKS])).action.epoch).toBe(5000);
});

test.each([
  ["seeded data", GIVEN, "asking"],
  ["an empty directory", EMPTY, "unnoted"],
  ["seeded data that is gone again", { ...GIVEN, lastZxid: 0, origin: NO_DATA, startedEmpty: true }, "unnoted"],
  ["txns of no epoch", { currentEpoch: 0, lastZxid: 5 }, "unnoted"],
])("a listed member with %s records a loss, unless it has seeded data", (_, own, step) => {
  const s = situation(own, [intact(LAST, { ensemble: { ...OURS, since: 0 } })]);
  const damage = expect.stringContaining(step === "asking" ? "has been replaced" : "is lost");
  const { action } = decideOnMessage(s, lastMessage(s));
  expect(stateAfter({ memory: s.member.state }, action).memory).toMatchObject({ step, damage });
});

const UNLISTED = { joined: [] };
const NEVER_SERVED = { ...UNLISTED, ensemble: { ...THEIRS, hasData: false } };
const AHEAD_OF_LEADER = { acceptedEpoch: 5 };
test.each([
  [
    "ignored",
    "another ensemble's member with data, although neither is listed",
    UNLISTED,
    [intact(z(1, 1), { ...UNLISTED, ensemble: THEIRS })],
  ],
  ["ignored", "a member without data whose vote would win", UNLISTED, [intact(AHEAD, NEVER_SERVED)]],
  ["counts", "a member without data whose vote would lose", UNLISTED, [intact(z(1, 1), NEVER_SERVED)]],
  ["ignored", "the leader of an empty ensemble", UNLISTED, [intact(z(1, 1), { ...NEVER_SERVED, state: leading })]],
  ["counts", "the leader of a seeded ensemble", {}, [intact(AHEAD, WINNER)]],
  ["ignored", "a member with data, at a past member without any", { origin: { ...OURS, hasData: false } }, [RIVAL]],
  [
    "counts",
    "another ensemble, if neither has data",
    { origin: { ...OURS, hasData: false } },
    [intact(0, NEVER_SERVED)],
  ],
  ["counts", "a new member", { joined: [1] }, [NEW]],
  ["no-history", "a past member that is empty", {}, [saidBy(EMPTY)]],
  ["no-history", "a past member that was seeded", {}, [saidBy(GIVEN)]],
  ["counts", "a past member that votes for the best copy", {}, [saidBy({ ...LOST, ...PROXY })]],
  ["ignored", "the leader of a seeded ensemble, at a fork", FORK, [intact(AHEAD, WINNER)]],
  [
    "counts",
    "a member with another ensemble's data that votes for the best copy",
    UNLISTED,
    [{ ...saidBy({ ...UNLISTED, ...PROXY, origin: THEIRS, damage: "bit" }), leader: 1 }],
  ],
  ["counts", "Apache that leads in an earlier epoch", AHEAD_OF_LEADER, [intact(AHEAD, { ...APACHE, state: leading })]],
  [
    "ignored",
    "a follower of Apache in an earlier epoch",
    AHEAD_OF_LEADER,
    [intact(AHEAD, { ...APACHE, state: leading }), serving({})[0]],
  ],
  [
    "counts",
    "a follower of Apache in its own epoch",
    {},
    [intact(AHEAD, { ...APACHE, state: leading }), serving({})[0]],
  ],
])("a message is %s if it is from %s", (screened, _, own, others) => {
  const s = situation(own, others);
  expect(screen(s, lastMessage(s))).toBe(screened);
});

test.each([
  ["with data", {}, true],
  ["without data", { origin: { ...OURS, hasData: false } }, false],
  ["that has given its data up", { isGivenUp: true, damage: "given up" }, false],
  ["that votes for the best copy", { ...PROXY, damage: "bit" }, false],
])(
  "the leader of an ensemble that began empty is refused only until a choice is made: by a member %s",
  (_, own, refuses) => {
    expect(refusesLeaderOf(situation(own, []).member, THEIRS)).toBe(refuses);
  },
);

test.each([
  ["has a leader", [intact(AHEAD, { state: leading, ensemble: THEIRS })], {}],
  ["is an observer that follows", [intact(AHEAD, { state: 3 })], { ids: "1 2o 3" }],
])("a member knows of no leader because another ensemble or a non-voter %s", (_, others, own) => {
  expect(situation(own, others).hasLeader).toBe(false);
});

test.each([
  ["another ensemble's data beside an empty start", OURS, { ...THEIRS, beganEmpty: false }, [2]],
  ["a fork", { ...OURS, beganEmpty: false }, { ...THEIRS, beganEmpty: false, isFork: true }, [2]],
  ["no member that will follow", { ...OURS, beganEmpty: false }, THEIRS, []],
  ["no member without data", OURS, { ...THEIRS, hasData: false }, []],
])("a member that serves offers a choice for %s", (_, origin, ensemble, ids) => {
  expect(
    situation({ activity: "serving", origin }, [intact(AHEAD, { ensemble })]).contestedCopies.map(({ id }) => id),
  ).toEqual(ids);
});

test.each([
  { isGivenUp: true },
  { isGivenUp: true, damage: "given up", ...HELD },
  { step: "asking" },
  { step: "finishing", damage: "bit" },
  { hold: "members" },
  { ...HELD, activity: "serving" },
  { proxyVote: { leader: 1 } },
])("the impossible state %j is rejected", (own) =>
  expect(() => situation(own, [])).toThrow(/a member|a history|a repair|only|a proxy/),
);

const ABSTAINS = { ...NEW, lacksHistory: true, recoversUnattended: true };
test.each([
  ["may be new", {}, {}, false, undefined],
  ["has abstained for twice initLimit", {}, {}, true, "lossAccepted"],
  ["waits for a repair from Apache", APACHE, {}, false, "lossAccepted"],
  ["may not create a database", {}, { dbAutocreate: false }, false, "lossAccepted"],
])(
  "recoverFromBestCopy, beside an intact voter and an unlisted one that %s",
  (_, survivor, settings, isSettled, rule) => {
    const { member, heard } = situation({ ...LOST, joined: [] }, [intact(AHEAD, survivor), ABSTAINS]);
    expect(decideOnCheck(new Situation({ ...member, ...settings }, heard, isSettled)).rule).toBe(rule);
  },
);
