/** Under vitest's `isolate: false`, a test file has the same result whichever files its worker has run before. */
import { expect, test } from "vitest";
import { fullOnly } from "../../support/size.ts";
import { userProject } from "../../support/user-project.ts";

const { write, node } = userProject();

const IMPORTS = `
  import assert from "node:assert";
  import { beforeAll, expect, test, vi } from "vitest";
  import { always, simulate } from "vivarium/testing";
  const ONCE = { runs: 1, servers: 1, faults: [] };
  const once = (body, options) => simulate({ ...ONCE, ...options }, body);`;

/** Runs the files in one worker, in the given order. */
function runInOrder(files: Record<string, string>, code = 0, settings: object = {}): string {
  const include = Object.keys(files).map((name) => `${name}.test.mjs`);
  for (const [name, text] of Object.entries(files)) write(`${name}.test.mjs`, text);
  const config = { isolate: false, setupFiles: ["vivarium/testing/register"], maxWorkers: 1, include, ...settings };
  write(
    "vitest.config.mjs",
    `const config = ${JSON.stringify(config)};
    const place = ({ moduleId }) => config.include.findIndex((name) => moduleId.endsWith("/" + name));
    class sequencer { sort = (files) => files.sort((a, b) => place(a) - place(b)); }
    export default { test: { ...config, sequence: { sequencer } } };`,
  );
  return node("node_modules/vitest/vitest.mjs run --no-color --testTimeout 60000", code);
}

const KEEPS_CLOCK = `const { now } = Date; export const isOver = (end) => now() >= end;`;
const LOADS_CLOCK = `import { test } from "vitest"; import "./lease.mjs"; test("a unit test", () => {});`;
/** Fails in virtual time, and passes by the real clock. */
const FAULTY = `${IMPORTS} import { isOver } from "./lease.mjs";
  test("the lease is over", () => once(() => assert(isOver(Date.now() + 1000), "still valid")));`;

test("a module that an earlier file has loaded reads virtual time, or else the test fails and names the setup file", () => {
  write("lease.mjs", KEEPS_CLOCK);
  expect(runInOrder({ unit: LOADS_CLOCK, faulty: FAULTY }, 1)).toContain("still valid");
  const output = runInOrder({ unit: LOADS_CLOCK, faulty: FAULTY }, 1, { setupFiles: [] });
  expect(output).toMatch(/calls the real Date\.now at lease\.mjs:1:.*vivarium\/testing\/register.*setupFiles/);
});

const COMMON = `${IMPORTS}
  // Its name must not be that of an earlier file's last test.
  await once(() => {}, { intended: ["unused at the top"] });
  test("same name", () => once(() => {}, { intended: ["unused in a test"] }));
  test("slow checks", async () => {
    const fc = await import("fast-check");
    const body = (world) => {
      const shared = {};
      shared.promise = new Promise((resolve) => (shared.resolve = resolve));
      world.process("ann", () => shared.promise.then(() => {}));
      world.process("bob", ({ sleep }) => sleep(100).then(shared.resolve));
      return world.sleep(50).then(() => world.pause("ann", 1000));
    };
    const property = fc.asyncProperty(fc.constant(0), () => once(body));
    await expect(fc.assert(property, { numRuns: 1 })).rejects.toHaveProperty("cause.message", expect.stringContaining("[shared-promise]"));
  });
  test("waits", () => once(async (world) => {
    await vi.waitFor(() => expect(world.now).toBeGreaterThan(100_000), { timeout: 200_000, interval: 50_000 });
    await expect.poll(() => world.now, { timeout: 200_000, interval: 50_000 }).toBeGreaterThan(200_000);
  }, { doneWithin: 300_000 }));
  test("expect", async () => {
    await once((world) => always(world, "p", () => { expect(1).toBe(1); }));
    await expect(once(() => void expect(1))).rejects.toThrow(/.test.mjs:28:\\d+ has no matcher/);
    await expect(once((world) => void world.process("ann", () => { try { assert.fail(); } catch {} }))).rejects.toThrow("[dropped-assertion]");
  });
  test("sets no breakpoints, which cost time", () => expect(Object.getOwnPropertyNames(globalThis).join()).not.toContain("__vivarium_"));
  test("assert is patched once", () => expect(assert.throws).toBe((globalThis.firstThrows ??= assert.throws)));`;
const COUNTS = `import "./service.mjs";
  const counts = async () => {
    const seen = [];
    await once((world) => {
      for (const name of ["ann", "bob"]) world.process(name, async ({ load }) => void seen.push((await load("./service.mjs")).next()));
    });
    return seen;
  };`;
const FILES = {
  mocked: `${COMMON} ${COUNTS}
    vi.mock("./counter.mjs", () => ({ next: () => "mock" }));
    test("a mock applies", async () => expect(await counts()).toEqual(["mock", "mock"]));
    test("sets the time", () => void vi.setSystemTime(0).useRealTimers());`,
  plain: `${COMMON} ${COUNTS} import { isOver } from "./lease.mjs";
    test("another file's mock does not apply", async () => expect(await counts()).toEqual([1, 1]));
    test("keeps the simulated clock", () => once(() => assert(!isOver(Date.now() + 1))));`,
};

test.each([
  ["mocked", "plain", "forks"],
  ["plain", "mocked", "threads"],
  ...fullOnly(["mocked", "plain", "threads"], ["plain", "mocked", "forks"]),
])("%s before %s, in %s: each file has its own notes, checks, mocks and waits", (first, second, pool) => {
  write("lease.mjs", KEEPS_CLOCK);
  write("service.mjs", 'export { next } from "./counter.mjs";');
  write("counter.mjs", "let count = 0; export const next = () => ++count;");
  const output = runInOrder({ [first]: FILES[first], [second]: FILES[second] }, 0, { pool });
  expect(output.match(/vivarium: same name: .*unused in a test/g)).toHaveLength(2);
  expect(output.match(/vivarium: simulation: .*unused at the top/g)).toHaveLength(2);
});

test("a simulation that outlasts its file fails the run, even if it ends during the next file", () => {
  const forgets = `${IMPORTS}
    const body = () => assert(!globalThis.isNextFile);
    globalThis.forgotten = once(body, { name: "forgotten", runs: 1e6 }).catch(() => {});
    test("passes", () => {});`;
  const next = `${IMPORTS} test("waits", () => ((globalThis.isNextFile = true), globalThis.forgotten));`;
  expect(runInOrder({ forgets, next }, 1)).toMatch(/forgotten: The test file ended while.*\[not-awaited\]/);
});

test.each([
  ["process.exit", ["vivarium/testing/register"]],
  ["(code) => process.exit(code)", []],
])("%s ends only a simulated process in a later file too, with setupFiles %j", (exit, setupFiles) => {
  const text = `${IMPORTS}
    const exit = ${exit};
    test("exits", async () => {
      await once((world) => world.process("ann", () => (exit(0), assert.fail("went on"))).done);
      // Node runs no more callbacks of nextTick once its real exit has begun.
      await new Promise(process.nextTick);
    });
    test("a mock applies", async () => {
      const mock = vi.spyOn(process, "exit").mockImplementation(() => {});
      await once((world) => world.process("ann", () => process.exit(3)).done);
      expect(mock).toHaveBeenCalledWith(3);
      mock.mockRestore();
    });`;
  // A single worker gets all files in one batch. Of two workers, one gets a second batch.
  const settings = { setupFiles, pool: "forks", maxWorkers: 2 };
  expect(runInOrder({ a: text, b: text, c: text }, 0, settings)).toContain("6 passed");
});
