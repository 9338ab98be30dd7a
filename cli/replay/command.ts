/**
 * `vivarium replay`: simulates a seed or a scenario (servers, requests and faults) and prints its timeline. Exit code 1
 * on a violation. A mutant is a bug that is planted on purpose.
 */
import { writeFileSync } from "node:fs";
import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";
import { findScenario } from "../../scenarios/catalogue.ts";
import { writeEdn, writeJson } from "../../check/index.ts";
import type { Micros } from "../../sim/base/time.ts";
import { MICROS_PER_MILLI } from "../../sim/base/time.ts";
import type { Choices } from "../../sim/explore/explore-seed.ts";
import type { Settings } from "../../sim/explore/settings.ts";
import { namesRole } from "../../sim/faults/roles.ts";
import { FAULT_KINDS } from "../../sim/faults/table.ts";
import { writesOf } from "../../sim/checkers/history/linearizable.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import { clientsOf, serversOf } from "../../sim/scenario/scenario.ts";
import { writeScenario } from "../../sim/scenario/file.ts";
import type { TranscriptSource } from "../../sim/timeline/transcript.ts";
import { Transcript } from "../../sim/timeline/transcript.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import { formatCauses, formatLine, formatTimeline } from "../../sim/timeline/timeline.ts";
import { timelineOf } from "../../sim/replay/timeline-of.ts";
import type { ClientHistory } from "../../sim/workload/history.ts";
import { plannerOption, servers, settings, standaloneOption } from "../explore/options.ts";
import { StartError } from "../../net/start-error.ts";
import { argumentOrSeed, seedOption } from "../options/seed.ts";
import { orMutantHelp } from "../options/mutants.ts";
import { mutantsFrom, scenarioFrom } from "../options/scenario-source.ts";
import { UsageError } from "../options/usage.ts";
import { VERSION } from "../../real/version.ts";
import { compareWithRecord, findFailingSeed, writeFailure } from "../../sim/explore/failure-file.ts";
import { recordScenario, withCauses } from "../../viewer/record/scenario.ts";
import { instant } from "../options/time.ts";
import { whole } from "../options/integer.ts";
import type { PageOptions } from "../options/page.ts";
import { writePage } from "../options/page.ts";
import type { Source } from "../options/scenario-source.ts";
import type { RealReplay } from "./real.ts";
import type { Stop } from "./steps.ts";
import { walk } from "./steps.ts";
import { formatUntested } from "./untested.ts";
import { tuneForSimulations } from "../workers/v8-flags.ts";

export interface ReplayOptions extends PageOptions {
  readonly servers?: Choices["servers"];
  /** Hosts and kinds of fault. */
  readonly only?: readonly string[];
  readonly set?: Settings;
  readonly mutant: readonly string[] | false;
  readonly latencies?: number;
  readonly standalone?: true;
  readonly planner?: boolean;
  readonly strict?: true;
  readonly requireFaults?: true;
  readonly full?: true;
  readonly transcript?: true;
  readonly packets?: true;
  /** Seconds. */
  readonly from?: number;
  readonly until?: number;
  readonly step?: true;
  readonly save?: string;
  readonly history?: string;
  /** Use real server processes instead of the simulator. */
  readonly real?: true;
  readonly slower?: number;
  readonly keep?: true;
}

/** A command's output streams. */
export interface Terminal {
  readonly print: (text: string) => void;
  /** Prints an error or warning on standard error. */
  readonly complain: (text: string) => void;
}
export const TERMINAL: Terminal = {
  print: (text) => void process.stdout.write(`${text}\n`),
  complain: (text) => void process.stderr.write(`vivarium: ${text}\n`),
};

