/** The runs of one seed: its scenario, and then those that the planner derives from it. They depend on the seed alone. */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import type { Fault } from "../faults/table.ts";
import type { FactListener } from "../kernel/facts.ts";
import type { Report, RunOptions } from "../run/run-scenario.ts";
import { runScenario } from "../run/run-scenario.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Coverage } from "../search/coverage.ts";
import { Planner } from "../search/planner.ts";
import { faultNames } from "../search/server-faults.ts";
import type { ServerPoint } from "../search/server-points.ts";
import { ServerPoints } from "../search/server-points.ts";
import { deriveScenario } from "./derive-scenario.ts";

export interface SearchOptions extends Pick<RunOptions, "mutants"> {
  /** Kinds of fault; all if absent. */
  readonly only?: readonly string[] | undefined;
  /** Faults are placed from this time on. */
  readonly from: Millis;
  /** No run is derived once the seed's runs have had this many events. */
  readonly events: number;
}

/** Fault records that wait for a protocol point, each counted in the run that it was generated for. */
export interface Triggered {
  generated: number;
  struck: number;
}

export class SeedSearch {
  readonly reports: Report[] = [];
  readonly triggered: Triggered = { generated: 0, struck: 0 };
  /** The scenario of the latest run. If a run has failed or thrown, it is that one. */
  scenario: Scenario;
  readonly #options: SearchOptions;
  readonly #random: Prng;
  readonly #planner: Planner<Scenario, ServerPoint>;

  constructor(scenario: Scenario, options: SearchOptions) {
    this.scenario = scenario;
    this.#options = options;
    this.#random = new Prng(scenario.seed).fork("planner");
    this.#planner = new Planner(this.#random);
  }

  get coverage(): Coverage {
    return this.#planner.coverage;
  }

  /** Stops at the first violation. */
  run(): void {
    const { from, only, events } = this.#options;
    const first = this.#runOne(from, undefined);
    this.#planner.record(this.scenario, first.points);
    // One more fault could make the schedule's data loss one that no ensemble survives, and waive most invariants.
    if (this.reports[0]!.waived?.givesUp.some(({ what }) => what !== "uptime") === true) return;
    while (
      this.reports.at(-1)!.violation === undefined &&
      this.reports.reduce((sum, one) => sum + one.events, 0) < events
    ) {
      const placement = this.#planner.next();
      if (placement === undefined) return;
      const { scenario, placed } = deriveScenario(placement, this.#random, only?.includes("crash") ?? true);
      this.scenario = scenario;
      const { points, struck } = this.#runOne(placed, placement.schedule);
      if (struck.has(placed)) this.#planner.record(scenario, points, placement);
    }
  }

  #runOne(from: Millis | Fault, parent: Scenario | undefined): { points: readonly ServerPoint[]; struck: Set<Fault> } {
    const { scenario } = this;
    const { mutants, only, events } = this.#options;
    const struck = new Set<Fault>();
    const listener: FactListener = {
      hears: [],
      fact() {},
      struck: (fault, scheduled = fault) => void struck.add(scheduled),
    };
    const faults = faultNames(serversOf(scenario).length, only);
    let points: readonly ServerPoint[] = [];
    const attach: RunOptions["attach"] = (world) => {
      if (events > 0) ({ points } = new ServerPoints(world, scenario, faults, from));
    };
    this.reports.push(runScenario(scenario, { ...(mutants && { mutants }), listeners: [listener], attach }));
    const generated = scenario.faults.filter((one) => !("at" in one.when) && parent?.faults.includes(one) !== true);
    this.triggered.generated += generated.length;
    this.triggered.struck += generated.filter(({ fault }) => struck.has(fault)).length;
    return { points, struck };
  }
}
