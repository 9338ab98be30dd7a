/** A member whose quorum has lost data, and an operator's `vivarium data accept-loss`. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import {
  ACCEPT_LOSS_ANSWER,
  ACCEPT_LOSS_REQUEST,
  lossRequest,
  parseCopy,
} from "../../../../core/server/loss-request.ts";
import { LOSS_EPOCH_JUMP, LOST_EPOCHS_MAX } from "../../../../core/storage/member/epochs.ts";
import { bytesOf } from "../../../support/raw-client.ts";
import {
  AHEAD,
  damaged,
  EMPTIED,
  emptied,
  intact,
  LAST,
  leading,
  MemberBench,
  membersOf,
  NO_DATA,
  OURS,
  withDamage,
  withData,
} from "../member-bench.ts";

const [OLD, BEST] = [intact(LAST), intact(AHEAD)];
const GIVEN_UP = damaged(z(1, 20), { isGivenUp: true });
const UNREADABLE = damaged(0);
const THEIRS = { ...OURS, id: 0xb, since: 2000, spanIds: [7] };

test.each([
  ["no copy, beside one history", [BEST, EMPTIED], "", "no answer", 2],
  ["the best copy", [EMPTIED, BEST], "a:0x100000009", "taken", 3],
  ["a copy that has grown since", [BEST, damaged(LAST)], "a:0x100000003", "taken", 2],
  ["the copy of a member that is absent", [OLD], "a:0x100000009", "no voter that is present has the copy", 0],
  ["the copy of another ensemble", [OLD], "b:0x100000003", "no voter that is present has the copy", 0],
  ["an empty start, beside data", [OLD, EMPTIED], "0:0x0", "so the ensemble would not be empty", 0],
  ["no copy, beside two histories", [OLD, GIVEN_UP], "", "has to name one with --copy", 0],
  ["the history that was not given up", [OLD, GIVEN_UP], "a:0x100000003", "taken", 2],
  ["no copy, while a member that may have data is absent", [EMPTIED], "", "starting empty takes --empty", 0],
  ["no copy, beside unreadable data", [EMPTIED, UNREADABLE], "", "starting empty takes --empty", 0],
  ["a malformed copy", [BEST], "a:0xq", "malformed", 0],
])("a request is taken only if it gives up no data unasked: %s", (_, others, copy, answer, vote) => {
  const bench = emptied().meet(...others);
  expect(bench.acceptLoss(copy)).toContain(answer);
  expect(bench.votesFor).toBe(vote);
});

test.each([
  ["", [EMPTIED, EMPTIED], "no answer", 3],
  ["0:0x0", [EMPTIED], "taken", 2],
  ["0:0x0", [EMPTIED, UNREADABLE], "taken", 3],
])("without readable data, the request %j makes a member vote for an empty leader (%#)", (copy, others, answer, id) => {
  const bench = emptied().meet(...others);
  expect([bench.acceptLoss(copy), bench.says.acceptsLossAfter]).toEqual([answer, 0]);
  expect(bench.hear(id, intact(0, { ensemble: NO_DATA })).meet().says).toMatchObject({ leader: id, zxid: 0 });
});

test("a request is refused if it is left over from an earlier loss, and forgotten a minute after it was taken", () => {
  const bench = withData().meet(EMPTIED, EMPTIED);
  expect(bench.acceptLoss("a:0x100000003", 61_000)).toContain("a minute from this server's");
  expect(bench.says.acceptsLossAfter).toBe(-1);
  bench.acceptLoss("a:0x100000003");
  bench.pass(58_500);
  expect(bench.meet(EMPTIED).says).toMatchObject({
    acceptsLossAfter: LAST,
    ensemble: { acceptedId: 0xa },
    acceptedEpoch: 1,
  });
  expect(bench.meet(EMPTIED).meet().says.acceptsLossAfter).toBe(-1);
});

test.each([
  ["refused", "later", AHEAD, "server 3 had data up to 0x100000009, and no longer answers"],
  ["not refused", "earlier", z(1, 1), "no answer"],
])("a request without a copy is %s if a member with %s data has gone", (_, __, zxid, answer) => {
  expect(emptied().meet(OLD, damaged(zxid)).disconnect(3).acceptLoss()).toContain(answer);
});

test.each([
  ["an observer", () => emptied("1o 2 3 4").meet(OLD, EMPTIED, EMPTIED)],
  ["a voter without a quorum", () => withData().meet()],
])("%s takes no request", (_, start) => expect(start().acceptLoss()).toBe("unread"));

test.each([
  ["above those of a voter that is absent", "1 2 3", [BEST], 1 + LOST_EPOCHS_MAX],
  ["above those of an observer that is absent", "1 2 3 4o", [BEST, EMPTIED], 1 + LOST_EPOCHS_MAX],
  ["above those of all members", "1 2 3", [BEST, damaged(LAST, { currentEpoch: 4 })], 4 + LOSS_EPOCH_JUMP],
  ["that of an earlier attempt", "1 2 3", [BEST, { ...EMPTIED, acceptedEpoch: 50_000 }], 50_000],
])("the epoch after a loss is %s", (_, ids, others, acceptedEpoch) => {
  const bench = emptied(ids).meet(...others);
  bench.acceptLoss("a:0x100000009");
  expect(bench.says).toMatchObject({ acceptedEpoch, leader: 2, zxid: AHEAD, currentEpoch: 1 });
});

test.each([
  ["the best copy", 0xa, AHEAD, 2],
  ["data that is absent", 0xa, AHEAD + 1, 0],
  ["another ensemble", 0xb, AHEAD, 0],
])("another member's request for %s counts only if the copy is present", (_, acceptedId, acceptsLossAfter, vote) => {
  const asks = { ...EMPTIED, ensemble: { ...NO_DATA, acceptedId }, acceptsLossAfter };
  expect(emptied().meet(BEST, asks).votesFor).toBe(vote);
});

test("a damaged best copy is salvaged by its own member, and gets the others' votes only then", () => {
  const holder = withDamage().meet(EMPTIED, EMPTIED);
  expect(holder.says).toMatchObject({ zxid: -1, lacksHistory: true, lastZxid: z(1, 2), ensemble: { hasData: true } });
  holder.acceptLoss();
  expect(holder.says).toMatchObject({ leader: 1, zxid: z(1, 2), lacksHistory: false });
  const other = emptied().meet(damaged(AHEAD), EMPTIED);
  other.acceptLoss();
  expect(other.says).toMatchObject({ leader: 1, zxid: -1 });
  expect(other.meet(BEST).votesFor).toBe(2);
});

test("the vote for the best copy follows its holder's data, and is withdrawn when the holder fails", () => {
  const bench = emptied("1 2 3 4 5").meet(OLD, damaged(z(1, 1)), EMPTIED);
  bench.acceptLoss();
  const { round } = bench.says;
  expect(bench.meet().says).toMatchObject({ leader: 2, zxid: LAST, round });
  expect(bench.meet(BEST).says).toMatchObject({ leader: 2, zxid: AHEAD, peerEpoch: 1 });
  expect(bench.meet(intact(AHEAD, { currentEpoch: 2 })).says).toMatchObject({ leader: 2, peerEpoch: 2 });
  expect(bench.disconnect(2).meet(undefined, damaged(z(1, 1))).says).toMatchObject({ leader: 1, zxid: -1 });
});

test.each([
  ["a later epoch to a later zxid", [intact(LAST, { currentEpoch: 2 }), BEST], 2],
  ["an intact copy to a damaged one of the same zxid", [BEST, damaged(AHEAD)], 2],
  ["a later zxid to a damaged copy's later currentEpoch", [BEST, damaged(LAST, { currentEpoch: 2 })], 2],
  ["a damaged copy with txns of a later epoch", [BEST, damaged(z(2, 1))], 3],
  ["an Apache server that votes for itself", [intact(AHEAD, { hasReport: false }), damaged(LAST)], 2],
  ["no Apache server that votes for another", [intact(AHEAD, { hasReport: false, leader: 4 }), damaged(LAST)], 3],
])("the choice of the best copy prefers %s", (_, others, id) => {
  expect(emptied("1 2 3 4").meet(...others).member.waiting!.reason).toContain(`The best copy is that of server ${id}`);
});

test("a voter of weight 0 cannot lead, so its copy is not the best", () => {
  const members = `${membersOf("1 2 3")}group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=0`;
  expect(emptied("", { members }).meet(OLD, BEST).member.waiting!.command).toContain("--copy a:0x100000003");
});

const UNATTENDED = { recoversUnattended: true };
test.each([
  ["every voter is present", [{ ...BEST, ...UNATTENDED }, EMPTIED], {}, true],
  ["no member has the setting", [BEST, EMPTIED], {}, false],
  ["a voter is absent", [{ ...BEST, ...UNATTENDED }], {}, false],
  ["there are two histories", [{ ...BEST, ...UNATTENDED }, GIVEN_UP], {}, false],
  ["all are empty", [{ ...EMPTIED, ...UNATTENDED }, EMPTIED, EMPTIED], {}, "empty"],
  [
    "all are empty, without db.autocreate",
    [{ ...EMPTIED, ...UNATTENDED }, EMPTIED, EMPTIED],
    { dbAutocreate: false },
    false,
  ],
  ["the observer is absent", [{ ...EMPTIED, ...UNATTENDED }, EMPTIED], {}, false],
  ["the observer has data", [{ ...EMPTIED, ...UNATTENDED }, EMPTIED, OLD], {}, false],
  ["an Apache observer has data", [{ ...EMPTIED, ...UNATTENDED }, EMPTIED, { ...OLD, hasReport: false }], {}, false],
  ["a voter's data is unreadable", [{ ...EMPTIED, ...UNATTENDED }, UNREADABLE, EMPTIED], {}, false],
  ["the voter with the setting has unreadable data", [{ ...UNREADABLE, ...UNATTENDED }, EMPTIED, EMPTIED], {}, false],
])("recoverFromBestCopy goes on only if no better copy can exist: %s", (_, others, settings, goesOn) => {
  // Of empty members, the one with the highest id leads.
  const bench = emptied("1 2 3 4o", {}, settings).meet(...others);
  if (others[0].lastZxid === 0 && others[1] !== UNREADABLE) bench.meet(undefined, intact(0, { ensemble: NO_DATA }));
  expect(bench.votesFor > 0).toBe(goesOn !== false);
});

const rival = (more = {}, acceptedId = 0) => intact(AHEAD, { ...more, ensemble: { ...THEIRS, acceptedId } });
test.each([
  ["no side", rival(), false],
  ["the other side", rival({ acceptsLossAfter: AHEAD }, 0xb), true],
  ["this side", rival({ acceptsLossAfter: LAST }, 0xa), false],
  ["an empty start, which names no ensemble", rival({ acceptsLossAfter: 0 }), false],
])("beside another ensemble, a member gives its history up only for a choice: %s", (_, said, isGivenUp) => {
  const bench = withData().meet(said, rival({ state: leading }));
  expect([bench.says.isGivenUp, bench.member.waiting?.kind === "ensemble"]).toEqual([isGivenUp, !isGivenUp]);
  expect(bench.boot().meet(intact(AHEAD, { ensemble: THEIRS })).says.isGivenUp).toBe(isGivenUp);
});

test("between two ensembles a request has to name a copy, and the wait is logged again only after 30 s", () => {
  const bench = withData().meet(rival());
  expect(bench.acceptLoss()).toContain("has to name one with --copy");
  const lines = () => bench.logged.filter((line) => line.includes("an operator has to choose")).length;
  bench.meet(rival({ lastZxid: AHEAD + 1 }));
  expect(lines()).toBe(1);
  for (let i = 0; i < 43; i++) bench.meet(rival({ lastZxid: AHEAD + 1 }));
  expect(lines()).toBe(2);
  expect([bench.acceptLoss("b:0x10000000a"), bench.says.isGivenUp]).toEqual(["taken", true]);
  expect(bench.boot().meet(rival()).says.isGivenUp, "the choice is stored without a further message").toBe(true);
});

test("the outcome of a request is done only when the member serves, and the other side has given its data up", () => {
  const outcome = () => bench.acceptLoss("outcome");
  const bench = withData("1 2o").meet(rival());
  expect(outcome()).toBe("not done: the member has restarted, and no longer has the request");
  expect(bench.acceptLoss("a:0x100000003")).toBe("taken");
  expect(outcome()).toBe("pending: server 2 still has the other side's data");
  expect(bench.meet(rival({ isGivenUp: true })).acceptLoss("outcome")).toBe("done");
  bench.pass(60_000);
  expect(outcome()).toBe("unread");
  const waiting = emptied().meet(BEST, EMPTIED);
  waiting.acceptLoss("a:0x100000009");
  expect(waiting.acceptLoss("outcome")).toBe("pending: the member does not serve yet");
});

test("a request drops a proposed configuration whose voters are gone", () => {
  const proposedMembers = `${membersOf("1 4 5")}version=100000004`;
  const bench = withData("1 2 3", { proposedMembers }, { reconfigEnabled: true }).meet(
    intact(z(1, 2), { leader: 1, zxid: LAST }),
  );
  expect(bench.member.waiting!.kind).toBe("config");
  bench.acceptLoss();
  expect([bench.member.view.pending, bench.member.role?.kind]).toEqual([false, undefined]);
});

/** Leaves a request for the member, as the command does. */
function request(bench, copy?: string) {
  const wall = bench.event((cx) => cx.wall);
  bench.write(ACCEPT_LOSS_REQUEST, bytesOf(lossRequest(wall, copy && parseCopy(copy))));
  return bench;
}