export function register(command: Command): void {
  tuneForSimulations();
  command
    .argument("[what]", "a seed, a scenario file (JSON, JS or TS), a run page, or a name from the catalogue")
    .addOption(seedOption())
    .addOption(standaloneOption())
    .addOption(plannerOption())
    .addOption(new Option("--servers <n>", "number of voters for a seed, as in explore").argParser(servers))
    .addOption(
      new Option("--only <list>", "fault kinds for a seed; hosts for --transcript and --packets").argParser(words),
    )
    .addOption(new Option("--set <settings>", "server settings for a seed, as in explore").argParser(settings))
    .addOption(
      new Option("-m, --mutant <name>", 'plant a known bug; can be repeated; "help" lists them')
        .argParser(orMutantHelp(oneMore))
        .default([], "as recorded"),
    )
    .option("--no-mutant", "leave out the bug that a failure file recorded")
    .addOption(
      new Option("--latencies <n>", "if the run passes, try its schedule with up to n other seeds")
        .argParser(whole(1, 100_000))
        .conflicts("real"),
    )
    .option("--strict", "waive no invariant: data that the faults lose is a violation")
    .option("--require-faults", "fail if a fault of the scenario never strikes")
    .option("--html <file>", "draw the run as a self-contained page")
    .option("--open", "open that page in the browser")
    .option("--full", "print the unabridged timeline")
    .option("-t, --transcript", "print every event instead")
    .option("-p, --packets", "print every packet instead")
    .addOption(new Option("--from <seconds>", "start of the printed range, e.g. 2.5 or 400ms").argParser(instant("s")))
    .addOption(new Option("--until <seconds>", "end of the printed range").argParser(instant("s")))
    .option("-s, --step", "step through the timeline, showing each server's state")
    .option("--save <file>", "write the scenario to a file, to change it by hand")
    .option("--history <file>", "save the history of client writes, as JSON or Jepsen's .edn")
    .option("--real", "use real server processes over TCP, with the faults that they support")
    .addOption(
      new Option("--slower <times>", "with --real: multiply all times by this factor, for a busy machine").argParser(
        times,
      ),
    )
    .option("--keep", "with --real: keep the servers' directories")
    .addHelpText(
      "after",
      `
Examples:
  vivarium replay 4711                                 what happens with seed 4711
  vivarium replay 4711 --servers 5 --only crash,pause  as "vivarium explore" drew it
  vivarium replay failure.json --open                  draw it in the browser
  vivarium replay failure.json --step                  one line at a time
  vivarium replay 4711 --packets --only server1 --from 2.5 --until 3
  vivarium replay 4711 --mutant diff-when-absent       with a bug of ZooKeeper's history
  vivarium replay uncommitted-write-truncated --real   with kill -9, SIGSTOP and cut connections

Exit code: 0 all invariants held or were waived, 1 one was violated or a step got an unexpected result, 2 invalid input.
With --require-faults, a fault that never strikes also gives 1.`,
    )
    .action(async (what: string | undefined, options: ReplayOptions) => {
      process.exitCode = await replay(argumentOrSeed(command, what), options, TERMINAL);
    });
}

/** Returns the exit code. */
export async function replay(what: string, options: ReplayOptions, terminal: Terminal): Promise<number> {
  try {
    const { hosts, kinds } = splitOnly(options.only ?? []);
    const source = await scenarioFrom(
      what,
      {
        ...(options.servers !== undefined && { servers: options.servers }),
        ...(kinds.length > 0 && { only: kinds }),
        ...options.set,
        ...(options.real && { standalone: false, planner: false }),
        ...(options.standalone && { standalone: true }),
        ...(options.planner === false && { planner: false }),
      },
      options.mutant,
    );
    for (const warning of source.warnings ?? []) terminal.complain(warning);
    const scenario = options.strict ? { ...source.scenario, strict: true } : source.scenario;
    requireHosts(scenario, hosts);
    rejectUnusedOptions(options, hosts);
    if (options.save !== undefined) save(options.save, writeScenario(scenario));
    if (options.real === true && options.mutant !== false && (source.failure ?? source).mutants?.length)
      terminal.print("The recorded planted bug is left out: real servers have none.");
    if (options.real === true) return await replayOnRealServers(scenario, hosts, findScenario(what), options, terminal);
    return await simulate({ ...source, scenario }, hosts, options, terminal);
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof StartError)) throw error;
    terminal.complain(error.message);
    return 2;
  }
}

