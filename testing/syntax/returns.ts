/** Tells what it means that a function has returned undefined. At run time, no result looks like a lookup that found nothing. */
import type { Function as FunctionNode, Node } from "@babel/types";
import { DefaultMap } from "../../sim/base/default-map.ts";
import { isFunction, nameOf, nodesIn, parseFunction } from "./parse.ts";

/** `nothing`: it has no result. `value`: undefined is its result. `unknown`: it may be either, as a call's result is. */
type Meaning = "nothing" | "value" | "unknown";

export interface Returns {
  readonly meaning: Meaning;
  /** False for an arrow function whose body is an expression. */
  readonly hasBraces: boolean;
  readonly namesExpect: boolean;
  /** It has braces, and no `return` anywhere between them. */
  readonly lacksReturn: boolean;
}

/** The methods of JavaScript's collections that return undefined for a missing entry. */
const LOOKUPS = new Set(["get", "at", "find", "findLast", "pop", "shift"]);
/** Each run makes its conditions anew, from the same source. */
const bySource = new DefaultMap<string, Returns>(analyze);

export function returnsOf(condition: () => unknown): Returns {
  return bySource.of(Function.prototype.toString.call(condition));
}

function analyze(source: string): Returns {
  const root = parseFunction(source);
  if (root === undefined) return { meaning: "unknown", hasBraces: false, namesExpect: false, lacksReturn: false };
  const nodes = nodesIn(root.body);
  const hasBraces = root.body.type === "BlockStatement";
  return {
    meaning: meaningOfAny(resultsOf(root)),
    hasBraces,
    namesExpect: nodes.some((node) => nameOf(node) === "expect"),
    lacksReturn: hasBraces && !nodes.some(({ type }) => type === "ReturnStatement"),
  };
}

/** The expressions that the function itself returns, without those of its callbacks. */
export function resultsOf({ body }: FunctionNode): Node[] {
  if (body.type !== "BlockStatement") return [body];
  return nodesIn(body, isFunction).flatMap((node) => (node.type === "ReturnStatement" ? (node.argument ?? []) : []));
}

function meaningOfAny(results: readonly Node[]): Meaning {
  const meanings = results.map(meaningOf);
  return (["value", "unknown"] as const).find((one) => meanings.includes(one)) ?? "nothing";
}

function meaningOf(node: Node): Meaning {
  if (isConstant(node) || startsWithExpect(node)) return "nothing";
  if (node.type === "AwaitExpression") return meaningOf(node.argument);
  if (node.type === "SequenceExpression") return meaningOf(node.expressions.at(-1)!);
  if (node.type === "ConditionalExpression") return meaningOfAny([node.consequent, node.alternate]);
  if (node.type === "LogicalExpression") {
    const right = isConstant(node.right) ? "value" : meaningOf(node.right);
    // The result of `a && b` may be that of `a`. A comparison or a negation is never undefined.
    const mayBeLeft = node.operator === "&&" && !["BinaryExpression", "UnaryExpression"].includes(node.left.type);
    return mayBeLeft && right !== "value" && meaningOf(node.left) !== "nothing" ? "unknown" : right;
  }
  if (node.type !== "CallExpression" && node.type !== "OptionalCallExpression") return "value";
  const method = "object" in node.callee ? nameOf(node.callee) : undefined;
  const [callback] = node.arguments;
  if (method === "forEach") return "nothing";
  if (method === "then" && callback !== undefined && isFunction(callback))
    return meaningOfAny(resultsOf(callback)) === "nothing" ? "nothing" : "unknown";
  return node.type === "OptionalCallExpression" || LOOKUPS.has(method ?? "") ? "value" : "unknown";
}

/** True, false or undefined, also as a minifier writes them. */
function isConstant(node: Node): boolean {
  if (node.type === "UnaryExpression") return node.operator === "void" || node.argument.type === "NumericLiteral";
  return node.type === "BooleanLiteral" || (node.type === "Identifier" && node.name === "undefined");
}

/** jest's matchers return undefined. */
function startsWithExpect(node: Node): boolean {
  if (nameOf(node) === "expect") return true;
  if (node.type === "CallExpression") return startsWithExpect(node.callee);
  return node.type === "MemberExpression" && startsWithExpect(node.object);
}
