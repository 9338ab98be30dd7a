// A release whose delete meets a connection loss forgets the lock node, which then blocks all clients while the session lives.
// Report: https://github.com/apache/curator/issues/1193
import { isZooKeeperError } from "vivarium/client";
import { control, createOnce, fixed, ignore, retrying, stage, waitForTurn } from "./harness.mjs";

/** The id in the name finds the node again if the create's reply is lost. */
async function acquire(zk, sleep, id) {
  const find = async () => `/lock/${(await zk.getChildren("/lock")).find((child) => child.startsWith(`${id}-`))}`;
  const mine = (await createOnce(zk, sleep, `/lock/${id}-`, "ephemeral_sequential")) ?? (await retrying(sleep, find));
  await retrying(sleep, () => waitForTurn(zk, "/lock", mine));
  return mine;
}

async function release(zk, sleep, log, mine) {
  const remove = () => zk.delete(mine).catch(ignore("NONODE"));
  if (fixed) return retrying(sleep, remove);
  try {
    await remove();
  } catch (error) {
    if (!isZooKeeperError(error, "CONNECTIONLOSS")) throw error;
    log(`could not release the lock: ${error.message}`);
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/lock");
  await setup.close();
  for (const name of ["ann", "bob"]) {
    world.process(
      name,
      async ({ connect, sleep, log, run }) => {
        const zk = await connect();
        for (let job = 0; job < 4; job++) {
          const mine = await acquire(zk, sleep, `${name}.${run}.${job}`);
          await sleep(150); // Does the job.
          const strikes = control && name === "ann" && job === 0;
          if (strikes) world.partition([["ann"], ["server1", "server2", "server3"]], 200);
          const released = release(zk, sleep, log, mine);
          if (strikes) {
            await sleep(50);
            world.disconnect("ann");
          }
          await released;
          await sleep(100);
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker finishes its jobs.
}

await stage("failed-release", test);
