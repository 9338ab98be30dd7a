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
import type { PageOptions } from "../options/page.ts";
import { writePage } from "../options/page.ts";
import { formatUntested } from "./untested.ts";

export interface RealReplay extends Pick<RealOptions, "attach"> {
  readonly scenario: Scenario;
  /** Set if the scenario is built in. The entry says what is expected to happen. */
  readonly entry: CatalogueEntry | undefined;
  readonly slower: number;
  readonly keep: boolean;
  readonly full: boolean;
  readonly requireFaults: boolean;
  readonly page: PageOptions;
}

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const EXIT_INTERRUPTED = 130;
/** With more event loop lag than this, in milliseconds, servers with short ticks time each other out. */
const LATENESS_MAX = 100;

class Interrupted extends Error {}

/** Returns the exit code. */
export async function replayForReal(
  replay: RealReplay,
  print: (text: string) => void,
  show: (timeline: Omit<Timeline, "report">) => Promise<void>,
): Promise<number> {
  requireSignals();
  const { scenario } = replay;
  print(["Replayed with real processes.", ...differencesOf(scenario), ...formatIneffective(scenario), ""].join("\n"));
  const interrupted = new AbortController();
  const interrupt = (): void => interrupted.abort(new Interrupted());
  for (const signal of SIGNALS) process.once(signal, interrupt);
  try {
    const report = await runOnRealServers(scenario, { ...replay, signal: interrupted.signal });
    await show(report.timeline);
    for (const line of remarksOn(replay, report)) print(line);
    const missed = scenario.faults.filter((_, i) => !report.struck.has(i));
    const isMissed = report.violation === undefined && missed.length > 0;
    if (isMissed) print(formatUntested(missed, replay.requireFaults));
    const hosts = { servers: serversOf(scenario), clients: clientsOf(scenario) };
    await writePage(replay.page, () => ({ recording: recordRun({ ...hosts, ...report }) }), print);
    return report.violation === undefined && !(isMissed && replay.requireFaults) ? 0 : 1;
  } catch (error) {
    if (!(error instanceof Interrupted)) throw error;
    print("Interrupted; the server processes were stopped.");
    return EXIT_INTERRUPTED;
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
  }
}

function remarksOn({ scenario, entry }: RealReplay, report: RealReport): string[] {
  const { violation, struck, history, lateness, directory } = report;
  const remarks: string[] = [];
  if (entry !== undefined && violation === undefined) {
    const missed = scenario.faults.filter((fault, i) => whyNotReal(fault) === undefined && !struck.has(i));
    const other = missingOf(entry, report, missed) ?? missingResultOf(entry, history);
    if (other !== undefined) remarks.push(`The run did not go as the scenario intends: ${other}.`);
  }
  if (lateness > LATENESS_MAX) {
    remarks.push(`This machine was busy: things happened up to ${lateness} ms late. --slower gives them more time.`);
  }
  if (directory !== undefined) remarks.push(`The servers' data and logs are in ${directory}.`);
  return remarks;
}
