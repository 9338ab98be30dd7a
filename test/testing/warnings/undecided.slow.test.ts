/** The warning for a failure that only the user can decide: its place, its replay, and its two answers. */
import assert from "node:assert/strict";
import fs from "node:fs";
import vm from "node:vm";
import { describe, expect, test, vi } from "vitest";
import { always, never } from "../../../testing/index.ts";
import { describeAnswers, quoteOf } from "../../../testing/warnings/answers.ts";
import { matchFirstLine } from "../../../testing/warnings/intended.ts";
import { muteConsole } from "../failure.ts";
import { failureWith, job, service, warningsOf, watching } from "../search/outage-programs.ts";

muteConsole("warn");

/** The options that result from pasting the line of `answer`. */
function optionsFor(answer, warning) {
  const line = warning.split("\n").find((one) => one.includes(`// this is ${answer}`));
  return vm.runInThisContext(`({\n${line}\n})`);
}

function sourceAtPlace(warning) {
  const [, file, line] = /, at (\S+):(\d+):\d+\./.exec(warning);
  return fs.readFileSync(file, "utf8").split("\n")[line - 1];
}

const asserts = (world) => service(world, () => assert.fail("too late"));
const readsClock = (now) => watching((world, isLate) => never(world, "too late", () => isLate() && now(world) > 0));

describe.each([
  ["an assertion", asserts, "ended without"],
  ["a soft assertion", (world) => service(world, () => expect.soft("too late").toBe("")), "ended without"],
  [
    "an ordinary error of the body",
    async (world) => {
      if ((await job(world)) !== "stored") throw new Error("too late");
    },
    "ended without",
  ],
  ["never with world.now", readsClock((world) => world.now), "went on"],
  [
    "always with Date.now",
    watching((world, isLate) => always(world, "too late", () => expect(isLate() && Date.now()).toBe(false))),
    "went on",
  ],
])("%s that fails in the long outage", (_, body, then) => {
  test("gives one warning with its place, whose replay fails with the causes", async () => {
    const warnings = await warningsOf(body, { strict: true });
    expect(warnings).toEqual([expect.stringMatching(`^Undecided.*too late.*that run ${then}.*may be a bug`)]);
    expect(sourceAtPlace(warnings[0])).toContain("too late");
    vi.stubEnv("VIVARIUM_REPLAY", /VIVARIUM_REPLAY=([\w./-]+)/.exec(warnings[0])[1]);
    const report = await failureWith(body);
    expect(report).toMatch(/Causes:[^]*Partition[^]*too late[^]*The recorded failure reproduced/);
    expect(report).not.toContain("differs");
  });

  test("fails with the line for a bug, and is silent with the other line", async () => {
    const [warning] = await warningsOf(body);
    const bug = optionsFor("a bug", warning);
    expect(await failureWith(body, bug)).toMatch(
      /^A warning fails this test, because of failOnWarning: Undecided.*too late.*\[undecided]/,
    );
    expect(await warningsOf(body, { ...bug, ...optionsFor("intended", warning) })).toEqual([]);
  });

  test("fails the test in an outage that a long faultPeriod has asked for", async () => {
    expect(await failureWith(body, { faultPeriod: 70_000, faults: ["partition"] })).toMatch(/^.*too late/);
  });
});

test("a condition that reads the clock of a process states a deadline too", async () => {
  const body = (world) => {
    let clock;
    world.process("clock", ({ now }) => void (clock = now));
    readsClock(() => clock())(world);
  };
  expect(await warningsOf(body)).toEqual([expect.stringMatching(/^Undecided: too late/)]);
});

test("the line for one intended failure leaves another undecided, whose line keeps the first entry", async () => {
  const body = watching((world, isLate) => {
    for (const name of ["late", "later"]) never(world, name, () => isLate() && performance.now() > 0);
  });
  const [first] = await warningsOf(body);
  const rest = await warningsOf(body, optionsFor("intended", first));
  expect(rest).toEqual([expect.stringMatching(/^Undecided: later/)]);
  expect(await warningsOf(body, optionsFor("intended", rest[0]))).toEqual([]);
});

test("the line for an assertion covers the messages of all its runs", async () => {
  const body = (world) => {
    let when = "before";
    service(
      world,
      () => assert.fail(`${when} a session`),
      () => (when = "after"),
    );
  };
  const options = optionsFor("intended", (await warningsOf(body, { runs: 60 }))[0]);
  expect(options.intended).toHaveLength(2);
  expect(await warningsOf(body, { runs: 60, ...options })).toEqual([]);
});

test.each([
  ['a "quote", a \\ and `${x}`', 'a "quote", a \\ and `${x}`'],
  ["expected 66012 to be below 30000.", "expected 31000.25 to be below 30000."],
  ["/jobs/[j-0000000001] (a|b) */ $&", "/jobs/[j-0000000007] (a|b) */ $&"],
  [`${"x".repeat(118)}12345`, `${"x".repeat(118)}54321`],
])("the printed entry for %j is valid code, and matches %j", (text, later) => {
  const lines = describeAnswers([{ narrow: quoteOf(text), wide: "wide" }], [/present/i]);
  const [present, entry] = optionsFor("intended", lines.join("\n")).intended;
  expect(lines.join()).not.toMatch(/[#\\]/);
  expect(present).toEqual(/present/i);
  expect([text, later, "other"].map((one) => matchFirstLine(entry, one))).toEqual([true, true, false]);
});

test("an assertion with many different messages gets the entry of its process", () => {
  const quotes = ["a", "b", "c", "d"].map((narrow) => ({ narrow, wide: "ann failed" }));
  expect(optionsFor("intended", describeAnswers(quotes, []).join("\n"))).toEqual({ intended: ["ann failed"] });
});
