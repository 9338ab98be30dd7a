import { spawnSync } from "node:child_process";
import { Option } from "commander";
import { COMMAND } from "../../support/project.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { seedRange } from "../runner.ts";

export const campaign: Campaign<SeedRange & { seed?: string; transcript?: true; mutant: string[] }> = {
  about: "an alias of `vivarium explore --standalone`, or with --seed of `vivarium replay --standalone`",
  options: (command) =>
    seedRange(command, 4000)
      .addOption(new Option("--seed <seed>", "replay only this one").conflicts(["seeds", "from", "workers"]))
      .option("--transcript", "with --seed: print every event")
      .option("--mutant <name...>", "plant a known bug; several get a campaign each", [])
      .action(({ seed, transcript }: { seed?: string; transcript?: true }) => {
        if (transcript && seed === undefined) command.error("error: --transcript needs --seed");
      }),
  async run({ seeds, from, workers, seed, transcript, mutant }, runner) {
    const vivarium = (...args: string[]): void => {
      const { status } = spawnSync(process.execPath, [COMMAND, ...args, "--standalone"], { stdio: "inherit" });
      if (status !== 0) runner.fail(`vivarium ${args[0]} exited with ${status}`, status ?? 1);
    };
    const bugs = mutant.map((name) => `--mutant=${name}`);
    if (seed !== undefined) {
      vivarium("replay", seed, ...bugs, ...(transcript ? ["--transcript"] : []));
      return { seeds: 1 };
    }
    const explore = ["explore", `--seeds=${seeds}`, `--from=${from}`, `--workers=${workers}`];
    if (bugs.length === 0) vivarium(...explore);
    for (const bug of bugs) vivarium(...explore, bug);
    return { seeds };
  },
};
