/** The argument of `--mutant`: a bug that is planted on purpose. */
import type { MutantName } from "../../core/mutants.ts";
import { MUTANT_NAMES } from "../../core/mutants.ts";
import { nearest } from "../../core/base/nearest.ts";

export function isMutant(name: string): name is MutantName {
  return (MUTANT_NAMES as readonly string[]).includes(name);
}

/** A clause with the names nearest to an unknown one, or with all names if none is near. */
export function suggestMutants(name: string): string {
  const near = nearest(name, MUTANT_NAMES);
  return near.length === 0 ? `there are ${MUTANT_NAMES.join(", ")}` : `is it ${near.join(", or ")}?`;
}
