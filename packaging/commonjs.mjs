// Writes the CommonJS side of each entry point. Node loads the ES module for `require` too (the condition `module-sync`), so
// there is one copy of every class, and one set of types. Runs after tsc, as part of `npm run build`.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { reexportedTypes } from "./declarations.mjs";

const { exports } = JSON.parse(readFileSync("package.json", "utf8"));
for (const { require, default: module } of Object.values(exports)) {
  if (require === undefined) continue;
  const specifier = `./${path.basename(module)}`;
  writeFileSync(require.default ?? require, `module.exports = require("${specifier}");\n`);
  // An entry point may have declarations of its own.
  if (require.types === undefined) writeFileSync(require.replace(/cjs$/, "d.cts"), reexportedTypes(specifier));
}
