/** `vivarium explore` runs a campaign: one simulation per seed, on all cores. `explore merge` joins their reports. */
import type { Command } from "commander";
import { Option } from "commander";
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import { hasStandaloneFault } from "../../sim/explore/draw-standalone.ts";
import type { Choices } from "../../sim/explore/choices.ts";
import { joinReports } from "../../sim/explore/join-reports.ts";
import type { CampaignReport, Seeds } from "../../sim/explore/report.ts";
import { changeSince, newReport, ReportError } from "../../sim/explore/report.ts";
import { formatCampaign, formatChoices } from "../../sim/explore/format-campaign.ts";
import { scenario } from "../../sim/scenario/scenario.ts";
import { ignoredSettings } from "../../sim/timeline/ineffective.ts";
import { CampaignDirectory, readReportOf } from "./directory.ts";
import type { ExploreOptions } from "./options.ts";
import { addOptions, choicesOf, formatEmptyShard, HANG_SECONDS, seedsOf, VERBOSE_HELP } from "./options.ts";
import { list } from "../../sim/base/text.ts";
import { Exploration } from "./run.ts";
import { tuneForSimulations } from "../workers/v8-flags.ts";
import { escapeLine, formatComplaint } from "../../core/base/printable.ts";
import { fingerprint } from "../options/fingerprint.ts";

export function register(command: Command): void {
  tuneForSimulations();
  addOptions(command).action(async (options: ExploreOptions) => {
    process.exitCode = await withErrorExit(() => explore(options));
  });
  command
    .command("merge")
    .description("merge the reports of shards and print the summary")
    .argument("<directory...>", "the --out directory of each shard")
    .addOption(new Option("-o, --out <directory>", "write the merged report.json and junit.xml there"))
    .option("--verbose", VERBOSE_HELP)
    .action(async (directories: readonly string[], { out, verbose }: Pick<ExploreOptions, "out" | "verbose">) => {
      process.exitCode = await withErrorExit(() => merge(directories, out, verbose));
    });
}

/** Returns the exit code of `run`, or prints the error and returns 2 if the options or the directory are unusable. */
async function withErrorExit(run: () => number | Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof StartError || error instanceof ReportError)) throw error;
    process.stderr.write(`${formatComplaint(error.message)}\n`);
    return ExitCode.invocation;
  }
}

function merge(directories: readonly string[], out: string | undefined, verbose = false): number {
  const parts = directories.map((name) => ({ name, report: readReportOf(name) }));
  const report = joinReports(parts);
  if (report.seeds.every(({ count }) => count === 0))
    throw new StartError(`no seed has run in ${list(directories)}`, ExitCode.invocation);
  if (out !== undefined) {
    const directory = new CampaignDirectory(out);
    try {
      // A merged report may be overwritten, but the report of a campaign that ran in this directory may not.
      if (directory.report?.seeds.length === 1) {
        throw new StartError(
          `--out: ${out} holds a campaign of its own; choose another directory`,
          ExitCode.invocation,
        );
      }
      directory.save(report);
    } finally {
      directory.release();
    }
  }
  const open = parts.filter((part) => !part.report.finished).map(({ name }) => name);
  const more = open.length === 0 ? [] : [`not finished: ${list(open)}; rerun the original command to resume`];
  process.stdout.write(`${[...more, ...formatCampaign(report, verbose)].map(escapeLine).join("\n")}\n`);
  return report.failures.length === 0 ? 0 : 1;
}

async function explore(options: ExploreOptions): Promise<number> {
  const choices = choicesOf(options);
  const seeds = seedsOf(options);
  const { standalone, only, planner = true } = choices;
  if (standalone && only !== undefined && !hasStandaloneFault(only, planner))
    throw new StartError("--only: a standalone server gets no fault of these kinds", ExitCode.invocation);
  if (seeds.count === 0 && options.out === undefined)
    throw new StartError(formatEmptyShard(options), ExitCode.invocation);
  if (options.workers === 0 && options.hangSeconds !== HANG_SECONDS)
    throw new StartError("--hang-seconds needs a worker: nothing can end a run with --workers 0", ExitCode.invocation);
  for (const note of ignoredSettings(scenario({ config: choices.config ?? {} })))
    process.stderr.write(`vivarium: --set: ${note}\n`);
  const directory = options.out === undefined ? undefined : new CampaignDirectory(options.out);
  try {
    const before = directory?.report ?? newReport(choices, seeds.first, seeds.every, directory ? fingerprint() : "");
    if (directory?.report !== undefined) requireSameCampaign(options.out!, before, choices, seeds);
    return await new Exploration(options, seeds, before, directory).run();
  } finally {
    directory?.release();
  }
}

/** A campaign resumes only with the same options and build. Throws a {@link StartError}. */
function requireSameCampaign(out: string, report: CampaignReport, choices: Choices, { first, every }: Seeds): void {
  const refuse = (why: string): never => {
    throw new StartError(`--out: ${out} holds ${why}; choose another directory`, ExitCode.invocation);
  };
  const [seeds, more] = report.seeds;
  if (more !== undefined) refuse("a merged report");
  const isSame =
    seeds!.first === first && seeds!.every === every && formatChoices(report.choices) === formatChoices(choices);
  if (!isSame) {
    const shown = [0, 1, 2].map((index) => seeds!.first + index * seeds!.every);
    refuse(`another campaign, of seeds ${shown.join(", ")}, … with ${formatChoices(report.choices)}`);
  }
  const change = changeSince(report, fingerprint());
  if (change !== undefined) refuse(`a campaign of another version of the code: ${change}`);
}