test.each([
  [undefined, 2],
  ["a:0x100000009", 0],
])("the command's request for the copy %s does not go on from a worse one", (copy, vote) => {
  expect(request(emptied().meet(OLD, EMPTIED), copy).meet().votesFor).toBe(vote);
});

test("a request that was taken does not return after a power loss, to accept an older copy", () => {
  const bench = emptied().meet(BEST, EMPTIED);
  bench.acceptLoss();
  bench.crash();
  expect(bench.boot().meet(undefined, OLD).meet().votesFor).toBe(0);
});

test("on a slow disk a request gets one answer, which is true", () => {
  const bench = request(emptied().meet(BEST, EMPTIED), "a:0x100000009");
  Object.assign(bench, { diskHeld: true }).meet().completeDisk();
  // A second look at the request would now refuse it.
  bench.disconnect(2).releaseDisk();
  const refusals = bench.logged.filter((line) => line.startsWith("refusing"));
  expect([bench.textOf(ACCEPT_LOSS_ANSWER), refusals, bench.says.acceptsLossAfter]).toEqual(["taken", [], AHEAD]);
});

test("a request that cannot be answered is not taken", () => {
  const bench = Object.assign(emptied().meet(BEST, EMPTIED), { failing: "accept-loss.answer" });
  expect([bench.acceptLoss("a:0x100000009"), bench.votesFor]).toEqual(["unread", 0]);
});

