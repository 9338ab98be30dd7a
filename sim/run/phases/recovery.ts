/** The phases that every run has after its faults: recovery first, and convergence last. */
import { isOwed } from "../../faults/budget.ts";
import { clientsOf, DONE_WITHIN, serversOf } from "../../scenario/scenario.ts";
import type { EnsembleRun } from "../ensemble-run.ts";

/** All faults heal. One server leads, all follow, and the clients finish their steps. */
export function recover(run: EnsembleRun): void {
  const { ensemble, scenario, patience } = run;
  ensemble.heal();
  ensemble.start(...serversOf(scenario), ...clientsOf(scenario));
  run.expect("L1", "no leader that all servers follow", patience, () => ensemble.united());
  if (!isOwed(run.waivers, "L1")) return;
  const longest = Math.max(0, ...scenario.clients.map(({ sessionTimeout }) => sessionTimeout));
  run.expect("L1", "clients do not finish", patience + 4 * longest + DONE_WITHIN, () => run.isServed());
}

/** All servers have applied the same txns. */
export function converge(run: EnsembleRun): void {
  run.expect("L1", "servers do not converge", run.patience, () => {
    const zxids = run.ensemble.names.map((name) => run.databaseOf(name)?.tree.shownZxid);
    return (
      zxids.every((zxid) => zxid !== undefined && zxid === zxids[0]) &&
      run.clients.every((client, i) => (i === 0 && run.has("expiry")) || client.settled)
    );
  });
}
