/**
 * `vivarium/scenarios`: named failure scenarios, many of them from ZooKeeper's issue tracker.
 *
 * ```ts
 * import { runNamedScenario, findScenario } from "vivarium/scenarios";
 *
 * const entry = findScenario("uncommitted-write-truncated")!;
 * runNamedScenario(entry).violation; // undefined
 * runNamedScenario(entry, { mutants: new Set(["diff-when-absent"]) }).violation?.invariant; // "I6"
 * ```
 *
 * A {@link NamedScenario} is a scenario with its expected results. See docs/simulator/scenarios.md.
 */
import type { NamedScenario } from "./named-scenario.ts";
import { THEMES } from "./themes.ts";

export { runNamedScenario } from "./named-scenario.ts";
export type { NamedScenario, NamedScenarioReport } from "./named-scenario.ts";

/** Every scenario of the catalogue. */
export const SCENARIOS: readonly NamedScenario[] = THEMES.flatMap(({ scenarios }) => scenarios);

/** The scenario that has this name; undefined if there is none. */
export function findScenario(name: string): NamedScenario | undefined {
  return SCENARIOS.find(({ scenario }) => scenario.name === name);
}
