/** With the defaults, the kit finds each reported bug and passes its fix. `FIRST_SEEDS=10` tries ten first seeds. */
import { describe, expect, test } from "vitest";
import { simulate } from "../../testing/index.ts";
import { sized } from "../support/size.ts";
import { failureOf } from "./failure.ts";
import { REPORTED_BUGS } from "./reported-bugs.ts";

const SEEDS = Array.from({ length: Number(process.env["FIRST_SEEDS"] ?? 1) }, (_, i) => 1 + 1000 * i);

describe.each(REPORTED_BUGS)("the known application bug $name", ({ body, violates }) => {
  test.each(SEEDS)("is found by a search that starts at seed %i", async (seed) => {
    const { violation } = await failureOf(simulate({ seed, shrinkFor: 0 }, (world) => body(world, false)));
    expect(violation.property).toBe(violates);
  });

  test("is no longer reported once the application is fixed", async () => {
    const runs = SEEDS.length > 1 ? 100 : sized(25, 100);
    const { faultPoints } = await simulate({ runs }, (world) => body(world, true));
    expect(faultPoints.tried).toBeGreaterThan(10);
  });
});
