/** The options of a campaign, and what they leave to each seed. */
import type { Prng } from "../../core/base/prng.ts";
import type { MutantName } from "../../core/mutants.ts";
import type { DrawOptions } from "./draw-scenario.ts";

/** The options of a campaign, which apply to all its scenarios. */
export interface Choices extends Omit<DrawOptions, "servers"> {
  /** The range of the number of voters. Absent: the seed decides. */
  readonly servers?: readonly [least: number, most: number];
  /** A bug to plant in the servers. */
  readonly mutant?: MutantName;
  /** A standalone server instead of an ensemble. Absent: in some seeds, unless servers, faults or settings are chosen. */
  readonly standalone?: boolean;
  /** False: each seed is one run with a random schedule. */
  readonly planner?: boolean;
}

/** The options for one generated scenario. It draws from `prng` only if the choices have a range of voters. */
export function drawOptions({ servers, ...rest }: Choices, prng: Prng): DrawOptions {
  if (servers === undefined) return rest;
  const [least, most] = servers;
  return { ...rest, servers: least + prng.below(most - least + 1) };
}

/** No servers, faults or settings are chosen. */
export function hasDefaults({ servers, only, config, ensemble }: Choices): boolean {
  return [servers, only, config, ensemble].every((one) => one === undefined);
}

/** The choices rule out no scenario. */
export function allowsAny(choices: Choices): boolean {
  return hasDefaults(choices) && choices.standalone === undefined;
}
