// A release removes the empty lock directory between another client's ensure-path and its create, so that acquire fails.
// Report: https://github.com/python-zk/kazoo/issues/563
import { isZooKeeperError } from "vivarium/client";
import { control, fixed, ignore, stage, waitForTurn } from "./harness.mjs";

async function acquire(zk, directory, afterEnsure) {
  for (;;) {
    await zk.create(directory).catch(ignore("NODEEXISTS"));
    await afterEnsure?.();
    let mine;
    try {
      mine = await zk.create(`${directory}/lock-`, null, { mode: "ephemeral_sequential" });
    } catch (error) {
      if (fixed && isZooKeeperError(error, "NONODE")) continue;
      throw error;
    }
    await waitForTurn(zk, directory, mine);
    return mine;
  }
}

async function release(zk, directory, mine) {
  await zk.delete(mine);
  await zk.delete(directory).catch(ignore("NOTEMPTY", "NONODE"));
}

async function test(world) {
  for (const name of ["ann", "bob"]) {
    // After a connection error the worker exits and is restarted, and its session takes its lock node with it.
    world.process(
      name,
      async ({ connect, sleep, random }) => {
        const zk = await connect();
        for (let order = 0; order < 4; order++) {
          await sleep(Math.floor(random() * 300)); // Waits for the next order.
          const delay = control && name === "bob" ? () => sleep(400) : undefined;
          const mine = await acquire(zk, "/account-7", delay).catch((error) => {
            if (isZooKeeperError(error, "NONODE"))
              world.reportViolation("contention never makes acquire fail", error.message);
            throw error;
          });
          await sleep(100); // Books it.
          await release(zk, "/account-7", mine);
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
}

await stage("lock-parent-cleanup", test);
