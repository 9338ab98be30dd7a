/** Every bug that can be put back changes something that is looked at, and nothing is wrong without it. */
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { expect, test } from "vitest";
import type { Mutants } from "../../../core/mutants.ts";
import { MUTANTS, STORAGE_MUTANTS } from "../../../core/mutants.ts";
import type { Scenario } from "../../../sim/index.ts";
import { runScenario } from "../../../sim/index.ts";
import { invariantOf } from "../../../sim/checkers/invariants.ts";
import { ROOT } from "../../support/project.ts";
import { importsOf } from "../../support/tidy.ts";
import { writtenFor } from "./by-hand.ts";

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

const WRITTEN = MUTANTS.map(({ name }) => name).filter((name) => !STORAGE_MUTANTS.some((other) => other === name));

// test/sim/explore/standalone.slow.test.ts searches for the storage mutants.
test.each(WRITTEN)("%s is seen where it is provoked", (name) => {
  const scenario = writtenFor(name)!;
  expect(wrong(scenario, new Set())).toBeUndefined();
  const seeds = Array.from({ length: SEEDS_MAX }, (_, i) => scenario.seed + i);
  const isSeen = seeds.some((seed) => wrong({ ...scenario, seed }, new Set([name])) !== undefined);
  expect(isSeen).toBe(true);
});

test("each mutant is named once", () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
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
