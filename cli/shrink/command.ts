/**
 * `vivarium shrink`: minimizes a failing scenario (the servers, requests and faults of a simulation), and saves it as a
 * file and as a test. A mutant is a bug that is planted on purpose.
 */
import path from "node:path";
import { Option } from "commander";
import type { Command } from "commander";
import type { MutantName } from "../../core/mutants.ts";
import type { Choices } from "../../sim/explore/choices.ts";
import type { Settings } from "../../sim/explore/settings.ts";
import { invariantOf } from "../../sim/base/invariants.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { writeFailure } from "../../sim/explore/failure-file.ts";
import { isWrittenTest, writeTest } from "../../sim/shrink/write-test.ts";
import { formatTimeline } from "../../sim/timeline/timeline.ts";
import { timelineOf } from "../../sim/replay/timeline-of.ts";
import { prepareDirectory } from "../../net/system/directories.ts";
import { StartError } from "../../net/system/start-error.ts";
import { replace } from "../explore/directory.ts";
import { faultKinds, HANG_SECONDS, plannerOption, servers, settings, standaloneOption } from "../explore/options.ts";
import { oneMore } from "../replay/options.ts";
import type { Terminal } from "../replay/terminal.ts";
import { TERMINAL } from "../replay/terminal.ts";
import { argumentOrSeed, seedOption } from "../options/seed.ts";
import { withCauses } from "../../viewer/record/scenario.ts";
import { orMutantHelp } from "../options/mutants.ts";
import { mutantsFrom, scenarioFrom } from "../options/scenario-source.ts";
import { quoted, UsageError } from "../options/usage.ts";
import { buildName } from "../options/fingerprint.ts";
import type { Smallest } from "./run.ts";
import { describeShrinking, shrinkInWorker } from "./run.ts";
import { duration } from "../options/time.ts";
import type { OutputKind } from "../../net/system/output-file.ts";
import { freeStem } from "../../net/system/output-file.ts";
import { keepCopy } from "../options/replaced.ts";
import { SAVED_SCENARIO } from "../options/saved-scenario.ts";
import { printable } from "../../core/base/printable.ts";
import { escapeTimeline } from "../../sim/timeline/escape.ts";
import { vivariumCommand } from "../../real/program.ts";

export interface ShrinkCommandOptions {
  readonly servers?: Choices["servers"];
  readonly only?: readonly string[];
  readonly set?: Settings;
  readonly mutant: readonly string[];
  /** CPU time, so that a busy machine does not make the result worse. */
  readonly seconds: number;
  readonly standalone?: true;
  readonly planner?: boolean;
  readonly out: string;
}

const SECONDS = 25;
/** In characters, without the extension. A character may take three bytes, and a file name at most 255. */
const FILE_NAME_MAX = 80;
const WRITTEN_TEST: OutputKind = { name: "a test that shrink wrote", head: /^\/\*\* /, isReplaceable: isWrittenTest };

export function register(command: Command): void {
  command
    .argument("[failure]", "a scenario file (JSON, JS or TS), a run page, a seed, or a name from the catalogue")
    .addOption(seedOption())
    .addOption(
      new Option("-m, --mutant <name>", 'plant a known bug; can be repeated; "help" lists them')
        .argParser(orMutantHelp(oneMore))
        .default([], "as recorded"),
    )
    .addOption(new Option("--seconds <s>", "limit of CPU time").argParser(duration("s")).default(SECONDS))
    .option("-o, --out <directory>", "where to write the scenario and the test", ".")
    .addOption(new Option("--servers <n>", "number of voters for a seed, as in explore").argParser(servers))
    .addOption(new Option("--only <kinds>", "fault kinds for a seed").argParser(faultKinds))
    .addOption(new Option("--set <settings>", "server settings for a seed, as in explore").argParser(settings))
    .addOption(standaloneOption())
    .addOption(plannerOption())
    .addHelpText(
      "after",
      `
Removes faults, requests, clients and servers, and rounds settings and times, as long as the same invariant is
violated. If the original passes without its faults, so does the result.
Prints the timeline, and writes a scenario for "vivarium replay" and a vitest test that fails until the bug
is fixed. With a planted bug, the test passes and checks that the bug is caught.
If a file of your own has the name of either, both names get a number. An earlier result is replaced, and
a copy of it is kept in .vivarium/replaced, beside the files.
Ctrl-C ends the search and keeps what it has found. So does a run that exhausts memory, or that takes more CPU time
than both ${HANG_SECONDS} s and --seconds.

Examples:
  vivarium shrink data/failures/seed-4711.json         what "vivarium explore" has found
  vivarium shrink 4711 --mutant diff-when-absent       a seed, with a planted bug
  vivarium shrink failure.json --seconds 120 --out test/found

Exit code: 0 the failure was shrunk, 2 nothing fails, the first runs did not finish, or invalid input.`,
    )
    .action(async (what: string | undefined, options: ShrinkCommandOptions) => {
      process.exitCode = await shrinkFailure(argumentOrSeed(command, what), options, TERMINAL);
    });
}

