/** Compiles a file, once, to a function that evaluates it as a new module. esbuild converts ESM and TypeScript. */
import { existsSync, readFileSync } from "node:fs";
import type { SourceMapping } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import type * as Esbuild from "esbuild";
import { redirectImports } from "../../syntax/modules.ts";
import type { Callback } from "../patch.ts";
import { isSandboxed, RealModule } from "../platform.ts";
import { projectOf, withDecoratorMetadata } from "./tsconfig.ts";

export interface Import {
  readonly specifier: string;
  /** The imported name is `*` for the namespace. Undefined for `export * from`. */
  readonly names: readonly (readonly [imported: string, local: string])[] | undefined;
}

export interface Compiled {
  /** Undefined for CommonJS. */
  readonly imports?: readonly Import[];
  readonly hasTopLevelAwait?: boolean;
  /** CommonJS: takes Node's five arguments and the loader's hooks. ESM: takes the hooks, returns a generator function. */
  readonly evaluate: Callback;
}

const HOOKS = "__vivarium";
/** Marks the file of undici that keeps its dispatcher on `globalThis`. */
const UNDICI = "undici.globalDispatcher.";
/** In esbuild's output these statements start a line, and all local exports are in one list. */
const IMPORT = /^(import (?:[^;]*? from )?|export \* from )("[^"]*")[^;]*;$/gm;
const EXPORTS = /^export \{([^}]*)\};$/m;
/** In esbuild's output: an identifier from which a class or function gets its name. */
const NAMING =
  /\b(?:class|function\*?) ([\w$]+)|(?<![\w$.])([\w$]+) (?:\?\?|\|\|)?= (?=async\b|function\b|class\b|\(.*(?:=>|[{[]$))/gm;
const NAME_HELPER = /^var (__name\d*) = \(target, value\) => .*;$/m;
const compiled = new Map<string, Compiled>();
const sourceMaps = new Map<string, string>();
const load = RealModule.createRequire(import.meta.url);
const esbuild = (): typeof Esbuild => load("esbuild") as typeof Esbuild;

export function compile(file: string): Compiled {
  if (!compiled.has(file)) compiled.set(file, compileFile(file));
  return compiled.get(file)!;
}

function compileFile(file: string): Compiled {
  const source = readFileSync(file, "utf8")
    .replace(/^\uFEFF/, "")
    .replace(/^#!/, "//");
  const commonJs = (code: string): Compiled => ({
    evaluate: toFunction(file, `exports, require, module, __filename, __dirname, ${HOOKS}`, code),
  });
  if (file.endsWith(".json")) return commonJs(`module.exports = JSON.parse(${JSON.stringify(source)});`);
  if (!isDeclaredEsm(file)) {
    const isPlain =
      !/\.(c?ts|[jt]sx)$/.test(file) && !/\bimport\s*(\(|\/[*/])/.test(source) && !source.includes(UNDICI);
    try {
      return commonJs(isPlain ? source : `\n${transform(file, source, "cjs")}`);
    } catch {
      // Like Node, try ESM next. A syntax error is reported from there, with its line.
    }
  }
  return compileEsm(file, source);
}

/**
 * esbuild has no CommonJS form of top-level await, so it only normalizes the module. The body then becomes a generator that
 * first yields to let its imports load, and `with` resolves the imported names, which keeps them live.
 */
function compileEsm(file: string, source: string): Compiled {
  const code = transform(file, source, "esm");
  const imports = [...code.matchAll(IMPORT)].map(([, clause, specifier]) => ({
    specifier: JSON.parse(specifier!) as string,
    names: clause!.startsWith("export") ? undefined : importedNames(clause!),
  }));
  const getters = pairsOf(EXPORTS.exec(code)?.[1]).map(([local, exported]) => `get ${exported}() { return ${local}; }`);
  const blank = (statement: string): string => statement.replace(/.+/g, "");
  const body = code.replace(IMPORT, blank).replace(EXPORTS, blank);
  const generator = `function* () { "use strict"; ${HOOKS}.define({ ${getters.join(", ")} }); yield;\n${body}\n}`;
  const build = (prefix: string): Callback =>
    toFunction(file, HOOKS, `with (${HOOKS}.bindings) return ${prefix} ${generator}`, pathToFileURL(file).href);
  // `await (x)` would also parse as a call in a plain generator, so esbuild has to tell.
  const hasTopLevelAwait = /\bawait\b/.test(body) && !parsesWithoutAwait(body);
  return { imports, hasTopLevelAwait, evaluate: build(hasTopLevelAwait ? "async" : "") };
}

function parsesWithoutAwait(code: string): boolean {
  try {
    esbuild().transformSync(code, { supported: { "top-level-await": false } });
    return true;
  } catch {
    return false;
  }
}

/** `a, b as c` as pairs of names. */
function pairsOf(list: string = ""): [string, string][] {
  return [...list.matchAll(/("[^"]*"|[^\s,]+)(?: as ("[^"]*"|[^\s,]+))?/g)].map(([, from, to = from]) => [from!, to!]);
}

function importedNames(clause: string): [string, string][] {
  const list = clause.replace(/^import |from $/g, "").replace(/^[^\s{*,]+/, "default as $&");
  return pairsOf(list.replace(/[{}"]/g, ""));
}

function transform(file: string, source: string, format: "cjs" | "esm"): string {
  const isTyped = /\.([cm]?ts|[jt]sx)$/.test(file);
  const input = withDecoratorMetadata(file, source) ?? source;
  const options: Esbuild.TransformOptions = {
    tsconfigRaw: JSON.stringify({ compilerOptions: isTyped ? projectOf(file)?.compilerOptions : {} }),
    format,
    sourcefile: file,
    loader: file.endsWith("x") ? "tsx" : file.endsWith("ts") ? "ts" : "js",
    target: `node${process.versions.node}`,
    // Without template literals, no text in a string can start a line.
    supported: { "template-literal": false },
    define: { "import.meta": `${HOOKS}.meta`, ...(source.includes(UNDICI) && { globalThis: `${HOOKS}.undiciGlobal` }) },
    charset: "utf8",
    legalComments: "none",
    sourcemap: true,
    sourcesContent: !/[/\\]node_modules[/\\]/.test(file),
  };
  let { code, map } = esbuild().transformSync(input, options);
  // `keepNames` adds calls to the text of functions and slows them, so only the files that need it get it.
  if (hasRenamed(input, code)) {
    ({ code, map } = esbuild().transformSync(input, { ...options, keepNames: true }));
    // In an import cycle, a function may be called before the first statement of its module has run.
    code = code.replace(
      NAME_HELPER,
      'function $1(target, value) { return ({}).constructor.defineProperty(target, "name", { value, configurable: true }); }',
    );
  }
  sourceMaps.set(file, map);
  return redirectImports(file, code, HOOKS);
}

/** esbuild renames an identifier that shadows another, and names a default export. Its own helpers begin with `__`. */
function hasRenamed(source: string, code: string): boolean {
  const words = new Set(source.split(/[^\w$]+/));
  return [...code.matchAll(NAMING)].some(
    ([, declared, name = declared!]) => !words.has(name) && !name.startsWith("__"),
  );
}

/** `filename`: what call sites report. */
function toFunction(file: string, parameters: string, body: string, filename: string = file): Callback {
  const comments = `\n//# sourceURL=${file.replace(/\s/g, encodeURIComponent)}${inlineMap(file)}`;
  if (!isSandboxed && sourceMaps.has(file) && process.env["NODE_V8_COVERAGE"]) {
    // Node passes a source map to coverage tools only if its own loader has compiled the code, and while that module lives.
    const module = new RealModule(file) as NodeJS.Module & { _compile(...args: string[]): unknown };
    module._compile(`module.exports = function (${parameters}) {${body}\n}${inlineMap(file)}`, file, "commonjs");
    return Object.assign(module.exports as Callback, { module });
  }
  if (!isSandboxed)
    return compileFunction(sourceMaps.has(file) ? body + comments : body, parameters.split(", "), {
      filename,
    }) as Callback;
  // Only indirect eval compiles in jest's sandbox, which has the patched globals.
  // oxlint-disable-next-line no-eval
  return (0, eval)(`(function (${parameters}) {${body}\n})${comments}`) as Callback;
}

/** The comment from which a debugger reads the source map. Empty for a file that runs unchanged. */
function inlineMap(file: string): string {
  const map = sourceMaps.get(file);
  if (map === undefined) return "";
  const { mappings, sources, ...rest } = JSON.parse(map) as { mappings: string; sources: string[] };
  // Converted code starts on line 2.
  const shifted = { ...rest, sources: sources.map(() => pathToFileURL(file).href), mappings: `;${mappings}` };
  return `\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(shifted)).toString("base64")}`;
}

function isDeclaredEsm(file: string): boolean {
  if (/\.[cm][jt]s$/.test(file)) return /\.m.s$/.test(file);
  for (let folder = path.dirname(file); folder !== path.dirname(folder); folder = path.dirname(folder)) {
    const manifest = path.join(folder, "package.json");
    if (existsSync(manifest)) return (load(manifest) as { type?: string }).type === "module";
  }
  return false;
}

/** Rewrites the positions in a stack trace from converted code to its source. Converted code starts on line 2. */
export function mapStack(stack: string): string {
  return stack.replace(/(?<=[( ])([^\s(]+):(\d+):(\d+)/g, (position, name: string, line: string, column: string) => {
    const file = name.replaceAll("%20", " ");
    const map = sourceMaps.get(file);
    if (map === undefined) return position;
    const entry: Partial<SourceMapping> = new RealModule.SourceMap(JSON.parse(map)).findEntry(
      Number(line) - 2,
      Number(column) - 1,
    );
    return entry.originalLine === undefined
      ? position
      : `${pathToFileURL(file).href}:${entry.originalLine + 1}:${entry.originalColumn! + 1}`;
  });
}
