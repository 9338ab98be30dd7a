/** Preloaded into the built command. It plants the bug that `ENDLESS` names in the runs of seed 2, or in the shrinker. */
import { writeSync } from "node:fs";
import { isMainThread } from "node:worker_threads";
import { SeedSearch } from "../../../dist/sim/explore/search-seed.js";
import { Search } from "../../../dist/sim/shrink/search.js";

const BUGS = {
  loop() {
    writeSync(1, `looping in ${process.pid}\n`);
    for (;;);
  },
  /** V8 aborts the process when it cannot grow the array. */
  array() {
    for (const numbers = []; ;) numbers.push(0.5);
  },
  /** Node ends only the thread. */
  objects() {
    for (let list; ;) list = { list };
  },
};
const [where, bug] = process.env.ENDLESS.split(" ");

function plant(owner, method, isDue) {
  const original = owner.prototype[method];
  owner.prototype[method] = function (...args) {
    if (isDue(this)) BUGS[bug]();
    return original.apply(this, args);
  };
}

if (!isMainThread && where === "seed") plant(SeedSearch, "run", ({ scenario }) => scenario.seed === 2);
if (!isMainThread && where === "shrinker") plant(Search, "try", ({ runs }) => runs > 5);
