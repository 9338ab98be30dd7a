import { simulate } from "../../../testing/index.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { onlyOption, range, seedRange } from "../runner.ts";
import { EXACTLY_ONCE } from "./exactly-once.ts";
import { CONVERGING } from "./converging.ts";
import { LOCKS } from "./locks.ts";
import { simulateOnOldTree } from "./old-tree.ts";
import { partitioner } from "./partitions.ts";
import { Setting } from "./setting.ts";

export const CLAIMS = [...LOCKS, ...EXACTLY_ONCE, ...CONVERGING, partitioner];

/** Resolves with the number of runs, or with the report of the first failure. */
export function work({
  old,
  ...options
}: {
  name: string;
  seed: number;
  runs: number;
  old: boolean;
}): Promise<number | string> {
  const { body } = CLAIMS.find(({ name }) => name === options.name)!;
  const all = { ...options, config: { containerCheckInterval: 250 } };
  return (old ? simulateOnOldTree(all, body) : simulate(all, (world) => body(world, new Setting(world)))).then(
    ({ runs }) => runs,
    (error: Error) => error.message,
  );
}

export const campaign: Campaign<SeedRange & { only: readonly string[]; old: boolean }> = {
  about: "checks each recipe's guarantee under generated faults, with so many seeds for each",
  options: (command) =>
    seedRange(command, 1000, 1)
      .addOption(onlyOption(CLAIMS.map(({ name }) => name)))
      .option("--old", "start with nodes whose counters are about to run out", false),
  async run({ seeds, from, workers, only, old }, runner) {
    const cut = (index: number): number => from + Math.floor((seeds * index) / workers);
    let passed = 0;
    for (const name of only) {
      const shares = range(0, workers).map((i) => ({ name, old, seed: cut(i), runs: cut(i + 1) - cut(i) }));
      const work = shares
        .filter(({ runs }) => runs > 0)
        .map((share) => runner.work<number | string>(new URL(import.meta.url), share));
      const results = await Promise.all(work);
      for (const result of results) if (typeof result === "number") passed += result;
      const report = results.find((result) => typeof result === "string");
      console.log(`${name}: seeds ${from} to ${from + seeds - 1}: ${report === undefined ? "passed" : "FAILED"}`);
      if (report !== undefined) runner.fail(report);
    }
    return { runs: passed };
  },
};
