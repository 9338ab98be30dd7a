// Writes the JSON Schema of scenario files from their validator. Runs after tsc, as part of `npm run build`.
import { writeFileSync } from "node:fs";
import { toJsonSchema } from "@valibot/to-json-schema";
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

const schema = {
  $schema: "http://json-schema.org/draft-07/schema#",
  title: "Vivarium scenario",
  ...convert(SCENARIO_FILE),
};
writeFileSync("dist/scenario.schema.json", `${JSON.stringify(schema)}\n`);
