import { expect, test } from "vitest";
import { pointsOf, RATES, workloadAt } from "../../bench/performance/chart.ts";
import { Figures } from "../../bench/performance/figures.ts";
import { formatTable, WORKLOADS } from "../../bench/performance/table.ts";

/** Three rounds with the value 10,000, except for those given by "workload side key". */
function figuresWith(changes, sides = ["Apache, tuned", "Vivarium", "Apache, default"]) {
  const lines = [];
  for (const workload of [...Object.keys(WORKLOADS), ...RATES.map(workloadAt)])
    for (const side of ["A", "B", "C"])
      for (const key of ["primary_per_s", "p99_us", "server_cpu_us_per_op", "rss_peak_kib", "warm_up_cut"]) {
        const values =
          changes[`${workload} ${side} ${key}`] ?? (key === "warm_up_cut" ? [0] : [10_000, 10_000, 10_000]);
        lines.push(...values.map((value, round) => [0, workload, 3, side, round, key, value].join("\t")));
      }
  return new Figures(lines.join("\n"), sides);
}

test("the performance table says where Vivarium is behind, and which side was not warm", () => {
  const table = formatTable(
    figuresWith({
      "X1 B primary_per_s": [100, 8500, 9000],
      "X1 B p99_us": [7000, 7100, 9000],
      "X1 A warm_up_cut": [1],
      "X1 C primary_per_s": [50, 4250, 4500],
      "W1 A p99_us": [5000, 5000, 5000],
    }),
  );
  expect(table).toContain("| one write at a time † | **8,500/s (0.85×)** | 7.1 ms (0.71×) |");
  expect(table).toMatch(/one write at a time.* \| 2\.0× \|$/m);
  expect(table).toContain("† The tuned Apache was not steady");
  expect(table.match(/\*\*.*?\*\*/g)).toEqual(["**8,500/s (0.85×)**", "**10 ms (2.0×)**"]);
});

test("a run without the default Apache has no column for it", () => {
  expect(formatTable(figuresWith({}, ["Apache, tuned", "Vivarium"]))).toMatch(/^\| workload .* memory \|$/m);
});

test("the latency chart has no point at a load that a side did not sustain", () => {
  const points = pointsOf(
    figuresWith({ "X2@20000 A primary_per_s": [20_000], "X2@20000 A p99_us": [9000, 1000, 2000] }),
  );
  expect(points.filter(({ rate }) => rate > 10_000)).toEqual([
    { side: "Apache, tuned", rate: 20_000, median: 2, least: 1, most: 9 },
  ]);
});

test("a run that lacks a figure gives no table", () => {
  expect(() => formatTable(figuresWith({ "W2 A p99_us": [] }))).toThrow("no p99_us of Apache, tuned for W2");
});
