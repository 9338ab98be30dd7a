// The declaration files of both packages.
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";

/** The declaration files of the relative module paths in `text`. */
function declarationsIn(text, folder) {
  return Array.from(text.matchAll(/["'](\.[^"']+?)(?:\.d)?\.(c?)[jt]sx?["']/g), ([, name, c]) =>
    path.join(folder, `${name}.d.${c}ts`),
  ).filter((file) => existsSync(file));
}

/** The declaration files that entry points need. `exports` is any JSON with their relative paths. */
export function declarationsOf(exports) {
  const used = new Set(declarationsIn(JSON.stringify(exports), "."));
  for (const file of used) {
    for (const imported of declarationsIn(readFileSync(file, "utf8"), path.dirname(file))) used.add(imported);
  }
  return used;
}

/** CommonJS declarations with the very types of an ES module. */
export function reexportedTypes(specifier) {
  const why = "With `module: node16`, TypeScript does not know that Node can require an ES module.";
  return `// @ts-ignore ${why}\nexport * from "${specifier}";\n`;
}
