import type { MutantName } from "../../core/mutants.ts";
import { MUTANTS } from "../../core/mutants.ts";

/** One line for each planted bug, which says what the servers do wrong. */
export function formatPlantedBugs(names: ReadonlySet<MutantName> | undefined): string[] {
  return MUTANTS.filter(({ name }) => names?.has(name)).map(({ name, what, history }) => {
    const issues = history === undefined ? "" : ` (${history.replaceAll(" ", ", ")})`;
    return `Planted bug ${name}${issues}: ${what}`;
  });
}
