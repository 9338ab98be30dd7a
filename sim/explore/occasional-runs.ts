/** The scenarios that only some seeds have. Each function returns undefined for the other seeds. */
import { Prng } from "../../core/base/prng.ts";
import type { Scenario } from "../scenario/scenario.ts";
import type { Choices } from "./choices.ts";
import { drawOptions, hasDefaults } from "./choices.ts";
import type { DenseRun } from "./draw-dense.ts";
import { drawDense } from "./draw-dense.ts";
import { drawDeposedLeader } from "./draw-deposed-leader.ts";
import { drawElection } from "./draw-election.ts";
import { drawIncident } from "./draw-incident.ts";
import { drawLoad } from "./draw-load.ts";
import { withRemovals } from "./draw-removals.ts";
import { drawScenario } from "./draw-scenario.ts";
import type { Profile } from "./draw-settings.ts";
import { drawStandalone } from "./draw-standalone.ts";

const REMOVALS_ONE_IN = 8;
/** The seeds with these remainders, modulo a prime, have a run of that profile. */
const PROFILES: Readonly<Partial<Record<number, Profile>>> = { 0: "storage", 6: "production", 8: "storage" };
const PROFILES_EVERY = 11;
const DEPOSED_ONE_IN = 4;
/** Incidents may take a tenth of a campaign's time. */
const INCIDENT_ONE_IN = 5;
const LOAD_ONE_IN = 2;
const ELECTION_ONE_IN = 2;

/** A run in which files are removed. */
export function removalsOf(seed: number, choices: Choices): Scenario | undefined {
  const { only } = choices;
  const hasRemovals = only?.includes("removeFiles") ?? new Prng(seed).fork("has removals").chance(1, REMOVALS_ONE_IN);
  if (!hasRemovals) return undefined;
  const prng = new Prng(seed).fork("removals");
  const standalone = drawIsStandalone(choices, prng, 5);
  const options = drawOptions(choices, prng);
  const drawEnsemble = (): Scenario =>
    prng.chance(1, 2) ? drawDense(seed, 0, options).scenario : drawScenario(seed, options);
  return withRemovals(standalone ? drawStandalone(seed, options) : drawEnsemble(), prng, only);
}

/** A run with one of {@link PROFILES}. */
export function drawProfiled(seed: number, choices: Choices): Scenario | undefined {
  const profile = PROFILES[Math.abs(seed) % PROFILES_EVERY];
  if (profile === undefined) return undefined;
  const prng = new Prng(seed).fork("profile");
  const standalone = drawIsStandalone(choices, prng, 6);
  const options = drawOptions(choices, prng);
  const drawn = standalone ? drawStandalone(seed, options, profile) : drawScenario(seed, options, profile);
  const mayRemove = choices.only?.includes("removeFiles") ?? true;
  return mayRemove && prng.chance(1, 5) ? withRemovals(drawn, prng, choices.only) : drawn;
}

/** A run in which a deposed leader has clients. */
export function deposedLeaderOf(seed: number, choices: Choices): Scenario | undefined {
  const prng = new Prng(seed).fork("has a deposed leader");
  return prng.chance(1, DEPOSED_ONE_IN) ? drawDeposedLeader(seed, drawOptions(choices, prng)) : undefined;
}

/** An incident of production size. A campaign with its own settings has none: they need not suit a wide-area network. */
export function incidentOf(seed: number, choices: Choices): Scenario | undefined {
  const { planner, config, ensemble } = choices;
  if (!new Prng(seed).fork("has an incident").chance(1, INCIDENT_ONE_IN)) return undefined;
  if (planner === false || (config ?? ensemble) !== undefined) return undefined;
  const prng = new Prng(seed).fork("incident servers");
  const standalone = drawIsStandalone(choices, prng, 10);
  return drawIncident(seed, drawOptions(choices, prng), standalone);
}

/** A run under load. A campaign's own settings may make the load too much for the timeouts, so its runs all have faults. */
export function loadOf(seed: number, choices: Choices): DenseRun | undefined {
  const prng = new Prng(seed).fork("has a load");
  if (!prng.chance(1, LOAD_ONE_IN)) return undefined;
  const isAlone = prng.chance(1, 2) && (choices.config ?? choices.ensemble) === undefined;
  return drawLoad(seed, drawOptions(choices, prng), drawIsStandalone(choices, prng, 8), isAlone);
}

/** A run in which members lose their leader while their clients are busy. */
export function electionOf(seed: number, choices: Choices): DenseRun | undefined {
  const prng = new Prng(seed).fork("has an election");
  return prng.chance(1, ELECTION_ONE_IN) ? drawElection(seed, drawOptions(choices, prng)) : undefined;
}

function drawIsStandalone(choices: Choices, prng: Prng, oneIn: number): boolean {
  return choices.standalone ?? (hasDefaults(choices) && prng.chance(1, oneIn));
}
