/** Counts which faults were injected at which kinds of point (protocol step, disk operation or message). */
import { grouped } from "../base/text.ts";

/** How often each fault was injected at each kind of point that a run passed. The counts of shards add up. */
export type Coverage = Record<string, Record<string, number>>;

const UNTRIED_SHOWN = 3;
const byName = (a: string, b: string): number => (a < b ? -1 : 1);

export function addCoverage(sum: Coverage, more: Readonly<Coverage>): Coverage {
  for (const [kind, faults] of Object.entries(more)) {
    const row = (sum[kind] ??= {});
    for (const [fault, times] of Object.entries(faults)) row[fault] = (row[fault] ?? 0) + times;
  }
  return sum;
}

/** Formats how many pairs of point kind and fault were tried, and some untried pairs of the least tried kinds. */
export function formatCoverage(coverage: Readonly<Coverage>): string[] {
  const rows = Object.keys(coverage)
    .sort(byName)
    .map((kind) => {
      const faults = Object.keys(coverage[kind]!).sort(byName);
      const untried = faults.filter((fault) => coverage[kind]![fault] === 0);
      return { kind, untried, tried: faults.length - untried.length };
    });
  if (rows.length === 0) return [];
  const tried = rows.reduce((sum, row) => sum + row.tried, 0);
  const all = rows.reduce((sum, row) => sum + row.untried.length, tried);
  const examples = rows
    .filter(({ untried }) => untried.length > 0)
    .sort((a, b) => a.tried - b.tried)
    .slice(0, UNTRIED_SHOWN);
  return [
    `fault points: tried ${grouped(tried)} of ${grouped(all)} pairs of a fault and a kind of point (${grouped(rows.length)} kinds seen)`,
    ...examples.map(({ kind, untried }, i) => `  not tried: ${untried[i % untried.length]} at "${kind}"`),
  ];
}
