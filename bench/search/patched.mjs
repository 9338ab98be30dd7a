// node bench/search/patched.mjs CHECKOUT [BUG] [--seconds N] [--seeds N] [--bugs FILE]: searches for each bug of bugs.json
// from seed 1, for a minute of CPU time or up to --seeds. An earlier release needs a file with edits to its own build.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { register } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { builtCheckout, count, positive, refuse } from "../arguments.mjs";
import { cpuSeconds, loadSearch } from "./search.mjs";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: "string" },
    seeds: { type: "string" },
    bugs: { type: "string", default: fileURLToPath(new URL("./bugs.json", import.meta.url)) },
  },
});
const [checkout = ".", name] = positionals;
if (positionals.length > 2)
  refuse("usage: node bench/search/patched.mjs CHECKOUT [BUG] [--seconds N] [--seeds N] [--bugs FILE]");
builtCheckout(checkout);
const seeds = values.seeds === undefined ? Infinity : count("--seeds", values.seeds);
const defaultSeconds = seeds === Infinity ? 60 : Infinity;
const seconds = values.seconds === undefined ? defaultSeconds : positive("--seconds", values.seconds);
const bugs = JSON.parse(readFileSync(values.bugs, "utf8"));
if (bugs.length === 0) refuse(`${values.bugs} has no bugs`);

if (name === undefined) {
  const options = Object.entries(values).flatMap(([option, value]) => [`--${option}`, value]);
  // A module is loaded once, so each bug needs a process.
  for (const bug of bugs)
    execFileSync(process.execPath, [fileURLToPath(import.meta.url), checkout, bug.name, ...options], {
      stdio: "inherit",
    });
} else {
  const bug = bugs.find((one) => one.name === name);
  if (bug === undefined) refuse(`${values.bugs} has no ${name}`);
  const { edits } = bug;
  if (edits.length === 0) refuse(`${name} has no edits`);
  const applied = new Uint8Array(new SharedArrayBuffer(edits.length));
  register("./plant.mjs", import.meta.url, { data: { edits, applied } });
  const exploreSeed = await loadSearch(checkout);
  const missed = edits.find((_, i) => applied[i] === 0);
  if (missed !== undefined) {
    const why = `the search does not load dist/${missed.file}`;
    if (!existsSync(join(checkout, "dist", missed.file))) refuse(`${name} is not planted: ${why}`);
    console.log(`${name}: not found, because ${why}`);
    process.exit();
  }
  let [seed, violation] = [0, undefined];
  while (violation === undefined && seed < seeds && cpuSeconds() < seconds) ({ violation } = exploreSeed(++seed, {}));
  if (seed === 0) refuse(`no seed ran: loading the search took more than --seconds ${seconds}`);
  console.log(
    `${name}: ${violation?.invariant ?? "not found"} after ${seed} seeds and ${cpuSeconds().toFixed(1)} s of CPU time (${process.uptime().toFixed(1)} s elapsed)`,
  );
  if (violation !== undefined) console.log(`  ${violation.what}`);
}
