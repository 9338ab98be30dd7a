/** Writes a failing scenario as a vitest test in TypeScript, which passes once the bug is fixed. */
import type { MutantName } from "../../core/mutants.ts";
import { STEADY_CLOCK } from "../world/host/clock.ts";
import { FAST_DISK } from "../world/disk/disk.ts";
import { invariantOf } from "../base/invariants.ts";
import { FAST_NETWORK } from "../world/network/network.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { DEFAULT_CLIENT, DEFAULT_SCENARIO } from "../scenario/scenario.ts";
import { withoutDefaults } from "../scenario/file.ts";
import type { Violation } from "../run/report.ts";

/** A profile is written as its differences from the named default. */
const PROFILES: Readonly<Record<string, readonly [name: string, value: object]>> = {
  network: ["FAST_NETWORK", FAST_NETWORK],
  disk: ["FAST_DISK", FAST_DISK],
  clocks: ["STEADY_CLOCK", STEADY_CLOCK],
};

export interface TestOptions {
  /** The planted bugs. With any, a second test checks that they are found. */
  readonly mutants: readonly MutantName[];
  /** With how many of 20 seeds the scenario fails. */
  readonly seeds: number;
  readonly from?: string;
}

/** Keeps the test under about a second. */
const RUNS_MAX = 30;

export function writeTest(
  scenario: Scenario,
  { invariant, what }: Pick<Violation, "invariant" | "what">,
  { mutants, seeds, from = "vivarium/sim" }: TestOptions,
): string {
  const literal = scenarioLiteral(scenario);
  const profiles = Object.values(PROFILES).flatMap(([name]) => (literal.includes(`...${name}`) ? [name] : []));
  const rule = (invariantOf(invariant)?.holds ?? `${invariant} holds.`).slice(0, -1);
  const bugs = mutants.map(literalOf).join(", ");
  const runs = runsFor(seeds / 20);
  const lines = [
    `/** ${what.replaceAll("*/", "* /")}. */`,
    `import { expect, test } from "vitest";`,
    `import { ${[...profiles, "runScenario", "scenario"].join(", ")} } from ${JSON.stringify(from)};`,
    "",
    `const SCENARIO = scenario(${literal});`,
    ...(runs > 1
      ? ["/** The failure depends on latencies, so several seeds are tried. */", `const SEEDS = ${runs};`]
      : []),
    "",
    `test(${JSON.stringify(rule)}, () => {`,
    ...invariantHolds(runs),
    "});",
  ];
  if (mutants.length > 0) {
    const title = `${invariant} is violated with ${mutants.join(" and ")}`;
    lines.push("", `test(${JSON.stringify(title)}, () => {`, ...bugCaught(runs, bugs, invariant), "});");
  }
  return `${lines.join("\n")}\n`;
}

const WRITTEN_START =
  /^\/\*\* .*\nimport .* from "vitest";\nimport .*\n\nconst SCENARIO = scenario\(\{(?:\n(?: +[^ /\n].*\n)+)?\}\);\n(?:\/\*\* .*\nconst SEEDS = \d+;\n)?/;

/** Whether a test has only the statements that {@link writeTest} writes. Their values are not compared. */
export function isWrittenTest(text: string): boolean {
  if (!WRITTEN_START.test(text)) return false;
  const bodies = [1, RUNS_MAX].flatMap((runs) => [...invariantHolds(runs), ...bugCaught(runs, '""', "")]);
  const known = new Set(["", 'test("", () => {', ...bodies, "});"]);
  const tests = text.replace(WRITTEN_START, "");
  const withoutStrings = tests.replace(/"(?:[^"\\\n]|\\.)*"/g, '""').replaceAll(', ""', "");
  return withoutStrings.split("\n").every((line) => known.has(line));
}

function invariantHolds(runs: number): string[] {
  if (runs === 1) return ["  expect(runScenario(SCENARIO).violation).toBeUndefined();"];
  return [
    "  for (let seed = 1; seed <= SEEDS; seed++) {",
    "    expect(runScenario({ ...SCENARIO, seed }).violation).toBeUndefined();",
    "  }",
  ];
}

function bugCaught(runs: number, bugs: string, invariant: string): string[] {
  const options = `{ mutants: new Set([${bugs}]) }`;
  const id = JSON.stringify(invariant);
  if (runs === 1) return [`  expect(runScenario(SCENARIO, ${options}).violation?.invariant).toBe(${id});`];
  return [
    "  const violated = new Set<string | undefined>();",
    "  for (let seed = 1; seed <= SEEDS; seed++) {",
    `    violated.add(runScenario({ ...SCENARIO, seed }, ${options}).violation?.invariant);`,
    "  }",
    `  expect(violated).toContain(${id});`,
  ];
}

/** The number of runs that miss the failure with a probability under 1 %, if this share of seeds fails. */
function runsFor(share: number): number {
  let runs = 0;
  for (let unseen = 1; unseen > 0.01 && runs < RUNS_MAX; runs++) unseen *= 1 - share;
  return runs;
}

/** The argument of `scenario(…)`, without defaults. */
function scenarioLiteral({ clients, faults, ...rest }: Scenario): string {
  const lines: string[] = [];
  for (const [key, value] of Object.entries(withoutDefaults(rest, DEFAULT_SCENARIO))) {
    lines.push(`  ${key}: ${key in PROFILES ? profileOf(key, value) : literalOf(value)},`);
  }
  if (clients.length > 0) {
    lines.push("  clients: [");
    for (const { steps, ...plan } of clients) {
      const own = fieldsOf(withoutDefaults(plan, DEFAULT_CLIENT));
      const rows = steps.map(({ at, op, ...more }) => `        ${literalOf({ at, op, ...more })},`);
      if (steps.length === 0) lines.push(`    { ${[...own, "steps: []"].join(", ")} },`);
      else lines.push("    {", ...own.map((one) => `      ${one},`), "      steps: [", ...rows, "      ],", "    },");
    }
    lines.push("  ],");
  }
  if (faults.length > 0) lines.push("  faults: [", ...faults.map((fault) => `    ${literalOf(fault)},`), "  ],");
  return lines.length === 0 ? "{}" : `{\n${lines.join("\n")}\n}`;
}

function profileOf(key: string, value: unknown): string {
  const [name, defaults] = PROFILES[key]!;
  if (Array.isArray(value)) return `[${value.map((one) => profileOf(key, one)).join(", ")}]`;
  return `{ ${[`...${name}`, ...fieldsOf(withoutDefaults(value as object, defaults))].join(", ")} }`;
}

function fieldsOf(value: object): string[] {
  return Object.entries(value).map(([key, one]) => `${key}: ${literalOf(one)}`);
}

/** On one line. Every key of a scenario is an identifier. */
function literalOf(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(literalOf).join(", ")}]`;
  if (typeof value === "object" && value !== null) {
    const fields = fieldsOf(value);
    return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
  }
  return typeof value === "number" ? String(value) : JSON.stringify(value);
}