test("a request whose wait ends while it is being answered does not stay to accept a later loss", () => {
  const bench = request(withData("1 2o").meet(rival()), "a:0x100000003");
  bench.diskHeld = true;
  bench.pass(100);
  while (!bench.files.has(ACCEPT_LOSS_ANSWER)) bench.completeDisk();
  bench.meet(rival({ isGivenUp: true })).releaseDisk();
  expect(bench.meet(rival({ isGivenUp: true })).says.acceptsLossAfter).toBe(-1);
});

test("a vote for the best copy elects no leader once a better copy has appeared", () => {
  const bench = emptied("1 2 3 4 5").meet(OLD, EMPTIED, EMPTIED);
  bench.acceptLoss();
  const forOld = intact(0, { leader: 2, zxid: LAST, round: bench.says.round, ensemble: NO_DATA });
  bench.diskHeld = true;
  bench.meet(undefined, undefined, undefined, intact(AHEAD, { currentEpoch: 20_000, round: 0 }));
  expect(bench.meet({ ...OLD, round: forOld.round }, { ...forOld, lacksHistory: true }).followed).toEqual([]);
});

const PATIENT = { syncLimit: 1000 };
test("a member that has salvaged its data and leads reports that the request is done", () => {
  const bench = withDamage("1 2 3", PATIENT).meet(EMPTIED, EMPTIED);
  bench.pass(3000);
  bench.acceptLoss();
  expect(bench.electedBy(2).meet().acceptLoss("outcome")).toBe("done");
});

