/**
 * `vivarium/sim`: runs an ensemble in virtual time under a schedule of faults, and checks ZooKeeper's guarantees.
 *
 * ```ts
 * import { formatTimeline, runScenario, scenario, timelineOf } from "vivarium/sim";
 *
 * const leaderCrash = scenario({
 *   clients: [{ steps: [{ at: 300, op: "create", path: "/a" }] }],
 *   faults: [{ when: { at: 301 }, fault: { kind: "crash", host: "server3", down: 500 } }],
 * });
 * runScenario(leaderCrash).violation; // undefined: all invariants held
 * console.log(formatTimeline(timelineOf(leaderCrash))); // the timeline
 * ```
 *
 * A {@link Scenario} is a run as data. {@link drawScenario} generates one from a seed, and {@link shrink} minimizes a
 * failing one. {@link Simulator} is the layer below, for actors of your own. See docs/simulator/replay.md.
 */
import { installNodeTripwires } from "./world/kernel/node-tripwires.ts";

installNodeTripwires();

export { drawScenario, formatFault, runScenario, scenario, shrink, timelineOf } from "./api/functions.ts";
export type { ClockProfile } from "./world/host/clock.ts";
export { findDivergence, formatDivergence } from "./replay/determinism.ts";
export type { Divergence } from "./replay/determinism.ts";
export type { DiskProfile } from "./world/disk/disk.ts";
export type { DiskVerb } from "./world/disk/faults.ts";
export type { Survival } from "./world/disk/file-image.ts";
export { Ensemble } from "./ensemble/ensemble.ts";
export type { EnsembleOptions } from "./ensemble/ensemble.ts";
export type { Micros } from "./base/time.ts";
export type { FactListener, Observer } from "./faults/fact-listener.ts";
export type { FactName } from "./faults/when.ts";
export type { Fault, ScheduledFault } from "./faults/table.ts";
export type { FaultInput, ScheduledFaultInput } from "./faults/input.ts";
export type { When } from "./faults/when.ts";
export type { DrawOptions } from "./explore/draw-scenario.ts";
export type { SimHost } from "./world/host/host.ts";
export type { Exit, Listening } from "./world/host/types.ts";
export { FAST_NETWORK } from "./world/network/network.ts";
export type { NetworkProfile } from "./world/network/network.ts";
export type { Subjects } from "./base/finding.ts";
export type { InvariantId } from "./base/invariants.ts";
export type { Range } from "./base/random.ts";
export { readScenario, writeScenario } from "./scenario/file.ts";
export { ScenarioError } from "./scenario/scenario.ts";
export type { Repeat } from "./base/repeat.ts";
export type { EventExpectation, ExpectedEvent, LeaderExpectation } from "./scenario/expectations.ts";
export type { ClientPlan, Scenario, ScenarioFault } from "./scenario/scenario.ts";
export type { Account, FaultAccount, StepAccount } from "./run/account.ts";
export type { Report, RunOptions, Violation } from "./run/report.ts";
export type { Shrunk } from "./shrink/shrink.ts";
export type { ShrinkOptions } from "./shrink/search.ts";
export { address } from "./world/world.ts";
export { Simulator } from "./faults/simulator.ts";
export type { HostOptions, HostOptionsInput, RunLimits } from "./world/world.ts";
export type { SimulatorOptions } from "./faults/simulator.ts";
export { formatTimeline } from "./timeline/timeline.ts";
export type { Timeline, TimelineOptions } from "./timeline/timeline.ts";
export type { Recording, Trace, Traced } from "./world/kernel/trace.ts";
export { TripwireError } from "./world/kernel/tripwires.ts";
export type { Act, Step } from "./workload/steps.ts";
