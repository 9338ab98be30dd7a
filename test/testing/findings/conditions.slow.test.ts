import { expect, test, vi } from "vitest";
import { always, eventually, exclusive, never, simulate, sometimes } from "../../../testing/index.ts";
import { muteConsole, ONCE } from "../failure.ts";
import { visit, warningsOf } from "./warnings.ts";

muteConsole("warn");

const until = (world, _, condition) => world.until(condition);
const withVisit = (declare) =>
  warningsOf(async (world) => {
    await declare(world);
    world.process("ann", visit);
  });

test.each([
  ["an empty Map", (world) => world.tree("/members"), "returned Map(0) {}"],
  ["an empty array", () => [], "returned []"],
  ["an empty Set", () => new Set(), "returned Set(0) {}"],
  ["an empty object", () => ({}), "returned {}"],
  ["a list of results", () => [true, false], "returned [ true, false ]"],
  ["an iterator", (world) => world.tree().keys(), "Iterator"],
  ["a function", () => Boolean, "returned [Function: Boolean]"],
  ["the index of a missing entry", () => ["a"].indexOf("b"), "returned -1"],
  ["a message", () => "the job is lost", "and it was never false"],
])("a condition that returns %s is reported by each property", async (_, condition, text) => {
  for (const property of [always, eventually, sometimes, until]) {
    const warnings = await withVisit((world) => property(world, "it", () => condition(world)));
    expect(warnings).toEqual([expect.stringContaining(text)]);
  }
});

test.each([
  ["a node", (world) => eventually(world, "it", () => world.tree().get("/visit-0000000000"))],
  ["a count that was 0 before", (world) => sometimes(world, "it", () => world.tree().size)],
  ["a lookup that finds nothing", (world) => never(world, "it", () => world.tree().get("/bad"))],
  ["a matcher's result", (world) => always(world, "it", () => expect(world.tree().size).toBeLessThan(2))],
  [
    "a comparison with an earlier tree",
    (world) => {
      const before = world.tree();
      always(world, "it", () => world.tree().size >= before.size);
    },
  ],
])("a condition may return %s", async (_, declare) => {
  expect(await withVisit(declare)).toEqual([]);
});

test.each([
  [
    "the values of a Map as an object",
    (world) => always(world, "it", () => Object.values(world.tree()).length === 0),
    "never reads the Map",
  ],
  [
    "a tree that it has read before",
    (world) => {
      const nodes = world.tree();
      never(world, "it", () => nodes.size > 0);
    },
    "from an earlier time",
  ],
])("a condition that cannot fail is reported: %s", async (_, declare, text) => {
  expect(await withVisit(declare)).toEqual([expect.stringContaining(text)]);
});

test.each([
  ["an expect of a promise", (zk) => expect(zk.exists("/missing")).toBeTruthy(), "tests a promise with toBeTruthy"],
  ["a vi.waitFor that returns false", () => vi.waitFor(() => false), "Use vi.waitUntil"],
])("%s is reported", async (_, check, text) => {
  const main = async ({ connect }) => {
    const zk = await connect();
    await Promise.resolve(check(zk));
    await zk.sync("/");
  };
  expect(await warningsOf((world) => world.process("ann", main))).toEqual([expect.stringContaining(text)]);
});

test("an always after all work is reported, unless more work follows", async () => {
  const late = (isFollowed) =>
    warningsOf(async (world) => {
      await world.process("ann", visit).done;
      always(world, "it", () => world.tree().size > 0);
      if (isFollowed) world.process("bob", visit);
    });
  expect(await late(false)).toEqual([expect.stringContaining("declared after all processes had finished")]);
  expect(await late(true)).toEqual([]);
});

test("an expect that runs only before the work is reported", async () => {
  const check = (waits) =>
    warningsOf(async (world) => {
      const ann = world.process("ann", visit);
      if (waits) await ann.done;
      expect(world.tree().size).toBeLessThan(2);
    });
  expect(await check(false)).toEqual([expect.stringContaining("none of them ran after the first process")]);
  expect(await check(true)).toEqual([]);
});

test("an expect.poll that waits for the work is not reported", async () => {
  const warnings = await warningsOf(async (world) => {
    const ann = world.process("ann", visit);
    await expect.poll(() => ann.ended).toBe(true);
  });
  expect(warnings).toEqual([]);
});

test("a section for each process is reported", async () => {
  const warnings = await warningsOf((world) => {
    for (const name of ["ann", "bob"]) {
      const section = exclusive(world, `lock of ${name}`);
      world.process(name, async (environment) => {
        for (let times = 0; times < 2; times++) await section.run(() => visit(environment));
      });
    }
  });
  expect(warnings.toSorted()).toEqual(
    ["ann", "bob"].map((name) => expect.stringContaining(`Only ${name} ever entered`)),
  );
});

test("known matches an always whose function finds nothing", async () => {
  const body = (world) => {
    const leader = () => world.tree().get("/leader");
    always(world, "has a leader", () => leader());
    world.process("ann", visit);
  };
  const { known } = await simulate({ ...ONCE, known: ["has a leader"], intended: ["all-known"] }, body);
  expect(known).toEqual({ "has a leader": 1 });
  await expect(simulate({ ...ONCE, known: ["another"] }, body)).rejects.toThrow("checked nothing");
});
