import assert, { throws } from "node:assert/strict";
import { assert as chai, expect, test, vi } from "vitest";
import { eventually, simulate } from "../../../testing/index.ts";
import { failureOf, messageOf, muteConsole, ONCE } from "../failure.ts";
import { savedRunIn, warningsOf } from "./warnings.ts";

muteConsole("warn");
const noop = () => {};
const DROPPED = /^An assertion of ann failed without failing the run: .*, at test\/testing\/findings\/dropped/;

/** Calls `work` in ann's first start. `lose` makes a request that loses its reply. */
const inAnn = (work) => (world) => {
  const main = async ({ connect, run, sleep }) => {
    const zk = await connect();
    const lose = () => (world.loseReply("ann"), zk.create("/job"));
    if (run === 1) await work({ world, zk, sleep, lose });
    await zk.close();
  };
  world.process("ann", main, { restartAfter: 100 });
};

test.each([
  ["expect", () => expect(1).toBe(2)],
  ["resolves", () => expect(Promise.resolve(1)).resolves.toBe(2)],
  ["rejects", () => expect(async () => 1).rejects.toThrow()],
  ["a property of chai", () => expect(1).to.be.true],
  ["a second matcher of chai", () => expect([1]).to.be.an("array").that.includes(2)],
  ["vitest's assert", () => chai(false)],
  ["a method of vitest's assert", () => chai.equal(1, 2)],
  ["node:assert", () => assert(false, "no")],
  ["a method of node:assert", () => assert.deepEqual([1], [2])],
  ["assert.throws", () => throws(noop)],
  ["assert.rejects", async () => [await assert.rejects(Promise.resolve())]],
])("a failure of %s that allSettled drops is reported once", async (_, check) => {
  const body = inAnn(() => Promise.allSettled([1, 2].map(async () => check())));
  expect(await warningsOf(body)).toEqual([expect.stringMatching(DROPPED)]);
});

test("an assertion that an error in finally replaces is reported, and its saved run fails at it", async () => {
  const body = inAnn(async ({ world, zk, sleep }) => {
    await zk.create("/lock", "ann", { mode: "ephemeral" });
    try {
      world.pause("ann", 2600);
      await sleep(500);
      expect(world.tree().get("/lock")?.data).toBe("ann");
    } finally {
      await zk.delete("/lock");
    }
  });
  const warnings = await warningsOf(body);
  expect(warnings).toEqual([expect.stringMatching(DROPPED)]);
  const failure = await failureOf(simulate({ ...ONCE, regressions: [savedRunIn(warnings[0])] }, body));
  expect(failure.cause).toMatchObject({ expected: "ann" });
  expect(await warningsOf(body, { intended: ["to be 'ann'"] })).toEqual([]);
});

test.for([
  ["eventually", (check, world) => eventually(world, "p", check)],
  ["vi.waitFor", (check) => vi.waitFor(check)],
  ["vi.waitUntil", (check) => vi.waitUntil(() => check().catch(noop))],
  ["expect.poll", (check) => expect.poll(check).toBe(true)],
  ["the poll of a context", (check, _, local) => local.poll(check).toBe(true)],
])("assertions may fail inside %s", async ([, wait], { expect: local }) => {
  const body = inAnn(({ world }) => {
    const check = async () => {
      await world.sleep(1);
      assert(world.now > 100, "early");
      expect(world.now).toBeGreaterThan(200);
      return true;
    };
    return wait(check, world, local);
  });
  expect(await warningsOf(body)).toEqual([]);
});

test("a failure of assert.rejects keeps Node's message, inside and outside a simulation", async () => {
  await expect(assert.rejects(Promise.resolve())).rejects.toThrow("Missing expected rejection.");
  const body = inAnn(() => assert.rejects(Promise.resolve()).catch(noop));
  expect(await warningsOf(body)).toEqual([expect.stringContaining("Missing expected rejection")]);
});

test("a wait does not excuse an assertion beside it", async () => {
  const body = inAnn(({ world, sleep }) =>
    Promise.allSettled([vi.waitUntil(() => world.now > 200), sleep(60).then(() => expect(1).toBe(2))]),
  );
  expect(await warningsOf(body)).toEqual([expect.stringMatching(DROPPED)]);
});

test("a failure that the test expects is no finding", async () => {
  const refuse = () => assert.equal(1, 2);
  const body = inAnn(async ({ world, sleep }) => {
    const later = () => sleep(1).then(refuse);
    expect(refuse).toThrow();
    throws(refuse);
    chai.throws(refuse);
    chai.notInclude({ a: 1 }, { a: 2 });
    await expect(later()).rejects.toThrow();
    await expect(later).rejects.toThrow();
    await assert.rejects(later());
    await assert.rejects(later);
    await later().catch((error) => expect(error).toBeInstanceOf(Error));
    await world.until(() => false, 10).catch(noop);
  });
  expect(await warningsOf(body)).toEqual([]);
});

test("resolves passes a lost connection on, and fails for another error", async () => {
  for (const check of [expect, expect.soft]) {
    const body = inAnn(({ lose }) => check(lose()).resolves.toBe("/job"));
    expect(await simulate(ONCE, body)).toMatchObject({ restarts: 1, warnings: [] });
  }
  const refused = inAnn(({ zk }) => expect(zk.delete("/missing")).resolves.toBeUndefined());
  expect(await messageOf(simulate(ONCE, refused))).toMatch(/^ann fails: AssertionError/);
});
