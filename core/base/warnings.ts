/** Process warnings about a caller's likely mistakes, after which the call goes on. */
import { describeUnknown } from "./unknown-name.ts";

/** Absent in a browser. Every entry point warns, and `vivarium/sim` has no host that could pass this in. */
declare const process: { emitWarning?(message: string, options: object): void } | undefined;

/** The `name` of every warning, for `process.on("warning")` and `--disable-warning`. */
export const WARNING_NAME = "VivariumWarning";

/** Bounds the memory, and the output of a program that passes its data as options. */
const WARNINGS_MAX = 200;
const warned: Set<string> = new Set();

/** Emits one warning per `key` and process. `marks` are for the testing kit, and Node ignores them. */
export function warnOnce(message: string, key: string = message, marks?: object): void {
  if (warned.has(key) || warned.size >= WARNINGS_MAX) return;
  warned.add(key);
  if (typeof process !== "undefined") process.emitWarning?.(message, { type: WARNING_NAME, ...marks });
}

/** Warns once of a name that `subject` does not know. */
export function warnOfUnknownName(subject: string, kind: string, name: string, known: readonly string[]): void {
  if (known.includes(name)) return;
  const key = `${subject} ${kind} ${name}`;
  if (!warned.has(key)) warnOnce(`${subject}: ${describeUnknown(kind, name, known)}`, key);
}
