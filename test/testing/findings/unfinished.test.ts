import timers from "node:timers/promises";
import { expect, test } from "vitest";
import { Mutex } from "../../../recipes/index.ts";
import { eventually } from "../../../testing/index.ts";
import { muteConsole } from "../failure.ts";
import { visit, warningsOf } from "./warnings.ts";

muteConsole("warn");
const HERE = "from test/testing/findings/unfinished.test.ts:";
const noop = () => {};
const poll = (zk) => zk.sync("/").then(() => poll(zk));

/** A job that calls `start`, makes a request and returns. */
const job = (start, options?) => (world) => {
  const main = async (environment) => {
    const zk = await environment.connect();
    await start(zk, environment);
    await zk.exists("/");
  };
  world.process("ann", main, options);
};

test.each([
  ["an interval", () => void setInterval(noop, 1000), `an interval of 1000 ms ${HERE}`],
  ["a timeout", () => void setTimeout(noop, 500), `a timer of 500 ms ${HERE}`],
  ["a sleep", (_, { sleep }) => void sleep(700), `a timer of 700 ms ${HERE}`],
  ["a promise of node:timers", () => void timers.setTimeout(900), `a timer of 900 ms ${HERE}`],
  ["a watch", (zk) => zk.exists("/config", { watch: noop }), "a data watch on /config"],
  ["a loop of requests", (zk) => void poll(zk), "an unanswered request"],
])("a job that leaves %s is reported once, with the remedy", async (_, start, text) => {
  const warnings = await warningsOf(job(start), { runs: 2, faultPeriod: 50 });
  expect(warnings).toEqual([expect.stringContaining(text)]);
  expect(warnings[0]).toContain("daemon: true");
});

test.each([
  ["a cleared interval", () => clearInterval(setInterval(noop, 1000))],
  ["a timer with unref", () => void setTimeout(noop, 500).unref()],
  ["the timeout of a race", (zk, { sleep }) => Promise.race([zk.sync("/"), sleep(5000)])],
  ["the timers of a recipe", (zk) => new Mutex(zk, "/lock").run(noop)],
])("a job may leave %s", async (_, start) => {
  expect(await warningsOf(job(start))).toEqual([]);
});

test("a short sleep is reported once and with its place, although most runs do not record that", async () => {
  expect(
    await warningsOf(
      job((_, { sleep }) => void sleep(50)),
      { runs: 5 },
    ),
  ).toEqual([expect.stringContaining(`a timer of 50 ms ${HERE}`)]);
});

test("an entry of intended that quotes the place of a short sleep holds for all runs", async () => {
  expect(
    await warningsOf(
      job((_, { sleep }) => void sleep(50)),
      { runs: 5, intended: [HERE] },
    ),
  ).toEqual([]);
});

test("a main that does not return its promise is reported if the work hangs", async () => {
  const main = ({ connect }) => void connect().then(() => new Promise(noop));
  expect(await warningsOf((world) => world.process("ann", main))).toEqual([
    expect.stringContaining("main of ann returned with work under way"),
  ]);
});

test("a service is reported only for a timer that never fires", async () => {
  const every = (delay) => job(() => void setInterval(noop, delay), { daemon: true });
  expect(await warningsOf(every(1500))).toEqual([]);
  expect(await warningsOf(every(60_000))).toEqual([expect.stringContaining("No timer of that length ever fired")]);
});

test.each([
  ["a timer", () => setTimeout(noop, 60_000), `the body still had a timer of 60000 ms ${HERE}`],
  ["an interval that never fires", () => setInterval(noop, 60_000), "which had not fired"],
  ["a world.until", (world) => world.until(() => false), `a world.until ${HERE}`],
  ["a monitor", () => setInterval(noop, 1), undefined],
])("the body leaves %s", async (_, start, text) => {
  const warnings = await warningsOf((world) => {
    world.process("ann", visit);
    void start(world);
  });
  expect(warnings).toEqual(text === undefined ? [] : [expect.stringContaining(text)]);
});

test("a check of the body that was not awaited is reported while it connects", async () => {
  const warnings = await warningsOf(async (world) => {
    void world.process("ann", visit).done.then(() => world.connect());
  });
  expect(warnings).toEqual([expect.stringContaining("the body still had a connect under way")]);
});

test("code that waits for a process that never finishes is reported", async () => {
  const warnings = await warningsOf((world) => {
    world.process("ann", visit);
    void world.process("bob", () => new Promise(noop), { daemon: true }).done.then(noop);
  });
  expect(warnings).toEqual([expect.stringContaining("bob.done never settled")]);
});

test("a check or a process that comes after the final checks have begun is reported", async () => {
  const warnings = await warningsOf((world) => {
    world.process("ann", visit);
    eventually(world, "first", () => {
      eventually(world, "second", () => false);
      world.process("bob", ({ sleep }) => sleep(60_000));
      return true;
    });
  });
  expect(warnings).toEqual([
    expect.stringContaining('"second" was declared after the final checks had begun'),
    expect.stringContaining("bob started so late"),
  ]);
});

test("a main that only returns a function is reported", async () => {
  const warnings = await warningsOf((world) => {
    world.process("ann", visit);
    world.process("bob", () => visit);
  });
  expect(warnings).toEqual([expect.stringContaining("main of bob did nothing but return a function")]);
});
