/** Finds and names the programs of this package, which runs either built or, in a clone, from its sources. */
import path from "node:path";
import { fileURLToPath } from "node:url";
import { shellQuote } from "../core/base/printable.ts";
import { IS_SOURCE } from "../net/system/package-files.ts";
import { isWindows } from "../net/system/platform.ts";

/** A module for a process or thread, in the form in which this one runs. `name` is its path without an extension. */
export function programFile(name: string): string {
  return fileURLToPath(new URL(`../${name}.${IS_SOURCE ? "ts" : "js"}`, import.meta.url));
}

/** How a printed command begins. In a clone, npx runs the build, which may be missing or older than the sources. */
export function vivariumCommand(): string {
  const main = programFile("cli/main");
  if (!IS_SOURCE || process.argv[1] !== main) return "npx vivarium";
  return `node ${shellQuote(path.relative("", main), isWindows())}`;
}
