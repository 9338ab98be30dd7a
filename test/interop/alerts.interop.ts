/** Prometheus's promtool evaluates the shipped alerts on given series. */
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { METRICS } from "../../core/server/monitoring/metrics.ts";
import { RESOURCES } from "../../core/server/monitoring/resources.ts";
import { eventually, leaderFirst, NO_WAIT, PROMETHEUS, Site, startAll, threeSites } from "../net/site.ts";
import { SHORTAGES } from "../support/shortages.ts";
import { repositoryPath } from "./support/servers.ts";

/** Each case has the values of some metrics, minute by minute, and whether the alert fires at that time. */
function expectAlert(alert, cases, eval_time = "10m") {
  const tests = cases.map(([metrics, fires]) => ({
    interval: "1m",
    input_series: Object.entries(metrics).map(([name, values]) => ({
      series: `${name}{job="zookeeper",instance="zk1"}`,
      values,
    })),
    promql_expr_test: [
      {
        expr: `count by (instance) (ALERTS{alertname="${alert}",alertstate="firing"})`,
        eval_time,
        exp_samples: fires ? [{ labels: '{instance="zk1"}', value: 1 }] : [],
      },
    ],
  }));
  runRules(tests);
}

function runRules(tests, rules = repositoryPath("deploy/alerts.yml")) {
  const file = new Site().write("test.yml", JSON.stringify({ rule_files: [rules], tests }));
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

test("the first log on a new volume is no trend, but an hour of growth is", () => {
  const free = (values) => ({ log_volume_free_bytes: values, log_volume_size_bytes: "1024+0x80" });
  expectAlert("ZooKeeperDiskLow", [[free("1000+0x2 936+0x10"), false]]);
  expectAlert("ZooKeeperDiskLow", [[free("1000-5x80"), true]], "70m");
});

/**
 * For each alert, its metrics before the trouble, during it, and after its runbook. A counter is given by its increase per
 * minute, because only a restart would lower it. `_` is no value, and a string is a whole series in promtool's notation.
 */
const COURSES = {
  QuorumLost: { leader_uptime: [1, "_", 1] },
  FollowerMissing: { synced_followers: [2, 1, 2], quorum_size: [3, 3, 3] },
  MemberWaits: { waiting: [0, 1, 0] },
  TwoEnsembles: { two_ensembles: [0, 1, 0] },
  LossAccepted: { loss_accepted_timestamp_seconds: "0+0x129 7800+0x150" },
  Repair: { repairs_started: [0, 1, 0] },
  RepairUnfinished: { repairs_started: [0, 1, 0], repairs_finished: "0+0x139 70+0x140" },
  FilesLost: { lost_files_count: [0, 1, 0] },
  FilesIncomplete: { files_incomplete: [0, 1, 0] },
  // The kept files of an ordinary failover stay.
  HistorySetAside: { histories_set_aside: [0, 1, 0], set_aside_files_bytes: [0, 9, 0], kept_files_bytes: [1, 10, 1] },
  FilesKept: { kept_files_bytes: "0+0x129 9+0x150" },
  KeptFilesLarge: { kept_files_bytes: [0, 2 ** 31, 9] },
  SlowFsync: { fsynctime: [1, 200, 1] },
  WritersWait: { write_waits_count: [0, 50, 0], waiting_writers: [0, 9, 0] },
  MemberDropped: { learner_drop_count: [0, 1, 0] },
  ElectionsRepeat: { epochs_left: "900+0x69 900-1x69 830+0x140" },
  TreeFull: { tree_growth_refused_count: [0, 1, 0] },
  TreeLarge: { tree_copy_bytes: [1, 9, 9], tree_limit_bytes: [10, 10, 20] },
  // These are a follower's, whose leader had the wrong tree and was replaced.
  DigestMismatch: { digest_mismatches_count: [0, 1, 0] },
  SequenceCounterHigh: { sequence_counter_max: [0, 2 ** 30, 0] },
  ServerDown: { up: [1, 0, 1] },
  DiskLow: { log_volume_free_bytes: "1000+0x69 1000-10x69 300+0x140", log_volume_size_bytes: [1024, 1024, 1024] },
  DiskFull: { log_volume_free_bytes: [2 ** 30, 0, 2 ** 30], disk_full_count: [0, 1, 0] },
  MemoryLow: { memory_used_bytes: [1, 8, 8], tree_copy_bytes: [1, 1, 1], memory_limit_bytes: [10, 10, 20] },
  HeapLow: { heap_used_bytes: [1, 7, 1], heap_limit_bytes: [10, 10, 10] },
  DescriptorsLow: { open_file_descriptor_count: [1, 7, 1], max_file_descriptor_count: [10, 10, 10] },
  CertificateExpires: { certificates_expiring: [0, 1, 0] },
  PasswordsPublic: { public_session_passwords: [0, 1, 0] },
  EpochHigh: { epochs_left: [2 ** 21, 9, 2 ** 21] },
};

/** The trouble lasts from minute 70 to minute 139. The scrape of minute 205 fails. */
function seriesOf(name, course) {
  const series = `${name}{job="zookeeper",instance="zk1"${name === "fsynctime" ? ',quantile="0.99"' : ""}}`;
  if (typeof course === "string") return { series, values: course };
  const isCounter = METRICS.some((metric) => metric.name === name && metric.type === "counter");
  const minutes = [...course, course.at(-1)].flatMap((value) => Array(70).fill(value));
  let total = 0;
  const values = isCounter ? minutes.map((increase) => (total += increase)) : minutes;
  return { series, values: values.with(205, "stale").join(" ") };
}

const ALERTS = parse(readFileSync(repositoryPath("deploy/alerts.yml"), "utf8")).groups.flatMap(({ rules }) => rules);

test.each(ALERTS)("$alert ends within an hour of its runbook, and does not return", (rule) => {
  const { alert } = rule;
  const metrics = COURSES[alert.replace("ZooKeeper", "")];
  expect(metrics, "each alert has a row in COURSES").toBeDefined();
  const hasFired = (range, eval_time, fires) => ({
    expr: `group(count_over_time(ALERTS{alertname="${alert}",alertstate="firing"}[${range}]))`,
    eval_time,
    exp_samples: fires ? [{ labels: "{}", value: 1 }] : [],
  });
  const input_series = Object.entries(metrics).map(([name, course]) => seriesOf(name, course));
  const promql_expr_test = [
    hasFired("69m", "69m", false),
    hasFired("1m", "139m", true),
    hasFired("70m", "270m", false),
  ];
  const rules = new Site().write("rule.yml", JSON.stringify({ groups: [{ name: alert, rules: [rule] }] }));
  runRules([{ interval: "1m", input_series, promql_expr_test }], rules);
});

test("an alert fires for what preceded the first scrape, and for a second start with a repair", () => {
  expectAlert("ZooKeeperDigestMismatch", [[{ digest_mismatches_count: "1+0x10" }, true]]);
  expectAlert("ZooKeeperRepair", [[{ repairs_started: "1+0x10" }, true]]);
  const restarted = { repairs_started: "1+0x80", event_loop_lag_ms_count: "0+600x69 0+600x10" };
  expectAlert("ZooKeeperRepair", [[restarted, true]], "80m");
});

test("the elections of a rolling restart and a short burst of writes fire no alert", () => {
  const epochs_left = "900+0x4 899 898 897+0x3";
  expectAlert("ZooKeeperElectionsRepeat", [
    [{ epochs_left, event_loop_lag_ms_count: "0+600x10" }, true],
    [{ epochs_left, event_loop_lag_ms_count: "0+600x5 0+600x4" }, false],
  ]);
  expectAlert("ZooKeeperWritersWait", [[{ write_waits_count: "0+0x4 900+0x9 1800+0x5" }, false]], "20m");
});

test("the alert for a history that is set aside also fires for a release without the gauge of its size", () => {
  expectAlert("ZooKeeperHistorySetAside", [
    [{ histories_set_aside: "1+0x10" }, true],
    [{ histories_set_aside: "0+0x10" }, false],
  ]);
});

test("the alert for a history that is set aside lasts through a restart, and ends with the files", () => {
  expectAlert("ZooKeeperHistorySetAside", [
    [{ histories_set_aside: "1+0x4 0+0x5", set_aside_files_bytes: "9+0x10" }, true],
    [{ histories_set_aside: "1 stale", set_aside_files_bytes: "9 stale" }, true],
    [{ histories_set_aside: "1+0x10", set_aside_files_bytes: "9+0x9 0" }, false],
  ]);
  // The member was removed for good.
  expectAlert("ZooKeeperHistorySetAside", [[{ set_aside_files_bytes: "9 stale" }, false]], "20m");
});

/** These describe the machine of the test, which may be short of space or busy. */
const OF_MACHINE = /^(\w+_volume_free_bytes|fsynctime)\b/;

async function scrape(site) {
  const response = await fetch(`http://127.0.0.1:${site.server.metricsPort}/metrics`);
  return response.text();
}

/** One real scrape of each site, repeated for 70 minutes. `undefined` is a server that is down. */
async function expectFiring(sites, alerts) {
  const input_series = [];
  for (const [i, site] of sites.entries()) {
    const text = site ? `${await scrape(site)}\nup 1` : "up 0";
    for (const [, name, labels, value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (-?[\d.]+)$/gm)) {
      const series = `${name}{job="zookeeper",instance="zk${i}",${labels ?? ""}}`;
      if (!OF_MACHINE.test(name)) input_series.push({ series, values: `${value}+0x70` });
    }
  }
  const exp_samples = alerts.map((name) => ({ labels: `{alertname="ZooKeeper${name}"}`, value: 1 }));
  const expr = 'group by (alertname) (ALERTS{alertstate="firing"})';
  runRules([
    {
      interval: "1m",
      input_series,
      promql_expr_test: ["20m", "70m"].map((eval_time) => ({ expr, eval_time, exp_samples })),
    },
  ]);
}

test("no alert fires for a healthy single server, and the critical one fires when it is down", async () => {
  const site = await new Site(...PROMETHEUS).start();
  await (await site.connect()).create("/a");
  await expectFiring([site], []);
  await expectFiring([undefined], ["QuorumLost", "ServerDown"]);
  await expectFiring([site, site, site], ["QuorumLost"]);
  await expectFiring([], ["QuorumLost"]);
});

test("a set that was set aside before the server started fires its alert, until it is deleted", async () => {
  const site = new Site(...PROMETHEUS);
  site.write("data/set-aside.1/version-2/log.1", "txns");
  await site.start();
  const untilSize = (bytes) =>
    eventually(async () => expect(await scrape(site)).toMatch(new RegExp(`^set_aside_files_bytes ${bytes}\\b`, "m")));
  await untilSize(4);
  await expectFiring([site], ["HistorySetAside"]);

  rmSync(site.path("data/set-aside.1"), { recursive: true });
  await untilSize(0);
  await expectFiring([site], []);
});

test.each(["yes", "no"])(
  "no alert fires for a healthy ensemble with an observer, until it has no leader; leaderServes=%s",
  async (serves) => {
    const sites = await threeSites([...PROMETHEUS, NO_WAIT, `leaderServes=${serves}`], { ids: [1, 2, 3, 4] });
    for (const site of sites)
      site.write("zoo.cfg", readFileSync(site.file, "utf8").replace(/^server\.4=.*/m, "$&:observer"));
    const [leader, follower] = await startAll(sites.slice(0, 2));
    await (await follower.connect()).create("/a");
    // On a first day, the members start one after another.
    const [late, observer] = await Promise.all(sites.slice(2).map((site) => site.start()));
    await leaderFirst(sites);
    expect(await observer.word("srvr")).toContain("Mode: observer");
    await expectFiring(sites, []);

    await Promise.all([leader, late].map(({ server }) => server.kill()));
    for (const site of [follower, observer])
      await eventually(async () => expect(await site.word("srvr")).not.toContain("Mode"));
    await expectFiring([follower, observer], ["QuorumLost", "MemberWaits"]);
    await expectFiring([follower, await new Site(...PROMETHEUS).start()], ["QuorumLost", "MemberWaits"]);
    await expectFiring([undefined, undefined, undefined], ["QuorumLost", "ServerDown"]);
  },
);
