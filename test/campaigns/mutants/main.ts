/**
 * `npm run mutants`: puts each bug back and looks for it from
 * scratch. Prints a table, and exits with 1 if one is not found in at least half of its attempts.
 */
import { availableParallelism } from "node:os";
import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import { WorkerPool } from "../../../cli/workers/pool.ts";
import type { MutantName } from "../../../core/mutants.ts";
import { MUTANT_NAMES, MUTANTS } from "../../../core/mutants.ts";
import { script } from "../../support/script.ts";
import { BY_HAND } from "./by-hand.ts";
import type { Hunted, HuntTask, Size } from "./hunt.ts";
import { sizeOf } from "./hunt.ts";

interface Options {
  readonly only: readonly MutantName[];
  readonly tries: number;
  readonly seconds: number;
  readonly shrink: boolean;
  readonly workers: number;
}
const mutants = new Option("--only <names>", "some of them, with commas between").argParser(named);
const { only, tries, seconds, shrink, workers } = script("mutants", "plants each known bug and searches for it")
  .addOption(mutants.default(MUTANT_NAMES, "all"))
  .option("--tries <n>", "how often each is looked for", whole(1), 5)
  .option("--seconds <n>", "for how long at most", whole(1), 60)
  .option("--shrink", "make what is found small, too", false)
  .option("--workers <n>", "how many at once", whole(1), availableParallelism())
  .parse()
  .opts<Options>();

function named(text: string): readonly MutantName[] {
  return text.split(",").map((name) => {
    const known = MUTANT_NAMES.find((mutant) => mutant === name);
    if (known !== undefined) return known;
    throw new InvalidArgumentError(`There is no ${name}; there are ${MUTANT_NAMES.join(", ")}.`);
  });
}

const pool = new WorkerPool<HuntTask, Hunted>(new URL("./hunt.js", import.meta.url), { workers });
const results = await Promise.all(
  only.map(async (mutant) => {
    const hunted = await pool.run({ mutant, tries, seconds, shrink });
    console.error(`${mutant}: found ${hunted.found.length} of ${tries} times`);
    return hunted;
  }),
).finally(() => pool.close());

/** Attempts that found nothing count as longer than any. */
function median(of: readonly number[]): number {
  const sorted = [...of, ...Array.from({ length: tries - of.length }, () => Infinity)].sort((a, b) => a - b);
  return sorted[Math.floor((sorted.length - 1) / 2)]!;
}
function show(value: number, digits: number): string {
  return value === Infinity ? "not found" : value.toFixed(digits);
}

function showSize(size: Size | undefined): string {
  return size === undefined ? "" : `${size.requests} + ${size.faults}`;
}

console.log("| mutant | what is wrong | ZooKeeper's history | found by | seeds | seconds | shrunk to | by hand |");
console.log("| --- | --- | --- | --- | --- | --- | --- | --- |");
let missed = 0;
for (const { name, what, history = "" } of MUTANTS) {
  const hunted = results.find(({ mutant }) => mutant === name);
  if (hunted === undefined) continue;
  const time = median(hunted.found.map((one) => one.seconds));
  const seeds = median(hunted.found.map((one) => one.seeds));
  if (time === Infinity) missed++;
  const byHand = BY_HAND.get(name);
  const sizes = [hunted.shrunk, byHand === undefined ? undefined : sizeOf(byHand)].map(showSize);
  const cells = [`\`${name}\``, what, history, hunted.invariants.join(", "), show(seeds, 0), show(time, 1), ...sizes];
  console.log(`| ${cells.join(" | ")} |`);
}
console.log(
  `\n${only.length - missed} of ${only.length} found, each looked for ${tries} times for ${seconds} s at most`,
);
if (shrink) {
  const sizes = results.flatMap(({ shrunk }) => shrunk ?? []);
  const small = sizes.filter(({ requests, faults }) => requests <= 10 && faults <= 4);
  console.log(`${small.length} of ${sizes.length} shrunk to at most 10 requests and 4 faults`);
}
process.exitCode = missed > 0 ? 1 : 0;
