/** The last phase: checks the clients' results and every server's state against the committed history. */
import { Reader } from "../../../core/jute/reader.ts";
import type { TxnEntry } from "../../../core/protocol/txns.ts";
import { readTxnEntry } from "../../../core/protocol/txns.ts";
import { majorityOf } from "../../ensemble/electorate.ts";
import { checkHistory, rulesOf } from "../../checkers/history/check-history.ts";
import { checkExpiry } from "../../checkers/history/expiry.ts";
import { checkSessionMoves } from "../../checkers/history/session-moves.ts";
import { checkAnswers, checkProgress } from "../../checkers/history/progress.ts";
import { checkReaping } from "../../checkers/history/reaping.ts";
import { checkRestores } from "../../checkers/history/restores.ts";
import { allowedStaleness, checkTimeliness } from "../../checkers/history/timeliness.ts";
import { checkListeners } from "../../checkers/library/listeners.ts";
import { votersIn } from "../../checkers/voters.ts";
import { commitDelayOf, slownessOf, staleReadLimitsOf } from "../../scenario/bounds.ts";
import type { EnsembleRun } from "../ensemble-run.ts";
import { CONFIG_PATH } from "../../../core/tree/paths.ts";
import { finding } from "../../base/finding.ts";

/** If the ensemble stalled, the history up to its last commit is still checked: it may show why. */
export function checkFinalHistory(run: EnsembleRun): void {
  run.verdict.checkHistory((hasStalled) => {
    const first = run.databaseOf(run.ensemble.names[0]!);
    const zxid = hasStalled ? run.checkers.commits.newest : first!.tree.lastProcessedZxid;
    const chain = run.checkers.agreement.historyUpTo(zxid, run.checkers.truth.payloads);
    if (chain !== undefined) checkChain(run, chain, !hasStalled);
    else if (hasStalled) run.unchecked.push("the history of an ensemble that has stalled");
    else run.report("I6", finding`the history up to ${{ zxid }} cannot be reconstructed`);
  });
}

function checkChain(run: EnsembleRun, chain: readonly number[], compare: boolean): void {
  const { truth, terms, health, setAside, steps, epochs } = run.checkers;
  const { payloads } = truth;
  const txns = chain
    .filter((zxid) => payloads.has(zxid))
    .map((zxid): TxnEntry => readTxnEntry(new Reader(payloads.get(zxid)!))!);
  run.marks.countTxnMarks(txns);
  const { report } = run;
  const rules = rulesOf(run.scenario);
  const { calls } = run.history;
  // The close of a local session has no txn.
  const sessionAt = (zxid: number): bigint | undefined =>
    payloads.has(zxid) ? new Reader(payloads.get(zxid)!).sessionId() : undefined;
  const logged = calls.filter(
    ({ request, session, zxid }) => request.op !== "closeSession" || sessionAt(zxid) === session,
  );
  const restored = checkRestores(run.admin.restores, logged, (zxid) => chain.includes(zxid), report);
  run.premises.set("B1", run.admin.restores.length);
  // A restore or a loss of data (any waiver except `uptime`, which only lets a server exit) may begin another history.
  const hasLoss = run.checkers.losses.premises > 0 || run.waivers.givesUp.some(({ what }) => what !== "uptime");
  if (run.admin.restores.length === 0 && !hasLoss) setAside.check(chain, report);
  const membersBefore = (zxid: number): string | undefined => {
    const base = steps.zab.state.configs.find(({ version }) => version === zxid)?.base;
    return base && (base.lines ?? run.ensemble.members);
  };
  const { model, premises } = checkHistory(run.history, txns, { ...rules, membersBefore, restored, report });
  for (const [name, times] of premises) run.premises.set(name, times);
  const restoredAt = restored[0]?.zxid ?? Infinity;
  if (restoredAt < Infinity && run.history.callers.length > 0)
    run.unchecked.push("the library's listeners after a restore");
  if (!compare) run.unchecked.push("the final state of an ensemble that has stalled");
  run.premises.set("K2", checkListeners(run.history.callers, txns, { ...rules, restoredAt, report }));
  const staleness = allowedStaleness(terms, staleReadLimitsOf(run.scenario));
  const late = checkTimeliness(calls, chain, terms.committed, staleness, report);
  run.premises.set("C8", late);
  run.premises.set("end of a silent session", checkExpiry(txns, run.history, terms, health, run.scenario, report));
  checkSessionMoves(txns, run.history, terms, report);
  const slowness = slownessOf(run.scenario);
  const configs = [...payloads.values()].flatMap((txn) => votersIn(txn) ?? []);
  const electorates = [majorityOf(run.ensemble.voters, run.scenario), ...configs];
  run.premises.set("L7", checkProgress(terms, health, electorates, commitDelayOf(run.scenario), report));
  const [fastest, slowest] = run.ensemble.world.network.profile.latency;
  if (run.has("answers")) checkAnswers(run.history, txns, terms, health, run.ensemble.names, slowest - fastest, report);
  if (!compare) return;
  const since = terms.leaders.get(epochs.newest)?.since ?? Infinity;
  const { now } = run.ensemble.world;
  const removed = premises.get("removal by servers")!;
  const walls = run.ensemble.names.map((name) => run.ensemble.host(name).clock.wall(now));
  const wall = rules.clocksJump ? -Infinity : Math.min(...walls);
  checkReaping(model, { removed, committed: terms.committed, since, now, wall, slowness }, run.scenario.config, report);
  for (const name of run.ensemble.names) {
    const { tree, sessions } = run.databaseOf(name)!;
    const difference = model.difference(tree, CONFIG_PATH) ?? model.sessionDifference(sessions.committed());
    if (difference !== undefined) run.report("D6", finding`at the end, on ${{ host: name }}, ${difference}`);
    for (const owner of tree.sessionsWithEphemerals()) {
      if (!model.sessions.has(owner))
        run.report("E1", finding`at the end ${{ host: name }} has ephemeral nodes of a closed session`);
    }
  }
}
