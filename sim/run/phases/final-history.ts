/** The last phase: checks the clients' results and every server's state against the committed history. */
import { majorityOf } from "../../ensemble/electorate.ts";
import { checkAnswers, checkProgress } from "../../checkers/history/progress.ts";
import { votersIn } from "../../checkers/voters.ts";
import type { ServerDatabase } from "../../checkers/whole-state.ts";
import { commitDelayOf } from "../../scenario/bounds.ts";
import type { Run } from "../run.ts";
import type { Committed } from "../results/check-results.ts";
import { checkState } from "../results/check-state.ts";
import { committedUpTo } from "../results/ensemble-history.ts";
import { UNCHECKED_RESULTS } from "../results/unchecked.ts";
import { finding } from "../../base/finding.ts";

export function checkFinalHistory(run: Run): void {
  if (run.checkers.results.mustHold) run.verdict.checkHistory((hasStalled) => checkWholeRun(run, hasStalled));
  run.checkers.results.conclude();
}

/** If the ensemble stalled, the history up to its last commit is still checked: it may show why. */
function checkWholeRun(run: Run, hasStalled: boolean): void {
  const first = run.databaseOf(run.listed[0]!);
  const zxid = hasStalled ? run.checkers.commits.newest : first!.tree.lastProcessedZxid;
  const committed = committedUpTo(zxid, run);
  if (committed !== undefined) checkChain(run, committed, !hasStalled);
  else if (hasStalled) run.unchecked.push(UNCHECKED_RESULTS.ofStalled);
  else run.report("I6", finding`the history up to ${{ zxid }} cannot be reconstructed`);
}

function checkChain(run: Run, committed: Committed, compare: boolean): void {
  const { scenario, ensemble, report } = run;
  const { truth, terms, health, setAside, epochs } = run.checkers;
  const { chain, txns } = committed;
  run.marks.countTxnMarks(txns);
  // A restore or a loss of data (any waiver except `uptime`, which only lets a server exit) may begin another history.
  const hasLoss = run.checkers.losses.premises > 0 || run.waivers.givesUp.some(({ what }) => what !== "uptime");
  if (run.admin.restores.length === 0 && !hasLoss) setAside.check(chain, report);
  const { model } = run.checkers.results.checkAll(committed);
  const configs = [...truth.payloads.values()].flatMap((txn) => votersIn(txn) ?? []);
  const electorates = [majorityOf(ensemble.voters, scenario), ...configs];
  run.premises.set("L7", checkProgress(terms, health, electorates, commitDelayOf(scenario), report));
  const [fastest, slowest] = ensemble.world.network.profile.latency;
  if (run.has("answers")) checkAnswers(run.history, txns, run.checkers, ensemble.names, slowest - fastest, report);
  if (!compare) return void run.unchecked.push("the final state of an ensemble that has stalled");
  const reapingSince = terms.leaders.get(epochs.newest)?.since ?? Infinity;
  const databaseOf = (name: string): ServerDatabase => run.databaseOf(name)!;
  checkState({ scenario, ensemble, servers: run.listed, committed, model, databaseOf, reapingSince }, report);
}
