/** A few seeds for each recipe; `npm run recipes` runs more. */
import { test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { CLAIMS } from "../campaigns/recipes/campaign.ts";

test.each(CLAIMS)("recipe $name keeps its guarantees under random faults", ({ name, body }) =>
  simulate({ name, runs: 5 }, body),
);
