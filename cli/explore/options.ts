/** The options of `vivarium explore`, which simulates one generated scenario for each of many seeds. */
import { availableParallelism } from "node:os";
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";
import type { MutantName } from "../../core/mutants.ts";
import { sentence } from "../../sim/base/text.ts";
import { isMutant, orMutantHelp, suggestMutants } from "../options/mutants.ts";
import type { Choices } from "../../sim/explore/choices.ts";
import type { Seeds } from "../../sim/explore/report.ts";
import type { Settings } from "../../sim/explore/settings.ts";
import { readSettings } from "../../sim/explore/settings.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { ScenarioError } from "../../sim/scenario/scenario.ts";
import { seedUpTo } from "../options/seed.ts";
import { whole } from "../options/integer.ts";
import { duration, wholeDuration } from "../options/time.ts";

export interface ExploreOptions {
  readonly seeds: number;
  readonly minutes?: number;
  readonly from: number;
  readonly shard: Shard;
  readonly servers?: readonly [least: number, most: number];
  readonly only?: readonly string[];
  readonly set?: Settings;
  readonly mutant?: MutantName;
  readonly standalone?: true;
  readonly planner?: boolean;
  readonly keepGoing?: true;
  readonly workers: number;
  readonly hangSeconds: number;
  readonly shrink: boolean;
  readonly shrinkSeconds: number;
  readonly timeline: boolean;
  readonly html: boolean;
  readonly open?: true;
  readonly verbose?: true;
  readonly out?: string;
}
interface Shard {
  readonly number: number;
  readonly of: number;
}

const SEEDS = 1000;
/** Hundreds of times the usual CPU time of a run. */
export const HANG_SECONDS = 60;
export const VERBOSE_HELP = "also print what the runs covered, and which checks were relaxed";
const VOTERS_MAX = 9;
/** Half of the safe integers, so that a campaign cannot run past them. */
const FROM_MAX = 2 ** 52;
/** The kinds of fault that a seed can generate. The others occur only in hand-written scenarios. */
const GENERATED_KINDS = FAULT_KINDS.filter((row) => row.draw !== undefined).map(({ kind }) => kind);

/** Refuses `--seed` with a hint. commander would suggest `--seeds`, which is a count. */
function rejectedSeedOption(): Option {
  return new Option("--seed <seed>").hideHelp().argParser((seed) => {
    throw new InvalidArgumentError(`To run one seed: vivarium replay ${/^\d+$/.test(seed) ? seed : "--seed TEXT"}`);
  });
}

export function standaloneOption(): Option {
  return new Option("--standalone", "seeds crash a standalone server instead of an ensemble").conflicts("servers");
}

export function plannerOption(): Option {
  return new Option("--no-planner", "a seed is one run with a random schedule, and no faults are placed");
}

