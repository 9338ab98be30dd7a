import fs from "node:fs";
import { writeScenario } from "../../../sim/index.ts";
import type { Campaign, SeedRange } from "../runner.ts";
import { range, seedRange } from "../runner.ts";
import type { work } from "./worker.ts";
import { damageScenario } from "./worker.ts";

export const campaign: Campaign<SeedRange> = {
  about: "corrupts files on a minority of servers; nothing is waived, and no operator may be needed",
  options: (command) => seedRange(command, 1000),
  async run({ from, seeds }, runner) {
    let [repairs, repairing] = [0, 0];
    const worker = new URL("./worker.ts", import.meta.url);
    await runner.each(worker, range(from, seeds), (result: ReturnType<typeof work>, seed) => {
      repairs += result.repairs;
      if (result.repairs > 0) repairing++;
      if (result.failure === undefined) return;
      const file = `.vivarium/damage-${seed}.json`;
      fs.mkdirSync(".vivarium", { recursive: true });
      fs.writeFileSync(file, writeScenario(damageScenario(seed)));
      runner.fail(`${file}: ${result.failure}`);
    });
    console.log(`${seeds} seeds, ${repairs} repairs in ${repairing} of them`);
    return { repairs };
  },
};
