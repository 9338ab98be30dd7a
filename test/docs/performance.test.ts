import { expect, test } from "vitest";
import { pointsOf, RATES, workloadAt } from "../../bench/performance/chart.ts";
import { Figures } from "../../bench/performance/figures.ts";
import { formatTable, WORKLOADS } from "../../bench/performance/table.ts";

/** Three rounds with the value 10,000, except for those given by "workload side key". */
function figuresWith(changes) {
  const lines = [];
  for (const workload of [...Object.keys(WORKLOADS), ...RATES.map(workloadAt)])
    for (const side of ["A", "B"])
      for (const key of ["primary_per_s", "p99_us", "server_cpu_us_per_op", "rss_peak_kib", "warm_up_cut"]) {
        const values =
          changes[`${workload} ${side} ${key}`] ?? (key === "warm_up_cut" ? [0] : [10_000, 10_000, 10_000]);
        lines.push(...values.map((value, round) => [0, workload, 3, side, round, key, value].join("\t")));
      }
  return new Figures(lines.join("\n"));
}

test("the performance table says where Vivarium is behind, and which side was not warm", () => {
  const table = formatTable(
    figuresWith({
      "X1 B primary_per_s": [100, 8500, 9000],
      "X1 B p99_us": [7000, 7100, 9000],
      "X1 A warm_up_cut": [1],
      "W1 A p99_us": [5000, 5000, 5000],
    }),
  );
  expect(table).toContain("| one write at a time † | **8,500/s (0.85×)** | 7.1 ms (0.71×) |");
  expect(table).toContain("† Apache was not steady");
  expect(table.match(/^- .*/gm)).toEqual([
    "- one write at a time: throughput",
    "- one read at a time: 99th percentile",
  ]);
});

test("the latency chart has no point at a load that a side did not sustain", () => {
  const points = pointsOf(
    figuresWith({ "X2@20000 A primary_per_s": [20_000], "X2@20000 A p99_us": [9000, 1000, 2000] }),
  );
  expect(points.filter(({ rate }) => rate > 10_000)).toEqual([
    { side: "Apache", rate: 20_000, median: 2, least: 1, most: 9 },
  ]);
});

test("a run that lacks a figure gives no table", () => {
  expect(() => formatTable(figuresWith({ "W2 A p99_us": [] }))).toThrow("no p99_us of Apache for W2");
});
