/**
 * `vivarium spread`: runs a test command that uses `vivarium/testing` once on each core, each with its own seeds, until
 * one fails. The command gets its seeds in `VIVARIUM_RUNS`, `VIVARIUM_SEED` and `VIVARIUM_SHARD`. The kit creates the
 * file that `VIVARIUM_STARTED` names, because a test runner whose filter selects no simulation exits with 0.
 */
import type { ChildProcess } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import path from "node:path";
import { Option } from "commander";
import type { Command } from "commander";
import { escapeLine } from "../core/base/printable.ts";
import { spawn } from "cross-spawn";
import { isWindows } from "../net/system/platform.ts";
import { seedUpTo } from "./options/seed.ts";
import { whole } from "./options/integer.ts";

interface SpreadOptions {
  readonly workers: number;
  readonly runs: number;
  readonly seed: number;
}
interface Done {
  readonly code: number;
  readonly output: string;
}

const INTERRUPTED = 130;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

export function register(command: Command): void {
  command
    .argument("<command...>", "the test command")
    .addOption(
      new Option("-w, --workers <n>", "parallel processes")
        .argParser(whole(1))
        .default(availableParallelism(), "one for each core"),
    )
    .option("-r, --runs <n>", "seeds for each test", whole(1), 10_000)
    .option("--seed <seed>", "the first seed, a number or text", seedUpTo(), 1)
    .passThroughOptions()
    .addHelpText(
      "after",
      `
The kit tells spread that a simulation has started by writing a file in the
temporary directory. The variable VIVARIUM_STARTED has the path of that file. So
if the command of spread is a wrapper script, it must pass that variable on. If
the command starts a container, the container must share the temporary
directory.

Example:
  vivarium spread --runs 100000 npx vitest run lock.test.js --testTimeout 0

Exit code: 0 when every seed passed, 2 when the command started no simulation,
otherwise that of the first run that failed.`,
    )
    .action(async (words: readonly string[], options: SpreadOptions) => {
      let directory: string;
      try {
        // Absolute, because the command may change its working directory.
        directory = mkdtempSync(path.resolve(tmpdir(), "vivarium-spread-"));
      } catch (error) {
        console.error(`vivarium: no temporary directory can be created: ${(error as Error).message}`);
        process.exitCode = 2;
        return;
      }
      try {
        process.exitCode = await spread(words, options, path.join(directory, "started"));
      } finally {
        rmSync(directory, { recursive: true, force: true });
      }
    });
}

async function spread(
  [file = "", ...words]: readonly string[],
  { workers, runs, seed }: SpreadOptions,
  started: string,
): Promise<number> {
  const children = new Set<ChildProcess>();
  const stop = (): void => children.forEach(endGroup);
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
    stop();
  };
  for (const signal of SIGNALS) process.once(signal, interrupt);
  const ends = Array.from({ length: workers }, (_, i) => {
    const own = { VIVARIUM_RUNS: String(runs), VIVARIUM_SEED: String(seed), VIVARIUM_SHARD: `${i + 1}/${workers}` };
    const env = { ...process.env, ...own, VIVARIUM_STARTED: started };
    const child = spawn(file, words, { env, stdio: ["ignore", "pipe", "pipe"], detached: !isWindows() });
    children.add(child);
    return endOf(child).finally(() => children.delete(child));
  });
  const failed = await firstFailure(ends);
  stop();
  for (const signal of SIGNALS) process.off(signal, interrupt);
  if (failed !== undefined) process.stdout.write(failed.output);
  // An interrupted command may exit with code 0, which must not count as a pass.
  if (isInterrupted) return INTERRUPTED;
  if (failed !== undefined) return failed.code;
  if (!existsSync(started)) {
    console.error(
      "vivarium: the command passed, but no simulation reported its start: check that the command selects a test that calls simulate or forAll, and passes VIVARIUM_STARTED on",
    );
    return 2;
  }
  console.log(`seeds ${seed} to ${seed + runs - 1}: every test passed`);
  return 0;
}

/** Ends a command with everything that it has started: npx passes no signal on. */
function endGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  // Windows has no process groups. The command may be gone already.
  if (isWindows())
    return void spawn("taskkill", ["/T", "/F", "/PID", String(pid)], { stdio: "ignore" }).on("error", () => {});
  try {
    process.kill(-pid);
  } catch {
    // The process group is already gone.
  }
}

function endOf(child: ChildProcess): Promise<Done> {
  return new Promise((resolve) => {
    let output = "";
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.setEncoding("utf8").on("data", (text: string) => (output += text));
    }
    child.on("error", (error) => resolve({ code: 2, output: `${escapeLine(error.message)}\n` }));
    child.on("close", (code) => resolve({ code: code ?? INTERRUPTED, output }));
  });
}

async function firstFailure(ends: readonly Promise<Done>[]): Promise<Done | undefined> {
  return new Promise((resolve) => {
    let left = ends.length;
    for (const end of ends) {
      void end.then((done) => {
        if (done.code !== 0) resolve(done);
        else if (--left === 0) resolve(undefined);
      });
    }
  });
}
