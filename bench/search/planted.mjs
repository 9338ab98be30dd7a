// node bench/search/planted.mjs CHECKOUT SECONDS MUTANT...: the median CPU time to find each, over five first seeds.
import { builtCheckout, positive, refuse } from "../arguments.mjs";
import { cpuSeconds, loadModule, loadSearch } from "./search.mjs";

const [checkout, limit, ...mutants] = process.argv.slice(2);
if (mutants.length === 0) refuse("usage: node bench/search/planted.mjs CHECKOUT SECONDS MUTANT...");
const seconds = positive("SECONDS", limit);
const { MUTANT_NAMES } = await loadModule(builtCheckout(checkout), "core/mutants.js");
const unknown = mutants.find((name) => !MUTANT_NAMES.includes(name));
if (unknown !== undefined) refuse(`${checkout} has no planted bug ${unknown}; there are ${MUTANT_NAMES.join(", ")}`);
const exploreSeed = await loadSearch(checkout);
// Lets the engine compile the simulator first.
for (let seed = 9_000_201; seed <= 9_000_225; seed++) exploreSeed(seed, {});

for (const mutant of mutants) {
  const open = new Set([0, 1, 2, 3, 4].map((i) => ({ seed: i * 1_000_000 + 1, spent: 0 })));
  const found = [];
  // The searches take turns, and end once they cannot change the median.
  for (;;) {
    const [next] = [...open].sort((a, b) => a.spent - b.spent);
    if (next === undefined || next.spent >= (found[2] ?? seconds)) break;
    const began = cpuSeconds();
    const { violation } = exploreSeed(next.seed++, { mutant });
    next.spent += cpuSeconds() - began;
    if (violation === undefined) continue;
    open.delete(next);
    found.push(next.spent);
    found.sort((a, b) => a - b);
  }
  console.log(`${mutant}: ${found[2]?.toFixed(1) ?? `over ${limit}`} s; ${found.length} searches found it`);
}
