/** vitest's assertions and waits in simulated processes. */
import { describe, expect, test, vi } from "vitest";
import type { Environment, World } from "../../../testing/index.ts";
import { always, eventually, simulate } from "../../../testing/index.ts";
import { failAndReplay, messageOf, muteConsole, ONCE } from "../failure.ts";

muteConsole("warn");
const OPTIONS = { ...ONCE, servers: 1 };

/** Runs `main` at the first start of a process that restarts, so that an operational error would pass. */
function inProcess(main: (environment: Environment) => unknown, daemon = false) {
  return simulate(OPTIONS, (world) => {
    const first = async (environment: Environment) => {
      await environment.connect();
      if (environment.run === 1) await main(environment);
    };
    world.process("ann", first, { restartAfter: 100, daemon });
  });
}
const inBody = (body: (world: World) => unknown) =>
  simulate(OPTIONS, async (world) => {
    await world.connect();
    await body(world);
  });
function notReady(): never {
  throw new Error("not ready", { cause: "a reason" });
}

describe.each([false, true])("a wait that times out fails the run, with daemon: %s", (daemon) => {
  test.each<[string, () => unknown, string]>([
    ["vi.waitFor with an assertion", () => vi.waitFor(() => expect(1).toBe(2)), "expected 1 to be 2"],
    ["vi.waitFor with a plain error", () => vi.waitFor(notReady), "not ready"],
    ["vi.waitFor with a string", () => vi.waitFor(() => Promise.reject("text")), "text"],
    ["vi.waitFor that hangs", () => vi.waitFor(() => new Promise(() => {})), "Timed out in waitFor"],
    ["vi.waitUntil", () => vi.waitUntil(() => false), "Timed out in waitUntil"],
    ["expect.poll", () => expect.poll(() => 1).toBe(2), "expected 1 to be 2"],
    ["expect.poll with a plain error", () => expect.poll(notReady).toBe(2), "not ready"],
  ])("%s", async (_, wait, text) => {
    const message = await messageOf(inProcess(wait, daemon));
    expect(message.split("\n")[0]).toMatch(new RegExp(`^ann fails: .*${text}`));
    expect(message).toContain("VIVARIUM_REPLAY=");
  });
});

test("an error of the callback of vi.waitUntil is no timeout, so the process restarts", async () => {
  expect((await inProcess(() => vi.waitUntil(notReady))).restarts).toBe(1);
});

test("expect.soft fails the run, even if the process catches errors", async () => {
  const main = () => Promise.resolve().then(() => expect.soft(1).not.toBe(1));
  const { message } = await failAndReplay(() => inProcess(() => main().catch(() => {})));
  expect(message).toMatch(/^ann fails: AssertionError: expected 1 not to be 1/);
  expect(await messageOf(inProcess(() => expect.soft(Promise.resolve(1)).resolves.toBe(2)))).toMatch(/^ann fails/);
});

test("eventually retries expect.soft", () =>
  inBody((world) => eventually(world, "late", () => expect.soft(world.now).toBeGreaterThan(2000))));

test.each<[string, (environment: Environment) => unknown, string]>([
  ["is false", () => void expect(Promise.resolve(1)).rejects.toThrow(), "instead of rejecting"],
  [
    "is unfinished",
    ({ sleep }) => void expect(sleep(90_000)).resolves.toBe(1),
    "vitest.test.ts:\\d+:\\d+ was not awaited",
  ],
  ["polls", () => void expect.poll(() => 1).toBe(1), "was not awaited"],
])("an async assertion that is not awaited and %s fails the run", async (_, main, text) => {
  const running = inProcess(async (environment) => {
    main(environment);
    await environment.sleep(10);
  });
  expect(await messageOf(running)).toMatch(new RegExp(`^ann fails: .*${text}`));
});

test("the test does not wait for an async assertion of a killed process", async () => {
  const { warnings } = await inBody(async (world) => {
    world.process("ann", async ({ connect, run, sleep }) => {
      await connect();
      await expect(sleep(run === 1 ? 90_000 : 1)).resolves.toBeUndefined();
    });
    await world.sleep(500);
    world.crash("ann", 100);
  });
  expect(warnings).toEqual([]);
});

describe.each<[string, () => unknown, string]>([
  ["is returned", () => expect(1), "has no matcher"],
  ["is a statement", () => void expect(1), "has no matcher"],
  ["follows a complete one", () => void [expect(1).toBe(1), expect(1).not], "has no matcher"],
  ["is in an async function", async () => expect(1), "has no matcher"],
  // oxlint-disable-next-line typescript/unbound-method
  ["lacks the parentheses", () => expect(0).toBeTruthy, "does not call its matcher toBeTruthy"],
])("an expect without a matcher that %s", (_, check, text) => {
  test("is reported in a condition", async () => {
    await expect(inBody((world) => eventually(world, "p", check as () => void))).rejects.toThrow(text);
  });
  test("is reported in a process, with its place", async () => {
    expect(await messageOf(inProcess(check))).toMatch(new RegExp(`of ann at .*vitest.test.ts:\\d+:\\d+ ${text}`));
  });
});

test("always names its property for an expect without a matcher", async () => {
  const run = inBody((world) => always(world, "p", () => void expect(world.now > 0)));
  await expect(run).rejects.toThrow('in the condition of "p" has no matcher');
});

test("complete assertions raise no warning", async ({ expect: local }) => {
  const { warnings } = await inProcess(async () => {
    void expect(true).to.be.true;
    expect([1]).to.be.an("array").that.includes(1);
    expect([1]).to.have.length.above(0);
    expect({ a: 1 }).toMatchInlineSnapshot(`
      {
        "a": 1,
      }
    `);
    local.soft(1).not.toBe(2);
    await local.poll(() => 1).toBe(1);
    await expect(Promise.reject(new Error("no"))).rejects.toThrow("no");
    await expect(Promise.resolve(1)).resolves.not.toBe(2);
    // The matcher is read, and its argument throws.
    await (async () => expect(1).toBe(await Promise.reject(new Error("lost"))))().catch(() => {});
  });
  expect(warnings).toEqual([]);
});
