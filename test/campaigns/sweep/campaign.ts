import { Option } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import { HANG_SECONDS } from "../../../cli/explore/options.ts";
import type { SeedTask } from "../../../cli/explore/worker.ts";
import { WorkerPool } from "../../../cli/workers/pool.ts";
import type { Outcome } from "../../../sim/explore/explore-seed.ts";
import { abortedOutcome } from "../../../sim/explore/explore-seed.ts";
import { drawChoices, flagsOf } from "./choices.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { seedRange } from "../runner.ts";

const WORKER = new URL("../../../dist/cli/explore/worker.js", import.meta.url);

export const campaign: Campaign<SeedRange & { minutes?: number }> = {
  about: "seeds of `vivarium explore`, each with its own --only, --set, --servers and --standalone",
  options: (command) =>
    seedRange(command, 200).addOption(
      new Option("--minutes <m>", "run for this long instead").argParser(whole(1)).conflicts("seeds"),
    ),
  async run({ from, seeds, minutes, workers }, runner) {
    const pool = new WorkerPool<SeedTask, Outcome>(WORKER, { workers, hangSeconds: HANG_SECONDS });
    let started = 0;
    const hasMore = (): boolean => (minutes === undefined ? started < seeds : runner.seconds < 60 * minutes);
    const drain = async (): Promise<void> => {
      while (hasMore()) {
        const seed = from + started++;
        const choices = drawChoices(seed);
        const { violation } = await pool
          .run([seed, choices])
          .catch((error: Error) => abortedOutcome(seed, error.message));
        if (violation !== undefined)
          runner.fail(
            `${violation.invariant}: ${violation.what}\n  npx vivarium explore --from ${seed} --seeds 1 ${flagsOf(choices)}`,
          );
        runner.progress(`${started} seeds`);
      }
    };
    await Promise.all(Array.from({ length: workers }, drain)).finally(() => pool.close());
    console.log(`${started} seeds from ${from}`);
    return { seeds: started };
  },
};
