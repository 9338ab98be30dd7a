/** A few seeds of each; `npm run recipes` lives through more. */
import { test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { CLAIMS } from "../campaigns/recipes/campaign.ts";

test.each(CLAIMS)("$name: what it promises, it keeps, whatever goes wrong", ({ name, body }) =>
  simulate({ name, runs: 5 }, body),
);
