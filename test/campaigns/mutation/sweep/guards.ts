/**
 * Finds the guards of a source file, and wraps each in one of the switches of switches.ts.
 *
 * A mutated condition is still evaluated, so its side effects remain. Left out are planted bugs, assertions, `verify`
 * methods, log calls, `facts` calls, the reports of crossed thresholds, and an `if` that contains nothing else.
 */
import { createHash } from "node:crypto";
import type { CallExpression, Node } from "oxc-parser";
import { parseSync, visitorKeys } from "oxc-parser";

export interface Mutation {
  /** Made of the file, the function and the guard's own text, so that other edits do not change it. */
  readonly id: string;
  readonly file: string;
  readonly line: number;
  readonly lastLine: number;
  readonly text: string;
  /** The number that switches it on in this build. */
  readonly slot: number;
}

export const digest = (...parts: string[]): string =>
  createHash("sha256").update(parts.join("\0")).digest("hex").slice(0, 10);

/** A flag, a function of nothing but the flags, or a body from core/planted. */
const PLANTED_BUG = /^([\w.#!]*\bbugs\.\w+|\w+\([\w.#]*\bbugs\)|this\.#planted)$/;
const NOT_BEHAVIOUR =
  /^(invariant|InvariantViolation|(.*\bfacts\??\.\w+)|(.*\.crossed)|(.*\blog(ger)?\??\.(debug|info|warn|error)))$/;
/** A method or function of the audit of derived state. Like an assertion, it changes nothing that a correct core does. */
const AUDIT = /^(function )?#?verify\w*\(\s*audit\b/;
/** In `found && { found }`, the last operand is a result and no condition. */
const ALWAYS_TRUE = ["ObjectExpression", "ArrayExpression", "TemplateLiteral", "NewExpression"];
const NAMED = ["FunctionDeclaration", "MethodDefinition", "PropertyDefinition"];

/** `firstSlot` is even. Each switch has two slots, of which it may use one. */
export function instrument(file: string, source: string, firstSlot: number) {
  const { program, errors } = parseSync(file, source, { preserveParens: false });
  if (errors.length > 0) throw new Error(`${file}: ${errors[0]!.message}`);
  const mutations: Mutation[] = [];
  const edits: [from: number, to: number, text: string][] = [];
  const repeats = new Map<string, number>();
  let nextSlot = firstSlot;
  const textOf = ({ start, end }: Node): string => source.slice(start, end).replace(/\s+/g, " ");
  const lineOf = (offset: number): number => source.slice(0, offset).split("\n").length;

  function add(node: Node, owner: string, slot: number, text: string): void {
    // The formatter adds spaces and commas when it breaks a line.
    const key = `${owner}:${text.replace(/[\s,]/g, "")}`;
    repeats.set(key, (repeats.get(key) ?? 0) + 1);
    const id = `${file}:${owner}:${digest(key, String(repeats.get(key))).slice(0, 6)}`;
    mutations.push({ id, file, line: lineOf(node.start), lastLine: lineOf(node.end), text, slot });
  }

  /** The value of an expression that planted bugs decide, with none planted. */
  function fixed(node: Node): boolean | undefined {
    if (node.type === "Literal") return Boolean(node.value);
    if (node.type === "MemberExpression" || node.type === "CallExpression")
      return PLANTED_BUG.test(textOf(node)) ? false : undefined;
    if (node.type === "UnaryExpression" && node.operator === "!") {
      const value = fixed(node.argument);
      return value === undefined ? undefined : !value;
    }
    if (node.type !== "LogicalExpression" || node.operator === "??") return undefined;
    const [decisive, left, right] = [node.operator === "||", fixed(node.left), fixed(node.right)];
    return left === decisive || right === decisive ? decisive : left === right ? left : undefined;
  }

  /** Whether the node only asserts, logs or reports a fact. */
  function isReport(node: Node | null): boolean {
    if (node === null) return true;
    if (node.type === "BlockStatement") return node.body.length > 0 && node.body.every(isReport);
    if (node.type === "ExpressionStatement" || node.type === "ChainExpression") return isReport(node.expression);
    if (node.type === "ThrowStatement") return isReport(node.argument);
    return (node.type === "CallExpression" || node.type === "NewExpression") && NOT_BEHAVIOUR.test(textOf(node.callee));
  }

  function force(node: Node, owner: string, values: boolean[], describe: (value: boolean) => string): void {
    const slot = (nextSlot += 2) - 2;
    for (const value of values) add(node, owner, slot + (value ? 0 : 1), describe(value));
    edits.push([node.start, node.start, ` $guard(${slot}, (`]);
    visit(node, owner, values.length === 2);
    edits.push([node.end, node.end, "))"]);
  }

  function visitCall(node: CallExpression, owner: string): void {
    const callee = textOf(node.callee);
    const spread = node.arguments.findIndex(({ type }) => type === "SpreadElement");
    const bounds = spread < 0 ? node.arguments : node.arguments.slice(0, spread);
    const open = source.indexOf("(", node.callee.end) + 1;
    const [, cx, method] = /^(.*\bcx)\.(sync|syncDirectory)$/.exec(callee) ?? [];
    if (cx !== undefined) {
      edits.push([node.start, open, `$sync(${nextSlot}, ${cx}, "${method}", `]);
      add(node, owner, (nextSlot += 2) - 2, `remove ${textOf(node)}`);
    } else if (/^Math\.(min|max)$/.test(callee) && node.arguments.length > 1) {
      edits.push([node.start, open, `$bound(${nextSlot}, ${bounds.length}, ${callee}, `]);
      for (const one of bounds) add(one, owner, (nextSlot += 2) - 2, `remove ${textOf(one)} from ${textOf(node)}`);
    }
  }

  /** `isForced`: the node as a whole is already made true, and false. */
  function visit(node: Node | null | undefined, owner: string, isForced = false): void {
    if (!node || isReport(node) || fixed(node) !== undefined) return;
    if (NAMED.includes(node.type) && AUDIT.test(textOf(node))) return;
    if (node.type === "IfStatement" || node.type === "ConditionalExpression") {
      const { test, consequent, alternate } = node;
      if (isReport(consequent) && isReport(alternate)) return;
      const value = fixed(test);
      if (value !== undefined) return visit(value ? consequent : alternate, owner);
      force(test, owner, [true, false], (to) => `${to ? "always" : "never"} ${textOf(test)}`);
      for (const branch of [consequent, alternate]) visit(branch, owner);
    } else if (node.type === "WhileStatement" && fixed(node.test) === undefined) {
      force(node.test, owner, [false], () => `never while ${textOf(node.test)}`);
      visit(node.body, owner);
    } else if (node.type === "LogicalExpression" && node.operator !== "??") {
      const flatten = (part: Node): Node[] =>
        part.type === node.type && part.operator === node.operator ? [part.left, part.right].flatMap(flatten) : [part];
      const operands = flatten(node).filter((operand) => fixed(operand) === undefined);
      if (isForced && operands.length === 1) return visit(operands[0], owner, true);
      for (const one of operands) {
        const values = node.operator === "||" ? [false] : ALWAYS_TRUE.includes(one.type) ? [] : [true];
        force(one, owner, values, () => `remove ${textOf(one)} from ${textOf(node)}`);
      }
    } else {
      if (node.type === "CallExpression") visitCall(node, owner);
      const fields = node as unknown as Record<string, Node | undefined>;
      const isNamed = NAMED.includes(node.type) || (node.type === "VariableDeclarator" && owner === "");
      const name = isNamed ? (fields["key"] ?? fields["id"]) : undefined;
      for (const key of visitorKeys[node.type] ?? [])
        for (const child of [fields[key]].flat()) visit(child, name ? textOf(name) : owner);
    }
  }

  visit(program, "");
  let [code, at] = ["", 0];
  for (const [from, to, text] of edits.toSorted((a, b) => a[0] - b[0])) {
    code += source.slice(at, from) + text;
    at = to;
  }
  // A module's cache would hide the code that fills it from all runs but the first.
  code = (code + source.slice(at)).replace(/^(const .* = )(new (Map|Set)(<.*>)?\(\));$/gm, "$1$$cache($2);");
  return { code, mutations, nextSlot };
}
