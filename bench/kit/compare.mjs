// node bench/kit/compare.mjs OTHER_CHECKOUT
// CPU time of one lock test with the default options in this build and in another, run alternately.
import { execFileSync } from "node:child_process";
import path from "node:path";
import { builtCheckout, refuse } from "../arguments.mjs";

const TEST = `
  import { Mutex } from "vivarium/recipes";
  import { exclusive, simulate } from "vivarium/testing";
  await simulate({}, (world) => {
    const section = exclusive(world, "the lock");
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout: 1000 });
      await new Mutex(zk, "/lock").run(({ signal }) => section.run(async () => {
        for (let i = 0; i < 20 && !signal.aborted; i++) await sleep(50);
      }));
      await zk.close();
    };
    for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
  });
  console.log((process.cpuUsage().user + process.cpuUsage().system) / 1e6);`;

if (process.argv.length !== 3) refuse("usage: node bench/kit/compare.mjs OTHER_CHECKOUT");
const builds = [path.join(import.meta.dirname, "../.."), builtCheckout(process.argv[2])];
const seconds = (cwd) => Number(execFileSync(process.execPath, ["--input-type=module", "-e", TEST], { cwd }));
const rounds = Array.from({ length: 3 }, () => builds.map(seconds));
const [own, other] = builds.map((_, i) => Math.min(...rounds.map((round) => round[i])));
console.log(`this build ${own.toFixed(2)} s, the other ${other.toFixed(2)} s: ratio ${(own / other).toFixed(2)}`);
