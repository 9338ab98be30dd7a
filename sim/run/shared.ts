/** What the runs of an ensemble, a standalone server and a procedure have in common. */
import type { Millis } from "../../core/actor.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import { DiskTruth } from "../checkers/disk-truth.ts";
import type { EnsembleOptions } from "../ensemble/ensemble.ts";
import { ensembleOptionsIn } from "../ensemble/ensemble.ts";
import type { Simulator } from "../faults/simulator.ts";
import { featureSettings } from "../scenario/features.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import { eventLimitOf, explainEventLimit } from "./event-limit.ts";
import type { Verdict } from "./verdict.ts";

export function serverOptionsOf(scenario: Scenario, audit: string[]): Omit<EnsembleOptions, "boot"> {
  return {
    ...ensembleOptionsIn(scenario),
    ...featureSettings(scenario, audit),
    servers: scenario.voters,
    clockOf: (id) => scenario.clocks[id - 1] ?? STEADY_CLOCK,
  };
}

/** Tracks what is on the disks and reports nothing, for the runs in which servers rightly reuse zxids. */
export function diskRecordOf({ oneVolume, standalone }: Scenario, world: () => Simulator): DiskTruth {
  const ignore = (): void => {};
  return new DiskTruth(ignore, (host, only) => world().host(host).disk.files(only), oneVolume, standalone);
}

/** A time limit after a heal. It has room for short delays that outlast the heal, and starts after long ones. */
export function afterDelays({ delayLeft }: Simulator, limit: Millis): Millis {
  return delayLeft > limit / 2 ? delayLeft + limit : limit;
}

/** Runs until a violation, or until `condition` holds at one of its polls. Returns "when" then, or else the limit. */
export function runUntil(
  world: Simulator,
  { scenario, verdict }: { readonly scenario: Scenario; readonly verdict: Verdict },
  until: Millis,
  condition: () => boolean,
  poll: Micros = 0,
): string {
  let nextPoll = 0;
  const when = (): boolean => {
    if (verdict.isOver) return true;
    if (world.now < nextPoll) return false;
    nextPoll = world.now + poll;
    return condition();
  };
  const events = eventLimitOf(scenario, until - world.now / MICROS_PER_MILLI);
  const end = world.run({ until, events, when });
  if (end === "events") verdict.reportUnexcused("L1", explainEventLimit(scenario, events));
  return end;
}
