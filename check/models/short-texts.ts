/** Short stand-ins for long values, so that a step takes the same time and memory for a value of any size. */
import type { Value } from "../values.ts";
import { textOf } from "../values.ts";

/** The key of a copied state has the text of all its values. V8 hashes only the length of a key above 16 KiB. */
const LENGTH_MAX = 128;

export function isLong(value: Value | undefined): boolean {
  return typeof value !== "number" && (typeof value === "string" ? value : textOf(value)).length > LENGTH_MAX;
}

/** Returns a function whose texts are equal exactly for equal values. */
export function shortTexts(): (value: Value) => string {
  let long: { readonly byValue: Map<Value, string>; readonly byText: Map<string, string> } | undefined;
  return (value) => {
    const known = long?.byValue.get(value);
    if (known !== undefined) return known;
    const text = textOf(value);
    if (text.length <= LENGTH_MAX) return text;
    const { byValue, byText } = (long ??= { byValue: new Map(), byText: new Map() });
    const short = byText.get(text) ?? `@${byText.size}`;
    byText.set(text, short);
    byValue.set(value, short);
    return short;
  };
}
