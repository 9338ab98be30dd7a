/** What only a test runner of its own can show: the end of a test or a file, a file's first wait, and missing internals. */
import { expect, test } from "vitest";
import { fullOnly, fullTest } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

const { write, node } = userProject();
const VITEST = "node_modules/vitest/vitest.mjs run --no-color --testTimeout 60000";
const JEST = "node_modules/jest/bin/jest.js --preset vivarium --cacheDirectory cache --no-watchman --testTimeout 60000";

const HELPERS = `
  const run = (name, runs, body = () => {}) => simulate({ name, runs, servers: 1, faults: [] }, body);
  const short = (name, body) => run(name, 1, body);
  const endless = (name) => run(name, 1e6);`;
/** Needs `test` and `before`. Only the simulations named "forgotten …" may get a warning. */
const ENDINGS = `${HELPERS}
  const atTop = short("top level");
  let inHook;
  before(() => void (inHook = short("hook")));
  test("an earlier test", () => {});
  test("awaits them", async () => void (await Promise.all([atTop, inHook])));
  test("returns it", () => short("returned"));
  test("forgets it", () => void endless("forgotten in a test"));`;
const CONCURRENT = `
  test.concurrent("slow", async () => { await new Promise((go) => setTimeout(go, 5)); await run("concurrent", 5); });
  test.concurrent("quick", () => new Promise((go) => setTimeout(go, 10)));`;

const warnedOf = (output: string) =>
  Array.from(output.matchAll(/vivarium: (.*): The (test|test file) ended while/g), (match) => match.slice(1)).sort(
    ([a], [b]) => a!.localeCompare(b!),
  );
const BOTH = [
  ["forgotten in a suite", "test file"],
  ["forgotten in a test", "test"],
];

test.each(["forks", ...fullOnly("threads")])("vitest with %s: a simulation that outlasts its test fails it", (pool) => {
  write(
    "endings.test.mjs",
    `import { beforeAll as before, test } from "vitest";
    import { simulate } from "vivarium/testing";
    ${CONCURRENT} ${ENDINGS}
    void endless("forgotten in a suite");`,
  );
  expect(warnedOf(node(`${VITEST} --pool ${pool} endings.test.mjs`, 1))).toEqual(BOTH);
});

test("jest: a simulation that outlasts its test fails it, and so does an expect that checks nothing", () => {
  write(
    "jest.test.cjs",
    `const { always, simulate } = require("vivarium/testing");
    const before = beforeAll;
    test("expect", async () => {
      const warningsOf = (body) => short("expect", body).then(({ warnings }) => warnings.join(), (error) => "fails: " + error.message);
      const imported = require("@jest/globals").expect;
      expect(await warningsOf((world) => always(world, "p", () => imported(1)))).toMatch(/^fails: .*has no matcher/);
      expect(await warningsOf(() => void expect(0).toBeTruthy)).toMatch(/^fails: .*jest.test.cjs:7:\\d+ does not call/);
      expect(await warningsOf(() => void expect(new Promise(() => {})).resolves.toBe(1))).toMatch(/^fails: .*not awaited/);
      expect(await warningsOf(() => expect(Promise.resolve(1)).resolves.not.toBe(2))).not.toContain("expect");
      await expect(short("false", (world) => (expect(Promise.resolve(1)).resolves.toBe(2), world.sleep(9)))).rejects.toThrow("test fails");
    });
    ${CONCURRENT} ${ENDINGS}
    void endless("forgotten in a suite");`,
  );
  const output = node(`${JEST} --forceExit --verbose jest.test.cjs`, 1);
  expect(warnedOf(output)).toEqual(BOTH);
});

test("node:test: a simulation that outlasts its test fails it, and t.waitFor waits in virtual time", () => {
  write(
    "node.test.mjs",
    `import assert from "node:assert";
    import { before, test } from "node:test";
    import { simulate } from "vivarium/testing";
    const failsWith = (main, text) => assert.rejects(short("t", (world) => void world.process("ann", main, { restartAfter: 100 })), text);
    test("t.assert", (t) => failsWith(({ run }) => t.assert.equal(run, 2), /ann fails: AssertionError/));
    test("t.waitFor passes", (t) => short("t", (world) => t.waitFor(() => assert(world.now > 20000), { timeout: 25000 })));
    test("t.waitFor fails", (t) => failsWith(({ run }) => t.waitFor(() => run > 1 || JSON.parse("")), /timed out/));
    ${ENDINGS}`,
  );
  expect(warnedOf(node("--test-force-exit node.test.mjs", 1))).toEqual([["forgotten in a test", "test"]]);
});

const OUTSIDE = `${HELPERS} void endless("forgotten in a suite"); test("passes", () => {});`;
const IMPORTS = `import { simulate } from "vivarium/testing"; import { test } from`;

test.each([
  ["vitest", "outside.test.mjs", `${IMPORTS} "vitest";`, VITEST],
  ["node:test", "outside.mjs", `${IMPORTS} "node:test";`, "--test-force-exit"],
  // A worker's exit code does not count.
  [
    "jest",
    "outside.test.cjs",
    `const { simulate } = require("vivarium/testing");`,
    `${JEST} --config {"workerIdleMemoryLimit":"1GB"}`,
  ],
])("%s: a simulation outside a test that outlasts its file fails the run", (_, file, imports, command) => {
  write(file, `${imports} ${OUTSIDE}`);
  expect(node(`${command} ${file}`, 1)).toContain("[not-awaited]");
});

