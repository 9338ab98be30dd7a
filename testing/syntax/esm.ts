/** Finds the imports and exports of a module. A lexer does that, because a full parse would triple the time of a first load. */
import { compileFunction } from "node:vm";
import type * as Lexer from "es-module-lexer/minimal";
import { RealModule } from "../platform/platform.ts";

export interface Import {
  readonly specifier: string;
  /** The imported name is `*` for the namespace. Undefined for `export * from`. */
  readonly names: readonly (readonly [imported: string, local: string])[] | undefined;
}

export interface Unlinked {
  readonly imports: readonly Import[];
  readonly exports: readonly (readonly [exported: string, local: string | undefined])[];
  /** The code without those statements, with the same line numbers. */
  readonly body: string;
}

/** The lexer's `d` of an import statement. For `import(…)` it is a position. */
const STATIC = -1;
/** The strings, names, commas and `{` of an import clause, which esbuild prints without comments. */
const TOKEN = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^\s,{}]+|[{,]/g;
const load = RealModule.createRequire(import.meta.url);

function lex(file: string, code: string): ReturnType<typeof Lexer.parse> {
  return (load("es-module-lexer/minimal") as typeof Lexer).parse(code, file);
}

export function hasDynamicImport(file: string, source: string): boolean {
  return lex(file, source)[0].some(({ d }) => d > STATIC);
}

/** For esbuild's output, which has all local exports in one list. Each `import(…)` becomes a call of that method of `object`. */
export function unlink(file: string, code: string, object: string): Unlinked {
  const [found, exported] = lex(file, code);
  const statements = found.filter(({ d }) => d === STATIC);
  const edits = found.filter(({ d }) => d > STATIC).map(({ ss }) => ({ start: ss, end: ss, text: `${object}.` }));
  const remove = (start: number, end: number): void =>
    void edits.push({ start, end, text: "\n".repeat(code.slice(start, end).split("\n").length - 1) });
  for (const { ss, se } of statements) remove(ss, se);
  const local = exported.filter(({ ln }) => ln !== undefined);
  if (local.length > 0) remove(code.lastIndexOf("export {", local[0]!.ls), code.indexOf("}", local.at(-1)!.e) + 1);
  edits.sort((a, b) => a.start - b.start);
  const parts = edits.map(({ start, text }, i) => code.slice(edits[i - 1]?.end ?? 0, start) + text);
  return {
    imports: statements.map(({ n, ss, s }) => ({ specifier: n!, names: namesIn(code.slice(ss, s - 1)) })),
    exports: exported.map(({ n, ln }) => [n, ln]),
    body: parts.join("") + code.slice(edits.at(-1)?.end ?? 0),
  };
}

/** `clause`: a statement up to its specifier, such as `import a, { b as c } from`. */
function namesIn(clause: string): Import["names"] {
  const [keyword, ...tokens] = clause.match(TOKEN)!;
  if (keyword === "export") return undefined;
  const entries: string[][] = [tokens[0] === "{" || tokens[0] === "*" ? [] : ["default"]];
  for (const token of tokens.slice(0, -1)) {
    if (token === ",") entries.push([]);
    else if (token !== "{") entries.at(-1)!.push(decode(token));
  }
  return tokens.length === 0
    ? []
    : entries.filter(({ length }) => length > 0).map((words) => [words[0]!, words.at(-1)!]);
}

function decode(token: string): string {
  return token.startsWith('"') || token.startsWith("'") ? (compileFunction(`return ${token}`)() as string) : token;
}
