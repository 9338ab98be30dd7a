/** Every bug that can be put back changes something that is looked at, and nothing is wrong without it. */
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { Mutants } from "../../../core/mutants.ts";
import { MUTANTS, STORAGE_MUTANTS } from "../../../core/mutants.ts";
import type { Scenario } from "../../../sim/index.ts";
import { runScenario } from "../../../sim/index.ts";
import { invariantOf } from "../../../sim/checkers/invariants.ts";
import { importsOf } from "../../support/tidy.ts";
import { BY_HAND } from "./by-hand.ts";

const ROOT: string = fileURLToPath(new URL("../../..", import.meta.url));
/** What real servers are started from. */
const STARTERS = [
  "net/server.ts",
  "net/index.ts",
  "cli/serve.ts",
  "cli/ensemble.ts",
  "real/servers/serve.ts",
  "real/servers/member.ts",
];
/** Latencies differ by them, and some bugs take a disk that is slow at the right moment. */
const SEEDS_MAX = 24;
function wrong(scenario: Scenario, mutants: Mutants): string | undefined {
  const { violation } = runScenario(scenario, { mutants });
  return violation && `${violation.invariant}: ${violation.what}`;
}

test.each([...BY_HAND])("%s is seen where it is provoked", (name, scenario) => {
  expect(wrong(scenario, new Set())).toBeUndefined();
  const seeds = Array.from({ length: SEEDS_MAX }, (_, i) => scenario.seed + i);
  const isSeen = seeds.some((seed) => wrong({ ...scenario, seed }, new Set([name])) !== undefined);
  expect(isSeen).toBe(true);
});

test("there is a test of every mutant, and each is named once", () => {
  const shown = [...BY_HAND.keys(), ...STORAGE_MUTANTS];
  expect(shown.sort(byName)).toEqual(MUTANTS.map(({ name }) => name).sort(byName));
});

test("what mutants break are invariants that there are", () => {
  for (const { name, breaks } of MUTANTS) {
    for (const id of breaks.replace("data model", "").split(" ")) {
      if (id !== "") expect(invariantOf(id), `${name} breaks ${id}`).toBeDefined();
    }
  }
});

test("nothing that a real server is started from, or configured with, knows of mutants", () => {
  const reached = new Set<string>(STARTERS);
  for (const file of reached) {
    const text = readFileSync(join(ROOT, file), "utf8");
    if (!file.startsWith("core/") || file === "core/config.ts") expect(text, file).not.toMatch(/mutant/i);
    for (const name of importsOf(text)) {
      if (name.startsWith(".")) reached.add(normalize(join(dirname(file), name)));
    }
  }
  // The walk has come to where they are.
  expect([...reached]).toContain("core/mutants.ts");
});

function byName(a: string, b: string): number {
  return a < b ? -1 : 1;
}
