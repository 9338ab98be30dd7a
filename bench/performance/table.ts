/** The tables of the manual's page on performance. */
import type { Figures, Side } from "./figures.ts";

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

interface Column {
  readonly name: string;
  readonly key: string;
  readonly peer: Side;
  readonly better: "higher" | "lower";
  /** A column without it has only the ratio. */
  readonly unit?: { readonly symbol: string; readonly per: number };
}

const peer = "Apache, tuned";
const COLUMNS: readonly Column[] = [
  { name: "throughput", key: "primary_per_s", peer, better: "higher", unit: { symbol: "/s", per: 1 } },
  { name: "99th percentile", key: "p99_us", peer, better: "lower", unit: { symbol: " ms", per: 1000 } },
  { name: "CPU", key: "server_cpu_us_per_op", peer, better: "lower", unit: { symbol: " µs", per: 1 } },
  { name: "memory", key: "rss_peak_kib", peer, better: "lower", unit: { symbol: " MiB", per: 1024 } },
  { name: "throughput against the default", key: "primary_per_s", peer: "Apache, default", better: "higher" },
];

const MARKS: Readonly<Record<Side, { readonly mark: string; readonly subject: string }>> = {
  "Apache, tuned": { mark: "†", subject: "The tuned Apache" },
  Vivarium: { mark: "‡", subject: "Vivarium" },
  "Apache, default": { mark: "§", subject: "The default Apache" },
};
/** A smaller difference counts as level. */
const MARGIN = 0.05;

/** The table and its footnotes, as Markdown. */
export function formatTable(figures: Figures): string {
  const columns = COLUMNS.filter((column) => figures.sides.includes(column.peer));
  const coldIn = (workload: string): Side[] =>
    figures.sides.filter((side) => figures.median(workload, side, "warm_up_cut") > 0);
  const rows = Object.entries(WORKLOADS).map(([workload, name]) => [
    [name, ...coldIn(workload).map((side) => MARKS[side].mark)].join(" "),
    ...columns.map((column) => formatCell(figures, workload, column)),
  ]);
  const head = ["workload", ...columns.map(({ name }) => name)];
  const rule = ["---", ...columns.map(() => "---:")];
  const table = [head, rule, ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
  const footnotes = [...new Set(Object.keys(WORKLOADS).flatMap(coldIn))].map((side) => {
    const { mark, subject } = MARKS[side];
    return `${mark} ${subject} was not steady at the time limit of its warm-up, so it may do better than this.`;
  });
  return [table, ...footnotes].join("\n\n");
}

function formatCell(figures: Figures, workload: string, column: Column): string {
  const { key, unit, better } = column;
  const ratio = figures.ratio(workload, column.peer, key);
  const times = `${rounded(ratio)}×`;
  const value = figures.median(workload, "Vivarium", key);
  const cell = unit === undefined ? times : `${rounded(value / unit.per)}${unit.symbol} (${times})`;
  const isBehind = better === "higher" ? ratio < 1 - MARGIN : ratio > 1 + MARGIN;
  return isBehind ? `**${cell}**` : cell;
}

function rounded(value: number): string {
  return value.toLocaleString("en-US", { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
}
