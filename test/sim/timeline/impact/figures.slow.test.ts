/** Each figure of the impact, against the packets in the run's history and the times that the scenario states. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { codeName } from "../../../../core/protocol/codes.ts";
import { scenario } from "../../../../sim/index.ts";
import { timelineOf } from "../../../../sim/replay/timeline-of.ts";
import { sized } from "../../../support/size.ts";

const between = (min, max) => fc.nat(40).map((part) => Math.round(min + ((max - min) * part) / 40));
const step = fc.record({
  at: between(500, 16_000),
  op: fc.constantFrom("create", "setData", "delete", "getData"),
  path: fc.constantFrom("/a", "/calm1"),
});
const client = fc.record({
  library: fc.boolean(),
  pipeline: fc.constantFrom(1, 8),
  sessionTimeout: fc.constantFrom(4000, 30_000),
  reconnectDelayMax: fc.constant(500),
  // The last step shows which session the client has in the end.
  steps: fc
    .array(step, { minLength: 4 })
    .map((steps) => [...steps.sort((a, b) => a.at - b.at), { at: 40_000, op: "getData", path: "/" }]),
});
const host = fc.constantFrom("server1", "server3", "servers");
const lasts = between(600, 14_000);
const of = (kind, fields) => fc.record({ kind: fc.constant(kind), ...fields });
const slowDisk = of("slowDisk", { host, by: between(100, 900), lasts: fc.constant(14_000) });
const isolation = of("partition", { groups: fc.constant([["client1"], ["servers"]]), lasts });
const anyFault = fc.oneof(slowDisk, isolation, of("crash", { host, down: lasts }), of("pause", { host, lasts }));
const runs = fc.record({
  seed: fc.nat(),
  clients: fc.array(client, { minLength: 1, maxLength: 2 }),
  faults: fc.array(fc.record({ when: fc.record({ at: between(1000, 8000) }), fault: anyFault }), {
    minLength: 1,
    maxLength: 2,
  }),
});

function simulate(drawn) {
  const config = { tickTime: 2000, maxSessionTimeout: 40_000 };
  const given = scenario({ ...structuredClone(drawn), config, calmAt: 41_000, phases: ["service"] });
  let history;
  const { measured, report } = timelineOf(given, { attach: (_, recorded) => (history = recorded) });
  expect(report.violation).toBeUndefined();
  const requests = given.clients.flatMap(({ steps }, i) =>
    steps.map((one) => {
      const call = history.calls.find(({ request }) => request === one);
      const lost = history.disconnects.find(({ client, at }) => client === `client${i + 1}` && at >= call?.asked);
      const isAnswered = call?.answered < Infinity;
      const ended = isAnswered ? call.answered : lost?.at;
      return { call, isAnswered, isRead: one.op === "getData", wait: (ended - one.at * 1000) / 1000 };
    }),
  );
  return { given, history, measured, requests };
}

const count = (all, holds) => all.filter(holds).length;

function checkTotals(totals, requests) {
  const answered = count(
    requests,
    ({ isAnswered, call }) => isAnswered && /^(OK|NONODE|NODEEXISTS)$/.test(codeName(call.err)),
  );
  expect(totals).toMatchObject({ answered, failed: requests.length - answered, pending: 0 });
  // No packet tells when the library rejects a request that it never sent.
  const waits = requests.flatMap(({ call, wait }) => (call ? wait : []));
  const unsent = requests.length - waits.length;
  const waited = count(waits, (wait) => wait > 500);
  expect(totals.waited).toBeGreaterThanOrEqual(waited);
  expect(totals.waited).toBeLessThanOrEqual(waited + unsent);
  expect(totals.longestWait).toBeGreaterThanOrEqual(Math.max(0, ...waits));
  expect(totals.longestWait).toBeLessThanOrEqual(unsent > 0 ? 40_000 : Math.max(0, ...waits));
}

function checkRequests({ history, measured, requests }) {
  checkTotals(
    measured.reads,
    requests.filter(({ isRead }) => isRead),
  );
  checkTotals(
    measured.writes,
    requests.filter(({ isRead }) => !isRead),
  );
  const calls = requests.flatMap(({ call }) => call ?? []);
  const errors = calls.flatMap(({ err }) => (err === 0 ? [] : codeName(err)));
  expect(measured.requests).toEqual({
    total: requests.length,
    unanswered: count(calls, ({ answered }) => answered === Infinity),
    unsent: requests.length - calls.length,
    errors: Object.fromEntries(errors.map((name) => [name, count(errors, (one) => one === name)])),
  });
  expect(new Set(history.calls.filter(({ asked }) => asked / 1000 < measured.until))).toEqual(new Set(calls));
}

function checkOutages({ given, history, measured: { outages, elections, writes }, requests }) {
  const isInOutage = (from, until) => outages.some(({ at, lasted }) => at <= from && until <= at + lasted);
  const committed = requests.filter(({ isRead, isAnswered, call }) => !isRead && isAnswered && call.err === 0);
  expect(committed.filter(({ call }) => isInOutage(call.asked / 1000, call.answered / 1000))).toEqual([]);
  const stops = given.faults.filter(({ fault }) => fault.kind === "crash" || fault.kind === "pause");
  if (stops.length === 0 && writes.failed === 0) expect(outages).toEqual([]);
  if (stops.length === 1 && stops[0].fault.host === "servers") {
    const [{ when, fault }] = stops;
    expect(isInOutage(when.at, when.at + (fault.down ?? fault.lasts) - 1)).toBe(true);
  }
  for (const { epoch, answered } of history.calls)
    if (answered !== Infinity)
      expect(elections.findLast(({ at }) => at <= answered / 1000)?.epoch ?? 1).toBeGreaterThanOrEqual(epoch);
  expect(elections.at(-1)?.epoch ?? 1).toBe(history.calls.at(-1).epoch);
}

function checkSessions({ given, history, measured }) {
  for (const i of given.clients.keys()) {
    const own = (all) => all.filter(({ client }) => client === `client${i + 1}`);
    const connections = own(history.connections);
    expect(own(measured.expiredSessions)).toHaveLength(new Set(connections.map(({ session }) => session)).size - 1);
    const gaps = own(history.disconnects).map(({ at }, k) => ({
      at: at / 1000,
      lasted: (connections[k + 1].began - at) / 1000,
    }));
    expect(own(measured.disconnections)).toMatchObject(gaps.filter(({ lasted }) => lasted > 5000));
  }
}

test("each figure of the impact agrees with the run's history", async () => {
  const seen = new Set();
  const agrees = fc.property(runs, (drawn) => {
    const run = simulate(drawn);
    checkRequests(run);
    checkOutages(run);
    checkSessions(run);
    const { measured } = run;
    const figures = Object.entries({ ...measured, ...measured.writes, ...measured.requests });
    for (const [name, value] of figures) if ((value.length ?? value) > 0) seen.add(name);
  });
  await fc.assert(agrees, { numRuns: sized(40, 600), seed: 1 });
  expect([...seen]).toEqual(
    expect.arrayContaining(["outages", "elections", "disconnections", "expiredSessions", "failed", "waited", "unsent"]),
  );
});
