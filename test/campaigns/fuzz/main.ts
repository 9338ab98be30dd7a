/** `npm run fuzz`: fuzzes a server and prints what came of it. */
import { isMainThread, workerData } from "node:worker_threads";
import { whole } from "../../../cli/options/integer.ts";
import { startThread } from "../../../cli/workers/start-thread.ts";
import { script } from "../../support/script.ts";
import type { FuzzReport } from "./fuzzer.ts";
import { Finding, fuzz } from "./fuzzer.ts";

/** Milliseconds that one frame, or the end of an episode, may take. */
const PATIENCE = 60_000;
const MIB = 1024 * 1024;
const options = script("fuzz", "sends a server what no client would, and whatever it does must be right")
  .option("--frames <n>", "how many", whole(1), 1_000_000)
  .option("--seed <n>", "what they are drawn with", whole(0), 1)
  .option("--episode <n>", "only this one of them", whole(0))
  .parse()
  .opts<{ frames: number; seed: number; episode?: number }>();
const began = performance.now();

function seconds(): number {
  return (performance.now() - began) / 1000;
}

function summary(report: FuzzReport): string {
  const closures = [...report.closures].sort(([, a], [, b]) => b - a).map(([why, n]) => `  ${n}  ${why}`);
  return [
    `${report.frames} frames sent in ${report.episodes} episodes, ${report.framesAccepted} taken for frames by the server`,
    `${report.connections} connections, ${report.replies} replies and events, ${report.txns} transactions`,
    `${report.recoveries} recoveries, each to the tree and the sessions that were there`,
    `longest event ${report.longestEvent.toFixed(1)} ms, at most ${Math.round(report.memoryMax / MIB)} MiB in use`,
    `${seconds().toFixed(1)} s, ${Math.round(report.frames / seconds())} frames/s`,
    "connections ended because of:",
    ...closures,
    "nothing found",
  ].join("\n");
}

/** Where the fuzzer is: what a frame that never ends is told from. */
const progress = new Int32Array((workerData as SharedArrayBuffer | null) ?? new SharedArrayBuffer(8));

function run(): void {
  let told = 0;
  try {
    const report = fuzz({
      ...options,
      clock: () => performance.now(),
      memory() {
        const { heapUsed, arrayBuffers } = process.memoryUsage();
        return heapUsed + arrayBuffers;
      },
      onFrame(episode, frame) {
        progress[0] = episode;
        progress[1] = frame;
      },
      onEpisode({ frames, episodes }) {
        if (seconds() - told < 10) return;
        told = seconds();
        console.log(`${Math.round(told)} s: ${frames} frames, ${episodes} episodes`);
      },
    });
    console.log(summary(report));
  } catch (error) {
    if (!(error instanceof Finding)) throw error;
    found(error.message);
  }
}

function found(what: string): void {
  console.error(`found: npm run fuzz -- --frames ${options.frames} ${what}`);
  process.exitCode = 1;
}

/** A handler that never returns cannot be interrupted from within: the fuzzer runs in a thread, and is watched. */
function watch(): void {
  console.log(`seed ${options.seed}`);
  const worker = startThread(new URL(import.meta.url), { workerData: progress.buffer, argv: process.argv.slice(2) });
  let before = "";
  const timer = setInterval(() => {
    const now = progress.join();
    if (now === before) {
      found(`--seed ${options.seed} --episode ${progress[0]}, after ${progress[1]} frames: a frame that never ends`);
      process.exit(1);
    }
    before = now;
  }, PATIENCE);
  worker.on("error", (error) => {
    throw error;
  });
  worker.on("exit", (code) => {
    clearInterval(timer);
    process.exitCode = code;
  });
}

if (isMainThread) watch();
else run();
