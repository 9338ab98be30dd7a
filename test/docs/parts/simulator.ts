/** The reference of the simulator. */
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { DESCRIPTIONS } from "../../../sim/scenario/descriptions.ts";
import { DEFAULT_CLIENT, DEFAULT_SCENARIO } from "../../../sim/scenario/scenario.ts";
import { plain } from "../../../sim/base/schema.ts";
import { STEP_SCHEMAS } from "../../../sim/workload/steps.ts";
import { fieldsOf } from "../fields.ts";
import { INVARIANT_PARTS } from "./invariants.ts";
import { code, table } from "./markdown.ts";

/** Mostly `explore` writes these keys, so the manual has only their first paragraph. */
const DETAILS_IN_SCHEMA = ["probes", "procedure", "clients.steps.how"];

interface Key {
  readonly path: string;
  readonly name: string;
  readonly summary: string;
  /** Empty if the key has no section of its own. */
  readonly details: string;
}

export const SIMULATOR_PARTS = {
  ...INVARIANT_PARTS,
  faults: () =>
    table(
      ["`kind`", "What goes wrong", "Fields", "On real servers"],
      FAULT_KINDS.map((row) => [code(row.kind), row.about, fieldsOf(row.schema, "kind"), row.real ?? "no"]),
    ),
  "fault-fields": () => describeKeys("faults.fault."),
  scenario: () => describeKeys("", DEFAULT_SCENARIO),
  "scenario-clients": () => describeKeys("clients.", DEFAULT_CLIENT),
  "scenario-faults": () => describeKeys("faults."),
  steps: () => `${listOperations()}\n\n${describeKeys("clients.steps.")}`,
};

function listOperations(): string {
  const ops = new Map<string, string[]>();
  for (const [op, schema] of STEP_SCHEMAS) {
    const fields = fieldsOf(schema, "op").replace(/(, )?`at`.*/, "");
    ops.set(fields, [...(ops.get(fields) ?? []), code(op)]);
  }
  const rows = Array.from(ops, ([fields, names]) => [names.join(", "), fields || "none"]);
  return table(["`op`", "Its own fields"], rows);
}

/** A table of the keys directly below `prefix`, and a section for each that has details. */
function describeKeys(prefix: string, defaults: object = {}): string {
  const keys = keysBelow(prefix);
  const rows = keys.map((key) => [nameOf(key), key.summary + defaultOf(defaults[key.name])]);
  const sections = keys.filter(({ details }) => details !== "").map(({ path, details }) => `### ${path}\n\n${details}`);
  return [table(["Key", "Meaning"], rows), ...sections].join("\n\n");
}

function keysBelow(prefix: string): Key[] {
  const keys: Key[] = [];
  for (const [path, description] of DESCRIPTIONS) {
    const name = path.slice(prefix.length);
    if (!path.startsWith(prefix) || name.includes(".")) continue;
    const [first, ...rest] = description.split("\n\n");
    const hasSection = rest.length > 0 && !DETAILS_IN_SCHEMA.includes(path);
    const details = hasSection ? description : "";
    keys.push({ path, name, summary: first.replaceAll("\n", " "), details });
  }
  return keys;
}

function nameOf({ path, name, details }: Key): string {
  if (details === "") return code(name);
  return `[${code(name)}](#${path.replaceAll(".", "").toLowerCase()})`;
}

function defaultOf(value: unknown): string {
  const json = JSON.stringify(value, plain);
  if ([undefined, '""', "[]", "{}"].includes(json)) return "";
  return ` The default is ${code(json.replace(/[:,]/g, "$& "))}.`;
}