test("a member that begins to serve still offers the choice of the other ensemble, and gives way to it", () => {
  const bench = withData("1 2 3", PATIENT).meet(undefined, rival()).electedBy(2);
  expect([bench.member.serving, bench.member.waiting?.kind]).toEqual([true, "ensemble"]);
  expect([bench.acceptLoss("b:0x100000009"), bench.member.serving, bench.says.isGivenUp]).toEqual([
    "taken",
    false,
    true,
  ]);
});

test("a request that a member has heard of before it served accepts no later loss", () => {
  const bench = withData();
  bench.meet(undefined, { ...EMPTIED, ensemble: { ...NO_DATA, acceptedId: 0xb }, acceptsLossAfter: AHEAD });
  expect(bench.electedBy(2).member.serving).toBe(true);
  expect(bench.hear(2, rival()).says.isGivenUp).toBe(false);
});

test("a member keeps asking another ensemble, which only answers, so that its advice knows of new writes there", () => {
  const benches = [rival({ state: leading }), EMPTIED].map((said) => withData().meet(said));
  for (const bench of benches) bench.pass(7000);
  expect(benches.map((bench) => bench.countSentTo(2) > 3)).toEqual([true, false]);
});

test("a member logs each new reason of its wait at once, and none while the operator's command is carried out", () => {
  const bench = emptied().meet(damaged(LAST), EMPTIED).meet(damaged(AHEAD));
  bench.acceptLoss();
  bench.meet(damaged(AHEAD + 1));
  const zxids = bench.logged.flatMap((line) => /^still waiting.*server 2, up to (\w+)/.exec(line)?.[1] ?? []);
  expect(zxids).toEqual(["0x100000003", "0x100000009"]);
});

test("a request ends when the ensemble serves, and does not accept a second loss within its minute", () => {
  const bench = withData().meet(EMPTIED, EMPTIED);
  bench.acceptLoss("a:0x100000003");
  expect(bench.says.acceptsLossAfter).toBe(LAST);
  bench.electedBy(2, { ensemble: NO_DATA, acceptedEpoch: bench.says.acceptedEpoch });
  expect(bench.meet(EMPTIED).says.state).toBe(leading);
  expect(bench.meet(EMPTIED, EMPTIED).says.acceptsLossAfter).toBe(-1);
});

test("a seeded voter keeps its vote for chosen data without an identity, although its own data has a later zxid", () => {
  const bench = new MemberBench().withData();
  for (const name of bench.names()) if (/Epoch$|lineage$|joinedMembers$/.test(name)) bench.delete(name);
  const ensemble = { ...OURS, id: 0, beganEmpty: false };
  const chosen = intact(z(1, 1), { ensemble });
  bench.boot().meet(chosen, damaged(z(1, 1), { ensemble }));
  expect(bench.acceptLoss("0:0x100000001")).toBe("taken");
  expect(bench.meet().meet().says).toMatchObject({ leader: 2, zxid: z(1, 1) });
});
