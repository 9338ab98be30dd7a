/** The worker module of `vivarium explore`: generates and simulates the scenario of one seed. */
import type { Choices } from "../../sim/explore/choices.ts";
import type { Outcome } from "../../sim/explore/explore-seed.ts";
import { exploreSeed } from "../../sim/explore/explore-seed.ts";

export type SeedTask = readonly [seed: number, choices: Choices];

export function work([seed, choices]: SeedTask, report: () => void): Outcome {
  return exploreSeed(seed, choices, undefined, report);
}
