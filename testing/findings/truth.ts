/**
 * Reads the result of a condition as true or false, and reports one that is neither. A lookup such as `nodes.get(path)`
 * is a sound condition. An empty Map is not: it counts as true, and its author most likely meant "not empty".
 */
import { types } from "node:util";
import type { RunWarnings } from "../warnings/collect.ts";
import { formatValue, valueOf } from "../base/violation.ts";

export class Truth {
  readonly #warnings: RunWarnings;
  readonly #subject: string;
  readonly #key: string;
  #hasReported = false;

  /** `subject` names the condition in a warning. */
  constructor(warnings: RunWarnings, subject: string) {
    this.#warnings = warnings;
    this.#subject = subject;
    this.#key = `truth of ${subject}`;
  }

  /** For a condition that is meant to be true. Refuses a promise. */
  of(result: unknown): boolean {
    if (result === true) return true;
    const value = valueOf(() => result);
    if (!value) return (this.#warnings.refute(this.#key), false);
    if (this.#hasReported || isNode(value)) return true;
    const facts = { subject: this.#subject, value: formatValue(value) };
    if (isMisleading(value)) {
      this.#hasReported = true;
      // One warning for a condition is enough.
      this.#warnings.refute(this.#key);
      this.#warnings.raise("misleading-result", facts, `misleading ${this.#key}`);
    } else if (!this.#warnings.has(this.#key)) this.#warnings.raise("never-false", facts, this.#key);
    return true;
  }
}

/** A value of `world.tree()`. */
function isNode(value: unknown): boolean {
  return typeof value === "object" && "czxid" in value!;
}

/** A truthy value that means "none" or "not evaluated". */
function isMisleading(value: unknown): boolean {
  if (typeof value === "number") return value < 0;
  if (typeof value !== "object") return typeof value === "function" || value === "false";
  if (types.isMap(value) || types.isSet(value)) return value.size === 0;
  if (Array.isArray(value)) return value.length === 0 || value.includes(false);
  if (ArrayBuffer.isView(value)) return value.byteLength === 0;
  const isIterator = Symbol.iterator in value! && "next" in value;
  const isPlain = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null;
  return isIterator || types.isBoxedPrimitive(value) || (isPlain && Object.keys(value!).length === 0);
}
