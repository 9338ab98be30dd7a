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
import { DEAD_SESSIONS } from "./dead-sessions.ts";
import { DEPOSED_LEADERS } from "./deposed-leaders.ts";
import { DISKS } from "./disks.ts";
import { ELECTIONS } from "./elections.ts";
import { EPOCHS } from "./epochs.ts";
import { FORMER_NAMES } from "./former-names.ts";
import { HISTORIES } from "./histories.ts";
import { INCIDENTS } from "./incidents.ts";
import { PROCEDURES } from "./procedures.ts";
import { READS } from "./reads.ts";
import { RECONFIGURATION } from "./reconfiguration.ts";
import { RESTORES } from "./restores.ts";
import { SESSIONS } from "./sessions.ts";
import { STORAGE } from "./storage.ts";
import type { NamedScenario } from "./named-scenario.ts";
import { ENVIRONMENT } from "./environment.ts";
import { SYNCHRONIZATION } from "./synchronization.ts";
import { RECONFIGURATION_FAILOVER } from "./reconfiguration-failover.ts";

export { runNamedScenario } from "./named-scenario.ts";
export type { NamedScenario, NamedScenarioReport } from "./named-scenario.ts";

/** A group of related scenarios. */
export interface Theme {
  /** Its heading in `vivarium scenarios`. */
  readonly title: string;
  /** Its scenarios. */
  readonly stories: readonly NamedScenario[];
}

/** The catalogue, by topic. */
export const THEMES: readonly Theme[] = [
  { title: "Leaders and elections", stories: ELECTIONS },
  { title: "Epochs", stories: EPOCHS },
  { title: "Learner synchronization", stories: SYNCHRONIZATION },
  { title: "Diverging histories", stories: HISTORIES },
  { title: "Reconfiguration", stories: RECONFIGURATION },
  { title: "Leader loss during reconfiguration", stories: RECONFIGURATION_FAILOVER },
  { title: "Power loss", stories: STORAGE },
  { title: "Disks", stories: DISKS },
  { title: "Restores", stories: RESTORES },
  { title: "Sessions", stories: [...SESSIONS, ...DEAD_SESSIONS] },
  { title: "Operators' procedures", stories: PROCEDURES },
  { title: "Reads, watches and ordering", stories: [...READS, ...DEPOSED_LEADERS] },
  { title: "Observers, clocks and networks", stories: ENVIRONMENT },
  { title: "Incidents of production size", stories: INCIDENTS },
];
/** Every scenario of the catalogue. */
export const SCENARIOS: readonly NamedScenario[] = THEMES.flatMap(({ stories }) => stories);

/** The scenario that has this name, or had it in an earlier release; undefined if there is none. */
export function findScenario(name: string): NamedScenario | undefined {
  const current = FORMER_NAMES.get(name) ?? name;
  return SCENARIOS.find(({ scenario }) => scenario.name === current);
}

// Names of earlier releases.
export { /** @deprecated Use `SCENARIOS`. */ SCENARIOS as STORIES };
export { /** @deprecated Use `findScenario`. */ findScenario as storyNamed };
export { /** @deprecated Use `runNamedScenario`. */ runNamedScenario as runStory } from "./named-scenario.ts";
export type { /** @deprecated Use `NamedScenario`. */ NamedScenario as Story } from "./named-scenario.ts";
export type {
  /** @deprecated Use `NamedScenarioReport`. */ NamedScenarioReport as StoryReport,
} from "./named-scenario.ts";
