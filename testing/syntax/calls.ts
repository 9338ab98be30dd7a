/** Tells whether the source calls a method, or only reads it. */
import { readFileSync } from "node:fs";
import type { Node } from "@babel/types";
import { nameOf, nodesIn, parseFile } from "./parse.ts";
import { outOfSimulation } from "../platform/context.ts";

const parsed = new Map<string, { readonly source: string; readonly nodes: readonly Node[] }>();

/** False if the expression at `place` (`file:line:column`) ends with `.method`, without arguments. */
export function mayBeCalledAt(place: string | undefined, method: string): boolean {
  const [, file, line, column] = /^(.*):(\d+):(\d+)$/.exec(place ?? "") ?? [];
  if (file === undefined) return true;
  const nodes = nodesOfFile(file);
  const isAfter = (at: { readonly line: number; readonly column: number }): boolean =>
    (at.line - Number(line) || at.column + 1 - Number(column)) > 0;
  const member = nodes.findLast(
    (node) => "object" in node && nameOf(node) === method && !isAfter(node.loc!.start) && isAfter(node.loc!.end),
  );
  return member === undefined || nodes.some((node) => "callee" in node && node.callee === member);
}

function nodesOfFile(file: string): readonly Node[] {
  let source: string;
  try {
    source = outOfSimulation(() => readFileSync(file, "utf8"));
  } catch {
    // Code that was evaluated has no file.
    return [];
  }
  if (parsed.get(file)?.source !== source) {
    const program = parseFile(file, source);
    parsed.set(file, { source, nodes: program === undefined ? [] : nodesIn(program) });
  }
  return parsed.get(file)!.nodes;
}
