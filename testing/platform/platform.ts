/** Access to the real Node process and call stack. jest runs tests in a sandbox with copies of `process` and `node:module`. */
import type Module from "node:module";
import { sep } from "node:path";
import { fileURLToPath } from "node:url";
import { runInThisContext } from "node:vm";
import { withPath } from "./frames.ts";

export const realProcess = runInThisContext("process") as NodeJS.Process;
export const RealModule: typeof Module = realProcess.getBuiltinModule("node:module");
export const isSandboxed: boolean = realProcess !== process;

/**
 * `file:line:column` of the callers of the calling function, async ones included. Skips the cost of source maps. Empty while
 * Node formats another stack, because it then gives no call sites.
 */
export function callers(limit: number, which: "all" | "synchronous" = "all"): string[] {
  const sites = callSites(limit + 1).slice(1);
  return sites.filter((site) => which === "all" || !site.isAsync()).map(positionOf);
}

/** It takes longer than the name of the file, because V8 has to look up the line. */
export function positionOf(site: NodeJS.CallSite): string {
  return `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;
}

/** As {@link callers}, without their positions. */
export function callSites(limit: number): NodeJS.CallSite[] {
  const saved = { stackTraceLimit: Error.stackTraceLimit, prepareStackTrace: Reflect.get(Error, "prepareStackTrace") };
  Error.stackTraceLimit = limit + 2;
  Error.prepareStackTrace = (_, sites) => sites.slice(2);
  try {
    const sites: unknown = new Error("callers").stack;
    return Array.isArray(sites) ? (sites as NodeJS.CallSite[]) : [];
  } finally {
    Object.assign(Error, saved);
  }
}

/** The package's `dist`, or the checkout while its own tests run from source. */
const OWN_FOLDER = fileURLToPath(new URL("../..", import.meta.url));
const OWN_FILE = /^(core|net|sim|real|recipes|testing)[/\\]/;
/** A second copy of the client and the recipes. */
const CLIENT_PACKAGE = /[/\\]node_modules[/\\]vivarium-client[/\\]/;
const NOT_USERS = /^(node:|null:|undefined:)|node_modules.(@?vite|vitest|@?jest)/;

/** For a result of {@link callers}. */
export function isOwnFile(site: string): boolean {
  const file = withPath(site);
  return file.startsWith(OWN_FOLDER) ? OWN_FILE.test(file.slice(OWN_FOLDER.length)) : CLIENT_PACKAGE.test(file);
}

/** For a result of {@link callers}: it is in the workloads of `vivarium torture`, which act as a test's code. */
export function isOfTorture(site: string): boolean {
  return withPath(site).startsWith(`${OWN_FOLDER}torture${sep}`);
}

/** For a result of {@link callers}: it is not in Node, the test kit or the test runner. */
export function isUserSite(site: string | undefined): boolean {
  return site !== undefined && !NOT_USERS.test(site) && !isOwnFile(site);
}

/** `file:line:column` of the innermost caller that is not Node, the test kit or the test runner. */
export function userCaller(): string | undefined {
  return callers(20).find(isUserSite);
}
