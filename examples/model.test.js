// A model-based test of a counter, with fast-check's commands. Run: node examples/model.test.js
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { isZooKeeperError } from "vivarium/client";
import { Counter } from "vivarium/recipes";
import { forAll } from "vivarium/testing/fast-check";

/** Retries after a lost connection, although the first attempt may have been committed. */
async function naiveCounter(zk) {
  await zk.create("/count", "0");
  const get = async () => Number(new TextDecoder().decode((await zk.getData("/count")).data));
  const add = async (n) => {
    try {
      await zk.setData("/count", String((await get()) + n));
    } catch (error) {
      if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
      await add(n);
    }
  };
  return { get, add };
}

const command = (name, run) => ({ check: () => true, run, toString: () => name });
const add = (n) =>
  command(`add(${n})`, async (model, { counter }) => {
    await counter.add(n);
    model.count += n;
  });
const get = command("get", async (model, { counter }) => assert.equal(await counter.get(), model.count));
const loseReply = command("loseReply", (_, { world }) => world.loseReply("ann"));
const commands = fc.commands([fc.integer({ min: 1, max: 9 }).map(add), fc.constant(get), fc.constant(loseReply)]);

function testCounter(name, open) {
  return forAll({ name, faults: [] }, commands, (world, steps) => {
    world.process("ann", async ({ connect }) => {
      const counter = await open(await connect());
      await fc.asyncModelRun(() => ({ model: { count: 0 }, real: { counter, world } }), steps);
    });
  });
}

await test("the naive counter counts twice", (t) =>
  assert.rejects(testCounter(t.name, naiveCounter), (error) => {
    console.log(error.message);
    return error.message.includes("loseReply,add(1),get");
  }));

await test("Counter matches the model", (t) => testCounter(t.name, (zk) => new Counter(zk, "/count")));
