/** Adds optional features to a generated scenario. Each is off in most seeds, and they have their own random stream. */
import { Prng } from "../../core/base/prng.ts";
import type { ServerConfig } from "../../core/config.ts";
import { isForgetful } from "../faults/budget.ts";
import { pick } from "../faults/fault-kind.ts";
import { FAST_NETWORK } from "../network/network.ts";
import { CLIENT_PROBE_NAMES, allowsProbes } from "../probes/run-probes.ts";
import type { ClientPlan, Scenario } from "../scenario.ts";
import type { Step } from "../workload/steps.ts";
import { CONFORMANCE_NAMES, conformanceFits } from "../probes/conformance/table.ts";

/** Invalid paths, and valid ones that look invalid or need several bytes per character. */
const ODD_SUFFIXES = ["/", "/.", "/..", "\0", "\u0001", "\u007f", "\uf8ff", "/...", "/.x", "é", "木"];

export function withFeatures(base: Scenario): Scenario {
  const prng = new Prng(base.seed).fork("features");
  const rarely = (of: number): boolean => prng.chance(1, of);
  const { faults, network, standalone = false } = base;
  const config: Partial<ServerConfig> = {
    ...(rarely(6) && { snapshotCompression: pick(prng, ["gz", "snappy", "snappy"] as const) }),
    ...(rarely(8) && { requestThrottleLimit: 1 + prng.below(6), requestThrottleStallTime: 1 + prng.below(20) }),
    ...(rarely(8) && { largeRequestThreshold: prng.below(100) }),
    ...(rarely(8) && { snapRetainCount: 1 + prng.below(5) }),
    ...(rarely(8) && { containerMaxNeverUsedInterval: 500 + prng.below(3000) }),
    ...base.config,
  };
  // On a slow network, small windows and extra round trips would exceed the timeouts of a healthy ensemble.
  const isFast = network.latency === FAST_NETWORK.latency && network.segmentation !== "bytes";
  // Unless closeSession lists its nodes, it cannot be replayed exactly over a fuzzy snapshot (ZOOKEEPER-3145).
  const maySlice = isFast && config.closeSessionTxnEnabled !== false;
  const mayWeigh =
    !standalone &&
    config.reconfigEnabled !== true &&
    !faults.some((one) => one.fault.kind === "twin" || isForgetful(one, faults));
  const drawn: Scenario = {
    ...base,
    config,
    ...(rarely(2) &&
      maySlice && { sizes: { bytes: 128 + prng.below(900), nodes: 1 + prng.below(6), txns: 1 + prng.below(20) } }),
    ...(rarely(8) && mayWeigh && { weights: Array.from({ length: base.voters }, () => 1 + prng.below(3)) }),
    ...(rarely(16) && isFast && !standalone && { quorumSasl: true }),
    ...(rarely(16) && { connectionTokens: 1 + prng.below(3) }),
    ...(rarely(6) && { clients: base.clients.map((client) => withOddPaths(prng, client)) }),
  };
  const fitting = CONFORMANCE_NAMES.filter((name) => conformanceFits(name, drawn));
  const probes = [
    ...CLIENT_PROBE_NAMES.filter(() => rarely(3)),
    ...fitting.filter(() => prng.chance(2, fitting.length)),
  ];
  return rarely(3) && isFast && allowsProbes(drawn) ? { ...drawn, probes } : drawn;
}

function withOddPaths(prng: Prng, client: ClientPlan): ClientPlan {
  const steps = client.steps.map((step): Step => {
    const isWrite = step.op === "create" || step.op === "setData" || step.op === "delete" || step.op === "setACL";
    return isWrite && step.at > 0 && prng.chance(1, 5) ? { ...step, path: step.path + pick(prng, ODD_SUFFIXES) } : step;
  });
  return { ...client, steps };
}
