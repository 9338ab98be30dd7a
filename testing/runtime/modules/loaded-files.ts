/** The files that the kit's own loader has evaluated for each start of a process. */
import { fileURLToPath } from "node:url";

const loaded = new WeakMap<object, Readonly<Record<string, unknown>>>();

/** `cache` has a key for each file, and may grow. */
export function trackLoadedFiles(process: object, cache: Readonly<Record<string, unknown>>): void {
  loaded.set(process, cache);
}

/** `site`: a result of `callers`. */
export function isInLoadedFile(process: object, site: string): boolean {
  const cache = loaded.get(process);
  if (cache === undefined) return false;
  const name = site.split(":").slice(0, -2).join(":");
  return (name.startsWith("file:") ? fileURLToPath(name) : name) in cache;
}
