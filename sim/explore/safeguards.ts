/**
 * The runs that make each safeguard decide. Seeds take the safeguards in turn, and draw scenarios until one has the
 * safeguard's mark. A server that lacks the safeguard never has the mark, so it gets all the draws to show the harm.
 */
import { Prng } from "../../core/base/prng.ts";
import type { Safeguard } from "../run/marks.ts";
import { STANDALONE_MARKS } from "../run/marks.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { drawProcedureBy } from "./draw-procedure.ts";
import { drawLogins, drawOfferedKey, drawOldPassword } from "./draw-sessions.ts";
import { oldVolumes } from "./procedures.ts";
import type { SeedSearch } from "./search-seed.ts";
import { foreignVolume, oldLogs } from "./wrong-volumes.ts";

/** `standalone` is true only for a safeguard that a standalone server has. */
type DrawSafeguard = (seed: number, standalone: boolean) => Scenario;

export const SAFEGUARDS: Readonly<Record<Safeguard, DrawSafeguard>> = {
  "lost key taken from a learner": (seed) => drawOfferedKey(seed, "lost"),
  "leader's foreign key replaced": (seed) => drawOfferedKey(seed, "foreign"),
  "old password refused": drawOldPassword,
  "login behind a waiting read": drawLogins,
  "fork at the recorded commit": (seed) => drawProcedureBy(seed, "old-volumes", (draft) => oldVolumes(draft, true)),
  "foreign volume waits after a wrong clock": (seed) => drawProcedureBy(seed, "foreign-volume", foreignVolume),
  "log behind the recorded commit": (seed) => drawProcedureBy(seed, "old-logs", oldLogs),
};

/** The first 50 seeds then have each safeguard at least twice. */
const SAFEGUARD_EVERY = 3;
/** Most draws have their mark, so only a bug uses all of these. */
const DRAWS_MAX = 6;
const STANDALONE_ONE_IN = 4;

/** The safeguard whose turn it is in this seed, if any. */
export function safeguardOf(seed: number): Safeguard | undefined {
  const all = Object.keys(SAFEGUARDS) as Safeguard[];
  return seed % SAFEGUARD_EVERY === 1 ? all[Math.floor(seed / SAFEGUARD_EVERY) % all.length] : undefined;
}

/** `standalone` is the campaign's choice. */
export function runSafeguard(search: SeedSearch, seed: number, standalone: boolean | undefined): void {
  const safeguard = safeguardOf(seed);
  if (safeguard === undefined) return;
  const prng = new Prng(seed).fork("safeguard");
  const mayBeStandalone = STANDALONE_MARKS.includes(safeguard);
  if (standalone === true && !mayBeStandalone) return;
  const isStandalone = standalone ?? (mayBeStandalone && prng.chance(1, STANDALONE_ONE_IN));
  const name = `${isStandalone ? "standalone-" : ""}seed-${seed}`;
  for (let draws = 0; draws < DRAWS_MAX; draws++) {
    search.runAlone({ ...SAFEGUARDS[safeguard](prng.next(), isStandalone), name, failFast: true });
    if (search.hasFailed || search.reports.at(-1)!.marks.has(safeguard)) return;
  }
}
