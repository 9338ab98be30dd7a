// A lock's holder releases it just before the next in line sets its watch, and that client then waits forever.
// Report: https://github.com/apache/helix/pull/44
import { control, deferred, fixed, stage } from "./harness.mjs";

async function acquire(zk, sleep) {
  const mine = await zk.create("/lock/write-", null, { mode: "ephemeral_sequential" });
  for (;;) {
    const queue = (await zk.getChildren("/lock")).map((child) => `/lock/${child}`).sort();
    const place = queue.indexOf(mine);
    if (place < 0) throw new Error("the lock node is gone");
    if (place === 0) return mine;
    if (control) await sleep(300);
    const changed = deferred();
    const predecessor = await zk.exists(queue[place - 1], { watch: changed.resolve });
    if (fixed && !predecessor) continue;
    await changed.promise;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/lock");
  await setup.close();
  for (const name of ["ann", "bob"]) {
    // After a connection error the worker exits and is restarted, and its session takes its lock node with it.
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        for (let request = 0; request < 4; request++) {
          await sleep(Math.floor(random() * 300)); // Waits for the next request.
          const mine = await acquire(zk, sleep);
          await sleep(100); // Rebalances.
          await zk.delete(mine);
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker finishes its requests.
}

await stage("vanished-predecessor", test);
