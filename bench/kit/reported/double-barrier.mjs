// A fast worker leaves the tutorial's barrier before a slow one has counted all workers, and all then wait forever.
// Report: https://github.com/apache/zookeeper/pull/618
import { isZooKeeperError } from "vivarium/client";
import { simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node double-barrier.mjs buggy|fixed|control|control-fixed");
  process.exit(2);
}
const fixed = mode.endsWith("fixed");
const control = mode.startsWith("control");

/** A rejection handler that swallows these codes. */
const ignore =
  (...codes) =>
  (error) => {
    if (!codes.some((code) => isZooKeeperError(error, code))) throw error;
  };

async function retrying(sleep, action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
      await sleep(100);
    }
  }
}

function deferred() {
  let resolve;
  return { promise: new Promise((then) => (resolve = then)), resolve };
}

const WORKERS = ["ann", "bob", "cat"];
const members = (children) =>
  new Set(children.filter((child) => child !== "ready").map((child) => child.split("-")[0]));

async function waitForChildren(zk, sleep, condition, afterEvent) {
  for (;;) {
    const changed = deferred();
    if (condition(await retrying(sleep, () => zk.getChildren("/barrier", { watch: changed.resolve })))) return;
    await changed.promise;
    await afterEvent?.();
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/barrier");
  await setup.close();
  const arrived = new Set();
  for (const name of WORKERS) {
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        if (!control || name !== "ann") await sleep(50 + Math.floor(random() * 200)); // Loads its input.
        arrived.add(name);
        const mine = await zk.create(`/barrier/${name}-`, null, { mode: "ephemeral_sequential" });
        const isOpen = (children) => members(children).size === WORKERS.length || (fixed && children.includes("ready"));
        await waitForChildren(zk, sleep, isOpen, control && name === "ann" ? () => sleep(700) : undefined);
        if (fixed) await retrying(sleep, () => zk.create("/barrier/ready").catch(ignore("NODEEXISTS")));
        if (arrived.size < WORKERS.length) world.reportViolation("nobody starts early", `${name} started`);
        await sleep(50 + Math.floor(random() * 200)); // Computes.
        await retrying(sleep, () => zk.delete(mine).catch(ignore("NONODE")));
        await waitForChildren(zk, sleep, (children) => members(children).size === 0);
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker gets through.
}

const name = "double-barrier";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
