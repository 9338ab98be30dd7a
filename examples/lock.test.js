// A naive lock fails its test, and the Mutex recipe passes it. Run: node examples/lock.test.js
import assert from "node:assert/strict";
import { test } from "node:test";
import { isZooKeeperError } from "vivarium/client";
import { Mutex } from "vivarium/recipes";
import { exclusive, simulate } from "vivarium/testing";

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Never notices that its session has expired, and the lock with it. */
async function naiveLock(zk, work) {
  for (;;) {
    try {
      await zk.create("/lock", null, { mode: "ephemeral" });
      break;
    } catch (error) {
      if (!isZooKeeperError(error, "NODEEXISTS")) throw error;
      await sleep(50);
    }
  }
  await work({});
  await zk.delete("/lock");
}

function testLock(name, withLock) {
  return simulate({ name }, (world) => {
    const section = exclusive(world, "the lock");
    const work = ({ signal }) =>
      section.run(async () => {
        for (let step = 0; step < 30 && !signal?.aborted; step++) await sleep(50);
      });
    const main = async ({ connect }) => {
      const zk = await connect({ sessionTimeout: 1000 });
      await withLock(zk, work);
      await zk.close();
    };
    for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
  });
}

await test("the naive lock has two holders", (t) =>
  assert.rejects(testLock(t.name, naiveLock), (error) => {
    console.log(error.message);
    return error.violation.property === "one at a time: the lock";
  }));

await test("Mutex has one", async (t) => {
  const { runs, faults, expiries } = await testLock(t.name, (zk, work) => new Mutex(zk, "/lock").run(work));
  console.log(`Mutex passes ${runs} runs, with ${faults} faults and ${expiries} expired sessions.`);
});
