/**
 * Follows a condition into the functions that it names, so that extracting a function changes no verdict. This is slow, and
 * is needed only at the end of a test, for a condition that has neither returned a result nor asserted.
 */
import { types } from "node:util";
import type { Function as FunctionNode, Node } from "@babel/types";
import { closureOf } from "./closure.ts";
import { isFunction, nameOf, nodesIn, parseFunction } from "./parse.ts";
import { resultsOf } from "./returns.ts";

const FUNCTIONS_MAX = 100;

/** A function, with the values that its expressions are known to have. */
interface Callee {
  readonly root: FunctionNode;
  readonly nodes: readonly Node[];
  readonly values: ReadonlyMap<Node, unknown>;
}

export class Callees {
  readonly #condition: unknown;
  readonly #world: object;
  readonly #all = new Map<unknown, Callee>();

  /** The methods of `world` are not followed. */
  constructor(condition: () => unknown, world: object) {
    this.#condition = condition;
    this.#world = world;
    const receivers = new Map<unknown, unknown>([[condition, undefined]]);
    for (const [fn, receiver] of receivers) {
      const callee = this.#read(fn, receiver);
      if (callee === undefined) continue;
      this.#all.set(fn, callee);
      for (const [node, value] of callee.values) {
        if (typeof value !== "function" || isExpect(value) || isAssert(value) || receivers.has(value)) continue;
        if (receivers.size < FUNCTIONS_MAX) receivers.set(value, "object" in node && callee.values.get(node.object!));
      }
    }
  }

  get mayExpect(): boolean {
    return this.#has((node, value) => nameOf(node) === "expect" || isExpect(value));
  }

  /** The condition can neither return a value, throw nor assert. */
  get lacksOutcome(): boolean {
    const fails = (node: Node, value: unknown): boolean =>
      node.type === "ThrowStatement" || ["assert", "reportViolation"].includes(nameOf(node) ?? "") || isAssert(value);
    return this.#returnsNothing(this.#condition, []) && !this.mayExpect && !this.#has(fails);
  }

  #has(matches: (node: Node, value: unknown) => boolean): boolean {
    return [...this.#all.values()].some(({ nodes, values }) => nodes.some((node) => matches(node, values.get(node))));
  }

  #returnsNothing(fn: unknown, callers: readonly unknown[]): boolean {
    const callee = this.#all.get(fn);
    if (callee === undefined || callers.includes(fn)) return false;
    const isNothing = (node: Node): boolean => {
      if (node.type === "SequenceExpression") return isNothing(node.expressions.at(-1)!);
      if (node.type === "UnaryExpression") return node.operator === "void";
      if (node.type === "Identifier") return node.name === "undefined";
      return node.type === "CallExpression" && this.#returnsNothing(callee.values.get(node.callee), [...callers, fn]);
    };
    return resultsOf(callee.root).every(isNothing);
  }

  #read(fn: unknown, receiver: unknown): Callee | undefined {
    const closure = closureOf(fn);
    if (closure.target !== undefined) return this.#read(closure.target, closure.receiver);
    const root = parseFunction(Function.prototype.toString.call(fn));
    if (root === undefined) return undefined;
    const nodes = nodesIn(root);
    const locals = new Set(nodes.flatMap(declaredBy).flatMap((pattern) => nodesIn(pattern).map(nameOf)));
    const keys = new Set(nodes.map(keyOf));
    const values = new Map<Node, unknown>();
    const evaluate = (node: Node): unknown => {
      if (node.type === "ThisExpression") return receiver;
      if (node.type === "SequenceExpression") return values.get(node.expressions.at(-1)!);
      const name = nameOf(node);
      if (name === undefined || keys.has(node)) return undefined;
      if ("object" in node) return this.#memberOf(values.get(node.object!), name);
      const scope = locals.has(name) ? undefined : closure.scopes.find((one) => Object.hasOwn(one, name));
      return scope && Reflect.get(scope, name);
    };
    for (const node of nodes.toReversed()) {
      try {
        const value = evaluate(node);
        // Any look at a proxy would run the user's traps.
        if (!types.isProxy(value)) values.set(node, value);
      } catch {
        // An export may not be initialized.
      }
    }
    return { root, nodes, values };
  }

  /** Calls no getter but those that compilers write for exports. */
  #memberOf(owner: unknown, name: string): unknown {
    if (Object(owner) !== owner || owner === this.#world || types.isProxy(owner)) return undefined;
    const tag: unknown = Object.getOwnPropertyDescriptor(owner, Symbol.toStringTag)?.value;
    const isModule = Object.hasOwn(owner!, "__esModule") || tag === "Module";
    if (isModule) return Reflect.get(owner!, name);
    const own = Object.getOwnPropertyDescriptor(owner, name);
    return own === undefined ? this.#memberOf(Object.getPrototypeOf(owner), name) : own.value;
  }
}

/** The patterns in which `node` declares variables. */
function declaredBy(node: Node): Node[] {
  if (node.type === "CatchClause") return node.param ? [node.param] : [];
  return [...(isFunction(node) ? node.params : []), ...("id" in node && node.id ? [node.id] : [])];
}

/** The `b` of `a.b` or `{ b: 1 }`, which is no variable. */
function keyOf(node: Node): Node | undefined {
  if (!("computed" in node) || node.computed) return undefined;
  return "key" in node ? node.key : node.property;
}

/** Under any name, as after minifying. */
function isExpect(value: unknown): boolean {
  return typeof value === "function" && "hasAssertions" in value;
}

function isAssert(value: unknown): boolean {
  return typeof value === "function" && "strictEqual" in value;
}
