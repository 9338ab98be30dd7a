/** Every catalogue scenario reaches its intended situation and passes, and fails with its planted bug. */
import { expect, test } from "vitest";
import { replay } from "../../cli/replay/command.ts";
import type { NamedScenario } from "../../scenarios/catalogue.ts";
import { runNamedScenario, SCENARIOS } from "../../scenarios/catalogue.ts";
import { fullOnly, fullTest } from "../support/size.ts";
import { expectToCatch } from "../support/ties/ties.ts";
import { BUGS } from "./bugs.ts";

/** The seed changes the latencies, but must not change the result. */
const SEEDS = [1, ...fullOnly(2, 3)];
/** Some bugs also need a slow disk operation at the right moment, so several seeds are tried. */
const FAILS_WITHIN = 12;
const NAMED = SCENARIOS.map((entry): [name: string, entry: NamedScenario] => [entry.scenario.name, entry]);

test.each(NAMED)("scenario %s reaches the state it targets, and passes", (_, entry) => {
  const { scenario } = entry;
  for (const seed of SEEDS) {
    const { violation, missing } = runNamedScenario({ ...entry, scenario: { ...scenario, seed } });
    expect([violation, missing], `seed ${seed}`).toEqual([undefined, undefined]);
  }
});

// The test above makes the same check of the faults, without a second run.
fullTest.each(NAMED)("scenario %s passes replay --require-faults", async (name) => {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(text);
  const code = await replay(name, { mutant: [], requireFaults: true }, { print, complain: print });
  expect(code, lines.join("\n")).toBe(0);
});

test.each(NAMED.filter(([, { mutant }]) => mutant !== undefined))(
  "scenario %s fails with its planted bug",
  (_, entry) => {
    const mutants = new Set([entry.mutant!]);
    const passes = (seed: number): boolean => {
      const { violation } = runNamedScenario({ ...entry, scenario: { ...entry.scenario, seed } }, { mutants });
      return violation === undefined;
    };
    let seed = 1;
    while (seed <= FAILS_WITHIN && passes(seed)) seed++;
    expect(seed).toBeLessThanOrEqual(FAILS_WITHIN);
  },
);

test("every scenario of bugs.ts fails with its bug", { timeout: 600_000 }, () =>
  expectToCatch(Object.entries(BUGS).map(([name, bug]) => ({ name, bug }))),
);
