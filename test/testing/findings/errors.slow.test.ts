import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { forAll } from "../../../testing/fast-check.ts";
import { always, eventually, simulate } from "../../../testing/index.ts";
import { failureOf, muteConsole, ONCE } from "../failure.ts";
import { keepingFiles, savedRunIn, warningsOf } from "./warnings.ts";

muteConsole("warn", "log");

/** ann loses a reply in her first start, and passes the error to `react`. */
const afterLostReply = (react) => (world) => {
  world.loseReply("ann");
  const main = async (environment) => {
    const zk = await environment.connect();
    if (environment.run === 1) await zk.create("/job").catch((error) => react(error, zk, environment));
    await zk.close();
  };
  world.process("ann", main, { restartAfter: 100 });
};
const raise = (error) => {
  throw error;
};
/** Reacts only after ann has gone on working. */
const later = (react) => (error, zk) => zk.sync("/").then(() => react(error));
const suppressed = (error, other) => Object.assign(new Error("disposal"), { error, suppressed: other });

test.each([
  ["the lost connection", (error) => raise(error)],
  ["a wrapper of it", (cause) => raise(new Error("cannot submit", { cause }))],
  ["several of them", (error) => raise(new AggregateError([error, new Error("again", { cause: error })]))],
  ["its text alone", (error) => raise(`cannot submit: ${error.message}`)],
  ["a loss in the code's own words", (_, __, { sleep }) => sleep(50).then(() => raise(new Error("the lock was lost")))],
  ["an error in any words", () => raise(new Error("Sperre verloren"))],
  ["its code, after further replies", later(raise)],
  ["the code of another client", later(() => raise({ code: -4 }))],
  ["a timeout", () => raise(new Error("timed out"))],
  ["an exit before any further reply", () => process.exit(1)],
])("a fault explains %s", async (_, react) => {
  expect(await warningsOf(afterLostReply(react))).toEqual([]);
});

test.each([
  [
    "a plain error",
    later(() => raise(new Error("submitted twice"))),
    "Error: submitted twice, at test/testing/findings/",
  ],
  ["text that names a loss", later(() => raise("the lock was lost")), "the lock was lost"],
  [
    "a cause",
    later(() => raise(new Error("failed", { cause: new Error("submitted twice") }))),
    "failed (submitted twice)",
  ],
  ["one of several", later((error) => raise(new AggregateError([error, new Error("twice")]))), "twice)"],
  ["a suppressed error", later((error) => raise(suppressed(error, new Error("twice")))), "twice)"],
  ["a refused retry", (_, zk) => zk.create("/job"), "NODEEXISTS for /job"],
  ["a path that names a loss", (_, zk) => zk.delete("/lock/lost/timeout"), "NONODE for /lock/lost/timeout"],
  [
    "the word timeout after further replies",
    (_, zk) => zk.sync("/").then(() => raise(new Error("bad timeout"))),
    "bad",
  ],
  ["an exit after further replies", (_, zk) => zk.exists("/job").then(() => process.exit(1)), "process.exit(1), at"],
])("after the process has resumed its work, %s is reported once", async (_, react, text) => {
  const warnings = await warningsOf(afterLostReply(react), { runs: 3 });
  expect(warnings).toEqual([expect.stringContaining(text)]);
  expect(warnings[0]).toMatch(/^ann died \d+ ms after it lost its connection to ZooKeeper[^]*seed 1\. To replay/);
});

test("a lost reply does not explain a long wait on the restored connection", async () => {
  const waits = afterLostReply((_, __, { sleep }) => sleep(8000).then(() => raise(new Error("timed out"))));
  expect(await warningsOf(waits)).toEqual([expect.stringContaining("after a timer of 8000 ms, in whose last")]);
});

test("a fault explains an exit while a reply is overdue", async () => {
  const main = async ({ connect, run, sleep }) => {
    const zk = await connect();
    await sleep(50);
    if (run === 1) await Promise.race([zk.sync("/"), sleep(200).then(() => process.exit(1))]);
  };
  const faults = [
    { when: { at: 40 }, fault: { kind: "partition", groups: [["ann"], ["servers"]], oneWay: false, lasts: 400 } },
  ];
  expect(await warningsOf((world) => world.process("ann", main, { restartAfter: 1 }), { faults })).toEqual([]);
});

