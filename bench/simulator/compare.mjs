// `node bench/simulator/compare.mjs CHECKOUT [SEEDS]`: another built checkout draws and saves the scenarios of a default
// campaign, and both checkouts run them in turns on one thread.
import path from "node:path";
import { pathToFileURL } from "node:url";
import { builtCheckout, count, refuse } from "../arguments.mjs";

const [other, wanted = "500", ...more] = process.argv.slice(2);
if (other === undefined || more.length > 0) refuse("usage: node bench/simulator/compare.mjs CHECKOUT [SEEDS]");
const seeds = count("SEEDS", wanted);
const WARM_UP = 100;
const BATCH = 20;
const sides = [];
for (const checkout of [builtCheckout(other), path.join(import.meta.dirname, "../..")]) {
  sides.push({ checkout, sim: await import(pathToFileURL(path.resolve(checkout, "dist/sim/index.js"))), seconds: 0 });
}
const { drawScenario, writeScenario } = sides[0].sim;
let measured = 0;
for (let first = 1; measured < seeds; first += BATCH) {
  const saved = Array.from({ length: BATCH }, (_, i) => writeScenario(drawScenario(first + i)));
  for (const side of sides) {
    const scenarios = saved.map((text) => side.sim.readScenario(text));
    const began = process.cpuUsage();
    for (const scenario of scenarios) {
      const { violation } = side.sim.runScenario(scenario);
      if (violation !== undefined) throw new Error(`${side.checkout}, ${scenario.name}: ${violation.what}`);
    }
    const { user, system } = process.cpuUsage(began);
    if (first > WARM_UP) side.seconds += (user + system) / 1e6;
  }
  if (first > WARM_UP) measured += BATCH;
}
for (const { checkout, seconds } of sides)
  console.log(`${checkout}: ${(measured / seconds).toFixed(1)} seeds per CPU second`);
console.log(`this checkout is ${(sides[0].seconds / sides[1].seconds).toFixed(2)} times as fast`);
