/** Whether other code may have run before the kit patched Node. Import it before anything else, because it decides at once. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { nativePath } from "./frames.ts";
import { jestState } from "./jest.ts";
import { isUserSite, RealModule, realProcess } from "./platform.ts";
import { vitestWorker } from "./vitest.ts";

const KIT = /["']vivarium\/(testing|torture)|["'][^"'\n]*\/testing\/index\.[jt]s/;
/** The name of a module in an import or a call of `require`. */
const SPECIFIER = /(?<=\b(?:from|import|require)[\s(]*["'])[^"']+/g;
/** Neither Node, the test runners nor Vivarium keep a function for the code under test. */
const HARMLESS = /^(@?vitest|@jest|vivarium)(\/|$)/;
/** Code that may keep a function without any import. vitest moves a `vi.hoisted` above the imports. */
const GLOBALS = /\b(Date|Math|performance|process|crypto|setTimeout|setInterval)\b/;

/** It errs towards true, which costs only time. */
export const mayHaveEarlierCode: boolean = decide();

function decide(): boolean {
  const worker = vitestWorker();
  if (worker !== undefined) {
    const modules = worker.evaluatedModules?.idToModuleMap;
    if (modules === undefined) return true;
    // A module that is waiting for its imports has not run yet.
    const known = [...modules].map(([id, { evaluated, promise }]) => ({ id, hasRun: evaluated || !promise }));
    if (known.some(({ id, hasRun }) => hasRun && isForeign(id))) return true;
    // The kit is in a setup file.
    if (!modules.has(worker.filepath ?? "")) return false;
    return hasCodeBeforeKit(worker.filepath);
  }
  const required = Object.entries(createRequire(import.meta.url).cache);
  if (required.some(([file, module]) => module?.loaded && !file.includes("node_modules") && isForeign(file)))
    return true;
  // Node does not list the ES modules that it has loaded.
  const options = [...realProcess.execArgv, realProcess.env["NODE_OPTIONS"]].join(" ");
  const preloaded = /(?:^| )(?:--import|--require|-r)[ =]+(\S+)/.exec(options)?.[1];
  if (preloaded !== undefined) return !preloaded.includes("vivarium/testing");
  return hasCodeBeforeKit(jestState()?.testPath ?? realProcess.argv[1]);
}

function isForeign(module: string): boolean {
  return !RealModule.isBuiltin(module) && !HARMLESS.test(module) && isUserSite(nativePath(module));
}

function hasCodeBeforeKit(testFile: string = ""): boolean {
  let source: string;
  try {
    source = readFileSync(testFile, "utf8");
  } catch {
    return true;
  }
  const before = source.split(KIT)[0]!;
  return source.includes("vi.hoisted") || GLOBALS.test(before) || (before.match(SPECIFIER) ?? []).some(isForeign);
}
