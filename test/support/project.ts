/** The project's own files, found without git: a source archive has no repository. */
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import ignore from "ignore";

export const ROOT: string = fileURLToPath(new URL("../..", import.meta.url));
/** The `vivarium` command, as the sources or as the build, like the modules that a test imports. */
export const COMMAND: string = productFile("cli/main");
/** For a test of the build itself, or of what the manual shows. */
export const BUILT_COMMAND: string = path.join(ROOT, "dist/cli/main.js");

/** vitest.config.ts sets the variable. */
function productFile(name: string): string {
  return path.join(ROOT, process.env["TESTS_USE_SOURCES"] ? `${name}.ts` : `dist/${name}.js`);
}

/** A module of the product for another process to import. `name` is its path without an extension. */
export function moduleUrl(name: string): string {
  return pathToFileURL(productFile(name)).href;
}

/** Every file that .gitignore does not exclude, relative to {@link ROOT}. */
export function projectFiles(): string[] {
  const ignored = ignore()
    .add(readFileSync(path.join(ROOT, ".gitignore"), "utf8"))
    .add(".git");
  const below = (folder: string): string[] =>
    readdirSync(path.join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
      const name = `${folder}${entry.name}${entry.isDirectory() ? "/" : ""}`;
      if (ignored.ignores(name)) return [];
      return entry.isDirectory() ? below(name) : [name];
    });
  return below("");
}
