/**
 * `npm run recipes`: every recipe does what it promises, while networks, servers, processes and clocks fail as the seeds
 * decide. The first seed that fails is told, with how to live through it again.
 */
import { availableParallelism } from "node:os";
import { InvalidArgumentError, Option } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import { WorkerPool } from "../../../cli/workers/pool.ts";
import { script } from "../../support/script.ts";
import type { Claim } from "./claim.ts";
import { CLAIMS } from "./table.ts";
import type { Share } from "./worker.ts";

const { seeds, from, threads, only } = script("recipes", "check each recipe's guarantee under generated faults")
  .option("--seeds <n>", "seeds per recipe", whole(1), 1000)
  .option("--from <seed>", "the first seed", whole(1), 1)
  .addOption(new Option("--only <names>", "recipes to check, comma-separated").argParser(claims).default(CLAIMS, "all"))
  .option("--threads <n>", "worker threads", whole(1), availableParallelism())
  .parse()
  .opts<{ seeds: number; from: number; threads: number; only: readonly Claim[] }>();

function claims(text: string): readonly Claim[] {
  return text.split(",").map((name) => {
    const claim = CLAIMS.find((each) => each.name === name);
    if (claim !== undefined) return claim;
    throw new InvalidArgumentError(`There is no ${name}; there are ${CLAIMS.map((each) => each.name).join(", ")}.`);
  });
}

const pool = new WorkerPool<Share, string | undefined>(new URL("./worker.js", import.meta.url), { workers: threads });
for (const { name: claim } of only) {
  const began = performance.now();
  const cut = (index: number): number => from + Math.floor((seeds * index) / threads);
  const shares = Array.from({ length: threads }, (_, index) => ({ claim, first: cut(index), end: cut(index + 1) }));
  const complaints = await Promise.all(shares.filter(({ first, end }) => first < end).map((share) => pool.run(share)));
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  const complaint = complaints.find((each) => each !== undefined);
  console.log(
    `${claim}: seeds ${from} to ${from + seeds - 1} in ${seconds} s: ${complaint === undefined ? "passed" : "FAILED"}`,
  );
  if (complaint === undefined) continue;
  console.error(`\n${complaint}`);
  process.exitCode = 1;
}
pool.close();
