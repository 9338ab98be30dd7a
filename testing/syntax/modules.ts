/** What the loader must know of a file before it runs. */
import { compileFunction } from "node:vm";
import type { Node } from "@babel/types";
import { nameOf, nodesIn, parseFile } from "./parse.ts";

export const COMMONJS_VARIABLES: readonly string[] = ["exports", "require", "module", "__filename", "__dirname"];
const MOCKING = ["mock", "doMock", "unstable_mockModule"];

/** Node tells the two kinds of module apart in the same way. */
export function compilesAsCommonJs(source: string): boolean {
  try {
    compileFunction(source, COMMONJS_VARIABLES);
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
    return textOf(node.arguments[0]) ?? [];
  });
}

/** Whether the file calls `Symbol.for` with a key that begins with `prefix`. A file without that text is not parsed. */
export function usesSymbol(file: string, source: string, prefix: string): boolean {
  const program = source.includes(prefix) ? parseFile(file, source) : undefined;
  return (program === undefined ? [] : nodesIn(program)).some(
    (node) =>
      node.type === "CallExpression" && nameOf(node.callee) === "for" && textOf(node.arguments[0])?.startsWith(prefix),
  );
}

function textOf(node: Node | undefined): string | undefined {
  if (node?.type === "TemplateLiteral" && node.quasis.length === 1) return node.quasis[0]!.value.raw;
  return node?.type === "StringLiteral" ? node.value : undefined;
}
