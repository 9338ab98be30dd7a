/**
 * `vivarium/scenarios`: named failure scenarios, many of them from ZooKeeper's issue tracker.
 *
 * ```ts
 * import { runStory, storyNamed } from "vivarium/scenarios";
 *
 * const story = storyNamed("write-of-a-leader-alone")!;
 * runStory(story).violation; // undefined
 * runStory(story, { mutants: new Set(["diff-when-absent"]) }).violation?.invariant; // "I6"
 * ```
 *
 * A {@link Story} is a scenario with its expected results. See docs/scenarios.md.
 */
import { DISKS } from "./disks.ts";
import { ELECTIONS } from "./elections.ts";
import { EPOCHS } from "./epochs.ts";
import { HISTORIES } from "./histories.ts";
import { READS } from "./reads.ts";
import { RECONFIGURATION } from "./reconfiguration.ts";
import { RESTORES } from "./restores.ts";
import { SESSIONS } from "./sessions.ts";
import { STORAGE } from "./storage.ts";
import type { Story } from "./story.ts";
import { SURROUNDINGS } from "./surroundings.ts";
import { SYNCHRONISATION } from "./synchronisation.ts";
import { UNSETTLED } from "./unsettled.ts";

export { runStory } from "./story.ts";
export type { Story, StoryReport } from "./story.ts";

/** A group of related scenarios. */
export interface Theme {
  /** Its heading in `vivarium scenarios`. */
  readonly title: string;
  readonly stories: readonly Story[];
}

/** The catalogue, by topic. */
export const THEMES: readonly Theme[] = [
  { title: "Leaders and elections", stories: ELECTIONS },
  { title: "Epochs", stories: EPOCHS },
  { title: "Learner synchronization", stories: SYNCHRONISATION },
  { title: "Diverging histories", stories: HISTORIES },
  { title: "Reconfiguration", stories: RECONFIGURATION },
  { title: "Leader loss during reconfiguration", stories: UNSETTLED },
  { title: "Power loss", stories: STORAGE },
  { title: "Disks", stories: DISKS },
  { title: "Restores", stories: RESTORES },
  { title: "Sessions", stories: SESSIONS },
  { title: "Reads, watches and ordering", stories: READS },
  { title: "Observers, clocks and networks", stories: SURROUNDINGS },
];
/** Every scenario of the catalogue. */
export const STORIES: readonly Story[] = THEMES.flatMap(({ stories }) => stories);

/** The scenario with this name, or undefined. */
export function storyNamed(name: string): Story | undefined {
  return STORIES.find(({ scenario }) => scenario.name === name);
}
