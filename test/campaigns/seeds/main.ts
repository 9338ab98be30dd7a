/** `npm run seeds`: an alias of `vivarium explore --standalone`, or with --seed of `vivarium replay --standalone`. */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { script } from "../../support/script.ts";

const { seeds, from, seed, transcript, mutant } = script("seeds", "crashes a standalone server and checks its recovery")
  .option("--seeds <n>", "how many", "4000")
  .option("--from <seed>", "the first one", "1")
  .option("--seed <seed>", "replay only this one")
  .option("--transcript", "with --seed: print every event")
  .option("--mutant <name...>", "plant a known bug; several get a campaign each", [])
  .parse()
  .opts<{ seeds: string; from: string; seed?: string; transcript?: true; mutant: string[] }>();

function vivarium(...args: string[]): void {
  const main = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));
  process.exitCode ||= spawnSync(process.execPath, [main, ...args, "--standalone"], { stdio: "inherit" }).status ?? 1;
}

const bugs = mutant.map((name) => ["--mutant", name]);
if (seed !== undefined) vivarium("replay", seed, ...bugs.flat(), ...(transcript ? ["--transcript"] : []));
else for (const bug of bugs.length > 0 ? bugs : [[]]) vivarium("explore", "--seeds", seeds, "--from", from, ...bug);
