/** What the kit's loader needs under jest: the context of the sandbox, and counters for jest's coverage report. */
import { realpathSync } from "node:fs";
import path from "node:path";
import type { Context } from "node:vm";
import { isContext } from "node:vm";
import { readSettings } from "../../base/settings.ts";
import { pluginsFor } from "../../syntax/parse.ts";
import { isOwnFile, isSandboxed, RealModule, realProcess } from "../../platform/platform.ts";

interface Istanbul {
  createInstrumenter(options: object): { instrumentSync(source: string, file: string): string };
}

const COUNTERS = "__vivariumCoverage";

/** jest does not expose the object from which it has made its context. Node calls the getters of globals on that object. */
export function sandboxContext(): Context | undefined {
  const key = "__vivariumContext";
  let context: Context | undefined;
  Object.defineProperty(globalThis, key, {
    configurable: true,
    get(this: object) {
      context ??= [this].find(isContext);
      return undefined;
    },
  });
  Reflect.get(globalThis, key);
  Reflect.deleteProperty(globalThis, key);
  return context;
}

/**
 * With `VIVARIUM_COVERAGE=1`, instruments a file of the project as jest does, and keeps its line numbers.
 *
 * A file with the comment `istanbul ignore file` is left out.
 */
export function withJestCoverage(file: string, source: string): string {
  if (!isSandboxed || !readSettings(process.env).coverage) return source;
  if (file.split(path.sep).includes("node_modules") || isOwnFile(file)) return source;
  const requireInJest = RealModule.createRequire(realpathSync(realProcess.argv[1]!));
  const istanbul = requireInJest("istanbul-lib-instrument") as Istanbul;
  if (!(COUNTERS in globalThis)) Reflect.set(globalThis, COUNTERS, new Proxy({}, { set: shareWithJest }));
  // TypeScript would read `a < b > (c)` as a call.
  const parserPlugins = file.endsWith("js") ? [] : pluginsFor(file);
  const options = { coverageVariable: COUNTERS, parserPlugins, preserveComments: true };
  const layout = { compact: false, generatorOpts: { retainLines: true, decoratorsBeforeExport: true } };
  const instrument = (esModules: boolean): string =>
    istanbul.createInstrumenter({ ...options, ...layout, esModules, autoWrap: true }).instrumentSync(source, file);
  try {
    return instrument(true);
  } catch {
    // CommonJS need not be strict code.
    return instrument(false);
  }
}

/** The key leaves room for the counters of a copy that the test has imported. jest adds up the entries of one file. */
function shareWithJest(own: object, file: string, counters: unknown): boolean {
  const global = globalThis as { __coverage__?: Record<string, unknown> };
  (global.__coverage__ ??= {})[`vivarium:${file}`] = counters;
  return Reflect.set(own, file, counters);
}