test("vitest: a file's first vi.waitFor repeats exactly, and a condition may use expect outside a test", () => {
  write(
    "first.test.mjs",
    `import { beforeAll, expect, test, vi } from "vitest";
    import { always, simulate } from "vivarium/testing";
    const check = () => void expect(1).toBe(1);
    beforeAll(() => simulate({ runs: 1, faults: [] }, (world) => always(world, "p", () => { check(); })), 60000);
    test("waits", () => simulate({ runs: 10, servers: 1 }, (world) => {
      world.process("ann", async ({ connect }) => {
        const zk = await connect();
        await vi.waitFor(check);
        await zk.close();
      }, { restartAfter: 100 });
    }));`,
  );
  expect(node(`${VITEST} first.test.mjs`)).not.toContain("behaved differently");
});

fullTest("vitest: a missing internal is named, and a true condition still passes", () => {
  write("main.mjs", "export default ({ sleep }) => sleep(1);");
  write(
    "internals.test.mjs",
    `import { chai, test } from "vitest";
    import { always, simulate } from "vivarium/testing";
    test("passes", async ({ expect }) => {
      // vitest itself goes on using these, so they are hidden only while the kit looks for them.
      const { withTest } = chai.Assertion.prototype;
      const { onCleanup } = __vitest_worker__;
      chai.Assertion.prototype.withTest = __vitest_worker__.onCleanup = undefined;
      const mocker = __vitest_mocker__;
      globalThis.__vitest_mocker__ = {};
      const running = simulate({ runs: 1, faults: [] }, (world) => {
        always(world, "p", () => { expect(1).toBe(1); });
        world.process("ann", "./main.mjs");
      });
      chai.Assertion.prototype.withTest = withTest;
      __vitest_worker__.onCleanup = onCleanup;
      await running;
      globalThis.__vitest_mocker__ = mocker;
    });`,
  );
  const output = node(`${VITEST} internals.test.mjs`);
  for (const name of ["withTest", "worker state", "module runner"]) expect(output).toContain(`vitest has no ${name}`);
});

const FINDINGS = `
  const run = (name, work) => simulate({ name, runs: 1, servers: 1, faults: [], strict: false }, (world) => {
    world.process("ann", async ({ connect, run }) => void (run === 1 && await work(world, await connect())), { restartAfter: 1 });
  });
  const drop = (name, check) => test(name, () => run(name, async () => { try { await check(); } catch {} }));
  test("forgotten", () => void simulate({ runs: 3, servers: 1, faults: [] }, () => {}).catch(() => {}));
  test("billing", () => run("billing", () => { throw new Error("charged twice"); }));
  drop("expect", () => expect(1).toBe(2));
  drop("resolves", () => expect(Promise.resolve(1)).resolves.toBe(2));
  drop("imported", () => imported(1).not.toBe(1));
  drop("assert", () => assert.equal(1, 2));
  test("correct", () => run("correct", async (world, zk) => {
    const check = async () => { await world.sleep(1); imported(world.now).toBeGreaterThan(200); };
    eventually(world, "late", async () => { await check(); });
    always(world, "time", () => expect(world.now).toBeGreaterThan(0));
    imported(() => assert.fail()).toThrow();
    await expect(async () => assert.fail()).rejects.toThrow();
    world.loseReply("ann");
    await expect(zk.create("/a")).resolves.toBe("/a");
  }));
  test.each([[expect], [imported]])("refusal", (one) => simulate({ runs: 1, servers: 1, faults: [] }, (world) => {
    world.loseReply("ann");
    const main = async ({ connect }) => void await one((await connect()).create("/a")).rejects.toMatchObject({ code: "NODEEXISTS" });
    world.process("ann", main, { restartAfter: 1 });
  }));`;

function expectFindings(output: string) {
  const warned = Array.from(output.matchAll(/^vivarium: (\w+):/gm), ([, name]) => name);
  expect(warned, output).toEqual(["forgotten", "billing", "expect", "resolves", "imported", "assert"]);
  expect(output).toMatch(/1 failed\W+8 passed/);
}

test.each(["threads", ...fullOnly("forks")])("vitest with %s: findings show although the console is hidden", (pool) => {
  write(
    "silent.test.mjs",
    `import assert from "node:assert";
    import { expect, expect as imported, test } from "vitest";
    import { always, eventually, simulate } from "vivarium/testing"; ${FINDINGS}`,
  );
  expectFindings(node(`${VITEST} silent.test.mjs --silent=passed-only --pool ${pool}`, 1));
});

fullTest("jest: findings show although the console is hidden", () => {
  write(
    "silent.test.cjs",
    `const assert = require("node:assert");
    const imported = require("@jest/globals").expect;
    const { always, eventually, simulate } = require("vivarium/testing"); ${FINDINGS}`,
  );
  expectFindings(node(`${JEST} silent.test.cjs --silent`, 1));
});
