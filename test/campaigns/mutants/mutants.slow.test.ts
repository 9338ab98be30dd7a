/** Every planted bug violates an invariant in its scenario, and the scenario passes without the bug. */
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { expect, test } from "vitest";
import type { Mutants } from "../../../core/mutants.ts";
import { MUTANTS, STORAGE_MUTANTS } from "../../../core/mutants.ts";
import type { Scenario } from "../../../sim/index.ts";
import { runScenario } from "../../../sim/index.ts";
import { invariantOf } from "../../../sim/base/invariants.ts";
import { ROOT } from "../../support/project.ts";
import { importsOf } from "../../support/tidy.ts";
import { writtenFor } from "./by-hand.ts";

/** The entry points of real servers. */
const STARTERS = [
  "net/server.ts",
  "net/index.ts",
  "cli/serve.ts",
  "cli/ensemble.ts",
  "real/servers/serve.ts",
  "real/servers/member.ts",
];
/** Seeds vary the latencies, and some bugs need a disk that is slow at the right moment. */
const SEEDS_MAX = 24;
function wrong(scenario: Scenario, mutants: Mutants): string | undefined {
  const { violation } = runScenario(scenario, { mutants });
  return violation && `${violation.invariant}: ${violation.what}`;
}

const WRITTEN = MUTANTS.map(({ name }) => name).filter((name) => !STORAGE_MUTANTS.some((other) => other === name));

// test/sim/explore/standalone.slow.test.ts searches for the storage mutants.
test.each(WRITTEN)("the planted bug %s violates an invariant in its scenario, which passes without it", (name) => {
  const scenario = writtenFor(name)!;
  expect(wrong(scenario, new Set())).toBeUndefined();
  const seeds = Array.from({ length: SEEDS_MAX }, (_, i) => scenario.seed + i);
  const isSeen = seeds.some((seed) => wrong({ ...scenario, seed }, new Set([name])) !== undefined);
  expect(isSeen).toBe(true);
});

test("the names of planted bugs are unique", () => {
  expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
});

test("every invariant that a planted bug lists exists", () => {
  for (const { name, breaks } of MUTANTS) {
    for (const id of breaks.replace("data model", "").split(" ")) {
      if (id !== "") expect(invariantOf(id), `${name} breaks ${id}`).toBeDefined();
    }
  }
});

test("no entry point or configuration of a real server can enable a planted bug", () => {
  const reached = new Set<string>(STARTERS);
  for (const file of reached) {
    const text = readFileSync(join(ROOT, file), "utf8");
    if (!file.startsWith("core/") || file === "core/config.ts") expect(text, file).not.toMatch(/mutant|planted/i);
    for (const name of importsOf(text)) {
      if (name.startsWith(".")) reached.add(normalize(join(dirname(file), name)));
    }
  }
  // Check that the walk over the imports reached the planted bugs.
  expect([...reached]).toContain("core/mutants.ts");
});
