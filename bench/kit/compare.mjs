// node bench/kit/compare.mjs OTHER_CHECKOUT
// CPU time of 100 passing runs of two lock tests, in this build and in another, run alternately.
import { execFileSync } from "node:child_process";
import path from "node:path";
import { builtCheckout, refuse } from "../arguments.mjs";

/** The body of `main` for each lock. `work(steps, isHeld)` is the critical section. */
const LOCKS = {
  "the tutorial's lock": `
    const ifTaken = (error) => (error.code === "NODEEXISTS" ? false : Promise.reject(error));
    while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(ifTaken))) await sleep(50);
    let isHeld = true;
    zk.onState((state) => (isHeld &&= state === "connected"));
    await work(30, () => isHeld);
    if (!isHeld) throw new Error("the lock was lost");
    await zk.delete("/lock");`,
  Mutex: `await new Mutex(zk, "/lock").run(({ signal }) => work(20, () => !signal.aborted));`,
};
const testOf = (lock) => `
  import { Mutex } from "vivarium/recipes";
  import { exclusive, simulate } from "vivarium/testing";
  await simulate({}, (world) => {
    const section = exclusive(world, "the lock");
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 1000 });
      const work = (steps, isHeld) => section.run(async () => {
        for (let i = 0; i < steps && isHeld(); i++) await sleep(50);
      });
      ${lock}
      await zk.close();
    };
    for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
  });
  console.log((process.cpuUsage().user + process.cpuUsage().system) / 1e6);`;

if (process.argv.length !== 3) refuse("usage: node bench/kit/compare.mjs OTHER_CHECKOUT");
const builds = [path.join(import.meta.dirname, "../.."), builtCheckout(process.argv[2])];
for (const [name, lock] of Object.entries(LOCKS)) {
  const seconds = (cwd) => Number(execFileSync(process.execPath, ["--input-type=module", "-e", testOf(lock)], { cwd }));
  const rounds = Array.from({ length: 5 }, () => builds.map(seconds));
  const [own, other] = builds.map((_, i) => Math.min(...rounds.map((round) => round[i])));
  console.log(
    `${name}: this build ${own.toFixed(2)} s, the other ${other.toFixed(2)} s: ratio ${(own / other).toFixed(2)}`,
  );
}
