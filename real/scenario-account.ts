/** The account of a scenario's run on real servers. */
import { WRITTEN_INDEX } from "../sim/base/repeat.ts";
import type { Scenario } from "../sim/scenario/scenario.ts";
import type { RealAccount } from "./account.ts";
import { accountOf } from "./account.ts";
import type { RealEnsemble } from "./ensemble.ts";
import type { FaultFacts } from "./fault-account.ts";
import { serverFactsOf } from "./observe/server-facts.ts";
import type { SessionLog } from "./observe/session-log.ts";

/** `scenario` has been stretched by `slower`. Its faults get the times of its file, and incidents those of the timeline. */
export function accountOfScenario(
  scenario: Scenario,
  { events, began }: RealEnsemble,
  strikes: FaultFacts["strikes"],
  { sessions, delays, drops }: SessionLog,
  slower: number,
): RealAccount {
  const faults = scenario.faults.map((entry, i) => ({
    fault: entry.fault,
    index: WRITTEN_INDEX.get(entry) ?? i,
    ...("at" in entry.when && { due: entry.when.at }),
  }));
  const servers = serverFactsOf(scenario, events.outline, began);
  const account = accountOf({
    ...servers,
    faults,
    strikes,
    calmAt: scenario.calmAt,
    sessions,
    delays,
    drops,
    stays: [],
  });
  return {
    ...account,
    faults: account.faults.map((one) => ({
      ...one,
      struckAt: one.struckAt && one.struckAt / slower,
      lasted: one.lasted / slower,
    })),
  };
}
