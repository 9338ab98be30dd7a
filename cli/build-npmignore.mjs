// Keeps out of the npm package the declaration files that no entry point refers to, a twelfth of its size. They stay in
// dist, where tsc needs them. Runs after tsc, as part of `npm run build`.
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";

/** The declaration files of the relative module paths in `text`. */
const declarationsIn = (text, folder) =>
  Array.from(text.matchAll(/["'](\.[^"']+?)(?:\.d)?\.(c?)[jt]sx?["']/g), ([, name, c]) =>
    path.join(folder, `${name}.d.${c}ts`),
  ).filter((file) => existsSync(file));

const { exports } = JSON.parse(readFileSync("package.json", "utf8"));
const used = new Set(declarationsIn(JSON.stringify(exports), "."));
for (const file of used) {
  for (const imported of declarationsIn(readFileSync(file, "utf8"), path.dirname(file))) used.add(imported);
}

const unused = readdirSync("dist", { recursive: true }).filter(
  (file) => file.endsWith(".d.ts") && !used.has(path.join("dist", file)),
);
writeFileSync("dist/.npmignore", unused.map((file) => `/${file.replaceAll(path.sep, "/")}\n`).join(""));
