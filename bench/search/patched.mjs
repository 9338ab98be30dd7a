// node bench/search/patched.mjs CHECKOUT [BUG]: searches for each bug of bugs.json from seed 1, for a minute of CPU time.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { register } from "node:module";
import { fileURLToPath } from "node:url";
import { cpuSeconds, loadSearch } from "./search.mjs";

const SECONDS = 60;
const [checkout = ".", name] = process.argv.slice(2);
const bugs = JSON.parse(readFileSync(new URL("./bugs.json", import.meta.url), "utf8"));

if (name === undefined) {
  // A module is loaded once, so each bug needs a process.
  for (const bug of bugs)
    execFileSync(process.execPath, [fileURLToPath(import.meta.url), checkout, bug.name], { stdio: "inherit" });
} else {
  const bug = bugs.find((one) => one.name === name);
  if (bug === undefined) throw new Error(`bugs.json has no ${name}`);
  register("./plant.mjs", import.meta.url, { data: bug });
  const exploreSeed = await loadSearch(checkout);
  let [seed, violation] = [0, undefined];
  while (violation === undefined && cpuSeconds() < SECONDS) ({ violation } = exploreSeed(++seed, {}));
  console.log(`${name}: ${violation?.invariant ?? "not found"} after ${seed} seeds and ${cpuSeconds().toFixed(1)} s`);
}
