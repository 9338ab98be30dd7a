/**
 * Finds what the package loads by path at run time. This module may run from the sources, from `vivarium` or
 * `vivarium-client`, or from a user's bundle, which has none of the package's other files.
 */
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";

const PACKAGES = ["vivarium", "vivarium-client"];
/** Tells the root of these packages from that of a user's project. */
const MARKER = "dist/net/system/package-files.js";

/** A CommonJS bundle has no `import.meta.url`. */
function ownFile(): string {
  const url = import.meta.url as string | undefined;
  return url === undefined ? __filename : fileURLToPath(url);
}

/** Whether Node runs the TypeScript of a clone, which need not be built. */
export const IS_SOURCE: boolean = String(import.meta.url).endsWith("/package-files.ts");

/** Loads a package that is installed beside this one, or beside the bundle. */
export function requirePackage(name: string): unknown {
  return createRequire(ownFile())(name);
}

/** The path of a file, given from the package's root. Undefined in a bundle that has no installed package beside it. */
export function packageFile(name: string): string | undefined {
  const own = ownFile();
  const above = ["..", "../..", "../../.."].map((up) => path.join(path.dirname(own), up));
  const root = above.find((folder) => existsSync(path.join(folder, MARKER)));
  const roots = root === undefined ? PACKAGES.flatMap((installed) => rootOf(installed, own)) : [root];
  return roots.map((folder) => path.join(folder, name)).find((file) => existsSync(file));
}

function rootOf(name: string, from: string): string[] {
  try {
    return [path.dirname(createRequire(from).resolve(`${name}/package.json`))];
  } catch {
    return [];
  }
}
