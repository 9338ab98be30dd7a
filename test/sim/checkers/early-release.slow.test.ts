/** The simulator overwrites the buffers that return to a pool, so a run fails if one is released too early. */
import { expect, onTestFinished, test, vi } from "vitest";
import { BufferPool } from "../../../core/base/buffer-pool.ts";
import { LogAndSync } from "../../../core/pipeline/log-and-sync.ts";
import { CommittedLog } from "../../../core/zab/committed-log.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt } from "../../../sim/faults/records.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const steps = Array.from({ length: 24 }, (_, i) => ({
  at: 400 + 40 * (i >> 3),
  op: "create",
  path: `/n${i}`,
  data: 200,
}));
const writing = (server, more) =>
  scenario({ clients: [clientAt(server, steps, { pipeline: 8 })], phases: [], calmAt: 1500, failFast: true, ...more });

const STANDALONE = writing("server1", { standalone: true, voters: 1 });
const DIFF = writing("server3", { faults: [crashAt(390, "server1", { down: 200 })] });
const SHORT_LOG = writing("server3", { observers: 1, limits: { committedTxns: 1 } });

const whenLogged = around(LogAndSync, "logTxn", (original, _, cx, request, payload) => {
  original(cx, request, payload);
  cx.pool.release(payload);
});
const whenApplied = around(CommittedLog, "add", (original, _, zxid, payload, pool) => {
  original(zxid, payload, pool);
  pool.release(payload);
});
const withinEvent = around(BufferPool, "release", (original, pool, copy) => {
  original(copy);
  pool.endEvent(0);
});

test.each([
  ["a standalone server releases a txn once it is logged", whenLogged, STANDALONE],
  ["a member releases a txn once it is logged", whenLogged, DIFF],
  ["a member releases a txn that a DIFF will need", whenApplied, DIFF],
  ["a buffer is reused before its event ends", withinEvent, SHORT_LOG],
])("a run fails if %s", (_, plant, given) => {
  expect(violationWith(plant, given)).toBeDefined();
});

test.each([
  ["a standalone server", STANDALONE],
  ["an ensemble", SHORT_LOG],
  ["an ensemble with SASL", { ...SHORT_LOG, quorumSasl: true }],
])("%s releases its txns, and has the same run if it copies them instead", (_, given) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const give = vi.spyOn(BufferPool.prototype, "give");
  const { hash } = runScenario(given);
  expect(give.mock.calls.length).toBeGreaterThanOrEqual((steps.length - 1) * (given.voters + given.observers));
  returning(BufferPool, "has", false)();
  expect(runScenario(given).hash).toBe(hash);
});
