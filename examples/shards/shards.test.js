// Tests a sharded worker: each shard has one worker, and the health endpoint tells the truth.
// Run: node examples/shards/shards.test.js
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { mock, test } from "node:test";
import { eventually, simulate, sometimes } from "vivarium/testing";

const SHARDS = ["a", "b", "c", "d", "e"];
const WORKERS = ["ann", "bob", "cat"];

// The workers log every outage. The report of a failed run lists their errors anyway.
mock.method(console, "error", () => {});

/** Starts a store and the workers. Returns the latest accepted write of each shard. */
function start(world) {
  const latest = new Map();
  const accept = (write, response) => {
    const { token = 0, worker } = latest.get(write.shard) ?? {};
    if (write.token < token) return response.writeHead(409).end();
    if (write.token === token) assert.equal(write.worker, worker, "two workers have the same token");
    latest.set(write.shard, write);
    return response.end();
  };
  const handle = (request, response) =>
    void json(request).then(
      (write) => accept(write, response),
      () => response.destroy(),
    );
  world.process("store", () => createServer(handle).listen(80), { daemon: true, restartAfter: 100 });

  const env = { ZOOKEEPER: world.connectString, STORE: "http://store/", SHARDS: SHARDS.join(), PORT: "80" };
  for (const name of WORKERS) {
    world.process(name, new URL("worker.js", import.meta.url), { env, daemon: true, restartAfter: 100 });
  }
  return latest;
}

async function health(worker) {
  const response = await fetch(`http://${worker}/health`);
  return { status: response.status, ...(await response.json()) };
}

/** The workers are healthy, share the shards evenly, and have written to those that they list. */
async function areSharing(workers, latest) {
  const answers = await Promise.all(workers.map(health));
  const sizes = answers.map(({ shards }) => shards.length);
  const ownerOf = (shard) => workers.filter((_, index) => answers[index].shards.includes(shard)).join();
  return (
    answers.every(({ status }) => status === 200) &&
    Math.max(...sizes) - Math.min(...sizes) <= 1 &&
    SHARDS.every((shard) => latest.get(shard)?.worker === ownerOf(shard))
  );
}

await test("after any faults, each shard has one worker", async (t) => {
  const summary = await simulate({ name: t.name }, (world) => {
    const latest = start(world);
    sometimes(world, "all shards are worked on", () => latest.size === SHARDS.length);
    eventually(world, "the shards are shared evenly", () => areSharing(WORKERS, latest));
  });
  console.log(`${summary.runs} runs`);
});

await test("a worker that is cut off from ZooKeeper says so, and the others take its shards", (t) =>
  simulate({ name: t.name, runs: 3, faults: [], faultPeriod: 10_000 }, async (world) => {
    const latest = start(world);
    await world.sleep(1000);
    assert(await areSharing(WORKERS, latest));

    world.partition([["ann"], world.servers], 5000);
    await world.sleep(4000);
    assert.deepEqual(await health("ann"), { status: 503, state: "connecting", shards: [] });
    assert(await areSharing(["bob", "cat"], latest));

    eventually(world, "the worker takes part again", () => areSharing(WORKERS, latest));
  }));
