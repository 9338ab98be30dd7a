// node --expose-gc bench/kit/service.mjs [SEEDS]
// Runs an Express service twice for each seed, under generated faults. Prints determinism, memory and the cost of a start.
import { simulate } from "vivarium/testing";
import { count, refuse } from "../arguments.mjs";

const seeds = count("SEEDS", process.argv[2] ?? "200");
if (process.argv.length > 3) refuse("usage: node --expose-gc bench/kit/service.mjs [SEEDS]");
const app = new URL("express-app.mjs", import.meta.url);
let created = 0;

async function client({ sleep }) {
  for (let job = 0; job < 8; job++) {
    await sleep(300);
    const init = { method: "POST", body: JSON.stringify({ job }), headers: { "content-type": "application/json" } };
    const answer = await fetch("http://api/jobs", { ...init, signal: AbortSignal.timeout(500) })
      .then((response) => response.json())
      .catch(() => ({}));
    if (answer.path) created++;
  }
}
const run = (seed) =>
  simulate({ seed, runs: 1 }, (world) => {
    world.process("api", app, { daemon: true, restartAfter: 100, env: { ZOOKEEPER: world.connectString } });
    world.process("client", client);
  });

let same = 0;
for (let seed = 1; seed <= seeds; seed++) {
  if ((await run(seed)).hash === (await run(seed)).hash) same++;
  if (seed % 50 > 0 && seed < seeds) continue;
  globalThis.gc?.();
  console.log(`after ${2 * seed} runs: heap ${process.memoryUsage().heapUsed >> 20} MiB`);
}
console.log(`${same} of ${seeds} seeds gave the same trace twice; ${created} requests succeeded`);
process.exitCode = same === seeds && created > 0 ? 0 : 1;

const began = performance.now();
await simulate({ runs: 1, faults: [] }, async (world) => {
  for (let i = 0; i < seeds; i++) await world.process(`p${i}`, async ({ load }) => void (await load("express"))).done;
});
console.log(`${((performance.now() - began) / seeds).toFixed(1)} ms to start a process with a fresh Express`);
