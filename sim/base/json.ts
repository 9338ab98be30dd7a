/** JSON as people edit it: comments, trailing commas and a byte-order mark are accepted. */
import type { JSONVisitor } from "jsonc-parser";
import { getNodeValue, parseTree, printParseErrorCode, stripComments, visit } from "jsonc-parser";
import { hasUndecoded, whyUndecoded } from "../../core/base/undecoded.ts";

const LINE_END = /\r\n?|\n/;

/** Throws a SyntaxError that begins with the line. */
export function parseJson(json: string): unknown {
  const text = json.replace(/^\uFEFF/, "");
  const undecoded = hasUndecoded(text) ? stripComments(text, " ").split(LINE_END).findIndex(hasUndecoded) : -1;
  if (undecoded >= 0) throw new SyntaxError(`line ${undecoded + 1}: ${whyUndecoded(text)}`);
  try {
    return JSON.parse(text);
  } catch {
    // Engines do not always say where the error is, and it may be only a comment.
  }
  // In a file of another kind, nearly every word is an error, so this ends at the first.
  const onError: JSONVisitor["onError"] = (error, offset) => {
    const lines = text.slice(0, offset).split(LINE_END);
    const what = printParseErrorCode(error)
      .replace(/\B[A-Z]/g, " $&")
      .toLowerCase();
    throw new SyntaxError(`line ${lines.length}, column ${lines.at(-1)!.length + 1}: ${what}`);
  };
  visit(text, { onError }, { allowTrailingComma: true });
  // The parser's objects have no prototype.
  return JSON.parse(JSON.stringify(getNodeValue(parseTree(text, [], { allowTrailingComma: true })!)));
}

/** A warning for each key that its object already has: JSON keeps only the last value. */
export function repeatedKeys(json: string): string[] {
  const warnings: string[] = [];
  const open: Set<string>[] = [];
  visit(json.replace(/^\uFEFF/, ""), {
    onObjectBegin: () => void open.push(new Set()),
    onObjectEnd: () => void open.pop(),
    onObjectProperty(key, _offset, _length, line) {
      const keys = open.at(-1)!;
      if (keys.has(key)) warnings.push(`line ${line + 1}: "${key}" is repeated, so its earlier value is ignored`);
      keys.add(key);
    },
  });
  return warnings;
}
