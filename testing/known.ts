/** The option `known`: findings that end their run without failing the test, so that the search goes on. */
import type { Violation } from "./violation.ts";
import { isPrecondition } from "./errors.ts";
import { headlineOf } from "./violation.ts";

/** Text or a regular expression that matches the report's error, beginning in its first line. */
export type KnownFinding = string | RegExp;

/** The first pattern that matches, as text. */
export function matchKnown(known: readonly KnownFinding[], violation: Violation): string | undefined {
  if (isPrecondition(violation.error)) return undefined;
  const text = headlineOf(violation);
  return known.find((one) => matchFirstLine(one, text))?.toString();
}

/** The match must begin in the first line. The further lines of a failed assertion quote data, which may contain any text. */
export function matchFirstLine(pattern: KnownFinding, whole: string): boolean {
  const line = whole.split("\n", 1)[0]!;
  return [line, whole].some((text) => {
    // Unlike `test`, `search` keeps no state in a global expression.
    const at = typeof pattern === "string" ? text.indexOf(pattern) : text.search(pattern);
    return at >= 0 && at < line.length;
  });
}
