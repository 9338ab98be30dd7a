/** The numbers and log lines that the pipeline gives an operator. */
import { expect, test } from "vitest";
import { QuotaLog } from "../../../core/pipeline/quota-log.ts";
import { ServerStats } from "../../../core/pipeline/stats.ts";
import { NamespaceCounter, NamespaceSummaries, quantile, Summary } from "../../../core/pipeline/summary.ts";
import { NO_NODE } from "../../../core/tree/data-tree.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { createOp, deleteOp, metricsOf } from "../../support/raw-client.ts";
import { serverWithClient } from "../../support/server-bench.ts";
import { History } from "../zab/scripted-leader.ts";

test("a summary has exact extremes, quantiles within 3.2 %, and no times from a clock that is ahead", () => {
  const summary = new Summary();
  expect([summary.average, quantile(summary.buckets, 0.5)]).toEqual([0, NaN]);
  for (const value of [40, 3, 1001, -5, 6]) summary.addElapsed(value);
  expect([summary.count, summary.min, summary.max, summary.average]).toEqual([4, 3, 1001, 262.5]);
  expect([0, 0.5, 0.75, 1].map((q) => quantile(summary.buckets, q))).toEqual([3, 6, 40, 992]);
});

test("reads are counted by the first component of their path, for at most 256 names of 128 characters", () => {
  const summaries = new NamespaceSummaries();
  const counts = () => Object.fromEntries([...summaries.all].map(([name, { count }]) => [name, count]));
  const history = new History();
  const counter = new NamespaceCounter(summaries, history.tree);
  const read = (path: string): void => counter.add(path, history.tree.find(path), 0);
  for (const path of ["/a", "/a/x", "/b"]) history.create(path);
  for (const path of ["/zookeeper", "/a/x", "/a", "/", "/b", "/a", "/c/y", "/cd", "/e/y", `/${"n".repeat(129)}`])
    read(path);
  history.txn({ type: OpCode.delete, path: "/b" });
  history.create("/f");
  read("/f");
  expect(counts()).toEqual({ zookeeper: 1, a: 3, b: 1, c: 1, cd: 1, e: 1, f: 1 });
  for (let i = 0; i < 300; i++) counter.add(`/n${i}`, NO_NODE, 0);
  expect(summaries.all.size).toBe(256);
});

test("the statistics keep the extremes of sizes, reads apart from writes, and only the watch events that fired", () => {
  const stats = new ServerStats();
  for (const bytes of [5, 2, 9, 4]) {
    stats.responseSize(bytes);
    stats.proposalSize(bytes);
    stats.latency(bytes, bytes === 9);
  }
  expect(stats).toMatchObject({ responseSizeMin: 2, responseSizeMax: 9, proposalSizeMin: 2, proposalSizeMax: 9 });
  expect([stats.updateLatency.sum, stats.readLatency.sum]).toEqual([9, 11]);
  stats.watchEvents[1] = 3;
  stats.watchesFired();
  for (const loadTime of [undefined, 7]) stats.recovered(0, loadTime);
  stats.countIn("n".repeat(129), "reads");
  const added = [...stats.summaries].filter(([name]) => /watch_count|startup/.test(name));
  expect([added.map(([, { count, sum }]) => `${count}:${sum}`).join(), stats.counters.size]).toEqual([
    "1:3,2:0,1:7",
    0,
  ]);
});

test("each exceeded quota is logged in Apache's words, at most once in ten seconds", () => {
  const [log, lines] = [new QuotaLog(), [] as string[]];
  for (const now of [0, 9999, 10_000]) {
    log.note({ prefix: "/a", kind: "count", hard: true, usage: now, limit: 1 });
    if (now === 0) log.note({ prefix: "/a", kind: "bytes", hard: false, usage: 8, limit: 1 });
    log.flush({ now, facts: { log: (_: string, line: string) => lines.push(line) } } as never);
  }
  expect(lines).toEqual([
    "Quota exceeded: /a [current count=0, hardCountLimit=1]",
    "Quota exceeded: /a [current bytes=8, softByteLimit=1]",
    "Quota exceeded: /a [current count=10000, hardCountLimit=1]",
  ]);
});

test("the metrics count the writes that were applied, the txns that were logged, and the fsyncs that were slow", () => {
  const { bench, client } = serverWithClient({ fsyncWarningThreshold: 50, fourLetterWords: ["*"] });
  for (const path of ["/a", "/missing"]) client.multi([createOp("/a"), deleteOp(path)]);
  bench.diskHeld = true;
  client.sendCreate("/a");
  client.send(OpCode.sync, (w) => w.string("/"));
  bench.pass(60);
  bench.releaseDisk();
  const keys = ["cnt_a_write_per_namespace", "cnt_proposal_ack_creation_latency"];
  expect(keys.map((key) => metricsOf(bench).get(`zk_${key}`))).toEqual(["3", "4"]);
  expect(bench.state.stats.counters.get("fsync_threshold_exceed_count")).toBe(1);
});

test.each([0, 20_480])("a log of 30 KB causes a snapshot only if snapSizeLimit is on (%i)", (snapSizeLimit) => {
  const { bench, client } = serverWithClient({ snapSizeLimit });
  bench.pass(100);
  client.created("/a", "x".repeat(30_000));
  bench.pass(100);
  expect(bench.names().some((name) => /\/snapshot\.[1-9]/.test(name))).toBe(snapSizeLimit > 0);
});
