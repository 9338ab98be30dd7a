/** The option `known`: findings that end their run without failing the test, so that the search goes on. */
import type { Violation } from "./violation.ts";
import { isPrecondition } from "./errors.ts";
import { headlineOf } from "./violation.ts";
import { matchFirstLine } from "../warnings/intended.ts";

/** Text or a regular expression that matches the report's error, beginning in its first line. */
export type KnownFinding = string | RegExp;

/** The first pattern that matches, as text. */
export function matchKnown(known: readonly KnownFinding[], violation: Violation): string | undefined {
  if (isPrecondition(violation.error)) return undefined;
  const text = headlineOf(violation);
  return known.find((one) => matchFirstLine(one, text))?.toString();
}
