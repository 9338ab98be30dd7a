/**
 * Vite takes each `%20` in a stack for a space, and then finds no source map for a file whose path really has
 * a `%20`. The kit's reports would have the lines of the compiled code.
 */
import { vitestWorker } from "../platform/vitest.ts";

const corrected = new WeakSet<object>();

/** Idempotent. */
export function correctSourceMapLookup(): void {
  const modules = vitestWorker()?.evaluatedModules;
  if (modules?.getModuleSourceMapById === undefined || corrected.has(modules)) return;
  corrected.add(modules);
  const lookUp = modules.getModuleSourceMapById.bind(modules);
  const undecoded = (id: string): string | undefined =>
    [...modules.idToModuleMap.keys()].find((known) => known.replaceAll("%20", " ") === id);
  modules.getModuleSourceMapById = (id) => lookUp(id) ?? (id.includes(" ") ? lookUp(undecoded(id) ?? id) : null);
}
