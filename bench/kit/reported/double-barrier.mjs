// A fast worker leaves the tutorial's barrier before a slow one has counted all workers, and all then wait forever.
// Report: https://github.com/apache/zookeeper/pull/618
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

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

await stage("double-barrier", test);