async function simulate(
  source: Source,
  hosts: readonly string[],
  options: ReplayOptions,
  { print }: Terminal,
): Promise<number> {
  const { transcript = false, packets = false, requireFaults = false, latencies } = options;
  const { scenario: given, failure } = source;
  const mutants = mutantsFrom(options.mutant, failure ?? source);
  const scenario = latencies === undefined ? given : (findFailingSeed(given, mutants, latencies) ?? given);
  const [from, until] = spanOf(options);
  const recorded = new Transcript({ transcript, packets, from, until, ...(hosts.length > 0 && { hosts }) });
  let clientHistory: ClientHistory | undefined;
  const timeline = timelineOf(scenario, {
    mutants,
    full: options.full === true || options.step === true,
    attach(world, history) {
      recorded.attach(world);
      clientHistory = history;
    },
  });
  if (options.history !== undefined) save(options.history, historyAs(options.history, clientHistory!));
  await printRun(
    withCauses(timeline, scenario, mutants),
    transcript || packets ? recorded.lines : undefined,
    options,
    print,
  );
  const passed = timeline.report.violation === undefined;
  const notes = failure === undefined ? [] : compareWithRecord(failure, scenario, mutants, timeline.report, VERSION);
  // Version 1 recorded a failure only in its description.
  const [, invariant, bug] = /^Breaks (\w+|data model)(?: with --mutant ([a-z-]+))?: /.exec(scenario.about) ?? [];
  if (invariant !== undefined && failure === undefined) {
    const outcome = timeline.report.violation?.invariant === invariant ? "reproduced" : "did NOT reproduce";
    notes.push(`The recorded failure ${outcome}: ${invariant}. This version 1 file has no trace hash to compare.`);
  }
  if (scenario.seed !== given.seed)
    notes.push(
      `The schedule passes with its own seed ${given.seed}; this is seed ${scenario.seed}. --save FILE keeps it.`,
    );
  else if (passed && bug !== undefined && mutants.size === 0)
    notes.push(`It was found with a planted bug: add --mutant ${bug}.`);
  else if (passed && latencies !== undefined) notes.push(`The schedule also passes with ${latencies} other seeds.`);
  else if (passed && notes.length + mutants.size > 0)
    notes.push("To try the schedule under other latencies, add --latencies 100.");
  const isMissed = passed && timeline.missed.length > 0;
  if (isMissed) notes.push(formatUntested(timeline.missed, requireFaults));
  if (notes.length > 0) print(`\n${notes.join("\n")}`);
  if (options.save !== undefined) save(options.save, writeFailure(scenario, mutants, timeline.report, VERSION));
  await writePage(options, () => recordScenario(scenario, mutants), print);
  return passed && !(isMissed && requireFaults) ? 0 : 1;
}

/** Formats the history as EDN or JSON, by the file's extension. Throws a {@link UsageError}. */
function historyAs(file: string, clientHistory: ClientHistory): string {
  const writes = writesOf(clientHistory);
  if (writes !== undefined) return file.endsWith(".edn") ? writeEdn(writes) : writeJson(writes, "zookeeper");
  throw new UsageError("--history: this run has container or TTL nodes, whose removal is not part of a client history");
}

async function replayOnRealServers(
  scenario: Scenario,
  hosts: readonly string[],
  entry: RealReplay["entry"],
  options: ReplayOptions,
  { print }: Terminal,
): Promise<number> {
  const { transcript = false, packets = false, mutant, slower = 1, keep = false, requireFaults = false } = options;
  if (transcript) throw new UsageError("--transcript is for the simulator; with --real there are --packets and --keep");
  if (options.history !== undefined) throw new UsageError("--history is for the simulator");
  if (scenario.standalone === true) throw new UsageError("--real runs ensembles, and this scenario is standalone");
  if (scenario.procedure !== undefined) throw new UsageError("--real does not run a scenario's procedure");
  if (scenario.faults.some(({ fault }) => namesRole(fault)))
    throw new UsageError(
      "--real needs faults that name hosts; roles such as leader work in the simulator and in chaos",
    );
  if (mutant !== false && mutant.length > 0)
    throw new UsageError("--mutant is for the simulator: real servers have no planted bugs");
  const [from, until] = spanOf(options);
  const recorded = new Transcript({ packets, from, until, ...(hosts.length > 0 && { hosts }) });
  const attach = (source: TranscriptSource): void => recorded.attach(source);
  const full = options.full ?? options.step ?? false;
  const { replayForReal } = await import("./real.ts");
  return replayForReal(
    { scenario, entry, slower, keep, full, requireFaults, attach, page: options },
    print,
    (timeline) => printRun(timeline, packets ? recorded.lines : undefined, options, print),
  );
}

