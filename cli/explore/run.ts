/** Drives a campaign of `vivarium explore` (one simulation per seed): progress, signals, and saving the report. */
import { ExitCode, StartError } from "../../net/system/start-error.ts";
import type { Choices } from "../../sim/explore/choices.ts";
import type { CampaignReport, Failure, Seeds } from "../../sim/explore/report.ts";
import { Tally } from "../../sim/explore/tally.ts";
import { formatCampaign } from "../../sim/explore/format-campaign.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { Campaign } from "./campaign.ts";
import type { CampaignDirectory } from "./directory.ts";
import { formatPlantedBugs } from "../../sim/timeline/planted-bugs.ts";
import { reportFailure } from "./failures.ts";
import type { ExploreOptions } from "./options.ts";
import { formatEmptyShard } from "./options.ts";
import { ProgressLine } from "./progress.ts";
import { HAS_TERMINAL, isEcho } from "../../real/servers/signals.ts";
import { escapeLine, formatComplaint } from "../../core/base/printable.ts";

const SAVE_MS = 2000;
/** The shell's exit code for a process that each signal ended. */
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

export class Exploration {
  readonly #options: ExploreOptions;
  readonly #choices: Choices;
  readonly #seeds: Seeds;
  readonly #directory: CampaignDirectory | undefined;
  /** The time spent before the campaign was resumed. */
  readonly #secondsBefore: number;
  readonly #tally: Tally;
  readonly #campaign: Campaign;
  readonly #line: ProgressLine;
  readonly #followUps: ReturnType<typeof reportFailure>[] = [];
  #saveError: string | undefined;
  #stopping = false;

  constructor(options: ExploreOptions, seeds: Seeds, before: CampaignReport, directory: CampaignDirectory | undefined) {
    const { minutes = Infinity, keepGoing = false, workers, hangSeconds } = options;
    this.#options = options;
    this.#choices = before.choices;
    this.#seeds = seeds;
    this.#directory = directory;
    this.#secondsBefore = before.seconds;
    this.#tally = new Tally(before);
    const lasts = minutes * 60_000 - before.seconds * 1000;
    const plan = { seeds, lasts, keepGoing, workers, hangSeconds };
    this.#campaign = new Campaign(plan, before.choices, this.#tally, (failure, scenario) =>
      this.#onFailure(failure, scenario),
    );
    this.#line = new ProgressLine(() => {
      const { lasted } = this.#campaign;
      const done = minutes === Infinity ? this.#tally.count / seeds.count : 1 - (lasts - lasted) / (minutes * 60_000);
      return { tally: this.#tally, done: Math.min(done, 1), milliseconds: lasted };
    });
  }

  /** Returns the exit code. Throws a {@link StartError} when the report could not be written in the end. */
  async run(): Promise<number> {
    const { mutant } = this.#choices;
    if (mutant !== undefined) printLines([...formatPlantedBugs(new Set([mutant])), ""]);
    const saving = setInterval(() => this.#save(), SAVE_MS);
    const signals = Object.keys(SIGNALS) as (keyof typeof SIGNALS)[];
    for (const signal of signals) process.on(signal, this.#onSignal);
    // The reader closed the pipe, as `head` does.
    process.stdout.on("error", () => this.#campaign.stop());
    const hadNothingToDo = this.#campaign.isFinished;
    await this.#campaign.run();
    for (const signal of signals) process.off(signal, this.#onSignal);
    clearInterval(saving);
    this.#line.end();
    this.#save();
    if (this.#tally.count === 0) return this.#endWithoutSeeds();
    const report = this.#report();
    await this.#explainFailures();
    if (hadNothingToDo) printLines(["this campaign is already complete; ask for more seeds to extend it"]);
    if (this.#stopping && !report.finished) printLines([this.#formatResumeHint()]);
    printLines(formatCampaign(report, this.#options.verbose));
    if (this.#saveError !== undefined) throw new StartError(this.#saveError, ExitCode.invocation);
    return report.failures.length === 0 ? 0 : 1;
  }

  /** Only an empty shard passes: a fixed number of shards may exceed the seeds, and the merge needs each report. */
  #endWithoutSeeds(): number {
    const error = this.#seeds.count > 0 ? "no seed has run: --minutes is too short" : this.#saveError;
    if (error !== undefined) throw new StartError(error, ExitCode.invocation);
    printLines([`${formatEmptyShard(this.#options)}; its empty report can be merged`]);
    return 0;
  }

  /** After a signal, the remaining failures are not shrunk. An error here must not hide the campaign's result. */
  async #explainFailures(): Promise<void> {
    let interrupted = this.#stopping;
    const onInterrupt = (): void => void (interrupted = true);
    process.once("SIGINT", onInterrupt);
    for (const followUp of this.#followUps)
      await followUp(!interrupted).catch((error: Error) => process.stderr.write(`${formatComplaint(error.message)}\n`));
    process.off("SIGINT", onInterrupt);
  }

  /** The first signal lets the running seeds finish; a second one exits. `isEcho` detects a duplicate of one signal. */
  readonly #onSignal = (signal: keyof typeof SIGNALS): void => {
    if (signal === "SIGHUP" && !HAS_TERMINAL) return;
    const again = !isEcho();
    if (this.#stopping && again) process.exit(SIGNALS[signal]);
    if (this.#stopping) return;
    this.#stopping = true;
    this.#line.clear();
    process.stderr.write(`finishing the running seeds (${signal})\n`);
    this.#campaign.stop();
  };

  #formatResumeHint(): string {
    const { from, shard } = this.#options;
    const { count } = this.#tally;
    const all = this.#seeds.count === Infinity ? "" : ` of ${this.#seeds.count}`;
    const how =
      this.#directory === undefined ? `--from ${from + count * shard.of} resumes` : "the same command resumes";
    return `stopped after ${count}${all} seeds; ${how} from there`;
  }

  #report(): CampaignReport {
    return this.#tally.report(this.#secondsBefore + this.#campaign.lasted / 1000, this.#campaign.isFinished);
  }

  /** A failed save keeps the old report and is retried later. */
  #save(): void {
    this.#saveError = undefined;
    try {
      this.#directory?.save(this.#report());
    } catch (error) {
      this.#saveError = `--out: the report cannot be written: ${(error as Error).message}`;
    }
  }

  #onFailure(failure: Failure, scenario: Scenario | undefined): void {
    this.#line.clear();
    this.#followUps.push(reportFailure(failure, scenario, this.#choices, this.#options));
  }
}

function printLines(lines: readonly string[]): void {
  process.stdout.write(`${lines.map(escapeLine).join("\n")}\n`);
}
