/** The saved failures reach recovery code that `explore` rarely does. Other seeds give them other latencies and elections. */
import fs from "node:fs";
import { writeScenario } from "../../../sim/index.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { onlyOption, range, seedRange } from "../runner.ts";
import type { work } from "./worker.ts";
import { FOLDER, scenarioOf } from "./worker.ts";

/** The files whose expected outcome depends on the timing of their own seed, each with the reason. */
const LEFT_OUT: Readonly<Record<string, string>> = {
  "only-voter-with-data-dies-in-its-first-epoch":
    "It expects the new voters to wait, but with other latencies they have the snapshot before the kill.",
};

const NAMES = fs
  .readdirSync(FOLDER)
  .filter((file) => file.endsWith(".json"))
  .map((file) => file.slice(0, -".json".length))
  .filter((name) => !(name in LEFT_OUT));

export const campaign: Campaign<SeedRange & { only: string[] }> = {
  about: "runs each saved failure with other seeds; all must pass",
  options: (command) => seedRange(command, 10).addOption(onlyOption(NAMES)),
  async run({ from, seeds, only }, runner) {
    const tasks = only.flatMap((name) => range(from, seeds).map((seed) => ({ name, seed })));
    const worker = new URL("./worker.ts", import.meta.url);
    await runner.each(worker, tasks, (violation: ReturnType<typeof work>, task) => {
      if (violation === undefined) return;
      const file = `.vivarium/${task.name}-${task.seed}.json`;
      fs.mkdirSync(".vivarium", { recursive: true });
      fs.writeFileSync(file, writeScenario(scenarioOf(task)));
      runner.fail(`${file}: ${violation}`);
    });
    console.log(`${only.length} saved failures, each with ${seeds} seeds`);
    return { runs: tasks.length };
  },
};
