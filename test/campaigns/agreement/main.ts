/**
 * `npm run agreement`: both checkers judge so many random histories, and must agree on every one (agreement.ts says what
 * that means). Then it says how fast they are. With files instead, it times the search on them.
 */
import { readFileSync } from "node:fs";
import path from "node:path";
import type { AnyModel } from "../../../check/index.ts";
import { findOrder, guessModel, MODELS, readHistory, register } from "../../../check/index.ts";
import { whole } from "../../../cli/options/integer.ts";
import { script } from "../../support/script.ts";
import { judge } from "./agreement.ts";
import type { Timing } from "./speed.ts";
import { busyRegisters, time, timeBoth } from "./speed.ts";

const TELL_SECONDS = 10;
const REPEATS = 20;
const SIZES = [
  { operations: 10_000, keys: 100, clients: 20 },
  { operations: 10_000, keys: 1, clients: 20 },
  { operations: 300, keys: 10, clients: 5 },
];

const command = script("agreement", "has both linearizability checkers judge the same histories, and times them")
  .argument("[files...]", "histories to time the search on, instead")
  .option("--histories <n>", "how many", whole(0), 100_000)
  .option("--from <seed>", "the first one's", whole(0), 0)
  .parse();

function compare(from: number, count: number): void {
  const began = performance.now();
  const seconds = (): number => (performance.now() - began) / 1000;
  /** Right and wrong ones, by kind. */
  const counts = new Map<string, [number, number]>();
  let disagreements = 0;
  let told = 0;
  for (let seed = from; seed < from + count; seed++) {
    const { workload, way, fault, linearizable, disagreement } = judge(seed);
    const kind = `${workload}, ${way}`;
    const row = counts.get(kind) ?? [0, 0];
    row[linearizable ? 0 : 1]++;
    counts.set(kind, row);
    if (disagreement !== undefined) {
      disagreements++;
      console.error(`seed ${seed} (${kind}, ${fault}): ${disagreement}`);
    }
    if (seconds() - told < TELL_SECONDS) continue;
    told = seconds();
    console.log(`${Math.round(told)} s, ${seed - from + 1} histories`);
  }
  for (const [kind, [right, wrong]] of counts) console.log(`${kind}: ${right} linearizable, ${wrong} not`);
  console.log(`${count} histories in ${seconds().toFixed(1)} s, ${disagreements} disagreements`);
  if (disagreements > 0) process.exitCode = 1;
}

function inWords({ first, median }: Timing): string {
  return `${median.toFixed(2)} ms (${first.toFixed(1)} ms the first time)`;
}

function measure(): void {
  for (const size of SIZES) {
    const history = { operations: busyRegisters(1, size) };
    const { search, witness } = timeBoth(history, register as AnyModel, REPEATS);
    const what = `${size.operations} operations, ${size.keys} keys, ${size.clients} clients`;
    console.log(`${what}: search ${inWords(search)}, witness ${inWords(witness)}`);
  }
}

function measureFile(file: string): number {
  const history = readHistory(readFileSync(file, "utf8"));
  const { model } = MODELS[guessModel(history) ?? "register"]!;
  let kind = "";
  const timing = time(REPEATS, () => ({ kind } = findOrder(history, model)));
  console.log(`${path.basename(file)}: ${kind}, ${inWords(timing)}`);
  return timing.median;
}

if (command.args.length > 0) {
  const total = command.args.map(measureFile).reduce((a, b) => a + b, 0);
  console.log(`${command.args.length} files, ${total.toFixed(1)} ms`);
} else {
  // Before anything else is compiled.
  measure();
  const { from, histories } = command.opts<{ from: number; histories: number }>();
  compare(from, histories);
}
