// Keeps out of the npm package the declaration files that no entry point refers to, a twelfth of its size. They stay in
// dist, where tsc needs them. Runs after tsc, as part of `npm run build`.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { declarationsOf } from "./declarations.mjs";

const used = declarationsOf(JSON.parse(readFileSync("package.json", "utf8")).exports);
const unused = readdirSync("dist", { recursive: true }).filter(
  (file) => file.endsWith(".d.ts") && !used.has(path.join("dist", file)),
);
writeFileSync("dist/.npmignore", unused.map((file) => `/${file.replaceAll(path.sep, "/")}\n`).join(""));
