/** With the defaults, the kit finds each race and late bug, and passes its fix. `FIRST_SEEDS=10` tries ten first seeds. */
import { describe, expect, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { failureOf } from "../failure.ts";
import { TIMING_BUGS } from "./timing-bugs.ts";

const SEEDS = Array.from({ length: Number(process.env["FIRST_SEEDS"] ?? 1) }, (_, i) => 1 + 1000 * i);

describe.each(TIMING_BUGS)("search: $name", ({ body, violates }) => {
  test.each(SEEDS)("is found from seed %i", async (seed) => {
    const { violation } = await failureOf(simulate({ seed, shrinkFor: 0 }, (world) => body(world, false)));
    expect(violation.property).toBe(violates);
  });

  test("passes with strict once it is fixed", async () => {
    const { faults } = await simulate({ runs: SEEDS.length > 1 ? 100 : 16, strict: true }, (world) =>
      body(world, true),
    );
    expect(faults).toBeGreaterThan(10);
  });
});
