/** Carries out the plan of an import. Any prefix of its writes is safe, and a new plan then finds the rest. */
import { parentPath } from "../../core/tree/paths.ts";
import { advanceAll } from "./advance.ts";
import { Creator } from "./create.ts";
import { displacedRow, looksForNewer } from "./decide.ts";
import { renumber } from "./displaced.ts";
import { settleNewer } from "./newer.ts";
import type { Import } from "./outcome.ts";
import { bySequence } from "./paths.ts";
import { Plan, stepsOf } from "./plan.ts";
import { addSubtrees } from "./planning.ts";
import { replaceAcls, replaceData } from "./replace.ts";
import { ALL_ROWS, failureOf } from "./table.ts";

/** ACLs come last, because they may take this client's access away. */
export async function applyPlan(run: Import): Promise<void> {
  const { plan, outcome } = run;
  const taken = await new Creator(run).createMissing();
  plan.splitOff(taken.size > 0 ? plan.of("missing create") : [], (node) => {
    if (taken.has(node.path)) plan.add(displacedRow(plan.choices), node);
    return taken.has(node.path);
  });
  for (const path of taken) plan.restored.delete(path);
  const writeDenied = await replaceData(run);
  await advanceAll(run, "counter", taken);
  await bringBackDisplaced(run);
  if (looksForNewer(plan.choices)) await settleNewer(run, taken);
  await advanceAll(run, "version", taken);
  await replaceAcls(run);
  await writeDenied();
  for (const row of ALL_ROWS) {
    const steps = plan.of(row).reduce((most, one) => Math.max(most, stepsOf(one)), 0);
    const reason = failureOf(row, steps);
    if (reason)
      for (const { path } of plan.of(row)) outcome.fail(steps > 0 ? row.split(" ")[0]! : "node", path, reason);
  }
}

async function bringBackDisplaced(run: Import): Promise<void> {
  const { plan, outcome } = run;
  const roots = plan.of("displaced renumber").sort(bySequence);
  if (roots.length === 0) return;
  for (const [parent, siblings] of Map.groupBy(roots, ({ path }) => parentPath(path)))
    await renumber(run, parent, siblings);
  const back = roots.filter(({ path }) => plan.copies.has(path));
  for (const { path } of back) outcome.renumbered.push({ path, to: plan.copies.get(path)! });
  // The copies still lack their descendants, counters, versions and final ACLs.
  const rest = { ...run, plan: new Plan({ ...plan.choices, data: false, acls: false, newer: "skip" }) };
  const subtrees = back.map((root) => plan.copyOf(root));
  await addSubtrees(rest, subtrees, true);
  await applyPlan(rest);
}