test("without a fault, not even a timeout is explained", async () => {
  const main = async ({ connect, run }) => {
    await (await connect()).close();
    if (run === 1) throw new Error("timed out");
  };
  expect(await warningsOf((world) => world.process("ann", main, { restartAfter: 1 }))).toEqual([
    expect.stringContaining("ann died without any fault, and restartAfter hid it: Error: timed out"),
  ]);
});

test("a fault explains that the node of an expired session is gone", async () => {
  const main = async ({ connect, run, sleep }) => {
    const zk = await connect();
    const mine = await zk.create("/lock-", null, { mode: "ephemeral_sequential" });
    await sleep(500);
    await (run === 1 ? await connect() : zk).delete(mine);
  };
  const warnings = await warningsOf(async (world) => {
    const ann = world.process("ann", main, { restartAfter: 1 });
    await world.sleep(100);
    await ann.expire();
  });
  expect(warnings).toEqual([]);
});

const bug = () => new TypeError("x is not a function");
test.each([
  ["a suppressed error", (error) => raise(suppressed(error, bug()))],
  ["an object's cause", () => raise({ cause: bug() })],
  ["the results of allSettled", async () => raise(await Promise.allSettled([Promise.reject(bug())]))],
  ["an error event without a listener", () => new EventEmitter().emit("error", { cause: bug() })],
])("a programming error in %s fails the test", async (_, react) => {
  expect((await failureOf(simulate(ONCE, afterLostReply(react)))).violation.property).toBe("ann fails");
});

const twice = afterLostReply(later(() => raise(new Error("submitted twice"))));

test("the saved run of a warning fails at its error, as a replay and as a regression", async () => {
  const file = savedRunIn((await warningsOf(twice))[0])!;
  expect(file).toMatch(/-seed-1-warning\.json$/);
  const regression = await failureOf(simulate({ ...ONCE, regressions: [file] }, twice));
  expect(regression.message).toMatch(/^every error is explained: Error: submitted twice/);
  expect(regression.message).toContain("The recorded failure reproduced");
  expect(regression.cause).toMatchObject({ message: "submitted twice" });
});

test.each([
  ["saved", fc.nat(), (value) => value],
  ["generated again", fc.func(fc.nat()), (value) => value()],
])("the saved run of a warning has its generated faults, and values that are %s", async (_, arbitrary, numberOf) => {
  const run = () =>
    forAll({ runs: 12, faults: ["lost-reply"] }, arbitrary, (world, value) => {
      const main = async ({ connect, run }) => {
        const zk = await connect();
        const submit = () => zk.create(`/job${run}-`, null, { mode: "persistent_sequential" });
        await submit().catch(submit);
        const jobs = (await zk.getChildren("/")).filter((name) => name.startsWith(`job${run}-`));
        if (jobs.length > 1) throw new Error(`submitted twice with ${numberOf(value)}`);
      };
      world.process("ann", main, { restartAfter: 100 });
    });
  const warnings = keepingFiles(await run());
  expect(warnings).toHaveLength(1);
  vi.stubEnv("VIVARIUM_REPLAY", savedRunIn(warnings[0]));
  expect((await failureOf(run())).violation.what).toBe(/Error: submitted twice with \d+/.exec(warnings[0])![0]);
});

test("intended silences the warnings that it matches, and names an entry that matches none", async () => {
  expect(await warningsOf(twice, { intended: ["submitted twice"] })).toEqual([]);
  expect(await warningsOf(twice, { intended: [/submitted \w+/, "gone"] })).toEqual([
    expect.stringContaining("The entry gone of the option intended has silenced nothing"),
  ]);
  await expect(simulate({ intended: [""] }, twice)).rejects.toThrow("intended.0: empty text");
});

test.each([
  ["always", always, (check) => check],
  ["eventually", eventually, (check) => check],
  ["an async eventually", eventually, (check) => async () => check()],
])("the assertion that fails in %s is the cause of the test's error", async (_, property, wrap) => {
  const check = () => (assert.deepEqual(["ann", "ann"], ["ann", "bob"]), true);
  const failure = await failureOf(simulate(ONCE, (world) => property(world, "owners", wrap(check), 100)));
  expect(failure.cause).toMatchObject({ expected: ["ann", "bob"] });
});
