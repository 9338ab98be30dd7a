/**
 * Once an accepted loss has given up committed txns, no model describes the tree (limit: rollback). The servers must
 * still agree on it.
 */
import type { DataTree } from "../../../core/tree/data-tree.ts";
import { finding } from "../../base/finding.ts";
import { isBeyondRepair } from "../beyond-repair.ts";
import type { Run } from "../run.ts";

export function checkAgreementAfterLoss(run: Run): void {
  const { ensemble, checkers } = run;
  if (checkers.losses.losingCommits.size === 0) return;
  const treeOf = (host: string): DataTree => run.databaseOf(host)!.tree;
  // An observer that was absent may have the data that an empty start has given up, and then waits for an operator.
  const servers = run.isUnited() ? run.listed : checkers.voters.current.voters;
  const [first = "", ...others] = servers;
  const haveConverged = (): boolean =>
    ensemble.united(servers) && others.every((host) => treeOf(host).shownZxid === treeOf(first).shownZxid);
  if (ensemble.united(servers)) run.runUntil(run.recoveryLimit, haveConverged);
  if (!haveConverged()) {
    if (!isBeyondRepair(run)) run.report("R5", finding`the voters do not converge after an accepted loss`);
    return;
  }
  const sessionsOf = (host: string): string =>
    Array.from(run.databaseOf(host)!.sessions.committed(), ([id]) => String(id))
      .toSorted()
      .join();
  for (const host of others) {
    if (sessionsOf(host) !== sessionsOf(first))
      run.report("R5", finding`after an accepted loss, the sessions differ on ${{ hosts: [first, host] }}`);
    const path = firstDifference(treeOf(first), treeOf(host), "/");
    if (path !== undefined)
      run.report("R5", finding`after an accepted loss, ${{ path }} differs on ${{ hosts: [first, host] }}`);
  }
}

function firstDifference(one: DataTree, other: DataTree, path: string): string | undefined {
  if (describe(one, path) !== describe(other, path)) return path;
  for (const name of one.children(one.find(path))) {
    const child = `${path === "/" ? "" : path}/${name}`;
    // Each server writes the configuration and the quota counts there by itself.
    const difference = child === "/zookeeper" ? undefined : firstDifference(one, other, child);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

/** Every change of a node shows in these fields. */
function describe(tree: DataTree, path: string): string {
  const node = tree.find(path);
  return [
    tree.czxid(node),
    tree.mzxid(node),
    tree.cversion(node),
    tree.aversion(node),
    ...tree.children(node).toSorted(),
  ].join("/");
}
