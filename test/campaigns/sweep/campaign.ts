import { Option } from "commander";
import { whole } from "../../../cli/options/integer.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { seedRange } from "../runner.ts";

const WORKER = new URL("worker.ts", import.meta.url);

export const campaign: Campaign<SeedRange & { minutes?: number }> = {
  about: "seeds of `vivarium explore`, each with its own --only, --set, --servers and --standalone",
  options: (command) =>
    seedRange(command, 200).addOption(
      new Option("--minutes <m>", "run for this long instead").argParser(whole(1)).conflicts("seeds"),
    ),
  async run({ from, seeds, minutes, workers }, runner) {
    let started = 0;
    const hasMore = (): boolean => (minutes === undefined ? started < seeds : runner.seconds < 60 * minutes);
    const drain = async (): Promise<void> => {
      while (hasMore()) {
        const failure = await runner.work<string | undefined>(WORKER, from + started++);
        if (failure !== undefined) runner.fail(failure);
        runner.progress(`${started} seeds`);
      }
    };
    await Promise.all(Array.from({ length: workers }, drain));
    console.log(`${started} seeds from ${from}`);
    return { seeds: started };
  },
};
