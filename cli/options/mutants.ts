/** The argument of `--mutant`: a bug that is planted on purpose. */
import type { MutantName } from "../../core/mutants.ts";
import { MUTANT_NAMES, MUTANTS } from "../../core/mutants.ts";
import { nearest } from "../../core/base/nearest.ts";

/** Wraps the option's parser: `--mutant help` lists the bugs and exits, as `--help` does. */
export function orMutantHelp<T>(parse: (text: string, previous: T) => T): (text: string, previous: T) => T {
  return (text, previous) => {
    if (text !== "help") return parse(text, previous);
    const width = Math.max(...MUTANT_NAMES.map((name) => name.length));
    process.stdout.write(MUTANTS.map(({ name, what }) => `${name.padEnd(width)}  ${what}\n`).join(""));
    return process.exit(0);
  };
}

export function isMutant(name: string): name is MutantName {
  return (MUTANT_NAMES as readonly string[]).includes(name);
}

/** A clause with the names nearest to an unknown one, or with all names if none is near. */
export function suggestMutants(name: string): string {
  const near = nearest(name, MUTANT_NAMES);
  return near.length === 0 ? `there are ${MUTANT_NAMES.join(", ")}` : `is it ${near.join(", or ")}?`;
}
