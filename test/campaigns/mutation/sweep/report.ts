/** A sweep's table, its survivors, and the stale entries in the list of mutations without effect. */
import type { Mutation } from "./guards.ts";
import type { Verdict } from "./sweep.ts";

export const formatVerdict = ({ file, line, text, detail, id }: Verdict): string =>
  `${file}:${line}: ${text}  (${detail.split("\n")[0]})  ${id}`;

/** `reasons` says, by id, why a mutation affects only speed or wording. */
export function report(all: readonly Mutation[], verdicts: readonly Verdict[], reasons: Record<string, string>) {
  const columnOf = ({ state, id }: Verdict) => (state !== "survived" ? state : reasons[id] ? "without effect" : "left");
  const count = (rows: readonly Verdict[]) => {
    const row = { mutations: rows.length, caught: 0, "without effect": 0, left: 0, open: 0 };
    for (const verdict of rows) row[columnOf(verdict)]++;
    return row;
  };
  const folderOf = ({ file }: Verdict): string => /^core\/(.*?)\//.exec(file)?.[1] ?? "core";
  const folders = [...new Set(verdicts.map(folderOf))];
  const rows = folders.map((folder) => [folder, count(verdicts.filter((one) => folderOf(one) === folder))] as const);
  const total = count(verdicts);
  const stale = Object.entries(reasons).flatMap(([id, reason]) => {
    if (!all.some((one) => one.id === id)) return [`${id} is no longer in the code`];
    const verdict = verdicts.find((one) => one.id === id);
    if (verdict?.state === "caught") return [`${id} is caught by ${verdict.detail}`];
    return reason ? [] : [`${id} has no reason`];
  });
  const left = verdicts.filter((one) => columnOf(one) === "left");
  return { table: { ...Object.fromEntries(rows), total }, left, open: total.open, stale };
}
