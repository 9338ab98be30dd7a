/** Prometheus's promtool evaluates the shipped alerts on the gauges of what can run out. */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { Site } from "../net/site.ts";
import { SHORTAGES } from "../support/shortages.ts";
import { repositoryPath } from "./support/servers.ts";

test.each(RESOURCES)("$alert fires at the threshold of its warning, and not before", ({ name, gauges, alert }) => {
  const tests = SHORTAGES[name].map((status, isShort) => ({
    interval: "1m",
    input_series: gauges.map((gauge) => ({
      series: `${gauge}{job="zookeeper",instance="zk1"}`,
      values: `${Number(METRICS.find((metric) => metric.name === gauge)!.read(status, 0))}+0x10`,
    })),
    promql_expr_test: [
      {
        expr: `count by (instance) (ALERTS{alertname="${alert}",alertstate="firing"})`,
        eval_time: "10m",
        exp_samples: isShort ? [{ labels: '{instance="zk1"}', value: 1 }] : [],
      },
    ],
  }));
  const file = new Site().write(
    "test.yml",
    JSON.stringify({ rule_files: [repositoryPath("deploy/alerts.yml")], tests }),
  );
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
});
