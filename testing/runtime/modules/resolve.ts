/** Resolves specifiers as Node does, and then as TypeScript projects write them. */
import path from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type * as Resolver from "import-meta-resolve";
import { RealModule } from "../../platform/platform.ts";
import { projectOf } from "./tsconfig.ts";

const resolved = new Map<string, string>();

/** A file name, or `node:…` for a built-in module. */
export function resolveModule(specifier: string, parent: string, by: "import" | "require"): string {
  if (RealModule.isBuiltin(specifier)) return specifier.replace(/^(node:)?/, "node:");
  const key = `${by}\0${parent}\0${specifier}`;
  if (!resolved.has(key)) resolved.set(key, search(specifier, parent, by));
  return resolved.get(key)!;
}

function search(specifier: string, parent: string, by: "import" | "require"): string {
  const require = RealModule.createRequire(parent);
  // As in TypeScript, an alias comes before a package of the same name.
  const isBare = !/^(\.|file:)/.test(specifier) && !path.isAbsolute(specifier);
  for (const alias of (isBare && projectOf(parent)?.aliases(specifier)) || []) {
    const file = findSource(alias, require);
    if (file !== undefined && !file.endsWith(".d.ts")) return file;
  }
  try {
    if (by === "require" || path.isAbsolute(specifier)) return require.resolve(specifier);
    const { moduleResolve } = RealModule.createRequire(import.meta.url)("import-meta-resolve") as typeof Resolver;
    const url = moduleResolve(specifier, pathToFileURL(parent), new Set(["node", "import"]));
    return url.protocol === "node:" ? url.href : fileURLToPath(url);
  } catch (error) {
    const file = findSource(specifier.startsWith("file:") ? fileURLToPath(specifier) : specifier, require);
    // The first error names the specifier as it was written.
    if (file === undefined) throw error;
    return file;
  }
}

function findSource(name: string, require: NodeJS.Require): string | undefined {
  for (const candidate of [name, name.replace(/js(x?)$/, "ts$1"), `${name}.ts`, `${name}.tsx`, `${name}/index.ts`]) {
    try {
      return require.resolve(candidate);
    } catch {
      // Try the next.
    }
  }
  return undefined;
}
