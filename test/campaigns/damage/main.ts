/** `npm run damage`: corrupt logs and snapshots on a minority of servers. Nothing is waived, and no operator may be needed. */
import fs from "node:fs";
import { availableParallelism } from "node:os";
import { whole } from "../../../cli/options/integer.ts";
import { WorkerPool } from "../../../cli/workers/pool.ts";
import { writeScenario } from "../../../sim/index.ts";
import { script } from "../../support/script.ts";
import type { work } from "./worker.ts";
import { damageScenario } from "./worker.ts";

const { from, seeds, workers } = script("damage", "simulate detectable damage on a minority of servers")
  .option("--from <seed>", "the first seed", whole(0), 1)
  .option("--seeds <n>", "how many", whole(1), 1000)
  .option("--workers <n>", "threads", whole(1), availableParallelism())
  .parse()
  .opts<{ from: number; seeds: number; workers: number }>();

const pool = new WorkerPool<number, ReturnType<typeof work>>(new URL("./worker.js", import.meta.url), { workers });
let [repairs, repairing, failures] = [0, 0, 0];
await Promise.all(
  Array.from({ length: seeds }, async (_, i) => {
    const result = await pool.run(from + i);
    repairs += result.repairs;
    if (result.repairs > 0) repairing++;
    if (result.failure === undefined) return;
    failures++;
    const file = `.vivarium/damage-${from + i}.json`;
    fs.mkdirSync(".vivarium", { recursive: true });
    fs.writeFileSync(file, writeScenario(damageScenario(from + i)));
    console.log(`${file}: ${result.failure}`);
  }),
).finally(() => pool.close());
console.log(`${seeds} seeds, ${repairs} repairs in ${repairing} of them, ${failures} failures`);
if (failures > 0) process.exitCode = 1;