export function addOptions(command: Command): Command {
  return command
    .addOption(rejectedSeedOption())
    .addOption(standaloneOption())
    .addOption(new Option("-n, --seeds <n>", "how many seeds").argParser(whole(1)).default(SEEDS))
    .addOption(
      new Option("-m, --minutes <m>", "run for this many minutes instead, or for a time such as 30s")
        .argParser(duration("min"))
        .conflicts("seeds"),
    )
    .addOption(new Option("--from <seed>", "the first seed, a number or text").argParser(seedUpTo(FROM_MAX)).default(1))
    .addOption(
      new Option("--shard <i/n>", "run shard i of n: every nth seed, starting with the ith")
        .argParser(shard)
        .default({ number: 1, of: 1 }, "1/1"),
    )
    .addOption(
      new Option("--servers <n>", "number of voters, or a range such as 3..7 (default: 3, sometimes 5)").argParser(
        servers,
      ),
    )
    .addOption(
      new Option("--only <kinds>", `comma-separated fault kinds: ${GENERATED_KINDS.join(", ")}`).argParser(faultKinds),
    )
    .addOption(
      new Option(
        "--set <settings>",
        "comma-separated server settings, e.g. reconfigEnabled=true,tickTime=500; an unknown name lists them",
      ).argParser(settings),
    )
    .addOption(plannerOption())
    .addOption(new Option("--mutant <name>", 'plant a known bug; "help" lists them').argParser(orMutantHelp(mutant)))
    .option("-k, --keep-going", "do not stop at a failure: collect the first of each kind")
    .addOption(
      new Option("--workers <n>", "processes; 0 runs everything in this one, for a debugger")
        .argParser((text) => (text === "all" ? availableParallelism() : whole(0)(text)))
        .default(availableParallelism(), "all"),
    )
    .option("--hang-seconds <s>", "CPU time after which one run counts as hung", wholeDuration("s", 1), HANG_SECONDS)
    .option("-o, --out <directory>", "write report.json, junit.xml and failures there; resumes an existing campaign")
    .option("--shrink-seconds <s>", "CPU time for shrinking each failure", duration("s"), 25)
    .option("--verbose", VERBOSE_HELP)
    .option("--no-shrink", "do not shrink failures")
    .option("--no-timeline", "do not print their timelines")
    .option("--no-html", "do not write their run pages")
    .addOption(new Option("--open", "open their run pages in the browser").conflicts("html"))
    .addHelpText(
      "after",
      `
Each seed generates a scenario and runs it in virtual time: clients send requests while servers crash and links fail.
Then all faults heal, and the history is checked against ZooKeeper's guarantees. A failure is shrunk, printed as a
timeline, and saved as a scenario file and a run page, in data/failures or --out. The files are seed-N.json,
seed-N.shrunk.json and seed-N.html. With a planted bug, their names begin with the name of that bug.
After its first run, a seed makes further runs, which place faults at single steps of the protocol.
A seed that hangs or runs out of memory is a failure too. With --workers 0 nothing detects such a seed.
Ctrl-C finishes the running seeds; a second Ctrl-C stops at once.

Examples:
  vivarium explore                                  a first look, until something fails
  vivarium explore --mutant commit-without-quorum   see a bug being found
  vivarium explore --only crash,partition --servers 5 --minutes 10
  vivarium explore --set localSessionsEnabled=true  fix a setting for all seeds
  vivarium explore --seeds 1000000 --keep-going --out nightly
                                                    rerun it to resume
  vivarium explore --shard 1/2 --out one            on one machine,
  vivarium explore --shard 2/2 --out two            on another, and then
  vivarium explore merge one two

Exit code: 0 all invariants held, 1 one was violated or a seed did not finish,
2 invalid options, no seed to run or unusable --out.`,
    );
}

export function choicesOf({ servers, only, set, mutant, standalone, planner }: ExploreOptions): Choices {
  return {
    ...(servers !== undefined && { servers }),
    ...(only !== undefined && { only }),
    ...set,
    ...(standalone && { standalone }),
    ...(planner === false && { planner }),
    ...(mutant !== undefined && { mutant }),
  };
}

/** The seeds of this shard. `--seeds` counts the seeds of all shards together. */
export function seedsOf({ seeds, minutes, from, shard }: ExploreOptions): Seeds {
  const count = minutes === undefined ? Math.max(0, Math.ceil((seeds - shard.number + 1) / shard.of)) : Infinity;
  return { first: from + shard.number - 1, every: shard.of, count };
}

export function formatEmptyShard({ shard, seeds }: ExploreOptions): string {
  return `shard ${shard.number}/${shard.of} has no seed with --seeds ${seeds}`;
}

function shard(text: string): Shard {
  const [number, of] = (/^(\d{1,6})\/(\d{1,6})$/.exec(text) ?? []).slice(1).map(Number);
  if (number !== undefined && of !== undefined && 1 <= number && number <= of) return { number, of };
  throw new InvalidArgumentError("Write i/n with i from 1 to n, e.g. 1/4 for the first of four.");
}

/** `3`, or `3..7`. */
export function servers(text: string): readonly [number, number] {
  const [, least, most = least] = /^(\d)(?:\.\.(\d))?$/.exec(text) ?? [];
  const range = [Number(least), Number(most)] as const;
  if (1 <= range[0] && range[0] <= range[1]) return range;
  throw new InvalidArgumentError(`Write a number from 1 to ${VOTERS_MAX}, or a range such as 3..7.`);
}

export function faultKinds(text: string): readonly string[] {
  const kinds = text.split(",").map((kind) => kind.trim());
  const unknown = kinds.find((kind) => !GENERATED_KINDS.includes(kind));
  if (unknown === undefined) return GENERATED_KINDS.filter((kind) => kinds.includes(kind));
  throw new InvalidArgumentError(`Unknown fault kind "${unknown}"; there are ${GENERATED_KINDS.join(", ")}.`);
}

export function settings(text: string): Settings {
  try {
    return readSettings(text);
  } catch (error) {
    if (error instanceof ScenarioError) throw new InvalidArgumentError(`${error.message}.`);
    throw error;
  }
}

function mutant(text: string): MutantName {
  if (isMutant(text)) return text;
  throw new InvalidArgumentError(sentence(suggestMutants(text)));
}
