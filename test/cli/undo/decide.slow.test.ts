import { expect, test } from "vitest";
import { decide, decideAdvance } from "../../../cli/undo/decide.ts";
import { ALL_ROWS, failureOf, isWrite, KEPT, QUESTIONS } from "../../../cli/undo/table.ts";
import { choicesWith, NODE } from "./inputs.ts";

/** Every combination of one object from each list. */
const product = (...lists) => lists.reduce((all, list) => all.flatMap((a) => list.map((b) => ({ ...a, ...b }))));
const each = (name, values = [false, true]) => values.map((value) => ({ [name]: value }));

const FLAGS = ["counters", "renumber", "append", "doubtful", "versions", "acls", "data", "overwrite"];
const SKIPS = ["missing", "displaced", "newer", "doubtful", "over-limit"].map((kind) => `skip ${kind}`);
const subsets = [...FLAGS, ...SKIPS].reduce((all, flag) => all.flatMap((one) => [one, [...one, flag]]), [[]]);
const accepted = ["subtree", "deletes", "acls"].flatMap((source) =>
  subsets.flatMap((one) => choicesWith(source, one) ?? []),
);
const CHOICES = [...new Map(accepted.map((one) => [JSON.stringify(one), one])).values()];

const RECORDS = product(each("state", [undefined, "doubtful"]), each("isPassed"), each("mayHaveCopy"));
const NODES = [
  ...[...RECORDS, ...each("state", ["back", "renumbered", "consumed"])].map((recalled) => ({
    recalled,
    isSequential: true,
  })),
  ...[{}, { mode: "ephemeral" }, { czxid: undefined }, { setTo: [] }, { data: null, version: 0, counter: 0 }].map(
    (fields) => ({
      node: { ...NODE, ...fields },
    }),
  ),
  { isSequential: undefined },
  { isReserved: true },
].map((one) => ({ node: NODE, isSequential: false, isReserved: false, recalled: {}, ...one }));
const LIVE = [
  undefined,
  ...each("hasWrongAcl", [undefined, false]),
  ...product(
    [{ version: 0, isBlank: true }, { version: 0 }, { version: 1 }],
    each("hasOtherData", [false, true, undefined]),
    [
      { hasOtherAcl: false },
      { hasOtherAcl: false, hasWrongAcl: true },
      { hasOtherAcl: true },
      { hasOtherAcl: true, hasWrongAcl: true, hasMoreReaders: true },
    ],
    each("isOriginal"),
    each("isEphemeral"),
  ),
  ...product([{ version: 0, hasOtherAcl: false, isUnfinished: true }], each("hasOtherData")),
];
const WRITES = new Set(ALL_ROWS.filter(isWrite));
const FAILS = new Set(ALL_ROWS.filter((row) => failureOf(row, 1) ?? QUESTIONS.some(({ rows }) => rows.includes(row))));

/** The invariant that these rows violate. */
function violation({ node, isSequential, isReserved, recalled: { state } }, live, choices, rows) {
  const has = (row) => rows.includes(row);
  const [writes, isTold] = [rows.filter((row) => WRITES.has(row)), rows.some((row) => row in KEPT || FAILS.has(row))];
  if (choices.source === "acls") {
    const isWrong = live?.isOriginal && live.hasWrongAcl;
    if (writes.join() !== (isWrong ? "acl replace" : "")) return "exactly the wrong ACLs are replaced";
    return !isWrong && !isTold && !(live?.isOriginal && !live.hasOtherAcl) && "a node that is left alone is named";
  }
  const mayBeConsumed = state === "doubtful" ? choices.doubtful !== "create" : state && state !== "back";
  if (mayBeConsumed || isReserved || node.mode === "ephemeral")
    return (
      (rows.length === 0 || writes.some((row) => row !== "passed append")) && "such a node is listed, and not created"
    );
  const fills = has("data replace placeholder");
  const replaces = has("data replace") || has("displaced replace");
  const isMoved = has("displaced renumber") || has("displaced skip");
  if (has("missing create") !== (!live && choices.creates && !isMoved)) return "a missing node is created once";
  if (isMoved && (fills || replaces || has("acl replace"))) return "the newer node of a displaced one is not written";
  if (has("displaced replace") ? !choices.overwrites : replaces && !choices.data) return "overwriting needs its flag";
  if (has("acl replace") && !choices.acls) return "replacing an ACL needs its flag";
  if (live?.isEphemeral && (fills || replaces || has("acl replace"))) return "an ephemeral node is not written";
  const isRecreated = choices.source === "deletes" && node.czxid !== undefined && live?.isOriginal === false;
  const isPlaceholder = isRecreated && live.isBlank && isSequential === false && !live.isEphemeral && choices.creates;
  if (fills && !isPlaceholder) return "only a placeholder is written without a flag";
  if (isPlaceholder && live.hasOtherData && choices.acls && !fills) return "a placeholder gets its data";
  if (fills && live.hasMoreReaders && !has("acl replace") && !choices.data) return "no data is disclosed";
  return live && live.hasOtherData !== false && !fills && !replaces && !isMoved && !isTold && "kept data is named";
}

test("the invariants hold for every input of the decision, and each row is reached", () => {
  // A newer node has no exported one.
  const reached = new Set(["newer append", "newer fail", "recreated keep"]);
  for (const choices of CHOICES) {
    for (const steps of [choices.limit, choices.limit + 1])
      for (const [kind, isGuessed] of [
        ["counter", false],
        ["counter", true],
        ["version", false],
      ]) {
        const row = decideAdvance(kind, steps, isGuessed, choices);
        expect(WRITES.has(row)).toBe(steps === choices.limit && (kind === "version" || choices.counters));
        reached.add(row);
      }
    if (choices.skipsOverLimit) continue;
    for (const exported of NODES)
      for (const live of LIVE) {
        const rows = decide(exported, live, exported.recalled, choices);
        for (const row of rows) reached.add(row);
        const violated = violation(exported, live, choices, rows);
        if (violated) expect.fail(`${violated}: ${JSON.stringify({ exported, live, choices, rows })}`);
      }
  }
  expect(reached).toEqual(new Set(ALL_ROWS));
});

test("the exit code is 1 for exactly the rows with the action fail", () => {
  expect([...FAILS]).toEqual(ALL_ROWS.filter((row) => row.split(" ")[1] === "fail"));
});
