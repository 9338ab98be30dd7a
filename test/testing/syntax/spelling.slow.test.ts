/** Equivalent spellings of a test get the same verdict and the same kind of warning. */
import assert from "node:assert";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { compileFunction } from "node:vm";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import * as kit from "../../../testing/index.ts";
import { fullOnly } from "../../support/size.ts";
import { failureOf, muteConsole, ONCE } from "../failure.ts";
import { keepingFiles } from "../findings/warnings.ts";
import { AMBIGUOUS, MISSING_NODE, programOf, PROGRAMS, SHORTENED } from "./programs.ts";
import { REWRITES } from "./rewrites.ts";

muteConsole("warn");
const directory = mkdtempSync(path.join(tmpdir(), "vivarium-spelling-"));
afterAll(() => rmSync(directory, { recursive: true }));

const NAMES = Object.keys(REWRITES);
const PAIRS = NAMES.flatMap((first, i) => NAMES.slice(i + 1).map((second) => [first, second]));
const COMBINATIONS = [[], ...NAMES.map((name) => [name]), NAMES, ...fullOnly(...PAIRS)];

async function outcomesOf(source: string, runs = 1): Promise<string[]> {
  const filename = path.join(directory, "program.js");
  writeFileSync(filename, source);
  const program = compileFunction(`${source}\nreturn program;`, [], { filename })();
  const run = kit.simulate({ ...ONCE, runs, servers: 1 }, (world) => program({ ...kit, expect, assert, vi }, world));
  return run.then(keepingFiles, async () => {
    const { property, what } = (await failureOf(run)).violation;
    if (property === "no warnings") return [`fails for a warning: ${what}`];
    expect(property).toBe("p");
    return ["fails"];
  });
}

const patternOf = (expected) => (expected.startsWith("^") ? expected : `^(?!fails for)[^]*${expected}`);

test.each(SHORTENED)("in a shortened search, %s: %s", async (body, expected) => {
  vi.stubEnv("VIVARIUM_RUNS", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  for (const names of COMBINATIONS) {
    const source = names.reduce((text, name) => REWRITES[name](text), programOf(body));
    expect(await outcomesOf(source, 2), names.join(", ")).toEqual([expect.stringMatching(patternOf(expected))]);
  }
});

test.each(PROGRAMS)("%s: %s", async (body, expected) => {
  for (const names of COMBINATIONS) {
    const source = names.reduce((text, name) => REWRITES[name](text), programOf(body));
    const all = await outcomesOf(source);
    const isAmbiguous = names.length > 0 && MISSING_NODE.some(([one]) => one === body);
    // Extracting a condition makes an ambiguous arrow of it.
    const mayWarn = names.includes("an extracted function") && expected !== AMBIGUOUS && !isAmbiguous;
    const outcomes = all.filter((one) => !(mayWarn && one.includes(AMBIGUOUS)));
    const pattern = isAmbiguous ? `^fails$|${AMBIGUOUS}` : patternOf(expected);
    expect(outcomes, names.join(", ")).toEqual(expected === "passes" ? [] : [expect.stringMatching(pattern)]);
  }
});
