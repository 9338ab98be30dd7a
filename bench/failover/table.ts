/** The figures of rounds as text. */
import { median } from "../median.ts";
import type { Outcome } from "./round.ts";
import type { Share } from "./tally.ts";

/** The median, over the rounds, of each round's longest pause, in ms. */
export function pauseOf(rounds: readonly Outcome[]): number {
  return median(rounds.map(({ pauses }) => Math.max(...Object.values(pauses))));
}

/** The harm to the clients in these rounds together, by the heading of its column. */
export function countsOf(rounds: readonly Outcome[]): [heading: string, count: number, text: string][] {
  const columns: Record<string, (round: Outcome) => Share | number | undefined> = {
    Disconnected: (round) => round.disconnected,
    "Failed writes": (round) => round.failedWrites,
    "Terms lost": (round) => round.termsLost,
    "Events missed": (round) => round.eventsMissed,
    "Light disconnected": (round) => round.lightDisconnected,
    "Light watches lost": (round) => round.watchesLost,
  };
  return Object.entries(columns).flatMap(([heading, read]): [string, number, string][] => {
    const values = rounds.flatMap((round) => read(round) ?? []);
    if (values.length === 0) return [];
    const count = values.reduce<number>((sum, one) => sum + (typeof one === "number" ? one : one.count), 0);
    if (typeof values[0] === "number") return [[heading, count, String(count)]];
    return [[heading, count, `${count} of ${(values as Share[]).reduce((sum, { of }) => sum + of, 0)}`]];
  });
}

export function formatRound(round: Outcome): string {
  const counts = countsOf([round]).map(([heading, , text]) => `${heading.toLowerCase()} ${text}`);
  const pauses = Object.entries(round.pauses).map(([kind, pause]) => `${kind} ${pause} ms`);
  return `${counts.join(", ")}; longest pauses: ${pauses.join(", ")}`;
}

/** A Markdown table, with a row for each entry. */
export function formatTable(rows: ReadonlyMap<string, readonly Outcome[]>): string {
  const headings = countsOf(rows.values().next().value!).map(([heading]) => heading);
  const cells = [
    ["Clients of the surviving members", ...headings, "Longest pause"],
    ...rows.entries().map(([name, rounds]) => {
      const texts = countsOf(rounds).map(([, , text]) => text);
      return [name, ...texts, `${(pauseOf(rounds) / 1000).toFixed(2)} s`];
    }),
  ];
  const widths = cells[0]!.map((_, column) => Math.max(...cells.map((row) => row[column]!.length)));
  const rule = widths.map((width) => "-".repeat(width));
  const lineOf = (row: readonly string[]): string => `| ${row.map((cell, i) => cell.padEnd(widths[i]!)).join(" | ")} |`;
  return cells.toSpliced(1, 0, rule).map(lineOf).join("\n");
}