/** Returns the exit code. */
export async function shrinkFailure(what: string, options: ShrinkCommandOptions, terminal: Terminal): Promise<number> {
  const { only, servers: voters, seconds: within, out } = options;
  try {
    const source = await scenarioFrom(
      what,
      {
        ...(voters && { servers: voters }),
        ...(only && { only }),
        ...options.set,
        ...(options.standalone && { standalone: true }),
        ...(options.planner === false && { planner: false }),
      },
      options.mutant,
      terminal.progress,
    );
    const { scenario, failure } = source;
    const mutants = mutantsFrom(options.mutant, failure ?? source);
    const shrunk = await shrinkInWorker({ scenario, mutants, seconds: within }, HANG_SECONDS, () =>
      prepareDirectory(out, "--out"),
    );
    if (shrunk === undefined) {
      const hint = mutants.size === 0 ? "; was it found with --mutant?" : "";
      throw new UsageError(`all invariants hold in ${printable(scenario.name)}: there is no failure to shrink${hint}`);
    }
    saveAndPrint(scenario, renamed(shrunk, scenario.name), mutants, out, terminal);
    return 0;
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof StartError)) throw error;
    terminal.complain(error.message);
    return 2;
  }
}

function saveAndPrint(
  before: Scenario,
  shrunk: Smallest,
  mutants: ReadonlySet<MutantName>,
  out: string,
  { print }: Terminal,
): void {
  const { scenario, violation, seeds = 0 } = shrunk;
  const stem = freeStem(path.join(out, fileNameOf(scenario.name)), {
    ".json": SAVED_SCENARIO,
    ".test.ts": WRITTEN_TEST,
  });
  const file = `${stem}.json`;
  const test = `${stem}.test.ts`;
  const run = timelineOf(scenario, { mutants });
  const written = writeFailure(scenario, mutants, run.report, buildName);
  const timelineText = formatTimeline(escapeTimeline(withCauses(run, scenario, mutants)));
  const testText = writeTest(scenario, violation, { mutants: [...mutants], seeds });
  try {
    keepCopy(file, [written], print);
    keepCopy(test, [testText], print);
    replace(file, written);
    replace(test, testText);
  } catch (error) {
    // Print the result, which took long to find, so that it is not lost.
    print(`${timelineText}\n\n${written}`);
    throw new UsageError(`this scenario cannot be saved: ${(error as Error).message}`, { cause: error });
  }
  print(`${timelineText}

${describeShrinking(before, shrunk)}
  ${printable(file)}   ${vivariumCommand()} replay ${printable(quoted(file))}
  ${printable(test)}   npx vitest run ${printable(quoted(test))}`);
}

/** A scenario's name may contain any character. */
function fileNameOf(name: string): string {
  return name.replace(/[^\p{L}\p{N}._-]+/gu, "-").slice(0, FILE_NAME_MAX);
}

/** Names the scenario after the violated invariant and the original scenario. */
function renamed(shrunk: Smallest, from: string): Smallest {
  const { scenario, violation } = shrunk;
  const id = violation.invariant.toLowerCase().replace(/\W+/g, "-");
  const name = from.startsWith(`${id}-`) ? from : `${id}-${from}`;
  const rule = invariantOf(violation.invariant)?.holds;
  return { ...shrunk, scenario: { ...scenario, name, about: rule === undefined ? "" : `Invariant: ${rule}` } };
}
