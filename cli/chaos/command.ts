/** `vivarium chaos`: runs a client in any language against real servers under seeded faults. */
import { constants } from "node:os";
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";
import { prepareDirectory } from "../../net/directories.ts";
import { StartError } from "../../net/start-error.ts";
import { describePlanned } from "../../real/control/records.ts";
import { HAS_TERMINAL } from "../../real/servers/signals.ts";
import { plural } from "../../sim/timeline/format.ts";
import { whole } from "../options/integer.ts";
import { seedUpTo } from "../options/seed.ts";
import { UsageError } from "../options/usage.ts";
import type { Category } from "../../real/chaos/draw.ts";
import { CATEGORIES, categoryOf, drawSchedule } from "../../real/chaos/draw.ts";
import type { FailureOptions } from "./failure.ts";
import { reportFailure } from "./failure.ts";
import type { Outcome } from "../../real/chaos/run.ts";
import { runOnce } from "../../real/chaos/run.ts";
import type { Settings } from "../../real/chaos/schedule.ts";
import { DEFAULTS, RANGES, readSchedule } from "../../real/chaos/schedule.ts";
import { NOT_DETERMINISTIC, tailOf } from "../../real/chaos/trace.ts";

interface ChaosOptions extends Partial<Settings>, Partial<FailureOptions> {
  readonly runs?: number;
  readonly schedule?: string;
  readonly faults?: readonly Category[];
  readonly span: number;
  readonly out: string;
  readonly verbose?: true;
}

const RUNS_MAX = 1_000_000;
const DRAWN = { runs: 20, shrinkSeconds: 60, repeat: 10 };
const REPLAYED = { runs: 1, shrinkSeconds: 0, repeat: 0 };

export function register(command: Command): void {
  // Without commander's defaults, so that only given options override a schedule file.
  const setting = (flags: string, about: string): Option => {
    const name = new Option(flags).attributeName() as keyof Settings;
    return new Option(flags, `${about} (default: ${DEFAULTS[name]})`).argParser(whole(...RANGES[name]));
  };
  const defaults = (name: keyof typeof DRAWN): string => `(default: ${DRAWN[name]}; with --schedule ${REPLAYED[name]})`;
  command
    .usage("[options] -- COMMAND [ARGUMENT...]")
    .argument("[command...]", "the program and its arguments; no shell is used")
    .passThroughOptions()
    .addOption(
      setting("--seed <seed>", "the first seed: a number, or text such as a commit hash").argParser(
        seedUpTo(Number.MAX_SAFE_INTEGER - RUNS_MAX),
      ),
    )
    .option("--runs <n>", `number of runs ${defaults("runs")}`, whole(1, RUNS_MAX))
    .addOption(setting("--clients <n>", "copies of the command"))
    .addOption(setting("--servers <n>", "servers in the ensemble"))
    .option("--faults <list>", `draw only these: ${CATEGORIES.join(", ")}; or none`, categories)
    .option("--span <n>", "draw triggers among each client's first n writes or reads", whole(1, 100_000), 8)
    .addOption(
      new Option("--schedule <file>", "read the faults and settings from a file").conflicts(["faults", "span"]),
    )
    .addOption(setting("--timeout <seconds>", "a run that takes longer has hung"))
    .addOption(setting("--session-timeout <ms>", "the timeout that every session is granted"))
    .addOption(setting("--grace <ms>", "time that a client has after a pause to leave its sections"))
    .option("--shrink-seconds <n>", `time limit for shrinking ${defaults("shrinkSeconds")}`, whole(0, 86_400))
    .option("--repeat <n>", `runs that measure how often a failure reproduces ${defaults("repeat")}`, whole(0, 1000))
    .option("--out <directory>", "where failures are saved", ".vivarium/chaos")
    .option("--verbose", "print each run's schedule and the end of the commands' output")
    .addHelpText(
      "after",
      `
Each copy finds its connect string in ZOOKEEPER_HOSTS. See docs/chaos.md.
Exit code: 0 all runs passed, 1 a run failed, 2 bad input or no connection.

Example:  vivarium chaos --clients 2 -- python3 -m pytest test_lock.py`,
    )
    .action(async (words: string[], options: ChaosOptions) => {
      if (!words[0]) command.error("error: missing command, as in: vivarium chaos -- python3 client.py");
      process.exitCode = await chaos(words, options);
    });
}

