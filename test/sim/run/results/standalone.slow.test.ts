/** The final checks of a standalone server, in scenarios without the phase `aftermath`. */
import { expect, onTestFinished, test, vi } from "vitest";
import { Code } from "../../../../core/protocol/codes.ts";
import { OpCode } from "../../../../core/protocol/op-codes.ts";
import { StandaloneServer } from "../../../../core/server/standalone.ts";
import { SessionTracker } from "../../../../core/session/tracker.ts";
import { NO_LISTENER } from "../../../../core/tree/data-tree.ts";
import { crashAt, faultAt } from "../../../../sim/faults/records.ts";
import { runScenario, scenario } from "../../../../sim/index.ts";
import { UNCHECKED_RESULTS } from "../../../../sim/run/results/unchecked.ts";
import { around, violationWith } from "../../../support/planted-bugs.ts";

const standalone = (steps, more = {}) =>
  scenario({ standalone: true, voters: 1, calmAt: 2000, clients: [{ sessionTimeout: 600, steps }], ...more });

function violationOf(mutant, given) {
  expect(runScenario(given).violation).toBeUndefined();
  return runScenario(given, { mutants: new Set([mutant]) }).violation;
}

const RESTORED = [
  { at: 100, op: "create", path: "/a" },
  { at: 150, op: "backup" },
  { at: 200, op: "delete", path: "/a" },
  { at: 250, op: "restore" },
];

test.each([
  ["version-not-checked", "data model", [{ op: "setData", version: 7 }]],
  ["one-shot-stays", "W10", [{ op: "getData", watch: true }, { op: "setData" }, { op: "setData" }]],
])("the bug %s is found after a restore, and between two", (mutant, invariant, acts) => {
  const steps = [...RESTORED, ...acts.map((act, i) => ({ ...act, path: "/a", at: 1000 + 10 * i }))];
  for (const later of [[], [{ at: 1200, op: "restore" }]])
    expect(violationOf(mutant, standalone([...steps, ...later]))?.invariant).toBe(invariant);
});

test("E3: a session with one connection is not refused as moved", () => {
  let checks = 0;
  const refusesOnce = around(SessionTracker, "checkOwner", (check, _tracker, ...args) =>
    ++checks === 1 ? Code.SESSIONMOVED : check(...args),
  );
  expect(violationWith(refusesOnce, standalone([{ at: 100, op: "create", path: "/a" }]))?.invariant).toBe("E3");
});

test("E2: a start gives every session its whole timeout again", () => {
  const halvesTimeouts = around(SessionTracker, "add", (add, tracker, id, timeout, now) =>
    add(id, timeout, tracker.get(id) === undefined ? now - timeout / 2 : now),
  );
  const faults = [crashAt(300, "client1", { down: 1500 }), crashAt(400, "server1", { down: 700 })];
  const violation = violationWith(halvesTimeouts, standalone([], { faults }));
  expect(violation).toMatchObject({ invariant: "E2", what: expect.stringMatching(/expired .* only \d+ ms after/) });
});

test("an empty container must be removed before the last restart, but not while a fault holds the server up", () => {
  const steps = [
    { at: 400, op: "create", path: "/c", mode: "container" },
    { at: 400, op: "create", path: "/c/x" },
    { at: 400, op: "delete", path: "/c/x" },
  ];
  const config = { containerCheckInterval: 100 };
  expect(violationOf("reaper-rests", standalone(steps, { config }))?.what).toMatch(/^container \/c .* was not removed/);
  const unused = faultAt(100, {
    kind: "diskError",
    host: "server1",
    verb: "remove",
    name: "none",
    error: "io",
    times: 1,
  });
  expect(violationOf("reaper-rests", standalone(steps, { config, faults: [unused] }))?.invariant).toBe("data model");
  const faults = [faultAt(410, { kind: "diskFull", host: "server1", room: 0, lasts: 5000 })];
  expect(runScenario(standalone(steps, { config: { ...config, preAllocSize: 0 }, faults })).violation).toBeUndefined();
});

test("D6: a wrong tree is found although the last restart would repair it", () => {
  const attach = (world) =>
    world.at(1000, () => {
      const { tree } = world.host("server1").actor.state;
      const header = { clientId: 0n, cxid: 0, zxid: tree.lastProcessedZxid, time: 0, type: OpCode.delete };
      tree.apply(header, { type: OpCode.delete, path: "/a" }, NO_LISTENER);
    });
  const given = standalone([{ at: 100, op: "create", path: "/a" }], { config: { digestEnabled: false } });
  const { violation } = runScenario(given, { attach });
  expect(violation).toMatchObject({ invariant: "D6", what: expect.stringMatching(/^at the end, on server1, /) });
});

test.each([
  ["refuses a write", [{ at: 600, op: "create", path: "/a" }]],
  [
    "opens a local session",
    [
      { at: 450, op: "closeSession" },
      { at: 600, op: "exists", path: "/" },
      { at: 610, op: "closeSession" },
    ],
  ],
])("C7: a server %s only after a disk fault", (_, steps) => {
  let world;
  const attach = (given) => void (world = given);
  const fullAt = (at) =>
    standalone([{ at: 100, op: "create", path: "/first" }, ...steps], {
      faults: [faultAt(at, { kind: "diskFull", host: "server1", room: 1e9, lasts: 10 })],
    });
  const refuses = vi.spyOn(StandaloneServer.prototype, "refusingWrites", "get");
  refuses.mockImplementation(() => world.now > 450_100 && world.now < 605_000);
  onTestFinished(() => refuses.mockRestore());
  expect(runScenario(fullAt(400), { attach }).violation).toBeUndefined();
  expect(runScenario(fullAt(1000), { attach }).violation?.invariant).toBe("C7");
});

test("a server that refuses its files has its earlier results checked, and the report says what is left out", () => {
  const steps = [
    { at: 100, op: "create", path: "/a" },
    { at: 110, op: "setData", path: "/a", version: 7 },
  ];
  const given = standalone(steps, {
    faults: [faultAt(500, { kind: "loseFiles", host: "server1", files: "logs", down: 10 })],
  });
  expect(runScenario(given).uncheckedSteps).toEqual([UNCHECKED_RESULTS.ofRefusingServer]);
  expect(violationOf("version-not-checked", given)?.invariant).toBe("data model");
});
