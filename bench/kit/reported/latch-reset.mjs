// A latch that queues anew after a reconnect wins with the node that it is about to delete, and then leads beside the real leader.
// Report: https://github.com/apache/curator/pull/398
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, stage } from "./harness.mjs";

/** Keeps `latch.leads` up to date, and rejects at the first error. */
async function runLatch(zk, sleep, latch) {
  const failed = deferred();
  let mine;

  async function check() {
    const queue = (await zk.getChildren("/latch")).map((child) => `/latch/${child}`).sort();
    const place = queue.indexOf(mine);
    if (place === 0) latch.leads = true;
    if (place <= 0) return; // Without a node, a reset is under way.
    if (fixed) latch.leads = false;
    const watch = () => void check().catch(failed.resolve);
    if (!(await zk.exists(queue[place - 1], { watch }))) await check();
  }

  async function reset() {
    latch.leads = false;
    await sleep(20); // Tells its listeners.
    if (mine) await zk.delete(mine);
    mine = await zk.create("/latch/latch-", null, { mode: "ephemeral_sequential" });
    await check();
  }

  let resets = reset().catch(failed.resolve);
  zk.onState((state) => {
    latch.leads = false;
    if (state === "connected") resets = resets.then(reset).catch(failed.resolve);
    else if (zk.over) failed.resolve(new Error("the session has expired"));
  });
  const error = await failed.promise;
  latch.leads = false;
  throw error;
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/latch");
  await setup.close();
  const latches = new Map();
  for (const name of ["ann", "bob"]) {
    // After an error the service exits and is restarted, and its session takes its latch node with it.
    world.process(
      name,
      async ({ connect, sleep }) => {
        const latch = { leads: false };
        latches.set(name, latch);
        if (control && name === "bob") await sleep(200);
        await runLatch(await connect(), sleep, latch);
      },
      { daemon: true, restartAfter: 200 },
    );
  }
  const leaders = () => [...latches.values()].filter((latch) => latch.leads);
  eventually(world, "exactly one service leads", () => leaders().length === 1, 30_000);
  if (control) {
    await world.sleep(500);
    world.partition([["bob"], world.servers], 400);
    world.disconnect("bob");
    world.disconnect("ann");
  }
}

await stage("latch-reset", test);