/** Returns the exit code. */
async function chaos(command: readonly string[], options: ChaosOptions): Promise<number> {
  const interrupt = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => void ((signal !== "SIGHUP" || HAS_TERMINAL) && interrupt.abort(signal)));
  // A closed pipe must not turn a failure into exit code 0.
  process.stdout.on("error", () => {});
  try {
    if (process.platform === "win32") throw new UsageError("chaos needs POSIX signals; on Windows, run it in WSL");
    return await campaign(command, options, interrupt.signal);
  } catch (error) {
    if (interrupt.signal.aborted) {
      console.error(`vivarium: interrupted by ${interrupt.signal.reason}`);
      return 128 + constants.signals[interrupt.signal.reason as NodeJS.Signals];
    }
    if (!(error instanceof UsageError || error instanceof StartError || "syscall" in Object(error))) throw error;
    console.error(`vivarium: ${(error as Error).message}`);
    return 2;
  }
}

async function campaign(command: readonly string[], options: ChaosOptions, signal: AbortSignal): Promise<number> {
  const given: Partial<Settings> = Object.fromEntries(Object.entries(options).filter(([key]) => key in DEFAULTS));
  const stored = options.schedule === undefined ? undefined : readSchedule(options.schedule, given);
  const settings = stored ?? { ...DEFAULTS, ...given };
  const { runs, faults = CATEGORIES, span, ...onFailure } = { ...(stored ? REPLAYED : DRAWN), ...options };
  prepareDirectory(options.out, "--out");
  console.log(
    `${plural(runs, "run")} with ${plural(settings.servers, "server")} and ${plural(settings.clients, "client")}; sessions time out after ${settings.sessionTimeout} ms.`,
  );
  console.log(NOT_DETERMINISTIC);

  const struck: string[] = [];
  let [passed, missed, entries] = [0, 0, 0];
  let failed: Outcome | undefined;
  while (passed < runs && failed === undefined) {
    const schedule = stored ?? drawSchedule({ ...settings, seed: settings.seed + passed }, faults, span);
    const outcome = await runOnce(command, schedule, signal);
    const own = outcome.struck.map(categoryOf).filter((category) => category !== "heal");
    const unused = schedule.faults.filter(({ fault }) => !outcome.struck.some((one) => one.fault === fault));
    const name = stored ? `run ${passed + 1}` : `seed ${schedule.seed}`;
    console.log(
      `${name} ${outcome.failure ? "FAILED" : "passed"} in ${(outcome.lasted / 1000).toFixed(1)} s; struck: ${tally(own)}`,
    );
    for (const one of options.verbose ? schedule.faults : stored ? unused : [])
      console.log(`  ${unused.includes(one) ? "never struck" : "struck"}: ${describePlanned(one)}`);
    if (options.verbose)
      for (const [client, output] of outcome.outputs) console.log([`  ${client}:`, ...tailOf(output)].join("\n"));
    struck.push(...own);
    missed += unused.length;
    entries += outcome.entries;
    if (outcome.failure) failed = outcome;
    else passed++;
  }

  console.log(
    `\n${plural(passed, "run")} passed${failed ? ", 1 failed" : ""}. Faults struck: ${tally(struck)}.${missed > 0 ? ` Scheduled but never struck: ${missed}.` : ""}`,
  );
  if (entries > 0) console.log(`Critical sections were entered ${plural(entries, "time")}.`);
  if (failed === undefined) {
    if (struck.length === 0 && missed > 0)
      console.log("Warning: no fault struck, so these runs tested no fault handling.");
    return 0;
  }
  console.log(`\n${failed.failure!.invariant}: ${failed.failure!.what}`);
  await reportFailure(command, failed, onFailure, signal);
  return 1;
}

function tally(names: readonly string[]): string {
  return (
    [...new Set(names)].map((name) => `${names.filter((one) => one === name).length} ${name}`).join(", ") || "none"
  );
}

function categories(text: string): Category[] {
  const names = (text === "none" ? [] : text.split(",").map((name) => name.trim())) as Category[];
  if (names.every((name) => CATEGORIES.includes(name))) return names;
  throw new InvalidArgumentError(`Write none, or some of ${CATEGORIES.join(",")}.`);
}
