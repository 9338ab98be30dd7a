/** A tie shows that a scenario can fail: it names a bug under which it does, or a mark that its run must reach. */
import { execFileSync } from "node:child_process";
import path from "node:path";
import { expect } from "vitest";
import type { MutantName } from "../../../core/mutants.ts";
import type { Mark, Safeguard } from "../../../sim/run/marks.ts";

/**
 * `find` is an expression inside a function, which occurs once in `file` of `dist`. `replace` is evaluated in its place.
 * If `find` needs more text to be unique, « and » enclose the expression.
 */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** `violates` is the invariant that a run with the bug reports. */
export type Bug = { readonly violates: string } & (
  | { readonly edits: readonly Edit[] }
  | { readonly mutant: MutantName }
);

/** Almost any run with a fault reaches these, so they tie a scenario to no branch of its own. */
export const COMMON_MARKS = ["epoch changed", "configuration activated", "observer", "DIFF", "SNAP"] as const;

export type Tie =
  | { readonly bug: Bug; readonly reaches?: Mark }
  | { readonly bug?: undefined; readonly reaches: Exclude<Mark, (typeof COMMON_MARKS)[number]> };

export interface Trial {
  readonly name: string;
  /** A scenario file. Without it, `name` is that of a named scenario. */
  readonly text?: string;
  /** In place of a scenario: the runs that the first 50 seeds of a campaign have for this safeguard. */
  readonly safeguard?: Safeguard;
  readonly bug: Bug;
}

export function patch(violates: string, file: string, find: string, replace: string): Bug {
  return { violates, edits: [{ file, find, replace }] };
}

/** Each scenario has a seed that fails with its bug, and passes without it. */
export function expectToCatch(trials: readonly Trial[]): void {
  const script = path.join(import.meta.dirname, "try-bugs.mjs");
  const output = execFileSync(process.execPath, [script], { input: JSON.stringify(trials), encoding: "utf8" });
  expect(JSON.parse(output)).toEqual(Object.fromEntries(trials.map(({ name, bug }) => [name, bug.violates])));
}
