// A release removes the empty lock directory between another client's ensure-path and its create, so that acquire fails.
// Report: https://github.com/python-zk/kazoo/issues/563
import { isZooKeeperError } from "vivarium/client";
import { simulate } from "vivarium/testing";

const mode = process.argv[2];
if (!["buggy", "fixed", "control", "control-fixed"].includes(mode) || process.argv.length > 3) {
  console.error("usage: node lock-parent-cleanup.mjs buggy|fixed|control|control-fixed");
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

function deferred() {
  let resolve;
  return { promise: new Promise((then) => (resolve = then)), resolve };
}

async function waitForTurn(zk, directory, mine) {
  for (;;) {
    const queue = (await zk.getChildren(directory)).sort((a, b) => a.slice(-10) - b.slice(-10));
    const place = queue.indexOf(mine.slice(directory.length + 1));
    if (place < 0) throw new Error("the lock node is gone");
    if (place === 0) return;
    const changed = deferred();
    if (await zk.exists(`${directory}/${queue[place - 1]}`, { watch: changed.resolve })) await changed.promise;
  }
}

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

const name = "lock-parent-cleanup";
try {
  await simulate(control ? { name, faults: [], runs: 3 } : { name }, test);
  console.log(`${name} ${mode}: passed`);
  process.exit(0);
} catch (error) {
  const line = String(error?.message ?? error).split("\n")[0];
  console.log(`${name} ${mode}: ${error?.violation ? "violation" : "error"}: ${line}`);
  process.exit(error?.violation ? 1 : 2);
}
