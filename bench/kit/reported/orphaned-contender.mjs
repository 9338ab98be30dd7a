// An acquire is repeated after the reply to its create was lost, and queues behind its own first node forever.
// Report: https://github.com/samuel/go-zookeeper/issues/229
import { control, fixed, ignore, retrying, stage, waitForTurn } from "./harness.mjs";

async function acquire(zk, sleep) {
  const prefix = `/lock/${zk.session.id}-`;
  const mine = await retrying(sleep, () => zk.create(prefix, null, { mode: "ephemeral_sequential" }));
  if (fixed) {
    // This listing follows a write, so it shows every earlier attempt that was applied.
    const queue = (await retrying(sleep, () => zk.getChildren("/lock"))).map((child) => `/lock/${child}`);
    for (const path of queue) if (path.startsWith(prefix) && path !== mine) await remove(zk, sleep, path);
  }
  await retrying(sleep, () => waitForTurn(zk, "/lock", mine));
  return mine;
}

const remove = (zk, sleep, path) => retrying(sleep, () => zk.delete(path).catch(ignore("NONODE")));

async function test(world) {
  const setup = await world.connect();
  await setup.create("/lock");
  await setup.close();
  if (control) world.loseReply("ann");
  for (const name of ["ann", "bob"]) {
    // A worker whose session expires exits and is restarted.
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        for (let job = 0; job < 4; job++) {
          await sleep(Math.floor(random() * 400)); // Waits for the next job.
          const mine = await acquire(zk, sleep);
          await sleep(100); // Does the job.
          await remove(zk, sleep, mine);
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker finishes its jobs.
}

await stage("orphaned-contender", test);
