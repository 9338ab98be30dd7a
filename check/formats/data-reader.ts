/**
 * Parses JSON and EDN (the notation of Clojure and Jepsen), and tracks line numbers. EDN becomes plain data: nil is
 * null; lists, vectors and sets are arrays; keywords keep their colon; tags are dropped. An integer that is too large
 * for a number stays a string of digits, so that two different ones never compare equal.
 */
import type { Value } from "../values.ts";
import { byUnit, textOf } from "../values.ts";
import { willAllocate } from "../memory.ts";

/** A history file is malformed. The message starts with the line number. */
export class FormatError extends Error {
  override readonly name = "FormatError";

  constructor(line: number, problem: string, column?: number) {
    super(`line ${line}${column === undefined ? "" : `, column ${column}`}: ${problem}`);
  }
}

/** `vivarium check` marks bytes that it could not decode with a lone surrogate. Such values would all compare equal. */
export class UndecodedError extends FormatError {
  constructor(line: number) {
    const remedy = String.raw`Save the file as UTF-8 with the right character, or write its escape, such as \u00e9 for é`;
    super(line, `a value has U+FFFD, which stands for bytes that are not UTF-8. ${remedy}`);
  }
}

export type Notation = "json" | "edn";

const DEPTH_MAX = 200;
const CLOSING: Readonly<Record<string, string>> = { "[": "]", "(": ")", "{": "}", "#{": "}" };
const ESCAPES: Readonly<Record<string, string>> = {
  n: "\n",
  t: "\t",
  r: "\r",
  b: "\b",
  f: "\f",
  '"': '"',
  "\\": "\\",
  "/": "/",
};
const CHARACTERS: Readonly<Record<string, string>> = { newline: "\n", space: " ", tab: "\t", return: "\r" };
/** Each repetition of a group takes stack, so a long gap is matched in pieces. */
const GAP = { json: /(?:[ \t\n\r]+|\/\/.*|\/\*[^]*?\*\/){0,1000}/y, edn: /(?:[\s,]+|;[^\n]*){0,1000}/y };
const TOKEN = { json: /[^\s,:[\]{}"/]+/y, edn: /\\[^][^\s,()[\]{}";]*|[^\s,()[\]{}";]+/y };
const LONE_SURROGATE = /\p{Surrogate}/u;
const PLAIN_TEXT = /[^"\\]*/y;

export class DataReader {
  readonly #text: string;
  readonly #notation: Notation;
  #at = 0;
  #depth = 0;
  /** The current line number, which is counted lazily. */
  #line = 1;
  #counted = 0;

  constructor(text: string, notation: Notation) {
    this.#text = text;
    this.#notation = notation;
  }

  /** Yields the top-level values of the text, or the elements if the whole text is one list. */
  *items(): Generator<{ readonly value: Value; readonly line: number }> {
    const opening = this.peek();
    const closing = opening === "[" || opening === "(" ? CLOSING[opening]! : "";
    this.accept(closing === "" ? "" : opening);
    for (let count = 0; !this.accept(closing); count++) {
      if (this.peek() === "") {
        if (closing === "") return;
        throw this.error(`the file ends, and ${closing} is missing`);
      }
      if (closing !== "" && count > 0) this.#expectInJson(",");
      if (this.accept(closing)) break;
      this.peek();
      const { line } = this;
      yield { value: this.value(), line };
    }
    if (this.peek() !== "") throw this.error(`nothing should follow the last ${closing}`);
  }

  /** The line of the next value, from 1. */
  get line(): number {
    for (; this.#counted < this.#at; this.#counted++) if (this.#text.charCodeAt(this.#counted) === 10) this.#line++;
    return this.#line;
  }

  /** The next character; empty at the end. */
  peek(): string {
    this.#skipGap();
    // A discarded form (`#_`) counts as whitespace.
    while (this.#notation === "edn" && this.#text.startsWith("#_", this.#at)) {
      this.#at += 2;
      this.#nested(() => this.value());
      this.#skipGap();
    }
    return this.#text.charAt(this.#at);
  }

  accept(character: string): boolean {
    const isNext = this.peek() === character && character !== "";
    if (isNext) this.#at++;
    return isNext;
  }

  /** @throws {FormatError} */
  value(): Value {
    willAllocate(64);
    const next = this.peek();
    if (next === "") throw this.error("the file ends where a value should be");
    if (next === '"') return this.#string();
    if (next === "[" || next === "{" || (next === "(" && this.#notation === "edn"))
      return this.#nested(() => this.#collection(next));
    if (next === "#" && this.#notation === "edn") return this.#tagged();
    const token = this.#matchValue(TOKEN[this.#notation]);
    if (token === "") throw this.error(`a value should be here, not ${next}`);
    return this.#notation === "json" ? this.#jsonAtom(token) : ednAtom(token);
  }

  error(problem: string): FormatError {
    const column = this.#at - this.#text.slice(0, this.#at).lastIndexOf("\n");
    return new FormatError(this.line, problem, column);
  }

  #skipGap(): void {
    // Most calls find no gap, and this is faster than the pattern.
    const next = this.#text.charAt(this.#at);
    if (next > " " && next <= "~" && next !== "," && next !== ";" && next !== "/") return;
    while (this.#match(GAP[this.#notation]).length >= 1000) continue;
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const [found = ""] = pattern.exec(this.#text) ?? [];
    this.#at += found.length;
    return found;
  }

  #matchValue(pattern: RegExp): string {
    const found = this.#match(pattern);
    if (LONE_SURROGATE.test(found)) throw new UndecodedError(this.line);
    return found;
  }

  #nested(read: () => Value): Value {
    if (++this.#depth > DEPTH_MAX) throw this.error("this is nested too deeply to be a history");
    const value = read();
    this.#depth--;
    return value;
  }

  #collection(opening: string): Value {
    const began = this.line;
    this.#at += opening.length;
    const closing = CLOSING[opening]!;
    const items: Value[] = [];
    const isMap = opening === "{";
    while (!this.accept(closing)) {
      if (this.peek() === "") {
        throw this.error(`the file ends inside what began with ${opening} on line ${began}`);
      }
      if (items.length > 0) this.#expectInJson(",");
      if (this.accept(closing)) break;
      if (isMap && this.#notation === "json" && this.peek() !== '"') {
        throw this.error(`a name in quotes should be here, not ${this.peek()}`);
      }
      items.push(this.value());
      if (!isMap) continue;
      this.#expectInJson(":");
      items.push(this.value());
    }
    willAllocate((isMap ? 64 : 0) * items.length);
    if (isMap) return Object.fromEntries(pairsOf(items));
    // A set is written in any order.
    return opening === "#{" ? items.sort((a, b) => byUnit(textOf(a), textOf(b))) : items;
  }

  #expectInJson(character: string): void {
    if (this.#notation === "edn" || this.accept(character)) return;
    const next = this.peek();
    throw this.error(
      next === "" ? "the file ends in the middle of a value" : `"${character}" is missing before ${next}`,
    );
  }

  /** `#{a set}`, `#inst "…"`, `#jepsen.history.Op{…}`, `##Inf`. */
  #tagged(): Value {
    if (this.#text.startsWith("#{", this.#at)) return this.#nested(() => this.#collection("#{"));
    this.#at++;
    if (this.#text.charAt(this.#at) === "#") this.#at++;
    else this.#match(TOKEN.edn);
    return this.#nested(() => this.value());
  }

  #string(): string {
    const began = this.line;
    this.#at++;
    let whole = "";
    for (;;) {
      willAllocate(64);
      whole += this.#matchValue(PLAIN_TEXT);
      const end = this.#text.charAt(this.#at++);
      if (end === '"') return whole;
      if (end === "") throw this.error(`the file ends inside text that began on line ${began}`);
      const escape = this.#text.charAt(this.#at++);
      if (escape === "u") {
        const code = this.#text.slice(this.#at, (this.#at += 4));
        if (!/^[0-9a-fA-F]{4}$/.test(code)) throw this.error(`\\u${code} is no character`);
        whole += String.fromCharCode(Number.parseInt(code, 16));
      } else if (ESCAPES[escape] === undefined) throw this.error(`\\${escape} means nothing in text`);
      else whole += ESCAPES[escape];
    }
  }

  #jsonAtom(token: string): Value {
    if (token === "null") return null;
    if (token === "true" || token === "false") return token === "true";
    if (/^-?\d+(\.\d+)?([eE][+-]?\d+)?$/.test(token)) return numberOrDigits(token);
    this.#at -= token.length;
    throw this.error(`${token} is no value in JSON`);
  }
}

function* pairsOf(items: readonly Value[]): Generator<[string, Value]> {
  for (let i = 0; i + 1 < items.length; i += 2) {
    const name = items[i]!;
    yield [typeof name === "string" ? name : JSON.stringify(name), items[i + 1]!];
  }
}

function ednAtom(token: string): Value {
  if (token === "nil") return null;
  if (token === "true" || token === "false") return token === "true";
  if (token.startsWith("\\")) return CHARACTERS[token.slice(1)] ?? token.slice(1);
  const [, digits] = /^\+?(-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)[NM]?$/.exec(token) ?? [];
  return digits === undefined ? token : numberOrDigits(digits);
}

function numberOrDigits(digits: string): Value {
  const number = Number(digits);
  return Number.isSafeInteger(number) || !/^-?\d+$/.test(digits) ? number : digits;
}
