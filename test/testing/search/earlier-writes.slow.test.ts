/** The long outage also loses earlier kinds of write, and a note names those that it has left out. */
import assert from "node:assert/strict";
import { expect, test, vi } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { messageOf, muteConsole } from "../failure.ts";
import { writesLetters } from "./job-programs.ts";

muteConsole("warn");

const OPTIONS = { servers: 1, shrinkFor: 0 };
const warningsOf = async (options, body) => (await simulate({ ...OPTIONS, ...options }, body)).warnings;

test.each(["a", "b", "c", "d"])("100 runs find that a job drops the write %s of four", async (weak) =>
  expect(await messageOf(simulate(OPTIONS, writesLetters("abcd", weak)))).toMatch(/^all letters are stored/),
);

test("with four kinds of write, nothing is left out", async () =>
  expect(await warningsOf({}, writesLetters("abcd"))).toEqual([]));

test("one note names three writes that were left out, and the runs that find the bug", async () => {
  const body = writesLetters("abcdefghijkl", "a");
  const [note, ...others] = await warningsOf({}, body);
  expect(others).toEqual([]);
  expect(note).toMatch(/losing ("ann: create \/[a-k]", ){3}nor 5 more\./);
  const runs = Number(/set runs: (\d+)\./.exec(note)[1]);
  expect(await messageOf(simulate({ ...OPTIONS, runs }, body))).toMatch(/^all letters are stored/);
  expect(await warningsOf({ runs }, writesLetters("abcdefghijkl"))).toEqual([]);
  expect(await warningsOf({ runs: runs - 100 }, body)).toEqual([expect.stringContaining(`set runs: ${runs}.`)]);
});

test.each([{ runs: 99 }, { faultPeriod: 3000 }, { faults: ["lost-reply"] }])("%j gives no such note", async (options) =>
  expect(await warningsOf(options, writesLetters("abcdefgh"))).toEqual([]),
);

test("the runs that the note asks for count all shards", async () => {
  vi.stubEnv("VIVARIUM_SHARD", "2/2");
  expect(await warningsOf({ runs: 200 }, writesLetters("abcde"))).toEqual([expect.stringContaining("set runs: 400.")]);
});

const assertsInTime = (weak) => writesLetters("abcd", weak, () => assert.fail("too late"));

test("an undecided failure at an earlier write is a note, and its saved run fails as a regression", async () => {
  const [note, ...others] = await warningsOf({}, assertsInTime("a"));
  expect(others).toEqual([]);
  expect(note).toMatch(/^Undecided: AssertionError/);
  const [, file] = /VIVARIUM_REPLAY=(\S+\.json)/.exec(note);
  expect(await messageOf(simulate({ ...OPTIONS, regressions: [file] }, assertsInTime("a")))).toContain("too late");
});

test.each(["undecided", "ann failed in a long outage of ZooKeeper, and"])(
  'the entry "%s" of intended silences that note',
  async (entry) => expect(await warningsOf({ intended: [entry] }, assertsInTime("a"))).toEqual([]),
);

const catchesAssertion = () => {
  try {
    assert.fail("too late");
  } catch {
    throw Object.assign(new Error("starts again"), { code: "SESSIONEXPIRED" });
  }
};

test("a dropped assertion that only such an outage causes fails the test", async () => {
  const run = simulate(OPTIONS, writesLetters("abcd", "a", catchesAssertion));
  expect(await messageOf(run)).toContain("failed without failing the run");
});

test.each([
  ["the last write", "d", 100],
  ["an earlier write", "a", 100],
  ["an earlier write that the usual outages reach", "a", 200],
])("an undecided failure at %s fails with failOnWarning", async (_, weak, runs) =>
  expect(await messageOf(simulate({ ...OPTIONS, runs, failOnWarning: true }, assertsInTime(weak)))).toMatch(
    /^A warning fails.*Undecided/,
  ),
);
