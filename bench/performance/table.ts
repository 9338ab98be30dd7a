/** The tables of the manual's page on performance. */
import { list } from "../../sim/base/text.ts";
import type { Figures, Side } from "./figures.ts";
import { SIDES } from "./figures.ts";

/** In the order in which they run. The first ones warm up the code that the later ones share. */
export const WORKLOADS: Readonly<Record<string, string>> = {
  W3: "many writes",
  W4: "many requests, 10 % writes",
  W2: "many reads",
  X12: "many reads after `sync`",
  X1: "one write at a time",
  W1: "one read at a time",
  X10: "one `sync` and read at a time",
  X5: "a lock with 50 contenders",
  W6: "events for 1,000 watchers",
  W7: "opening and closing sessions",
  X7: "writes of 200 KiB",
};

const COLUMNS = [
  { key: "primary_per_s", name: "throughput", unit: "/s", per: 1, better: "higher" },
  { key: "p99_us", name: "99th percentile", unit: " ms", per: 1000, better: "lower" },
  { key: "server_cpu_us_per_op", name: "CPU", unit: " µs", per: 1, better: "lower" },
  { key: "rss_peak_kib", name: "memory", unit: " MiB", per: 1024, better: "lower" },
] as const;
type Column = (typeof COLUMNS)[number];

const MARKS: Readonly<Record<Side, string>> = { Apache: "†", Vivarium: "‡" };
/** A smaller difference counts as level. */
const MARGIN = 0.05;

/** The table, its footnotes, and the workloads in which Vivarium is behind, as Markdown. */
export function formatTable(figures: Figures): string {
  const isCold = (workload: string, side: Side): boolean => figures.median(workload, side, "warm_up_cut") > 0;
  const rows = Object.entries(WORKLOADS).map(([workload, name]) => [
    [name, ...SIDES.filter((side) => isCold(workload, side)).map((side) => MARKS[side])].join(" "),
    ...COLUMNS.map((column) => formatCell(figures, workload, column)),
  ]);
  const head = ["workload", ...COLUMNS.map(({ name }) => name)];
  const rule = ["---", ...COLUMNS.map(() => "---:")];
  const table = [head, rule, ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
  const footnotes = SIDES.filter((side) => Object.keys(WORKLOADS).some((workload) => isCold(workload, side))).map(
    (side) => `${MARKS[side]} ${side} was not steady at the time limit of its warm-up, so it may do better than this.`,
  );
  return [table, ...footnotes, formatBehind(figures)].join("\n\n");
}

function formatCell(figures: Figures, workload: string, column: Column): string {
  const value = figures.median(workload, "Vivarium", column.key) / column.per;
  const cell = `${rounded(value)}${column.unit} (${rounded(figures.ratio(workload, column.key))}×)`;
  return isBehind(figures, workload, column) ? `**${cell}**` : cell;
}

function formatBehind(figures: Figures): string {
  const items = Object.entries(WORKLOADS).flatMap(([workload, name]) => {
    const columns = COLUMNS.filter((column) => isBehind(figures, workload, column));
    return columns.length > 0 ? `- ${name}: ${list(columns.map((column) => column.name))}` : [];
  });
  const behind = `more than ${100 * MARGIN} % behind Apache`;
  return items.length > 0
    ? `Vivarium is ${behind} in:\n\n${items.join("\n")}`
    : `In none of these is Vivarium ${behind}.`;
}

function isBehind(figures: Figures, workload: string, { key, better }: Column): boolean {
  const ratio = figures.ratio(workload, key);
  return better === "higher" ? ratio < 1 - MARGIN : ratio > 1 + MARGIN;
}

function rounded(value: number): string {
  return value.toLocaleString("en-US", { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
}
