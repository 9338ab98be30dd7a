/**
 * `vivarium/sim`: runs an ensemble in virtual time under a schedule of faults, and checks ZooKeeper's guarantees.
 *
 * ```ts
 * import { formatTimeline, runScenario, scenario, timelineOf } from "vivarium/sim";
 *
 * const leaderCrash = scenario({
 *   clients: [{ steps: [{ at: 300, op: "create", path: "/a" }] }],
 *   faults: [{ when: { at: 301 }, fault: { kind: "crash", host: "server3", seed: 0, down: 500 } }],
 * });
 * runScenario(leaderCrash).violation; // undefined: all invariants held
 * console.log(formatTimeline(timelineOf(leaderCrash))); // the timeline
 * ```
 *
 * A {@link Scenario} is a run as data. {@link drawScenario} generates one from a seed, and {@link shrink} minimizes a
 * failing one. {@link Simulator} is the layer below, for actors of your own. See docs/simulator.md.
 */
export { STEADY_CLOCK, WALL_ORIGIN } from "./host/clock.ts";
export type { ClockProfile } from "./host/clock.ts";
export { PacketLog } from "./network/packet-log.ts";
export type { Port } from "./network/packet-log.ts";
export { findDivergence, formatDivergence } from "./run/determinism.ts";
export type { Divergence } from "./run/determinism.ts";
export { FAST_DISK } from "./disk/disk.ts";
export type { DiskProfile, DiskVerb } from "./disk/disk.ts";
export type { Survival } from "./disk/file-image.ts";
export { clientAddressOf, Ensemble, nameOf } from "./run/ensemble.ts";
export type { EnsembleOptions } from "./run/ensemble.ts";
export type { Micros } from "./kernel/events.ts";
export type { FactListener, FactName } from "./kernel/facts.ts";
export { FAULT_KINDS, formatFault } from "./faults/table.ts";
export type { Fault, ScheduledFault } from "./faults/table.ts";
export type { When } from "./faults/when.ts";
export { drawScenario } from "./explore/draw-scenario.ts";
export type { DrawOptions } from "./explore/draw-scenario.ts";
export type { SimHost } from "./host/host.ts";
export type { Exit, Listening } from "./host/types.ts";
export { FAST_NETWORK } from "./network/network.ts";
export type { NetworkProfile } from "./network/network.ts";
export type { Range } from "./kernel/range.ts";
export { readScenario, scenario, ScenarioError, writeScenario } from "./scenario/scenario.ts";
export type { ClientPlan, Scenario } from "./scenario/scenario.ts";
export { runScenario } from "./run/run-scenario.ts";
export type { Report, RunOptions, Violation } from "./run/run-scenario.ts";
export { shrink } from "./shrink/shrink.ts";
export type { Shrunk, ShrinkOptions } from "./shrink/shrink.ts";
export { address, Simulator } from "./kernel/simulator.ts";
export type { HostOptions, RunLimits, SimulatorOptions } from "./kernel/simulator.ts";
export { formatTimeline, timelineOf } from "./timeline/timeline.ts";
export type { Timeline, TimelineOptions } from "./timeline/timeline.ts";
export type { Recording, Trace, Traced } from "./kernel/trace.ts";
export { TripwireError } from "./kernel/tripwires.ts";
export type { Act, Step } from "./workload/steps.ts";

// Names of earlier releases.
export { /** @deprecated Use `timelineOf`. */ timelineOf as storyOf } from "./timeline/timeline.ts";
export { /** @deprecated Use `formatTimeline`. */ formatTimeline as formatStory } from "./timeline/timeline.ts";
export { /** @deprecated Use `formatFault`. */ formatFault as tellFault } from "./faults/table.ts";
export { /** @deprecated Use `PacketLog`. */ PacketLog as Conversation } from "./network/packet-log.ts";
export type { /** @deprecated Use `Timeline`. */ Timeline as Story } from "./timeline/timeline.ts";
export type { /** @deprecated Use `TimelineOptions`. */ TimelineOptions as StoryOptions } from "./timeline/timeline.ts";
