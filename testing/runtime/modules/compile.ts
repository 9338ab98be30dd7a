/** Compiles a file, once, to a function that evaluates it as a new module. esbuild converts ESM and TypeScript. */
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { compileFunction } from "node:vm";
import type * as Esbuild from "esbuild";
import type { Import, Unlinked } from "../../syntax/esm.ts";
import { hasDynamicImport, unlink } from "../../syntax/esm.ts";
import { COMMONJS_VARIABLES, compilesAsCommonJs, usesSymbol } from "../../syntax/modules.ts";
import type { Callback } from "../patch.ts";
import { isSandboxed, RealModule } from "../../platform/platform.ts";
import { sandboxContext, withJestCoverage } from "./jest.ts";
import { hoistNameHelper } from "./name-helper.ts";
import { inlineMap, scriptUrl, sourceMaps, sourceUrlComment } from "./source-maps.ts";
import { projectOf, withDecoratorMetadata } from "./tsconfig.ts";

export interface Compiled {
  /** Undefined for CommonJS. */
  readonly imports?: readonly Import[];
  readonly hasTopLevelAwait?: boolean;
  /** CommonJS: takes Node's five arguments and the loader's hooks. ESM: takes the hooks, returns a generator function. */
  readonly evaluate: Callback;
}

const HOOKS = "__vivarium";
/** The symbols under which undici keeps its dispatcher on `globalThis`. */
const UNDICI = "undici.globalDispatcher.";
const TYPED = /\.([cm]?ts|[jt]sx)$/;
const compiled = new Map<string, Compiled>();
const load = RealModule.createRequire(import.meta.url);
const esbuild = (): typeof Esbuild => load("esbuild") as typeof Esbuild;

export function compile(file: string): Compiled {
  if (!compiled.has(file)) compiled.set(file, compileFile(file));
  return compiled.get(file)!;
}

function compileFile(file: string): Compiled {
  const content = new TextDecoder().decode(readFileSync(file));
  const commonJs = (code: string): Compiled => ({
    evaluate: toFunction(file, [...COMMONJS_VARIABLES, HOOKS].join(", "), code),
  });
  if (file.endsWith(".json")) return commonJs(`module.exports = JSON.parse(${JSON.stringify(content)});`);
  const source = withJestCoverage(file, content.startsWith("#!") ? `//${content.slice(2)}` : content);
  if (!isDeclaredEsm(file)) {
    try {
      return commonJs(needsConversion(file, source) ? `\n${transform(file, source, "cjs").body}` : source);
    } catch {
      // Like Node, try ESM next. A syntax error is reported from there, with its line.
    }
  }
  return compileEsm(file, source);
}

/** Whether esbuild must make CommonJS of a file that is not declared an ES module, as tsx would. */
function needsConversion(file: string, source: string): boolean {
  if (TYPED.test(file) || usesSymbol(file, source, UNDICI)) return true;
  // V8 decides for most files: an escape is a syntax error in a keyword, and harmless in text.
  if (compilesAsCommonJs(source.replaceAll("import", "impor\\u0074"))) return false;
  return hasDynamicImport(file, source) || (!compilesAsCommonJs(source) && needsCommonJsVariables(source));
}

/** Whether the file uses a variable such as `require` without declaring it, and tests none of them with `typeof`. */
function needsCommonJsVariables(source: string): boolean {
  const names = COMMONJS_VARIABLES.filter((name) => source.includes(name));
  if (names.length === 0) return false;
  const { code } = esbuild().transformSync(source, { define: Object.fromEntries(names.map((name) => [name, HOOKS])) });
  return code.includes(HOOKS) && !code.includes(`typeof ${HOOKS}`);
}

/**
 * esbuild has no CommonJS form of top-level await, so it only normalizes the module. The body then becomes a generator that
 * first yields to let its imports load, and `with` resolves the imported names, which keeps them live.
 */
