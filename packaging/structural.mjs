// With `#private` in its declaration, a class accepts only its own instances. Without it, `vivarium` and `vivarium-client`
// accept each other's clients and recipes. Runs after tsc, as part of `npm run build`.
import { readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { declarationsOf } from "./declarations.mjs";

for (const file of declarationsOf(["./dist/net/connect.js", "./dist/recipes/index.js"])) {
  const text = readFileSync(file, "utf8");
  if (!text.includes("#private;")) continue;
  const { atime, mtime } = statSync(file);
  writeFileSync(file, text.replace(/^\s*#private;\r?\n/gm, ""));
  // Or tsc would build the dependent projects again.
  utimesSync(file, atime, mtime);
}
