/** Randomly chooses the optional checks (phases) after the faults heal. Most runs have only the cheap `quorum`. */
import type { Prng } from "../../core/base/prng.ts";
import { pick } from "../base/random.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import { allowsProbes } from "../scenario/scenario.ts";
import { CLIENT_PROBE_NAMES } from "../scenario/probe-names.ts";
import type { PhaseName, Scenario } from "../scenario/scenario.ts";
import { TROUBLE_NAMES } from "../scenario/troubles.ts";

/** One run in this many has optional phases. They would be most of the cost of a short run. */
const ONE_IN = { few: 12, many: 2 };

/** Replaces `phases`, `trouble` (a permanent fault of the leader) and `probes` (scripted test clients). */
export function withPhases(base: Scenario, prng: Prng, share: keyof typeof ONE_IN): Scenario {
  const { phases: _phases, trouble: _trouble, probes: _probes, ...scenario } = base;
  const { network, standalone = false } = scenario;
  if (!prng.chance(1, ONE_IN[share])) return standalone ? scenario : { ...scenario, phases: ["quorum"] };
  const isFast = network.latency === FAST_NETWORK.latency && network.segmentation !== "bytes";
  const probes = prng.chance(1, 5) &&
    isFast &&
    allowsProbes(scenario) && { probes: CLIENT_PROBE_NAMES.filter(() => prng.chance(1, 3)) };
  if (standalone) return { ...scenario, ...probes };
  const phases: PhaseName[] = ["quorum", "service"];
  for (const name of ["watches", "pausedLearner", "expiry"] as const) if (prng.chance(1, 2)) phases.push(name);
  if (prng.chance(1, 16)) phases.push("idle");
  return { ...scenario, ...probes, phases, ...(prng.chance(1, 2) && { trouble: pick(prng, TROUBLE_NAMES) }) };
}
