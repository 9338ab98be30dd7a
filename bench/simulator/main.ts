/**
 * `npm run speed`: the simulator's speed on one core. Rates are per second of CPU time, including garbage collection
 * and compilation. The fastest of several rounds counts, because other load can only slow a round down.
 */
import { whole } from "../../cli/options/integer.ts";
import { script } from "../../test/support/script.ts";
import { failOver, lightLoad, SHORT, USUAL } from "./runs.ts";
import type { Run } from "./runs.ts";

const ROUND_SECONDS = 0.1;
/** The warm-up time for the JIT. */
const WARM_UP_SECONDS = 6;
const FIRST_LOOK = 1000;

const options = script("speed", "how fast the simulator is on one core")
  .option("--seconds <n>", "for how long each figure is measured", whole(0), 15)
  .option("--seeds <n>", "ensembles to run in a row, while memory is printed; 0 for none", whole(0), 100_000)
  .parse()
  .opts<{ seconds: number; seeds: number }>();

function processorSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000_000;
}

interface Rate {
  readonly events: number;
  /** Simulated. */
  readonly seconds: number;
  readonly runs: number;
}

/** Per second, over one round. */
function round(run: Run, checked: boolean, nextSeed: () => number): Rate {
  const began = processorSeconds();
  let [events, seconds, runs, lasted] = [0, 0, 0, 0];
  do {
    const ran = run(nextSeed(), checked);
    events += ran.events;
    seconds += ran.seconds;
    runs++;
    lasted = processorSeconds() - began;
  } while (lasted < ROUND_SECONDS);
  return { events: events / lasted, seconds: seconds / lasted, runs: runs / lasted };
}

/** Alternates runs with and without checkers, so that a pair sees the same machine load, and takes the median pair. */
function measure(run: Run): { readonly rate: Rate; readonly checks: number } {
  let seed = 0;
  const nextSeed = (): number => ++seed;
  const began = processorSeconds();
  while (processorSeconds() - began < WARM_UP_SECONDS) round(run, true, nextSeed);
  const rounds: Rate[] = [];
  const shares: number[] = [];
  do {
    const checked = round(run, true, nextSeed);
    rounds.push(checked);
    shares.push(1 - checked.runs / round(run, false, nextSeed).runs);
  } while (processorSeconds() - began < WARM_UP_SECONDS + options.seconds);
  const fastest = rounds.reduce((best, one) => (one.runs > best.runs ? one : best));
  shares.sort((a, b) => a - b);
  return { rate: fastest, checks: shares[shares.length >> 1]! };
}

function row(...cells: readonly string[]): void {
  console.log(cells.map((cell, column) => (column === 0 ? cell.padEnd(40) : cell.padStart(14))).join(""));
}

function print(what: string, run: Run): void {
  const { rate, checks } = measure(run);
  const figures = [rate.events, rate.seconds, rate.runs].map((figure) => Math.round(figure).toLocaleString("en"));
  row(what, ...figures, `${Math.round(100 * checks)} %`);
}

function heapMegabytes(): string {
  globalThis.gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return ((heapUsed + arrayBuffers) / 1_000_000).toFixed(1);
}

row("three servers, every checker on", "events/s", "simulated s/s", "runs/s", "checks");
print("light load, ZooKeeper's times", lightLoad(USUAL, 60));
print("light load, short times", lightLoad(SHORT, 60));
print("30 s with a fail-over, ZooKeeper's times", failOver(USUAL));
print("30 s with a fail-over, short times", failOver(SHORT));

const life = lightLoad(USUAL, 1);
for (let seed = 1, look = FIRST_LOOK; seed <= options.seeds; seed++) {
  life(seed, true);
  if (seed !== look && seed !== options.seeds) continue;
  console.log(`memory after ${seed.toLocaleString("en")} ensembles: ${heapMegabytes()} MB`);
  look *= 10;
}
