import { readFileSync } from "node:fs";
import path from "node:path";
import type { AnyModel } from "../../../check/models/table.ts";
import { findOrder, readHistory, register } from "../../../check/index.ts";
import { guessModel, MODELS } from "../../../check/models/table.ts";
import { whole } from "../../../cli/options/integer.ts";
import type { Campaign } from "../runner.ts";
import { range, workersOption } from "../runner.ts";
import type { Outcome } from "./agreement.ts";
import type { Timing } from "./speed.ts";
import { busyRegisters, time, timeBoth } from "./speed.ts";

export { compareCheckers as work } from "./agreement.ts";

const REPEATS = 20;
const SIZES = [
  { operations: 10_000, keys: 100, clients: 20 },
  { operations: 10_000, keys: 1, clients: 20 },
  { operations: 300, keys: 10, clients: 5 },
];

export const campaign: Campaign<{ from: number; histories: number }> = {
  about: "runs both linearizability checkers on the same histories, and times them",
  options: (command) =>
    command
      .argument("[files...]", "histories to time the search on, instead")
      .option("--histories <n>", "how many; with 0 the checkers are only timed", whole(0), 100_000)
      .option("--from <seed>", "the first seed", whole(0), 0)
      .addOption(workersOption())
      .action((files: readonly string[], { histories }: { histories: number }) => {
        if (files.length === 0 && histories > 0) return;
        const unused = ["from", "workers", ...(histories > 0 ? ["histories"] : [])];
        const given = unused.find((name) => command.getOptionValueSource(name) === "cli");
        if (given !== undefined)
          command.error(`error: --${given} does not apply to ${files.length > 0 ? "files" : "--histories 0"}`);
      }),
  async run({ from, histories }, runner, files) {
    const total = files.map(measureFile).reduce((a, b) => a + b, 0);
    if (files.length > 0) {
      console.log(`${files.length} files, ${total.toFixed(1)} ms`);
      return { files: files.length };
    }
    // Before the workers compete for the CPU.
    measure();
    const counts = new Map<string, [right: number, wrong: number]>();
    await runner.each(new URL(import.meta.url), range(from, histories), (outcome: Outcome, seed) => {
      const kind = `${outcome.workload}, ${outcome.way}`;
      const row = counts.get(kind) ?? [0, 0];
      row[outcome.linearizable ? 0 : 1]++;
      counts.set(kind, row);
      if (outcome.disagreement) runner.fail(`seed ${seed} (${kind}, ${outcome.fault}): ${outcome.disagreement}`);
    });
    for (const [kind, [right, wrong]] of counts) console.log(`${kind}: ${right} linearizable, ${wrong} not`);
    return { "timed or compared histories": SIZES.length + histories };
  },
};

function formatTiming({ first, median }: Timing): string {
  return `${median.toFixed(2)} ms (${first.toFixed(1)} ms the first time)`;
}

function measure(): void {
  for (const size of SIZES) {
    const history = { operations: busyRegisters(1, size) };
    const { search, witness } = timeBoth(history, register as AnyModel, REPEATS);
    const what = `${size.operations} operations, ${size.keys} keys, ${size.clients} clients`;
    console.log(`${what}: search ${formatTiming(search)}, witness ${formatTiming(witness)}`);
  }
}

function measureFile(file: string): number {
  const history = readHistory(readFileSync(file, "utf8"));
  const { model } = MODELS[guessModel(history) ?? "register"]!;
  let kind = "";
  const timing = time(REPEATS, () => ({ kind } = findOrder(history, model)));
  console.log(`${path.basename(file)}: ${kind}, ${formatTiming(timing)}`);
  return timing.median;
}
