/** The option `known`: findings that end their run without failing the test, so that the search goes on. */
import type { Violation } from "./violation.ts";
import { headlineOf, isPrecondition } from "./violation.ts";

/** Text that the first line of the report contains, or a regular expression that it matches. */
export type KnownFinding = string | RegExp;

/** The first pattern that matches, as text. */
export function matchKnown(known: readonly KnownFinding[], violation: Violation): string | undefined {
  if (isPrecondition(violation.error)) return undefined;
  const line = headlineOf(violation);
  // Unlike `test`, `search` keeps no state in a global expression.
  return known.find((one) => (typeof one === "string" ? line.includes(one) : line.search(one) >= 0))?.toString();
}
