/** A module that loads before the kit can keep a real clock or real randomness. A test that uses one must not pass. */
import { expect, test } from "vitest";
import { userProject } from "../../support/user-project.ts";

const { write, node } = userProject();

/** By the name in the message: how a module keeps the function, and how it calls what it has kept. */
const KEPT = [
  ["Date.now", "Date.now", "kept()"],
  ["Date.now", "Date", "kept.now()"],
  ["Date", "Date", "new kept()"],
  ["Date", "class extends Date {}", "new kept()"],
  ["Math.random", "Math.random", "Array.from([1], kept)"],
  ["performance.now", "performance.now.bind(performance)", "kept()"],
  ["process.hrtime", "process.hrtime", "kept()"],
  ["process.hrtime.bigint", "process.hrtime.bigint", "kept()"],
  ["process.uptime", "process.uptime", "kept()"],
  ["crypto.randomUUID", 'require("node:crypto").randomUUID', "kept()"],
  ["crypto.randomBytes", 'require("node:crypto").randomBytes', "kept(1)"],
  ["crypto.randomInt", 'require("node:crypto").randomInt', "kept(9)"],
  ["crypto.getRandomValues", "crypto.getRandomValues.bind(crypto)", "kept(new Uint8Array(1))"],
];
const EARLY = `
  exports.faulty = [${KEPT.map(([name, keep, call]) => `["${name}", ((kept) => () => ${call})(${keep})]`).join()}];
  const [RealDate, { now }, realTimeout] = [Date, Date, setTimeout];
  exports.startTimer = () => void realTimeout(() => {}, 1).unref();
  exports.outside = () => now();
  exports.correct = () => [Date.now(), new Date(), new RealDate(0), Math.random(), performance.now(), process.hrtime(),
    require("node:crypto").randomInt(9), crypto.randomUUID(), console.log("printed")];`;
const TESTS = `
  const run = (main, runs = 1) => simulate({ runs, servers: 1, faults: [] }, (world) => void world.process("ann", main));
  test("a correct module passes", async () => {
    early.outside();
    await run(early.correct);
    early.outside();
  });
  test("a kept function fails", async () => {
    for (const [name, call] of early.faulty)
      await assert.rejects(run(call), new RegExp("ann calls the real " + name + " at early.cjs:.*vivarium/testing/register"), name);
  });
  test("a kept timer fails in any run", async () => {
    let runs = 0;
    await assert.rejects(run(() => ++runs === 5 && early.startTimer(), 6), /ann uses a real timer at early.cjs/);
  });`;
const esm = (runner: string) => `import early from "./early.cjs"; import assert from "node:assert";
  import { test } from "${runner}"; import { simulate } from "vivarium/testing"; ${TESTS}`;
const COMMON_JS = `const assert = require("node:assert"); const early = require("./early.cjs");
  const { simulate } = require("vivarium/testing"); ${TESTS}`;

test.each([
  ["node:test", { "node.mjs": esm("node:test") }, "node.mjs"],
  ["vitest", { "v.test.mjs": esm("vitest") }, "node_modules/vitest/vitest.mjs run --testTimeout 60000 v.test.mjs"],
  // The second file finds the first one's patches in Node's modules.
  [
    "jest",
    { "first.test.cjs": COMMON_JS, "second.test.cjs": COMMON_JS },
    "node_modules/jest/bin/jest.js --preset vivarium --cacheDirectory cache --no-watchman --testTimeout 60000 -i test.cjs",
  ],
])("%s: a process that calls a function which an earlier import has kept fails the test", (_, files, command) => {
  for (const [name, text] of Object.entries({ ...files, "early.cjs": EARLY })) write(name, text);
  expect(node(command)).toContain("printed");
});
