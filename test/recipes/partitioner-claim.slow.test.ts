/** The partitioner's claim of the campaign `recipes`, with the guarantees of each kind of server. */
import { test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { partitioner } from "../campaigns/recipes/partitions.ts";
import { Setting } from "../campaigns/recipes/setting.ts";
import { sized } from "../support/size.ts";

const OPTIONS = { seed: 1, runs: sized(10, 1000), config: { containerCheckInterval: 250 } };

test.each(["apache", "vivarium"])("the partitioner keeps its guarantees on %s", { timeout: 1_200_000 }, (target) =>
  simulate({ ...OPTIONS, target }, (world) => partitioner.body(world, new Setting(world))),
);
