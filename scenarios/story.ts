/** What an entry of the catalogue is, and how it is lived through. */
import type { MutantName } from "../core/pipeline/state.ts";
import { budgetOf } from "../sim/faults/budget.ts";
import type { FactListener } from "../sim/kernel/facts.ts";
import type { Fault } from "../sim/faults/table.ts";
import { tellFault } from "../sim/faults/table.ts";
import type { Mark } from "../sim/run/marks.ts";
import type { Report, RunOptions } from "../sim/run/run-scenario.ts";
import { runScenario } from "../sim/run/run-scenario.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { serversOf } from "../sim/scenario/scenario.ts";
import type { ClientHistory } from "../sim/workload/history.ts";
import { testimony } from "./client-results.ts";

export interface Story {
  /** Its name is the story's, and what it is about its one sentence. */
  readonly scenario: Scenario;
  /** Marks (sim/run/marks.ts) that prove that it took place, whatever the latencies were. */
  readonly shows: readonly Mark[];
  /** Marks that would make it another story. */
  readonly never?: readonly Mark[];
  /** What clients are told in it, besides all that holds always: lines of client-results.ts. */
  readonly told?: readonly string[];
  /** The bug of ZooKeeper's history that it is about, by its issue: "ZOOKEEPER-4643". */
  readonly historic?: string;
  /** With it the story ends badly. */
  readonly mutant?: MutantName;
}

export interface StoryReport extends Report {
  /** Why it has not taken place; undefined: it has. */
  readonly missing: string | undefined;
}

/** As `runScenario`, and clients must have been told what the story says. */
export function runStory(story: Story, options: RunOptions = {}): StoryReport {
  let history: ClientHistory | undefined;
  const struck = new Set<Fault>();
  const counter: FactListener = { fact() {}, struck: (fault) => void struck.add(fault) };
  const { faults, voters } = story.scenario;
  // What a story's faults could cost elsewhere is not lost in it: its ensemble survives, whatever one server forgets.
  const atWorst = budgetOf(faults, serversOf({ voters, observers: 0 })).givesUp;
  const givesUp = atWorst.filter(({ what }) => what === "uptime" || what === "memory");
  const report = runScenario(story.scenario, {
    budget: { givesUp },
    ...options,
    listeners: [...(options.listeners ?? []), counter],
    attach(world, clients, inside) {
      history = clients;
      options.attach?.(world, clients, inside);
    },
  });
  const missing = missingOf(story, report, struck);
  const what = report.violation === undefined ? untoldOf(story, history!) : undefined;
  if (what === undefined) return { ...report, missing };
  return { ...report, missing, violation: { invariant: "story", what, at: report.lasted } };
}

/** What clients should have been told, and were not. */
export function untoldOf({ told }: Story, history: Pick<ClientHistory, "calls" | "connections">): string | undefined {
  const lines = testimony(history);
  const untold = told?.find((line) => !lines.has(line));
  return untold === undefined ? undefined : `expected the client result "${untold}", got: ${[...lines].join("; ")}`;
}

/** Why it has not taken place; undefined: it has. */
export function missingOf(
  { scenario, shows, never = [] }: Story,
  { marks }: Pick<Report, "marks">,
  struck: ReadonlySet<Fault>,
): string | undefined {
  const idle = scenario.faults.find(({ fault }) => !struck.has(fault));
  if (idle !== undefined) return `this fault did not trigger: ${tellFault(idle)}`;
  const mark = shows.find((name) => !marks.has(name));
  if (mark !== undefined) return `there was no "${mark}"`;
  const other = never.find((name) => marks.has(name));
  return other === undefined ? undefined : `there was "${other}"`;
}
