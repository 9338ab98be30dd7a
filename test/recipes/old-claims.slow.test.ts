/** The claims of the campaign `recipes`, while versions and sequence numbers pass their ends. */
import { expect, test } from "vitest";
import { CONVERGING } from "../campaigns/recipes/converging.ts";
import { EXACTLY_ONCE } from "../campaigns/recipes/exactly-once.ts";
import { LOCKS } from "../campaigns/recipes/locks.ts";
import { simulateOnOldTree } from "../campaigns/recipes/old-tree.ts";
import { sample, sized } from "../support/size.ts";

const OPTIONS = { target: "apache", seed: 1, runs: sized(3, 24), config: { containerCheckInterval: 250 } };

test.each([...sample(LOCKS), ...EXACTLY_ONCE, ...sample(CONVERGING.toReversed())])(
  "$name keeps its guarantee on old nodes",
  async ({ name, body }) => {
    expect(await simulateOnOldTree({ name, ...OPTIONS }, body)).toEqual({ runs: OPTIONS.runs });
  },
);
