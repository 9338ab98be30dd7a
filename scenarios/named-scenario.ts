import type { MutantName } from "../core/mutants.ts";
import { waiversOf } from "../sim/faults/waivers.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import { formatFault } from "../sim/faults/table.ts";
import type { Mark } from "../sim/run/marks.ts";
import type { Report, RunOptions } from "../sim/run/report.ts";
import { runScenario } from "../sim/replay/run-scenario.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import { EventLog } from "../sim/timeline/event-log.ts";
import type { ClientHistory } from "../sim/workload/history.ts";
import { formatResults } from "./client-results.ts";
import type { OptionNames } from "../core/base/options.ts";
import { requireKnownOptions } from "../core/base/options.ts";
import { warnOfUnknownName } from "../core/base/warnings.ts";
import { RUN_OPTIONS } from "../sim/run/report.ts";
import { runChecked } from "../sim/scenario/checked.ts";
import { departuresOf } from "../sim/run/account-notes.ts";
import { checkedOptions } from "../sim/api/run-options.ts";
import { MARKS } from "../sim/run/marks.ts";

/** An entry of the catalogue: a scenario and its expected results. */
export interface NamedScenario {
  /** The run, with its name and description. */
  readonly scenario: Scenario;
  /** The rare protocol branches, called marks, that the run must reach. */
  readonly shows: readonly Mark[];
  /** Marks that it must not reach. */
  readonly never?: readonly Mark[];
  /** Results that clients must get, such as "client1 create /a: OK". */
  readonly told?: readonly string[];
  /** The Apache issue that it reproduces, such as "ZOOKEEPER-4643". */
  readonly historic?: string;
  /** A planted bug that makes it fail. */
  readonly mutant?: MutantName;
}

/** The result of {@link runNamedScenario}. */
export interface NamedScenarioReport extends Report {
  /** Why the run missed the intended situation; undefined if it reached it. */
  readonly missing: string | undefined;
}

/** Runs the scenario, and also checks the protocol branches and client results that the entry expects. */
export function runNamedScenario(entry: NamedScenario, options: RunOptions = {}): NamedScenarioReport {
  requireKnownOptions("runNamedScenario", options, RUN_OPTIONS);
  validateEntry(entry);
  const runOptions = checkedOptions(options);
  return runChecked(entry.scenario, (scenario) => runEntry({ ...entry, scenario }, runOptions));
}

const ENTRY_FIELDS: OptionNames<NamedScenario> = {
  scenario: true,
  shows: true,
  never: true,
  told: true,
  historic: true,
  mutant: true,
};
const ALL_MARKS: readonly Mark[] = [...MARKS, "log cut by its operator"];

/** A misspelled expectation would always be met. */
function validateEntry(entry: NamedScenario): void {
  if (entry?.scenario === undefined)
    throw new TypeError("expected an entry of the catalogue; findScenario returns undefined for an unknown name");
  requireKnownOptions("A named scenario", entry, ENTRY_FIELDS);
  for (const mark of entry.never ?? []) warnOfUnknownName("runNamedScenario", "mark", mark, ALL_MARKS);
}

function runEntry(entry: NamedScenario, options: RunOptions): NamedScenarioReport {
  const log = new EventLog();
  const { faults, voters } = entry.scenario;
  // An entry must survive its faults, so only one server's exit (`uptime`) or data loss (`memory`) is waived.
  const allWaivers = waiversOf(faults, serversOf({ voters, observers: 0 })).givesUp;
  const givesUp = allWaivers.filter(({ what }) => what === "uptime" || what === "memory");
  const report = runScenario(entry.scenario, {
    budget: { givesUp },
    ...options,
    listeners: [...(options.listeners ?? []), log],
    attach(world, clients, inside) {
      log.attach(world, clients, inside);
      options.attach?.(world, clients, inside);
    },
  });
  const unstruck = departuresOf(entry.scenario, report.account).filter(({ outcome }) => outcome === "never struck");
  const missing = missingOf(
    entry,
    report,
    unstruck.map((one) => one.entry),
  );
  const what = report.violation === undefined ? missingResultOf(entry, log.history) : undefined;
  if (what === undefined) return { ...report, missing };
  return { ...report, missing, violation: { invariant: "story", what, at: report.lasted } };
}

/** Describes the first expected client result that is missing. */
export function missingResultOf(
  { told }: NamedScenario,
  history: Pick<ClientHistory, "calls" | "connections">,
): string | undefined {
  const lines = formatResults(history);
  const missingLine = told?.find((line) => !lines.has(line));
  return missingLine === undefined
    ? undefined
    : `expected the client result "${missingLine}", got: ${[...lines].join("; ")}`;
}

/** Why the run missed the intended situation; undefined if it reached it. `missed`: the faults never injected. */
export function missingOf(
  { shows, never = [] }: NamedScenario,
  { marks }: Pick<Report, "marks">,
  missed: readonly ScheduledFault[],
): string | undefined {
  const untriggered = missed[0];
  if (untriggered !== undefined) return `this fault did not trigger: ${formatFault(untriggered)}`;
  const mark = shows.find((name) => !marks.has(name));
  if (mark !== undefined) return `there was no "${mark}"`;
  const other = never.find((name) => marks.has(name));
  return other === undefined ? undefined : `there was "${other}"`;
}
