/** Parses the user's code, for the few questions that cannot be answered at run time. The parser is loaded at its first use. */
import type * as Babel from "@babel/parser";
import type { Function as FunctionNode, Node } from "@babel/types";
import { RealModule } from "../platform/platform.ts";
import { outOfSimulation } from "../platform/context.ts";

const load = RealModule.createRequire(import.meta.url);

/** Parses JavaScript. Undefined if the parser does not know its syntax. */
function parse(source: string, plugins: Babel.ParserPlugin[] = []): Node | undefined {
  const parser = outOfSimulation(() => load("@babel/parser") as typeof Babel);
  try {
    // A function may refer to its surroundings with `super`, `import.meta` or a private name.
    const options = { errorRecovery: true, attachComment: false, plugins };
    return parser.parse(source, { ...options, sourceType: "unambiguous" }).program;
  } catch {
    return undefined;
  }
}

/** Parses JavaScript or TypeScript. Undefined if the parser does not know its syntax. */
export function parseFile(file: string, source: string): Node | undefined {
  return parse(source, pluginsFor(file));
}

export function pluginsFor(file: string): Babel.ParserPlugin[] {
  return ["typescript", "decorators-legacy", ...(file.endsWith("ts") ? [] : ["jsx" as const])];
}

/** Parses the text of a function or a method. Undefined for a bound or native function. */
export function parseFunction(source: string): FunctionNode | undefined {
  const program = parse(`(${source})`) ?? parse(`(class { ${source} })`);
  return program && nodesIn(program).find(isFunction);
}

export function isFunction(node: Node): node is FunctionNode {
  return "params" in node && "body" in node;
}

/** `root` and the nodes below it, outer ones first. Leaves out what is below a node for which `stopsAt` is true. */
export function nodesIn(root: Node, stopsAt: (node: Node) => boolean = () => false): Node[] {
  const nodes = [root];
  for (const node of nodes) {
    if (stopsAt(node)) continue;
    for (const child of Object.values(node).flat()) if (typeof child?.type === "string") nodes.push(child);
  }
  return nodes;
}

/** The `b` of `b`, `a.b` or `a["b"]`, and of `(0, a.b)`, which compilers write for an imported function. */
export function nameOf(node: Node): string | undefined {
  if (node.type === "Identifier") return node.name;
  if (node.type === "SequenceExpression") return nameOf(node.expressions.at(-1)!);
  if (node.type !== "MemberExpression" && node.type !== "OptionalMemberExpression") return undefined;
  if (node.property.type === "StringLiteral") return node.property.value;
  return node.computed ? undefined : nameOf(node.property);
}
