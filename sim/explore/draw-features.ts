/** Adds optional features to a generated scenario. Each is off in most seeds, and they have their own random stream. */
import { Prng } from "../../core/base/prng.ts";
import { losesDurableData } from "../faults/waivers.ts";
import { pick } from "../base/random.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { ClientPlan, Scenario } from "../scenario/scenario.ts";
import type { Step } from "../workload/steps.ts";
import { withLibraryClients } from "./draw-library-clients.ts";
import { withPhases } from "./draw-phases.ts";

/** Invalid paths, and valid ones that look invalid or need several bytes per character. */
const ODD_SUFFIXES = ["/", "/.", "/..", "\0", "\u0001", "\u007f", "\uf8ff", "/...", "/.x", "é", "木"];

const RESTORES_ONE_IN = 8;
const PASSWORDS_ONE_IN = 6;
const FOREIGN_KEY_ONE_IN = 5;
/** Snapshot slices that are larger than any tree of a generated run. */
const LARGE_SLICES = { bytes: 65_536, nodes: 1000 };

export function withFeatures(base: Scenario): Scenario {
  const prng = new Prng(base.seed).fork("features");
  const { config, faults, network, standalone = false } = base;
  // On a slow network, small windows and extra round trips would exceed the timeouts of a healthy ensemble.
  const isFast = network.latency === FAST_NETWORK.latency && network.segmentation !== "bytes";
  const slices =
    isFast && !prng.chance(1, 4) ? { bytes: 128 + prng.below(900), nodes: 1 + prng.below(6) } : LARGE_SLICES;
  const mayWeigh =
    !standalone &&
    config.reconfigEnabled !== true &&
    !faults.some((one) => one.fault.kind === "twin" || losesDurableData(one, faults));
  const featured: Scenario = {
    ...base,
    ...(!prng.chance(1, 3) &&
      config.commitLogCount === undefined && { sizes: { ...slices, txns: 1 + prng.below(pick(prng, [3, 20])) } }),
    ...(prng.chance(1, 8) && mayWeigh && { weights: Array.from({ length: base.voters }, () => 1 + prng.below(3)) }),
    ...(prng.chance(1, 16) && isFast && !standalone && { quorumSasl: true }),
    ...(prng.chance(1, 16) && { connectionTokens: 1 + prng.below(3) }),
    ...(prng.chance(1, 6) && { clients: base.clients.map((client) => withOddPaths(prng, client)) }),
  };
  const restored = withRestores(
    withPhases(withPasswords(featured), prng, "many"),
    new Prng(base.seed).fork("restores"),
  );
  const libraryPrng = new Prng(base.seed).fork("own client");
  return libraryPrng.chance(1, 4) ? withLibraryClients(restored, libraryPrng) : restored;
}

/** Each restart may change the passwords between secret and public ones, lose the key, or find a foreign one. With `{}`, only its writes vary. */
export function withPasswords(base: Scenario): Scenario {
  const prng = new Prng(base.seed).fork("passwords");
  if (!prng.chance(1, PASSWORDS_ONE_IN)) {
    if (!prng.chance(1, 2)) return base;
    const foreignKeyAt = (base.firstId ?? 1) + prng.below(base.voters);
    return { ...base, passwords: prng.chance(1, FOREIGN_KEY_ONE_IN) ? { foreignKeyAt } : {} };
  }
  const publicOneIn = 2 + prng.below(5);
  return { ...base, passwords: prng.chance(1, 4) ? { publicOneIn, keyLostOneIn: 3 } : { publicOneIn } };
}

/**
 * Adds a backup and one or two restores, often just before a fault. Scenarios whose clients run a recipe such as a lock
 * (`plays`) get none, because a restore breaks the recipe's guarantees.
 */
export function withRestores(base: Scenario, prng: Prng): Scenario {
  if (!prng.chance(1, RESTORES_ONE_IN) || base.clients.some(({ plays }) => plays !== undefined)) return base;
  const faultTimes = base.faults.flatMap(({ when }) => ("at" in when ? [when.at] : []));
  const drawTime = (): number =>
    faultTimes.length > 0 && prng.chance(2, 3)
      ? Math.max(0, pick(prng, faultTimes) - prng.below(prng.chance(1, 2) ? 4 : 40))
      : prng.below(base.calmAt);
  const at = drawTime();
  const added: Step[] = [
    { at: prng.below(at + 1), op: "backup" },
    { at, op: "restore" },
  ];
  if (prng.chance(1, 2)) added.push({ at: prng.chance(1, 2) ? at : drawTime(), op: "restore" });
  const clients = [...base.clients];
  for (const step of added) {
    const i = prng.below(clients.length);
    const steps = [...clients[i]!.steps];
    steps.splice(steps.findLastIndex((other) => other.at <= step.at) + 1, 0, step);
    clients[i] = { ...clients[i]!, steps };
  }
  return { ...base, clients };
}

function withOddPaths(prng: Prng, client: ClientPlan): ClientPlan {
  const steps = client.steps.map((step): Step => {
    const isWrite = step.op === "create" || step.op === "setData" || step.op === "delete" || step.op === "setACL";
    return isWrite && step.at > 0 && prng.chance(1, 5) ? { ...step, path: step.path + pick(prng, ODD_SUFFIXES) } : step;
  });
  return { ...client, steps };
}
