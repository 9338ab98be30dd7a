/**
 * `vivarium replay --real`: runs a scenario (requests and faults) on real server processes. Prints the faults that they
 * do not support, the timeline, and how the run differed from what the scenario expects.
 */
import type { NamedScenario as CatalogueEntry } from "../../scenarios/catalogue.ts";
import { missingOf, missingResultOf } from "../../scenarios/named-scenario.ts";
import type { Scenario } from "../../sim/scenario/scenario.ts";
import type { Timeline } from "../../sim/timeline/timeline.ts";
import { formatIneffective } from "../../sim/timeline/ineffective.ts";
import type { RealOptions, RealReport } from "../../real/run-scenario.ts";
import { runOnRealServers } from "../../real/run-scenario.ts";
import { requireSignals } from "../../real/servers/signals.ts";
import { differencesOf, whyNotReal } from "../../real/world.ts";
import { clientsOf, serversOf } from "../../sim/scenario/scenario.ts";
import { recordRun } from "../../viewer/record/run.ts";
import { writePage } from "../options/page.ts";
import { differencesOnApache, isLeftOutOnApache, requireApache, slowerForApache } from "../../real/apache-scenario.ts";
import { describeIncident, stallsOf } from "../../real/account.ts";
import { departuresOf, formatDepartures } from "../../sim/run/account-notes.ts";
import { mustHold } from "../../sim/checkers/waivers/exceptions.ts";
import { UNCHECKED_RESULTS } from "../../sim/run/results/unchecked.ts";
import type { ReplayOptions } from "./options.ts";
import type { Result } from "./result.ts";
import { hintsOn, resultOf } from "./result.ts";
import { printable } from "../../core/base/printable.ts";

export interface RealReplay extends Pick<RealOptions, "attach"> {
  readonly scenario: Scenario;
  readonly isWritten: boolean;
  /** Set if the scenario is built in. The entry says what is expected to happen. */
  readonly entry: CatalogueEntry | undefined;
  readonly full: boolean;
  readonly options: ReplayOptions;
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** With more event loop lag than this, in milliseconds, servers with short ticks time each other out. */
const LATENESS_MAX = 100;

class Interrupted extends Error {}

export async function replayForReal(
  replay: RealReplay,
  print: (text: string) => void,
  show: (timeline: Omit<Timeline, "report">) => Promise<void>,
): Promise<Result> {
  requireSignals();
  const { scenario, options } = replay;
  const { apache = false, keep = false, verbose = false } = options;
  // Without a fault that real servers leave out, the others may have nothing to act on.
  const lacksFaults = scenario.faults.some(
    (one) => whyNotReal(one) !== undefined || (apache && isLeftOutOnApache(one)),
  );
  const { requireFaults = replay.isWritten && !lacksFaults } = options;
  const { slower = apache ? slowerForApache(scenario) : 1 } = options;
  if (apache) requireApache();
  const leftOut = [
    ...differencesOf(scenario),
    ...skippedSteps(scenario),
    ...(apache ? differencesOnApache(scenario) : []),
  ];
  const stretched = slower > 1 ? ` All times are multiplied by ${slower} (--slower).` : "";
  const heading = apache ? `Replayed with Apache ZooKeeper's servers.${stretched}` : "Replayed with real processes.";
  print([heading, ...leftOut, ...formatIneffective(scenario), ""].map(printable).join("\n"));
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort(new Interrupted());
  for (const signal of SIGNALS) process.once(signal, interrupt);
  try {
    const report = await runOnRealServers(scenario, {
      ...replay,
      apache,
      keep,
      verbose,
      slower,
      signal: interrupted.signal,
    });
    await show(report.timeline);
    for (const line of remarksOn(replay, report)) print(printable(line));
    const departures = departuresOf(scenario, { faults: report.account.faults, steps: [] });
    // The waivers of a real run apply from its start.
    const uncheckedSteps = mustHold(report.waived, "C7") ? [] : [UNCHECKED_RESULTS.throughout];
    const isIncomplete = replay.isWritten && lacksFaults;
    const result = resultOf({ ...report, scenario, departures, leftOut, uncheckedSteps, isIncomplete }, requireFaults);
    if (report.violation === undefined)
      for (const line of [...formatDepartures(scenario, departures), ...hintsOn(result, options)])
        print(printable(line));
    const hosts = { servers: serversOf(scenario), clients: clientsOf(scenario) };
    await writePage(options, () => ({ recording: recordRun({ ...hosts, ...report }) }), print);
    return result;
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
    return { status: "interrupted", verdict: "Interrupted; the server processes were stopped." };
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
  }
}

function skippedSteps({ clients }: Scenario): string[] {
  const ops = new Set(clients.flatMap(({ steps }) => steps.map(({ op }) => op)));
  const skipped = (["misbehave", "backup", "restore"] as const).filter((op) => ops.has(op));
  return skipped.map((op) => `left out: the steps "${op}" (simulator only)`);
}

function remarksOn({ scenario, entry, options }: RealReplay, report: RealReport): string[] {
  const { violation, account, history, lateness, directory } = report;
  const remarks: string[] = [];
  if (entry !== undefined && violation === undefined) {
    const missed = scenario.faults.filter(
      (fault, i) => whyNotReal(fault) === undefined && account.faults[i]!.outcome === "never struck",
    );
    // Apache's servers do not report the branches of the protocol that they take.
    const other = (options.apache ? undefined : missingOf(entry, report, missed)) ?? missingResultOf(entry, history);
    if (other !== undefined) remarks.push(`The run did not go as the scenario intends: ${other}.`);
  }
  const [stall] = stallsOf(account).filter(({ kind }) => kind === "election" || kind === "expiry");
  if (stall !== undefined)
    remarks.push(`No fault explains that ${describeIncident(stall)}. If this machine is busy, raise --slower.`);
  if (lateness > LATENESS_MAX) {
    remarks.push(`This machine was busy: things happened up to ${lateness} ms late. --slower gives them more time.`);
  }
  if (directory !== undefined) remarks.push(`The servers' data and logs are in ${directory}.`);
  return remarks;
}