/** Prints the timeline, or `transcriptLines` instead if given. */
async function printRun(
  fullTimeline: Omit<Timeline, "report">,
  transcriptLines: readonly Stop[] | undefined,
  options: ReplayOptions,
  print: Terminal["print"],
): Promise<void> {
  const [from, until] = spanOf(options);
  const timeline = { ...fullTimeline, lines: fullTimeline.lines.filter(({ at }) => at >= from && at <= until) };
  const stops = transcriptLines ?? timeline.lines.map((line) => ({ at: line.at, text: formatLine(line) }));
  const ending = [...formatCauses(timeline.causes), ...timeline.verdict];
  if (options.step === true) {
    print(timeline.opening.join("\n"));
    await walk(stops, (at) => timeline.standingsAt(at).lines(), process.stdin, process.stdout);
    print(`\n${ending.join("\n")}`);
  } else if (transcriptLines !== undefined) print([...stops.map(({ text }) => text), "", ...ending].join("\n"));
  else print(formatTimeline(timeline));
}

function spanOf({ from = 0, until = Infinity }: ReplayOptions): readonly [Micros, Micros] {
  return [from * 1000 * MICROS_PER_MILLI, until * 1000 * MICROS_PER_MILLI];
}

/** Splits the words of `--only` into hosts and kinds of fault. */
function splitOnly(only: readonly string[]): { readonly hosts: string[]; readonly kinds: string[] } {
  const hosts = only.filter((word) => /^(server|client)\d+$/.test(word));
  const kinds = only.filter((word) => !hosts.includes(word));
  const known = FAULT_KINDS.filter((row) => row.draw !== undefined).map(({ kind }) => kind);
  const unknown = kinds.find((kind) => !known.includes(kind));
  if (unknown === undefined) return { hosts, kinds };
  throw new UsageError(`--only: "${unknown}" is neither a host, like server1, nor one of ${known.join(", ")}`);
}

function requireHosts(scenario: Scenario, hosts: readonly string[]): void {
  const known = [...serversOf(scenario), ...clientsOf(scenario)];
  const unknown = hosts.find((host) => !known.includes(host));
  if (unknown !== undefined) throw new UsageError(`--only: there is no ${unknown}; there are ${known.join(", ")}`);
}

/** Rejects options that would have no effect. */
function rejectUnusedOptions(options: ReplayOptions, hosts: readonly string[]): void {
  const { transcript, packets, real, slower, keep, from = 0, until = Infinity } = options;
  if (hosts.length > 0 && transcript !== true && packets !== true) {
    throw new UsageError(`--only ${hosts.join(",")} is for --transcript and --packets: the timeline covers all hosts`);
  }
  if (real !== true && slower !== undefined) throw new UsageError("--slower is for --real");
  if (real !== true && keep === true) throw new UsageError("--keep is for --real");
  if (from > until) throw new UsageError(`--from ${from} comes after --until ${until}: there is nothing between them`);
}

function save(file: string, text: string): void {
  try {
    writeFileSync(file, text);
  } catch (error) {
    throw new UsageError(`cannot write ${file}: ${(error as Error).message}`, { cause: error });
  }
}

function times(text: string): number {
  const value = Number(text);
  if (/^\d{1,2}$/.test(text) && value >= 1) return value;
  throw new InvalidArgumentError("Write a whole number from 1 to 99.");
}
function words(text: string): string[] {
  return text.split(",").filter((word) => word !== "");
}
/** The parser of an option that can be repeated. */
export function oneMore(text: string, before: readonly string[] | false): string[] {
  return [...(before || []), text];
}
