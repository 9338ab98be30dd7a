// An acquire that times out leaves its node in the queue, where it blocks all clients while the session lives.
// Report: https://github.com/zk-ruby/zk/issues/49
import { control, deferred, fixed, stage, waitForTurn } from "./harness.mjs";

/** Resolves with the lock node, or with null after `timeout`. */
async function tryAcquire(zk, timeout) {
  const mine = await zk.create("/lock/ex-", null, { mode: "ephemeral_sequential" });
  const timedOut = deferred();
  const timer = setTimeout(() => timedOut.resolve(null), timeout);
  try {
    const held = await Promise.race([waitForTurn(zk, "/lock", mine).then(() => mine), timedOut.promise]);
    if (fixed && !held) await zk.delete(mine);
    return held;
  } finally {
    clearTimeout(timer);
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/lock");
  await setup.close();
  if (control) world.arm({ process: "ann", nth: 1, logs: "starts job" }, { kind: "pause", host: "ann", lasts: 1600 });
  for (const name of ["ann", "bob"]) {
    // After a connection error the worker exits and is restarted, and its session takes its lock node with it.
    world.process(
      name,
      async ({ connect, sleep, random, log }) => {
        const zk = await connect();
        for (let job = 0; job < 4;) {
          await sleep(50 + Math.floor(random() * 200)); // Polls for work.
          const mine = await tryAcquire(zk, 1000);
          if (!mine) continue;
          if (control) log("starts job");
          await sleep(100); // Does the job.
          await zk.delete(mine);
          job++;
        }
        await zk.close();
      },
      { restartAfter: 200 },
    );
  }
  // The requirement is the kit's own: every worker finishes its jobs.
}

await stage("lock-wait-timeout", test);
