/** The claims of the campaign `recipes`, on simulated servers that promise only what Apache's do. */
import { test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { CLAIMS } from "../campaigns/recipes/campaign.ts";
import { Setting } from "../campaigns/recipes/setting.ts";
import { sample, sized } from "../support/size.ts";

const OPTIONS = { target: "apache", seed: 1, runs: sized(3, 25), config: { containerCheckInterval: 250 } };

test.each(sample(CLAIMS, 5))("$name keeps its guarantee on Apache's servers", ({ name, body }) =>
  simulate({ name, ...OPTIONS }, (world) => body(world, new Setting(world))),
);
