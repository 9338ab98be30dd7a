import { expect, test } from "vitest";
import { PendingQuotas } from "../../../core/pipeline/pending-quotas.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const create = (path, data = 0) => ({ op: "create", path, data });
const quotaOn = (path, limits) => [
  create(`/zookeeper/quota${path}`),
  create(`/zookeeper/quota${path}/zookeeper_limits`, limits),
  create(`/zookeeper/quota${path}/zookeeper_stats`),
];
const pipelined = (...acts) =>
  scenario({
    config: { enforceQuota: true },
    clients: [{ pipeline: 16, steps: [create("/a"), ...acts].map((act) => ({ ...act, at: 100 })) }],
    calmAt: 300,
    phases: [],
  });
const LIMITED = quotaOn("/a", "byteHardLimit=10");
const WRITES = [create("/a/x", 10), create("/a/y", 1), { op: "delete", path: "/a/x" }, create("/a/z", 10)];
const offBy = (error) =>
  around(PendingQuotas, "quotaExcess", (original, _, path, bytes, count) => original(path, bytes + error, count));

test.each([
  ["takes one byte too many", offBy(-1), /returned OK, expected QUOTAEXCEEDED/],
  ["refuses one byte too early", offBy(1), /returned QUOTAEXCEEDED, expected OK/],
  ["ignores a pending delete", returning(PendingQuotas, "onDeleted"), /returned QUOTAEXCEEDED, expected OK/],
  ["keeps applied changes", returning(PendingQuotas, "applied"), /pending change of usage/],
])("a run fails if a hard quota %s", (_, plant, what) => {
  expect(violationWith(plant, pipelined(...LIMITED, ...WRITES))?.what).toMatch(what);
});

test.each([
  ["is exact", [...LIMITED, ...WRITES]],
  ["is set and exceeded in one multi", [{ op: "multi", ops: [...LIMITED, ...WRITES] }]],
  ["lacks its stats node", [...LIMITED.slice(0, 2), ...WRITES]],
])("a run passes with a hard quota that %s", (_, acts) => {
  expect(runScenario(pipelined(...acts)).violation).toBeUndefined();
});
