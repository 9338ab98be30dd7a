/** The named scenarios by topic, in the order of `vivarium scenarios`. */
import { ADMISSION } from "./admission.ts";
import { DEAD_SESSIONS } from "./dead-sessions.ts";
import { DEPOSED_LEADERS } from "./deposed-leaders.ts";
import { DISKS } from "./disks.ts";
import { ELECTIONS } from "./elections.ts";
import { EPOCHS } from "./epochs.ts";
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

/** A group of related scenarios. */
export interface Theme {
  /** Its heading in `vivarium scenarios`. */
  readonly title: string;
  readonly scenarios: readonly NamedScenario[];
}

export const THEMES: readonly Theme[] = [
  { title: "Leaders and elections", scenarios: ELECTIONS },
  { title: "Epochs", scenarios: EPOCHS },
  { title: "Learner synchronization", scenarios: SYNCHRONIZATION },
  { title: "Diverging histories", scenarios: HISTORIES },
  { title: "Reconfiguration", scenarios: RECONFIGURATION },
  { title: "Leader loss during reconfiguration", scenarios: RECONFIGURATION_FAILOVER },
  { title: "Admission of members", scenarios: ADMISSION },
  { title: "Power loss", scenarios: STORAGE },
  { title: "Disks", scenarios: DISKS },
  { title: "Restores", scenarios: RESTORES },
  { title: "Sessions", scenarios: [...SESSIONS, ...DEAD_SESSIONS] },
  { title: "Operators' procedures", scenarios: PROCEDURES },
  { title: "Reads, watches and ordering", scenarios: [...READS, ...DEPOSED_LEADERS] },
  { title: "Observers, clocks and networks", scenarios: ENVIRONMENT },
  { title: "Incidents of production size", scenarios: INCIDENTS },
];
