/** The long outage also loses earlier kinds of write, and a notice names those that it has left out. */
import assert from "node:assert/strict";
import { expect, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole } from "../failure.ts";
import { writesLetters } from "./job-programs.ts";

muteConsole("warn");

const OPTIONS = { servers: 1, shrinkFor: 0, failOnWarning: true };
const warningsOf = async (options, body) => (await simulate({ ...OPTIONS, ...options }, body)).warnings;

test.each(["a", "b", "c", "d"])("100 runs find that a job drops the write %s of four", async (weak) =>
  expect(await messageOf(simulate(OPTIONS, writesLetters("abcd", weak)))).toMatch(/^all letters are stored/),
);

test("with four kinds of write, nothing is left out", async () =>
  expect(await warningsOf({}, writesLetters("abcd"))).toEqual([]));

test("one notice names three writes that were left out, and the runs that find the bug", async () => {
  const body = writesLetters("abcdefghijkl", "a");
  const [notice, ...others] = await warningsOf({}, body);
  expect(others).toEqual([]);
  expect(notice).toMatch(/losing ("ann: create \/[a-k]", ){3}nor 5 more\./);
  const runs = Number(/set runs: (\d+)\./.exec(notice)[1]);
  expect(await messageOf(simulate({ ...OPTIONS, runs }, body))).toMatch(/^all letters are stored/);
  expect(await warningsOf({ runs }, writesLetters("abcdefghijkl"))).toEqual([]);
  expect(await warningsOf({ runs: runs - 100 }, body)).toEqual([expect.stringContaining(`set runs: ${runs}.`)]);
});

test.each([{ runs: 99 }, { faultPeriod: 3000 }, { faults: ["lost-reply"] }])(
  "%j gives no such notice",
  async (options) => expect(await warningsOf(options, writesLetters("abcdefgh"))).toEqual([]),
);

test("the runs that the notice asks for count all shards", async () => {
  vi.stubEnv("VIVARIUM_SHARD", "2/2");
  expect(await warningsOf({ runs: 200 }, writesLetters("abcde"))).toEqual([expect.stringContaining("set runs: 400.")]);
});

const assertsInTime = (weak) => writesLetters("abcd", weak, () => assert.fail("too late"));

test("an undecided failure at an earlier write is a notice, and its saved run fails as a regression", async () => {
  const [notice, ...others] = await warningsOf({}, assertsInTime("a"));
  expect(others).toEqual([]);
  expect(notice).toMatch(/^Undecided: AssertionError.*option regressions/);
  const [, file] = /VIVARIUM_REPLAY=(\S+\.json)/.exec(notice);
  expect(await messageOf(simulate({ ...OPTIONS, regressions: [file] }, assertsInTime("a")))).toContain("too late");
});

test.each(["undecided", "ann failed in a long outage of ZooKeeper, and", "undecided-earlier-write"])(
  'the entry "%s" of intended silences that notice',
  async (entry) => expect(await warningsOf({ intended: [entry] }, assertsInTime("a"))).toEqual([]),
);

const catchesAssertion = () => {
  try {
    assert.fail("too late");
  } catch {
    throw Object.assign(new Error("starts again"), { code: "SESSIONEXPIRED" });
  }
};

test("another warning that only such an outage causes is a notice too", async () => {
  const warnings = await warningsOf({}, writesLetters("abcd", "a", catchesAssertion));
  expect(warnings).toContainEqual(expect.stringContaining("failed without failing the run"));
  const atLastWrite = simulate(OPTIONS, writesLetters("abcd", "d", catchesAssertion));
  expect(await messageOf(atLastWrite)).toMatch(/^A warning fails/);
});

test.each([
  ["the last write", "d", 100],
  ["an earlier write that the usual outages reach", "a", 200],
])("an undecided failure at %s still fails with failOnWarning", async (_, weak, runs) =>
  expect(await messageOf(simulate({ ...OPTIONS, runs }, assertsInTime(weak)))).toMatch(/^A warning fails.*Undecided/),
);