function compileEsm(file: string, source: string): Compiled {
  let unlinked: Unlinked;
  let hasTopLevelAwait = false;
  try {
    unlinked = transform(file, source, "esm");
  } catch {
    // Any other error occurs again.
    hasTopLevelAwait = true;
    unlinked = transform(file, source, "esm", hasTopLevelAwait);
  }
  // esbuild takes a module without exports for CommonJS, even for a `typeof module`, and exports a call of its wrapper.
  if (unlinked.exports.some(([, local]) => local === undefined))
    unlinked = transform(file, `${source}\nexport {};`, "esm", hasTopLevelAwait);
  const { imports, exports, body } = unlinked;
  const getters = exports.map(([exported, local]) => `get ${JSON.stringify(exported)}() { return ${local}; }`);
  const generator = `function* () { "use strict"; ${HOOKS}.define({ ${getters.join(", ")} }); yield;\n${body}\n}`;
  const build = (prefix: string): Callback =>
    toFunction(file, HOOKS, `with (${HOOKS}.bindings) return ${prefix} ${generator}`, scriptUrl(file));
  return { imports, hasTopLevelAwait, evaluate: build(hasTopLevelAwait ? "async" : "") };
}

function transform(file: string, source: string, format: "cjs" | "esm", mayAwait: boolean = false): Unlinked {
  const input = withDecoratorMetadata(file, source) ?? source;
  const { code, map } = esbuild().transformSync(input, {
    tsconfigRaw: JSON.stringify({ compilerOptions: TYPED.test(file) ? projectOf(file)?.compilerOptions : {} }),
    format,
    sourcefile: file,
    loader: file.endsWith("x") ? "tsx" : file.endsWith("ts") ? "ts" : "js",
    target: `node${process.versions.node}`,
    supported: { "top-level-await": mayAwait },
    define: {
      "import.meta": `${HOOKS}.meta`,
      ...(usesSymbol(file, source, UNDICI) && { globalThis: `${HOOKS}.undiciGlobal` }),
    },
    keepNames: true,
    charset: "utf8",
    legalComments: "none",
    sourcemap: true,
    sourcesContent: !/[/\\]node_modules[/\\]/.test(file),
  });
  sourceMaps.set(file, map);
  return unlink(file, hoistNameHelper(code, esbuild()), HOOKS);
}

/** `filename`: what call sites report. */
function toFunction(file: string, parameters: string, body: string, filename: string = file): Callback {
  const comments = sourceUrlComment(file) + inlineMap(file);
  if (!isSandboxed && sourceMaps.has(file) && process.env["NODE_V8_COVERAGE"]) {
    // Node passes a source map to coverage tools only if its own loader has compiled the code, and while that module lives.
    const module = new RealModule(file) as NodeJS.Module & { _compile(...args: string[]): unknown };
    module._compile(`module.exports = function (${parameters}) {${body}\n}${inlineMap(file)}`, file, "commonjs");
    return Object.assign(module.exports as Callback, { module });
  }
  const parsingContext = isSandboxed ? sandboxContext() : undefined;
  if (!isSandboxed || parsingContext !== undefined) {
    // jest's coverage provider "v8" skips a script with a sourceURL. It would take the positions for those of its own copy.
    const code = isSandboxed || sourceMaps.has(file) ? body + comments : body;
    return compileFunction(code, parameters.split(", "), { filename, parsingContext }) as Callback;
  }
  // Without that context, only indirect eval compiles in jest's sandbox, which has the patched globals.
  // oxlint-disable-next-line no-eval
  return (0, eval)(`(function (${parameters}) {${body}\n})${comments}`) as Callback;
}

function isDeclaredEsm(file: string): boolean {
  if (/\.[cm][jt]s$/.test(file)) return /\.m.s$/.test(file);
  for (let folder = path.dirname(file); folder !== path.dirname(folder); folder = path.dirname(folder)) {
    const manifest = path.join(folder, "package.json");
    if (existsSync(manifest)) return (load(manifest) as { type?: string }).type === "module";
  }
  return false;
}
