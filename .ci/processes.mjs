/** Prints a hash over runs of simulated processes: promises, timers and chance go the same way on every version of Node. */
import { createHash } from "node:crypto";
import { Mutex } from "../dist/recipes/index.js";
import "../dist/testing/register.js";
import { runOnce } from "../dist/testing/run/run.js";

const SEEDS = 50;

function threeAndALock(world) {
  for (const name of ["ann", "bob", "cat"]) {
    const work = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 1000 });
      await new Mutex(zk, "/lock").run(() => sleep(100 * Math.random()));
      await zk.close();
    };
    world.process(name, work, { restartAfter: 100 });
  }
}

const hash = createHash("sha256");
for (let seed = 1; seed <= SEEDS; seed++) {
  const outcome = await runOnce({ seed }, threeAndALock);
  hash.update(`${outcome.hash} `);
}
console.log(`${SEEDS} seeds of simulated processes, hash ${hash.digest("hex").slice(0, 16)}`);
