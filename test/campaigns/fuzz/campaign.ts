import { whole } from "../../../cli/options/integer.ts";
import type { Campaign } from "../runner.ts";
import type { FuzzOptions, FuzzReport } from "./fuzzer.ts";
import { Finding, FRAMES_PER_EPISODE, fuzz } from "./fuzzer.ts";

/** Milliseconds that one frame, or the end of an episode, may take. */
const HANG_MS = 60_000;
const MIB = 1024 * 1024;

/** `position` is shared memory for the current episode and frame. Returns the report, or a finding's message. */
export function work(task: FuzzOptions & { position: Int32Array }, progress: (text: string) => void) {
  try {
    return fuzz({
      ...task,
      clock: () => performance.now(),
      memory() {
        const { heapUsed, arrayBuffers } = process.memoryUsage();
        return heapUsed + arrayBuffers;
      },
      onFrame: (episode, frame) => task.position.set([episode, frame]),
      onEpisode: ({ frames, episodes }) => progress(`${frames} frames, ${episodes} episodes`),
    });
  } catch (error) {
    if (error instanceof Finding) return error.message;
    throw error;
  }
}

export const campaign: Campaign<FuzzOptions> = {
  about: "sends a server malformed input, and checks what it does",
  options: (command) =>
    command
      .option("--frames <n>", "how many", whole(1), 1_000_000)
      .option("--seed <n>", "what they are drawn with", whole(0), 1)
      .option("--episode <n>", `only this episode of ${FRAMES_PER_EPISODE} frames, counted from 0`, whole(0))
      .action(({ frames, episode = 0 }: FuzzOptions) => {
        const last = Math.ceil(frames / FRAMES_PER_EPISODE) - 1;
        if (episode > last)
          command.error(`error: --episode ${episode}: the last episode of ${frames} frames is ${last}`);
      }),
  async run(options, runner) {
    console.log(`seed ${options.seed}`);
    // A handler that never returns cannot be interrupted from within its thread.
    const position = new Int32Array(new SharedArrayBuffer(8));
    const hung = new Promise<string>((resolve) => {
      let before = "";
      setInterval(() => {
        const now = `--seed ${options.seed} --episode ${position[0]}, after ${position[1]} frames`;
        if (now === before) resolve(`${now}: a frame that never ends`);
        before = now;
      }, HANG_MS);
    });
    const report = await Promise.race([
      hung,
      runner.work<FuzzReport>(new URL(import.meta.url), { ...options, position }),
    ]);
    if (typeof report === "string") runner.fail(`found: npm run campaign -- fuzz --frames ${options.frames} ${report}`);
    else console.log(summary(report));
    return { frames: typeof report === "string" ? position[1]! : report.frames };
  },
};

function summary(report: FuzzReport): string {
  const closures = [...report.closures].sort(([, a], [, b]) => b - a).map(([why, n]) => `  ${n}  ${why}`);
  return [
    `${report.frames} frames sent in ${report.episodes} episodes, ${report.framesAccepted} taken for frames by the server`,
    `${report.connections} connections, ${report.replies} replies and events, ${report.txns} transactions`,
    `${report.recoveries} recoveries, each to the tree and the sessions that were there`,
    `longest event ${report.longestEvent.toFixed(1)} ms, at most ${Math.round(report.memoryMax / MIB)} MiB in use`,
    "connections ended because of:",
    ...closures,
  ].join("\n");
}
