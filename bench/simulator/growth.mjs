/**
 * `node bench/simulator/growth.mjs [SIZE]`: how the CPU time and the memory of a checked run grow from SIZE (1,000) to ten
 * times as many nodes, watches or steps. Each run has its own process, after a warm-up. Memory is the growth of the peak RSS.
 */
import { execFileSync } from "node:child_process";
import { runScenario, scenario } from "../../dist/sim/index.js";

const times = (count, step) => Array.from({ length: count }, (_, i) => ({ at: 300, expect: "OK", ...step(i) }));
const creates = (count, mode) => times(count, (i) => ({ op: "create", path: `/n${i}`, mode }));
const watches = (count, library) => [
  {
    library,
    steps: [
      ...times(count, (i) => ({ op: "exists", path: `/n${i}`, watch: true, expect: "NONODE" })),
      ...creates(count),
    ],
  },
];
const steps = (count, library) => [
  { library, steps: times(count, (i) => ({ op: ["setData", "sync", "getData"][i % 3], path: "/" })) },
];

const CLIENTS = {
  nodes: (count) => [{ steps: creates(count) }],
  ephemerals: (count) => [{ steps: [...creates(count, "ephemeral"), { at: 300, op: "closeSession" }] }],
  watches: (count) => watches(count, false),
  "library-watches": (count) => watches(count, true),
  steps: (count) => steps(count, false),
  "library-steps": (count) => steps(count, true),
};

function measure(name, count) {
  const [cpu, rss] = [process.cpuUsage(), process.memoryUsage.rss()];
  const { violation } = runScenario(scenario({ clients: CLIENTS[name](count) }));
  if (violation !== undefined) throw new Error(`${name}, ${count}: ${violation.what}`);
  const { user, system } = process.cpuUsage(cpu);
  return { ms: (user + system) / 1000, MB: (process.resourceUsage().maxRSS * 1024 - rss) / 1e6 };
}

const [size = "1000", only] = process.argv.slice(2);
if (!/^[1-9]\d*$/.test(size)) throw new Error(`the size is a positive integer, not ${size}`);
if (only !== undefined) {
  measure(only, 100);
  console.log(JSON.stringify(measure(only, Number(size))));
} else {
  for (const name of Object.keys(CLIENTS)) {
    const [few, many] = [size, `${size}0`].map((count) =>
      JSON.parse(execFileSync(process.execPath, [import.meta.filename, count, name], { encoding: "utf8" })),
    );
    const growth = (unit) =>
      `${few[unit].toFixed(0)} to ${many[unit].toFixed(0)} ${unit}, ${(many[unit] / few[unit]).toFixed(1)} times`;
    console.log(name.padEnd(18) + growth("ms").padEnd(36) + growth("MB"));
  }
}
