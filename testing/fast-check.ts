/**
 * `vivarium/testing/fast-check`: generated values, fault schedules, scenarios and simulations. Needs the package fast-check.
 *
 * ```js
 * await forAll(fc.integer({ min: 1, max: 9 }), (world, workers) => startWorkers(world, workers));
 * await fc.assert(fc.asyncProperty(faults({ clients: ["ann"] }), (faults) => simulate({ runs: 1, faults }, body)));
 * fc.assert(fc.property(scenarios(), (scenario) => runScenario(scenario).violation === undefined));
 * ```
 */
import * as fc from "fast-check";
import { Prng } from "../core/base/prng.ts";
import type { Millis } from "../core/actor.ts";
import type { ScheduledFault } from "../sim/faults/table.ts";
import { pick } from "../sim/base/random.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import { scenario } from "../sim/scenario/scenario.ts";
import type { StepsOptions } from "./for-all/fast-check-steps.ts";
import { steps, STEPS_OPTIONS } from "./for-all/fast-check-steps.ts";
import type { Shrinks } from "./for-all/library.ts";
import { streamOf } from "./for-all/library.ts";
import { drawClientFaults, GENERATED } from "./faults/faults.ts";
import { simplerThan } from "./report/shrink.ts";
import { KINDS_BY_NAME } from "./faults/point-faults.ts";
import { knownOptions, requireKnownOptions } from "../core/base/options.ts";
import "./register.ts";

export { forAll } from "./for-all/for-all.ts";
export type { ForAllOptions } from "./for-all/parameters.ts";
export { simulations } from "./simulations/simulations.ts";
export type { Simulation, SimulationsOptions } from "./simulations/simulation.ts";
export type { StepsOptions };
export { steps };

/** Options of {@link faults}. */
export interface FaultsOptions {
  /** Names of the processes at which faults may be aimed, besides the servers. */
  readonly clients: readonly string[];
  /** Voters. Default 3. */
  readonly servers?: number;
  /** The faults to draw from, named as in the `faults` option of `simulate`. Default: `CLIENT_FAULTS`. */
  readonly only?: readonly string[];
  /** Faults are injected before this time, in milliseconds. Default 3000. */
  readonly within?: Millis;
  /** The maximum number of faults. Default 8. */
  readonly maxLength?: number;
}

const FAULTS_OPTIONS = { clients: true, servers: true, only: true, within: true, maxLength: true } as const;

/** A fault schedule for the `faults` option. Shrinks to fewer and simpler faults. */
export function faults(options: FaultsOptions): fc.Arbitrary<ScheduledFault[]> {
  requireKnownOptions("faults", options, FAULTS_OPTIONS);
  if (typeof options.clients === "string")
    throw new TypeError(`faults: clients must be a list of names, such as ["ann"]`);
  const mark = (schedule: ScheduledFault[]): ScheduledFault[] => {
    for (const part of [schedule, ...schedule.map(({ fault }) => fault)]) GENERATED.add(part);
    return schedule;
  };
  return fc
    .array(new FaultArbitrary(options), { maxLength: options.maxLength ?? 8 })
    .map(mark, (value) => value as ScheduledFault[]);
}

/** Options of {@link scenarios}. */
export interface ScenariosOptions
  extends Pick<StepsOptions, "ops">, Pick<FaultsOptions, "servers" | "only" | "within"> {
  /** The number of clients. Default 3. */
  readonly clients?: number;
}

/** A scenario for `runScenario` of `vivarium/sim`: {@link steps} for each client, {@link faults}, and a seed for latencies. */
export function scenarios(options: ScenariosOptions = {}): fc.Arbitrary<Scenario> {
  requireKnownOptions("scenarios", options, { ops: true, servers: true, only: true, within: true, clients: true });
  const { clients = 3, servers = 3, within = 3000 } = options;
  if (!(clients >= 0)) throw new TypeError("scenarios: clients must be a number of clients, such as 3");
  const names = Array.from({ length: clients }, (_, i) => `client${i + 1}`);
  const client = fc.record({ steps: steps(knownOptions(options, STEPS_OPTIONS)) });
  return fc
    .record({
      clients: fc.tuple(...names.map(() => client)),
      // The clients of a scenario log nothing, so no fault can wait for a log line.
      faults: faults({ ...knownOptions(options, FAULTS_OPTIONS), clients: names }).map((all) =>
        all.filter(({ when }) => ("at" in when ? when.at < within : !("logs" in when))),
      ),
      seed: fc.noShrink(fc.nat()),
    })
    .map((drawn) => scenario({ ...drawn, voters: servers, calmAt: within }));
}

/** A draw may give no fault. If this many give none, the allowed kinds have none for these hosts. */
const DRAWS_MAX = 10_000;

class FaultArbitrary extends fc.Arbitrary<ScheduledFault> {
  readonly #options: FaultsOptions;

  constructor(options: FaultsOptions) {
    super();
    this.#options = options;
  }
  override generate(random: fc.Random): fc.Value<ScheduledFault> {
    const { clients, servers = 3, within = 3000 } = this.#options;
    const only = this.#options.only?.flatMap((name) => KINDS_BY_NAME.get(name) ?? name);
    const names = Array.from({ length: servers }, (_, i) => `server${i + 1}`);
    for (let draws = 0; draws < DRAWS_MAX; draws++) {
      const prng = new Prng(random.nextInt(-(2 ** 31), 2 ** 31 - 1));
      const drawn = drawClientFaults(prng, { servers: names, clients, from: 0, to: within, only });
      if (drawn.length > 0) return new fc.Value(pick(prng, drawn), undefined);
    }
    throw new RangeError(
      `no fault can be generated from only: ${JSON.stringify(only)}; add a kind, or omit the option`,
    );
  }
  override canShrinkWithoutContext(value: unknown): value is ScheduledFault {
    return typeof value === "object" && value !== null && "fault" in value;
  }
  override shrink(value: ScheduledFault): Shrinks<ScheduledFault> {
    const simpler = Array.from(simplerThan(value), (one) => new fc.Value(one, undefined)).values();
    return streamOf(simpler);
  }
}
