/** What the loader must know of a file before it runs. */
import { compileFunction } from "node:vm";
import { nameOf, nodesIn, parse, parseFile } from "./parse.ts";

const MOCKING = ["mock", "doMock", "unstable_mockModule"];

/** Node tells the two kinds of module apart in the same way. */
export function compilesAsCommonJs(source: string): boolean {
  try {
    compileFunction(source, ["exports", "require", "module", "__filename", "__dirname"]);
    return true;
  } catch {
    return false;
  }
}

export function mayHaveDecorators(file: string, source: string): boolean {
  const program = parseFile(file, source);
  return program === undefined || nodesIn(program).some(({ type }) => type === "Decorator");
}

/** The specifiers in the file's calls of `jest.mock` and its variants. */
export function jestMocksIn(file: string, source: string): string[] {
  const program = parseFile(file, source);
  return (program === undefined ? [] : nodesIn(program)).flatMap((node) => {
    if (node.type !== "CallExpression" || node.callee.type !== "MemberExpression") return [];
    if (nameOf(node.callee.object) !== "jest" || !MOCKING.includes(nameOf(node.callee) ?? "")) return [];
    const [specifier] = node.arguments;
    if (specifier?.type === "TemplateLiteral" && specifier.quasis.length === 1) return specifier.quasis[0]!.value.raw;
    return specifier?.type === "StringLiteral" ? specifier.value : [];
  });
}

/** Turns each `import(…)` in esbuild's output for `file` into a call of that method of `object`. */
export function redirectImports(file: string, code: string, object: string): string {
  if (!code.includes("import(")) return code;
  const program = parse(code);
  if (program === undefined) throw new SyntaxError(`${file} has syntax that @babel/parser does not know`);
  const starts = nodesIn(program)
    .flatMap(({ type, start }) => (type === "Import" ? start! : []))
    .sort((a, b) => a - b);
  return [0, ...starts].map((start, i) => code.slice(start, starts[i])).join(`${object}.`);
}
