// Keeps out of the npm package the declaration files that no entry point refers to, a twelfth of its size. They stay in
// dist, where tsc needs them. Runs after tsc, as part of `npm run build`.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { declarationsOf } from "./declarations.mjs";

const used = declarationsOf(JSON.parse(readFileSync("package.json", "utf8")).exports);

// npm matches each file against every line of the lists above it, so one list for all of dist would take half a minute.
function writeLists(folder) {
  const unused = [];
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const file = path.join(folder, entry.name);
    if (entry.isDirectory()) writeLists(file);
    else if (file.endsWith(".d.ts") && !used.has(file)) unused.push(`/${entry.name}\n`);
  }
  const list = path.join(folder, ".npmignore");
  if (unused.length > 0) writeFileSync(list, unused.join(""));
  else rmSync(list, { force: true });
}

writeLists("dist");
