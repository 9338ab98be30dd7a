/** The option `known`: findings that end their run without failing the test, so that the search goes on. */
import type { Violation } from "./violation.ts";
import { isPrecondition } from "./errors.ts";
import { headlineOf } from "./violation.ts";

/** Text or a regular expression that matches the report's error, beginning in its first line. */
export type KnownFinding = string | RegExp;

/** The first pattern that matches, as text. */
export function matchKnown(known: readonly KnownFinding[], violation: Violation): string | undefined {
  if (isPrecondition(violation.error)) return undefined;
  // The further lines of a failed assertion quote data, which may contain any text.
  const whole = headlineOf(violation);
  const line = whole.split("\n", 1)[0]!;
  const matches = (one: KnownFinding, text: string): boolean => {
    // Unlike `test`, `search` keeps no state in a global expression.
    const at = typeof one === "string" ? text.indexOf(one) : text.search(one);
    return at >= 0 && at < line.length;
  };
  return known.find((one) => matches(one, line) || matches(one, whole))?.toString();
}
