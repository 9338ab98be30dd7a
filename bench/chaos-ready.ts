/**
 * `node bench/chaos-ready.ts`, after a build: the time until three servers serve. Ours is from launching `vivarium chaos` until
 * it runs the command; Apache's from launching three JVMs until all answer `srvr`, with the same tick and no fsync or proxy.
 */
import { existsSync } from "node:fs";
import path from "node:path";
import { Ensemble } from "../test/interop/support/ensemble.ts";
import { until } from "../test/support/until.ts";
import { Process, temporaryDirectory } from "../test/interop/support/processes.ts";
import { COMMAND } from "../test/support/project.ts";
import { script } from "../test/support/script.ts";

script("bench/chaos-ready.ts", "time until the ensemble of `vivarium chaos` is ready, against Apache's").parse();

const ROUNDS = 7;
const RATIO_MAX = 0.5;

async function vivarium(): Promise<number> {
  const cwd = temporaryDirectory("ready");
  const began = performance.now();
  const chaos = new Process(process.execPath, [COMMAND, "chaos", "--", "touch", "ready"], { cwd });
  await until("the command runs", () => existsSync(path.join(cwd, "ready")), 60_000);
  const took = performance.now() - began;
  await chaos.ended;
  return took;
}

async function apache(): Promise<number> {
  const began = performance.now();
  const ensemble = await Ensemble.start({
    kinds: ["apache", "apache", "apache"],
    proxied: false,
    config: { tickTime: 200, initLimit: 100, forceSync: "no" },
  });
  const took = performance.now() - began;
  await ensemble.close();
  return took;
}

function report(name: string, times: readonly number[]): number {
  const sorted = times.map(Math.round).sort((a, b) => a - b);
  const median = sorted[sorted.length >> 1]!;
  console.log(`${name}: median ${median} ms (${sorted.join(", ")})`);
  return median;
}

const ours: number[] = [];
const theirs: number[] = [];
for (let round = 0; round < ROUNDS; round++) {
  ours.push(await vivarium());
  theirs.push(await apache());
}
const ratio = report("vivarium chaos", ours) / report("Apache ZooKeeper", theirs);
console.log(`ratio ${ratio.toFixed(2)}; the target is ${RATIO_MAX} or less`);
process.exitCode = ratio <= RATIO_MAX ? 0 : 1;
