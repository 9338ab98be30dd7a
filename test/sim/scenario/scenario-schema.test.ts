/** The JSON Schema that the build generates accepts and refuses what the validator does. */
import { readFileSync } from "node:fs";
import { Ajv } from "ajv";
import { expect, test } from "vitest";
import { SCENARIOS } from "../../../scenarios/catalogue.ts";
import { drawScenario, readScenario, writeScenario } from "../../../sim/index.ts";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { DESCRIPTIONS } from "../../../sim/scenario/descriptions.ts";

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8");
const isValid = new Ajv({ strictTuples: false }).compile(JSON.parse(read("dist/scenario.schema.json")));

test("the JSON Schema accepts the catalogue, generated scenarios, manual examples and old failure files", () => {
  const prose = [read("docs/simulator/scenarios.md"), ...DESCRIPTIONS.values()].join("\n");
  const files = [
    ...SCENARIOS.map(({ scenario }) => writeScenario(scenario)),
    ...Array.from({ length: 50 }, (_, seed) => writeScenario(drawScenario(seed))),
    ...Array.from(prose.matchAll(/```json\n([^`]*)```/g), ([, json]) => json!),
    JSON.stringify({ clients: [{}], faults: FAULT_KINDS.map(({ example }) => ({ when: { at: 1 }, fault: example })) }),
    read("test/compat/fixtures/0.1.0-2026-12-25/failed-campaign/commit-without-quorum-seed-1.json"),
  ];
  for (const file of files) {
    readScenario(file);
    isValid(JSON.parse(file));
    expect(isValid.errors, file).toBeNull();
  }
});

test("the JSON Schema describes every phase, misbehaviour, dialect, step of a procedure and limit", () => {
  const { phases, clients, procedure, limits } = JSON.parse(read("dist/scenario.schema.json")).properties;
  const { steps, dialect } = clients.items.properties;
  const { how } = steps.items.anyOf.find(({ properties }) => properties.how).properties;
  const operator = procedure.properties.steps;
  const ops = operator.items.oneOf.flatMap(({ properties: { op } }) => op.enum ?? op.const);
  for (const name of phases.items.enum) expect(phases.description).toContain(`\`${name}\``);
  for (const name of how.enum) expect(how.description).toContain(`\`${name}\``);
  for (const name of ops) expect(operator.description).toContain(`\`${name}\``);
  for (const name of Object.keys(dialect.properties))
    expect(dialect.properties[name].description).toMatch(/^The client/);
  for (const name of Object.keys(limits.properties))
    expect(limits.properties[name].description).toMatch(/^Default: \d+/);
});

test.each([
  { calm: 5 },
  { seed: 1.5 },
  { voters: 10 },
  { config: { tickTme: 100 } },
  { config: { tickTime: 0 } },
  { config: { snapshotCompression: "zip" } },
  { ensemble: { syncLimit: "5" } },
  { faults: [{ when: { at: -1 }, fault: { kind: "heal" } }] },
  { faults: [{ when: { at: 1 }, fault: { kind: "crash", host: "leader" } }] },
  { faults: [{ when: { at: 1 }, fault: { kind: "pause", host: "leader", lasts: "long" } }] },
  { clients: [{ steps: [{ at: 1, op: "creat", path: "/a" }] }] },
  { clients: [{ steps: [{ at: 1, op: "create", path: "a" }] }] },
  { clients: [{ steps: [{ at: 1, op: "create", path: "/a", expect: "FINE" }] }] },
])("%j is refused by both the JSON Schema and readScenario", (file) => {
  expect(isValid(file)).toBe(false);
  expect(() => readScenario(JSON.stringify(file))).toThrow(/: /);
});
