/** Prometheus's promtool evaluates the shipped alerts on given series. */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { Site } from "../net/site.ts";
import { SHORTAGES } from "../support/shortages.ts";
import { repositoryPath } from "./support/servers.ts";

/** Each case has the values of some metrics, minute by minute, and whether the alert fires after ten minutes. */
function expectAlert(alert, cases) {
  const tests = cases.map(([metrics, fires]) => ({
    interval: "1m",
    input_series: Object.entries(metrics).map(([name, values]) => ({
      series: `${name}{job="zookeeper",instance="zk1"}`,
      values,
    })),
    promql_expr_test: [
      {
        expr: `count by (instance) (ALERTS{alertname="${alert}",alertstate="firing"})`,
        eval_time: "10m",
        exp_samples: fires ? [{ labels: '{instance="zk1"}', value: 1 }] : [],
      },
    ],
  }));
  const file = new Site().write(
    "test.yml",
    JSON.stringify({ rule_files: [repositoryPath("deploy/alerts.yml")], tests }),
  );
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" });
  expect(status, stdout + stderr).toBe(0);
}

test.each(RESOURCES)("$alert fires at the threshold of its warning, and not before", ({ name, gauges, alert }) => {
  const steady = (gauge, status) => [
    gauge,
    `${Number(METRICS.find((one) => one.name === gauge)!.read(status, 0))}+0x10`,
  ];
  expectAlert(
    alert,
    SHORTAGES[name].map((status, isShort) => [
      Object.fromEntries(gauges.map((gauge) => steady(gauge, status))),
      isShort,
    ]),
  );
});

test("the alerts for lost files fire after a loss, and while it is not repaired", () => {
  expectAlert("ZooKeeperFilesLost", [
    [{ lost_files_count: "0+0x10" }, false],
    [{ lost_files_count: "0+0x4 2+0x5" }, true],
    [{ lost_files_count: "1+0x10" }, true],
  ]);
  expectAlert("ZooKeeperFilesIncomplete", [
    [{ files_incomplete: "0+0x9 1" }, false],
    [{ files_incomplete: "0+0x4 1+0x5" }, true],
  ]);
});
