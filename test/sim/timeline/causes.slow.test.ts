/** Shortening a timeline or a scenario keeps the cause of what happened. */
import { expect, test } from "vitest";
import { readScenario, runScenario, shrink, timelineOf } from "../../../sim/index.ts";

const at = (time, fault) => ({ when: { at: time }, fault });
const written = (fields) => readScenario(JSON.stringify({ phases: [], ...fields }));
const textOf = (fields, full = false) =>
  timelineOf(written(fields), { full })
    .lines.map(({ text }) => text)
    .join("\n");
const writes = (count, every, data = 0) =>
  Array.from({ length: count }, (_, i) => ({ at: 300 + i * every, op: "create", path: `/n${i}`, data, expect: "OK" }));

test.each([false, true])("timeline: a narrow link and the attempts that it foils are shown (full: %s)", (full) => {
  const faults = [
    at(100, { kind: "crash", host: "server1", down: 1000 }),
    at(900, { kind: "narrow", from: "server2", to: "server1", bytesPerMilli: 17, lasts: "forever" }),
    at(1000, { kind: "crash", host: "server3", down: "forever" }),
  ];
  const clients = [{ steps: writes(40, 0, 2000) }];
  const text = textOf({ calmAt: 12_000, ensemble: { initLimit: 10 }, clients, faults }, full);
  expect(text).toMatch(/server1 is killed[^]*17 bytes[^]*server3 is killed/);
  expect(text).toMatch(/server2 fails to lead: ./);
  expect(text).toMatch(/server1 fails to follow server2: ./);
});

test.each([5, 27, 60])("timeline: with %i pauses, a successful step is listed only if every fault is", (count) => {
  const pauses = Array.from({ length: count }, (_, i) =>
    at(310 + i * 70, { kind: "pause", host: "server1", lasts: 1 + i }),
  );
  const faults = [at(100, { kind: "stepWall", host: "server2", by: 4711 }), ...pauses];
  const text = textOf({ calmAt: 6000, clients: [{ steps: writes(64, 70) }], faults });
  const shown = text.match(/^server1 .*paus/gm).length;
  const omitted = [...text.matchAll(/including (\d+) fault/g)].reduce((sum, [, n]) => sum + Number(n), 0);
  expect(text).toContain("4711");
  expect(shown + omitted).toBe(count);
  expect([omitted === 0, text.includes("creates")]).toEqual([count < 60, count < 60]);
});

test("timeline: among many steps, the one that fails is listed, with the reason why its connection closed", () => {
  const steps = [...writes(40, 0), { at: 500, op: "create", path: "/big", data: 9000, expect: "OK" }];
  expect(textOf({ config: { juteMaxBuffer: 4096 }, clients: [{ steps }] })).toMatch(
    /client1 creates \/big.*\nserver\d closes client1's connection: .*jute\.maxbuffer/,
  );
});

test("timeline: says why a leader and a client leave a paused server", () => {
  const clients = [{ steps: [{ at: 200, op: "reconnect", to: "server1" }] }];
  const text = textOf({ clients, faults: [at(400, { kind: "pause", host: "server1", lasts: 2000 })] });
  expect(text).toMatch(/server3 closes server1's connection: ./);
  expect(text).toMatch(/client1 closes its connection to server1: no reply for \d+ ms/);
});

test("shrink: the result passes without its faults, as the original does", { timeout: 60_000 }, () => {
  const clients = [
    { steps: [{ at: 300, op: "create", path: "/lock", mode: "ephemeral" }, ...writes(2, 0)] },
    { steps: [{ at: 2500, op: "exists", path: "/lock", expect: "OK" }] },
  ];
  const faults = [at(400, { kind: "pause", host: "client1", lasts: 1500 })];
  const { scenario, size } = shrink(written({ clients, faults }), { runs: 60 });
  expect(size).toMatchObject({ steps: 2, faults: 1 });
  expect(runScenario(scenario).violation.invariant).toBe("unexpected result");
  expect(runScenario({ ...scenario, faults: [] }).violation).toBeUndefined();
});
