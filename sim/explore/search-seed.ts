/**
 * Runs one seed: its scenario, variants to which the planner adds faults, and dense runs. They depend on the seed
 * alone.
 */
import type { Millis } from "../../core/actor.ts";
import { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import type { ScheduledFault } from "../faults/table.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { Report, RunOptions } from "../run/report.ts";
import { runScenario } from "../replay/run-scenario.ts";
import { tickOf, waiversFor } from "../scenario/bounds.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { serversOf } from "../scenario/scenario.ts";
import type { Coverage } from "../search/coverage.ts";
import { addCoverage } from "../search/coverage.ts";
import { DensePlanner } from "../search/dense-planner.ts";
import type { DenseRun } from "./draw-dense.ts";
import type { Placement } from "../search/planner.ts";
import { Planner } from "../search/planner.ts";
import { denseFaultNames, faultNames, faultsAt } from "../search/server-faults.ts";
import type { ServerPoint } from "../search/server-points.ts";
import { ServerPoints } from "../search/server-points.ts";
import { crashAt } from "../faults/records.ts";

export interface SearchOptions extends Pick<RunOptions, "mutants"> {
  readonly attach?: () => void;
  /** Kinds of fault; all if absent. */
  readonly only?: readonly string[] | undefined;
  /** Faults are placed from this time on. The kinds of point that occur before it count as common. */
  readonly from: Millis;
  /** No run is derived once the seed's runs have had this many events. */
  readonly events: number;
}

/** Fault records that wait for a protocol point, each counted in the run that it was generated for. */
export interface Triggered {
  generated: number;
  struck: number;
}

/** About how many more faults may follow the first one of a derived run. */
const FOLLOWING = [0, 1, 2, 4, 6];

/** Only in this last part of a dense run may a server stay down for longer than that. */
const LAST_STRETCH: Millis = 200;

/** The ids of the invariants with time limits (liveness, expiry, staleness), which depend on the fault schedule. */
const TIMED = ["C8", "E2", "L1", "L3", "L5", "L7", "L8", "L9", "W11"];

export class SeedSearch {
  readonly reports: Report[] = [];
  readonly triggered: Triggered = { generated: 0, struck: 0 };
  /** The scenario of the latest run. If a run has failed or thrown, it is that one. */
  scenario: Scenario;
  readonly #options: SearchOptions;
  readonly #prng: Prng;
  readonly #denseCoverage: Coverage = {};
  readonly #planner: Planner<Scenario, ServerPoint>;

  constructor(scenario: Scenario, options: SearchOptions) {
    this.scenario = scenario;
    this.#options = options;
    this.#prng = new Prng(scenario.seed).fork("planner");
    this.#planner = new Planner(this.#prng);
  }

  get coverage(): Coverage {
    return addCoverage(addCoverage({}, this.#planner.coverage), this.#denseCoverage);
  }

  get hasFailed(): boolean {
    return this.reports.at(-1)?.violation !== undefined;
  }

  /** Runs a scenario as it is. */
  runAlone(scenario: Scenario): void {
    this.scenario = scenario;
    this.reports.push(runScenario(scenario, this.#runOptions));
  }

  /** Runs a scenario once, and places faults while it lasts. */
  runDense(run: DenseRun): void {
    const names = denseFaultNames(serversOf(run.scenario).length, this.#options.only);
    this.#runPlacing(run, names, new Prng(run.scenario.seed).fork("dense faults"));
  }

  #runPlacing({ scenario, pace }: DenseRun, names: readonly string[], prng: Prng): ServerPoints {
    const planner = new DensePlanner(prng, pace, names);
    this.scenario = scenario;
    const recorder = this.#run((point, world) => {
      const name = planner.choose(point, point.at);
      if (name === undefined) return;
      // A server that stays down would leave most of the run without a quorum.
      const isEarly = point.at < scenario.calmAt - LAST_STRETCH;
      const added = faultsAt(point, name, scenario, prng).map(({ when, fault }) => ({
        when,
        fault: isEarly && fault.kind === "crash" ? { ...fault, down: Math.min(fault.down, LAST_STRETCH) } : fault,
      }));
      this.#strike(added, world);
    });
    this.#count(this.scenario.faults, recorder);
    addCoverage(this.#denseCoverage, planner.coverage);
    if (this.scenario !== scenario) this.#confirm();
    return recorder;
  }

  /** The first scenario and those derived from it. Stops at the first violation. */
  run(): void {
    const { reports } = this;
    this.#runFirst();
    // A schedule that loses data is not extended: one more fault could suspend most invariants.
    if (mayLoseData(this.scenario)) return;
    const spent = (): number => reports.reduce((sum, { events }) => sum + events, 0);
    while (reports.at(-1)!.violation === undefined && spent() < this.#options.events) {
      const placement = this.#planner.next();
      if (placement === undefined) return;
      this.#runDerived(placement);
    }
  }

  #runFirst(): void {
    const { scenario } = this;
    const points: ServerPoint[] = [];
    // A procedure relies on the state that its setup leaves, and a slow setup ends after `from`.
    let isInSetup = scenario.procedure !== undefined;
    const onPoint = (point: ServerPoint): void => {
      if (isInSetup || point.at < this.#options.from) this.#planner.markCommon(point.kind);
      else points.push(point);
    };
    const recorder = this.#run(onPoint, { onSetupEnd: () => void (isInSetup = false) });
    this.#count(scenario.faults, recorder);
    if (this.#options.events > 0) this.#planner.record(scenario, points);
  }

  /** Repeats the first run up to a point, injects a fault there, and places more in the recovery from it. */
  #runDerived({ schedule: parent, point, fault }: Placement<Scenario, ServerPoint>): void {
    const prng = this.#prng;
    const placed = faultsAt(point, fault, parent, prng);
    const more = pick(prng, FOLLOWING);
    // Long enough for the other servers to notice an unresponsive one.
    const calmAt = point.at + ((parent.ensemble.syncLimit ?? 5) + 3 + more) * tickOf(parent.config);
    const names = faultNames(serversOf(parent).length, this.#options.only).elsewhere;
    const faults = [...parent.faults.filter(({ when }) => !("at" in when) || when.at < calmAt), ...placed];
    // The last restart shows what the disks hold.
    if (names.includes("crash") && prng.chance(1, 2))
      faults.push(crashAt(calmAt - 1, "servers", { power: "nothing", down: 1 }));
    const pace = { faults: more, from: more === 0 ? calmAt : point.at + 1, until: calmAt };
    const recorder = this.#runPlacing({ scenario: { ...parent, faults, calmAt }, pace }, names, prng);
    if (recorder.hasStruck(placed[0]!.fault)) this.#planner.countTried(point, fault);
  }

  /** Injects faults into the run that lasts, and adds them to its scenario. */
  #strike(added: readonly ScheduledFault[], world: Simulator): void {
    for (const one of added) world.strikeAfterEvent(one.fault);
    this.scenario = { ...this.scenario, faults: [...this.scenario.faults, ...added] };
  }

  /**
   * Repeats a failed run from its complete scenario. The run's time limits did not allow for the faults that were added
   * during it, so the repetition decides about `TIMED` invariants. Any other violation must recur.
   */
  #confirm(): void {
    const { violation } = this.reports.at(-1)!;
    if (violation === undefined) return;
    const again = runScenario(this.scenario, this.#runOptions);
    const isLost = again.violation === undefined && !TIMED.includes(violation.invariant);
    const what = `the saved scenario does not repeat a violation of ${violation.invariant}: ${violation.what}`;
    const report = isLost ? { ...again, violation: { ...violation, invariant: "determinism", what } } : again;
    this.reports.splice(-1, 1, report);
  }

  get #runOptions(): RunOptions {
    const { mutants, attach } = this.#options;
    return { ...(mutants && { mutants }), ...(attach && { attach }) };
  }

  #run(onPoint: (point: ServerPoint, world: Simulator) => void, more: RunOptions = {}): ServerPoints {
    const { scenario } = this;
    const faults = faultNames(serversOf(scenario).length, this.#options.only);
    let recorder: ServerPoints | undefined;
    const attach = (world: Simulator): void => {
      this.#options.attach?.();
      recorder = new ServerPoints(world, scenario, faults, (point) => onPoint(point, world));
      if (this.#options.events === 0 && this.reports.length === 0) recorder.stop();
    };
    this.reports.push(runScenario(scenario, { ...this.#runOptions, ...more, attach }));
    return recorder!;
  }

  #count(faults: readonly ScheduledFault[], recorder: ServerPoints): void {
    const waiting = faults.filter(({ when }) => !("at" in when));
    this.triggered.generated += waiting.length;
    this.triggered.struck += waiting.filter(({ fault }) => recorder.hasStruck(fault)).length;
  }
}

/** A disk that ignores fsync loses nothing until a power loss is placed. */
function mayLoseData(scenario: Scenario): boolean {
  const ignoresSync = scenario.faults.some(({ fault }) => fault.kind === "lyingSync");
  return ignoresSync || waiversFor(scenario).givesUp.some(({ what }) => what !== "uptime");
}
