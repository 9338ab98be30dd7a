// Writes the JSON Schema of scenario files from their validator. Runs after tsc, as part of `npm run build`.
import { writeFileSync } from "node:fs";
import { toJsonSchema } from "@valibot/to-json-schema";
import { DEFAULT_SERVER_CONFIG } from "../dist/core/config.js";
import { limitsOf } from "../dist/core/limits.js";
import { DESCRIPTIONS } from "../dist/sim/scenario/descriptions.js";
import { SCENARIO_FILE } from "../dist/sim/scenario/file.js";

/** Checks that JSON Schema cannot express are left to the validator. */
function convert(schema) {
  const {
    $schema: _version,
    $defs: _unused,
    ...json
  } = toJsonSchema(schema, {
    errorMode: "ignore",
    // See `chosenFrom` in sim/base/schema.ts.
    overrideSchema({ valibotSchema: { forms } }) {
      if (forms === undefined) return undefined;
      return forms.length === 1 ? convert(forms[0]) : { anyOf: forms.map(convert) };
    },
  });
  return json;
}

/** The schemas of the key `name` in `parent`, which may be a list or have several forms. */
function keysNamed(parent, name) {
  const forms = parent.anyOf ?? parent.oneOf ?? (parent.items === undefined ? undefined : [parent.items]);
  if (forms !== undefined) return forms.flatMap((form) => keysNamed(form, name));
  return parent.properties?.[name] === undefined ? [] : [parent.properties[name]];
}

function addDescriptions(root) {
  for (const [path, description] of DESCRIPTIONS) {
    const keys = path.split(".").reduce((parents, name) => parents.flatMap((each) => keysNamed(each, name)), [root]);
    if (keys.length === 0)
      throw new Error(`sim/scenario/descriptions.ts describes ${path}, which is no key of a scenario`);
    for (const key of keys) key.description = description;
  }
}

const schema = {
  $schema: "http://json-schema.org/draft-07/schema#",
  title: "Vivarium scenario",
  ...convert(SCENARIO_FILE),
};
addDescriptions(schema);
const usual = limitsOf(DEFAULT_SERVER_CONFIG);
for (const [name, limit] of Object.entries(schema.properties.limits.properties))
  limit.description = `Default: ${usual[name]}.`;
writeFileSync("dist/scenario.schema.json", `${JSON.stringify(schema)}\n`);
