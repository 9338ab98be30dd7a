/** The worker module of `vivarium explore`: generates and simulates the scenario of one seed. */
import type { Choices, Outcome } from "../../sim/explore/explore-seed.ts";
import { exploreSeed } from "../../sim/explore/explore-seed.ts";

export type SeedTask = readonly [seed: number, choices: Choices];

export const work = (task: SeedTask): Outcome => exploreSeed(...task);
