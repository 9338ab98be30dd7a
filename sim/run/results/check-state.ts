/** Checks the trees and sessions of running servers against the model, at the end of a run. */
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import type { ReportViolation } from "../../base/finding.ts";
import { finding } from "../../base/finding.ts";
import type { Micros } from "../../base/time.ts";
import { checkReaping } from "../../checkers/history/reaping.ts";
import type { ServerDatabase } from "../../checkers/whole-state.ts";
import type { Ensemble } from "../../ensemble/ensemble.ts";
import type { TreeModel } from "../../model/tree-model.ts";
import { slownessOf } from "../../scenario/bounds.ts";
import type { Scenario } from "../../scenario/scenario.ts";
import type { Committed } from "./check-results.ts";

export interface FinalState {
  readonly scenario: Scenario;
  readonly ensemble: Ensemble;
  /** Those whose state is compared. */
  readonly servers: readonly string[];
  readonly committed: Committed;
  /** The state after the committed txns. */
  readonly model: TreeModel;
  readonly databaseOf: (server: string) => ServerDatabase;
  /** Since when one server has been able to remove empty containers and expired TTL nodes. */
  readonly reapingSince: Micros;
}

export function checkState(state: FinalState, report: ReportViolation): void {
  const { scenario, ensemble, model } = state;
  const { txns, terms, rules } = state.committed;
  const { now } = ensemble.world;
  const walls = ensemble.names.map((name) => ensemble.host(name).clock.wall(now));
  const end = {
    removed: txns.filter(({ txn }) => txn.type === OpCode.deleteContainer).length,
    committed: terms.committed,
    since: state.reapingSince,
    now,
    wall: rules.clocksJump ? -Infinity : Math.min(...walls),
    slowness: slownessOf(scenario),
  };
  checkReaping(model, end, scenario.config, report);
  for (const name of state.servers) {
    const { tree, sessions } = state.databaseOf(name);
    const difference = model.difference(tree, CONFIG_PATH) ?? model.sessionDifference(sessions.committed());
    if (difference !== undefined) report("D6", finding`at the end, on ${{ host: name }}, ${difference}`);
    for (const owner of tree.sessionsWithEphemerals()) {
      if (!model.sessions.has(owner))
        report("E1", finding`at the end ${{ host: name }} has ephemeral nodes of a closed session`);
    }
  }
}
