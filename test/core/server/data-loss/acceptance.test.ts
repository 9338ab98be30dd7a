/** How a member answers an operator's request to accept a loss, and which outcome it then expects. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { parseCopy } from "../../../../core/server/loss-request.ts";
import { answerRequest } from "../../../../core/server/data-loss/acceptance.ts";
import { expectationOf } from "../../../../core/server/data-loss/outcome.ts";
import { decideOnCheck } from "../../../../core/server/data-loss/table.ts";
import { describeWait } from "../../../../core/server/data-loss/wait-messages.ts";
import { AHEAD, damaged, EMPTIED, following, intact, LAST, leading } from "../member-bench.ts";
import {
  EMPTY,
  LOST,
  GIVEN,
  HELD,
  THEIRS,
  SEEDED,
  APACHE,
  serving,
  situation,
  OTHER_EPOCH,
  RIVAL,
} from "./situations.ts";

const apache = (zxid, currentEpoch = 1) => intact(zxid, { ...APACHE, currentEpoch });
const SERVED_WITH_APACHE = [
  { ...RIVAL, state: leading, leader: 2 },
  { ...apache(0), state: following, leader: 2 },
];
test.each([
  ["no wait", {}, [intact(LAST)], "a:0x100000003", "no longer waits"],
  ["a wait for a quorum", {}, [], "a:0x100000003", "no longer waits"],
  ["a side without data", {}, [intact(0, { ensemble: { ...THEIRS, hasData: false } })], "b:0x0", "taken"],
  ["data without an identity", { ...GIVEN, damage: "seeded" }, [EMPTIED], "0:0x500000001", "taken"],
  ["an empty start beside seeded data", LOST, [SEEDED, EMPTIED], "0:0x0", "would not be empty"],
  ["no copy beside a seeded voter", HELD, [SEEDED, damaged(LAST)], undefined, "has to name one"],
  [
    "older data, of which only a seeded voter has more",
    HELD,
    [SEEDED, damaged(LAST)],
    "0:0x100000003",
    "no voter that is present",
  ],
  ["Apache in a later epoch", {}, [RIVAL, apache(z(1, 1), 2)], "a:0x100000003", "takes no part"],
  ["Apache with later txns", {}, [RIVAL, apache(AHEAD)], "a:0x100000003", "takes no part"],
  ["a role that begins", { activity: "between" }, [RIVAL], "a:0x100000003", "no longer waits"],
  ["no copy beside Apache with later txns", {}, [RIVAL, apache(AHEAD + 1)], undefined, "has to name one"],
  ["an absent copy beside Apache", {}, [RIVAL, apache(AHEAD)], "c:0x100000003", "no voter that is present"],
  [
    "a damaged voter in a later epoch, which abstains",
    {},
    [RIVAL, damaged(LAST, { currentEpoch: 2 })],
    "a:0x100000003",
    "taken",
  ],
  ["Apache with earlier txns of either side", {}, [RIVAL, apache(z(1, 1))], "a:0x100000003", "takes no part"],
  ["an empty Apache server", {}, [RIVAL, apache(0, 0)], "a:0x100000003", "taken"],
  ["Apache on the serving side, which is given up", {}, SERVED_WITH_APACHE, "a:0x100000003", "takes no part"],
  ["Apache on the serving side, which is chosen", {}, SERVED_WITH_APACHE, `b:0x${AHEAD.toString(16)}`, "taken"],
  [
    "Apache beside a serving side that is chosen",
    {},
    [SERVED_WITH_APACHE[0], apache(z(1, 1))],
    `b:0x${AHEAD.toString(16)}`,
    "takes no part",
  ],
  ["Apache beside a seeded voter that is chosen", HELD, [SEEDED, apache(z(1, 1))], "0:0x500000001", "takes no part"],
  ["Apache beside a seeded voter that is given up", HELD, [SEEDED, apache(z(1, 1))], "a:0x100000003", "taken"],
  ["Apache that is ahead of a seeded voter's rival", HELD, [SEEDED, apache(AHEAD)], "a:0x100000003", "takes no part"],
  [
    "Apache that is ahead of data without an identity",
    GIVEN,
    [RIVAL, apache(z(6, 1), 6)],
    "0:0x500000001",
    "takes no part",
  ],
  ["a member of its own side that is ahead", {}, [RIVAL, intact(LAST, { zxid: AHEAD })], "a:0x100000003", "taken"],
  [
    "Apache that is ahead after a lost quorum",
    { ids: "1 2 3 4 5" },
    [EMPTIED, apache(AHEAD)],
    "a:0x100000003",
    "taken",
  ],
])("the answer to a request, with %s", (_, own, others, name, answer) => {
  const s = situation(own, others);
  const result = answerRequest(s, decideOnCheck(s).wait, name && parseCopy(name));
  expect(typeof result === "string" ? result : "taken").toContain(answer);
});

test.each([
  ["Apache has the best copy", LOST, [apache(AHEAD), damaged(LAST)], "0:0x100000009"],
  ["Apache abstains", LOST, [intact(LAST), damaged(AHEAD, APACHE)], "a:0x100000003"],
  [
    "a voter was seeded with later txns",
    LOST,
    [intact(LAST), intact(AHEAD, { currentEpoch: 0, peerEpoch: 1, ensemble: GIVEN.origin })],
    "0:0x100000009",
  ],
  [
    "the member is empty without db.autocreate",
    { ...EMPTY, lastZxid: -1, surviving: 0 },
    [intact(LAST), EMPTIED],
    "a:0x100000003",
  ],
  ["an observer is ahead", { ...LOST, ids: "1 2 3 4o" }, [intact(LAST), EMPTIED, intact(AHEAD)], "a:0x100000003"],
])("after a lost quorum, a request without a copy means the one in the advice: %s", (_, own, others, name) => {
  const s = situation(own, others);
  const { wait } = decideOnCheck(s);
  expect(describeWait(wait, s, { dataDir: "data" }).command).toContain(`--copy ${name}`);
  expect(answerRequest(s, wait, undefined)).toEqual(parseCopy(name));
});

test("beside a quorum that offers a choice, a member is not advised to move its data away", () => {
  expect(decideOnCheck(situation({ acceptedEpoch: 3 }, serving(OTHER_EPOCH))).wait).toBeUndefined();
});

test.each([
  ["Apache's data", LOST, [apache(AHEAD), damaged(LAST)], "a:0x100000003", []],
  ["another ensemble", {}, [RIVAL], "a:0x100000003", [7]],
  ["a history that was given up", {}, [damaged(AHEAD, { isGivenUp: true, ensemble: THEIRS })], "a:0x100000003", [7]],
  ["the old volumes beside a seeded voter", HELD, [SEEDED, damaged(LAST)], "0:0x500000001", [1, 1]],
])("the outcome of a request must not have the spans of %s", (_, own, others, name, rivalSpanIds) => {
  const s = situation(own, others);
  expect(expectationOf(s, decideOnCheck(s).wait, parseCopy(name))).toMatchObject({ rivalSpanIds });
});
