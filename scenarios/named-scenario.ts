import type { MutantName } from "../core/pipeline/state.ts";
import { waiversOf } from "../sim/faults/waivers.ts";
import type { FactListener } from "../sim/faults/simulator.ts";
import type { Fault } from "../sim/faults/table.ts";
import { formatFault } from "../sim/faults/table.ts";
import type { Mark } from "../sim/run/marks.ts";
import type { Report, RunOptions } from "../sim/run/report.ts";
import { runScenario } from "../sim/replay/run-scenario.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import type { ClientHistory } from "../sim/workload/history.ts";
import { formatResults } from "./client-results.ts";

/** An entry of the catalogue: a scenario and its expected results. */
export interface NamedScenario {
  /** The run, with its name and description. */
  readonly scenario: Scenario;
  /** Marks (protocol branches) that the run must reach. */
  readonly shows: readonly Mark[];
  /** Marks that it must not reach. */
  readonly never?: readonly Mark[];
  /** Results that clients must get, as lines of scenarios/client-results.ts. */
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

/** As `runScenario`, and also checks the entry's marks and client results. */
export function runNamedScenario(entry: NamedScenario, options: RunOptions = {}): NamedScenarioReport {
  let history: ClientHistory | undefined;
  const struck = new Set<Fault>();
  const counter: FactListener = { fact() {}, struck: (fault) => void struck.add(fault) };
  const { faults, voters } = entry.scenario;
  // A catalogue entry must survive its faults, so waive only what concerns a single server.
  const atWorst = waiversOf(faults, serversOf({ voters, observers: 0 })).givesUp;
  const givesUp = atWorst.filter(({ what }) => what === "uptime" || what === "memory");
  const report = runScenario(entry.scenario, {
    budget: { givesUp },
    ...options,
    listeners: [...(options.listeners ?? []), counter],
    attach(world, clients, inside) {
      history = clients;
      options.attach?.(world, clients, inside);
    },
  });
  const missing = missingOf(entry, report, struck);
  const what = report.violation === undefined ? missingResultOf(entry, history!) : undefined;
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

/** Why the run missed the intended situation; undefined if it reached it. */
export function missingOf(
  { scenario, shows, never = [] }: NamedScenario,
  { marks }: Pick<Report, "marks">,
  struck: ReadonlySet<Fault>,
): string | undefined {
  const idle = scenario.faults.find(({ fault }) => !struck.has(fault));
  if (idle !== undefined) return `this fault did not trigger: ${formatFault(idle)}`;
  const mark = shows.find((name) => !marks.has(name));
  if (mark !== undefined) return `there was no "${mark}"`;
  const other = never.find((name) => marks.has(name));
  return other === undefined ? undefined : `there was "${other}"`;
}
