/** The API warns of what the command refuses, and of errors in a user's actor. */
import { expect, onTestFinished, test, vi } from "vitest";
import { runScenario, scenario, ScenarioError, shrink, Simulator, timelineOf } from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";

function warningsOf(run) {
  const emit = vi
    .spyOn(process, "emitWarning")
    .mockImplementation(() => {})
    .mockClear();
  onTestFinished(() => emit.mockRestore());
  run();
  return emit.mock.calls.map(([message]) => message).join("\n");
}
const short = (given) => scenario({ phases: [], calmAt: 300, ...given });
const STEP = { at: 100, op: "create", path: "/a" };
const partition = (at, host) => ({
  when: { at },
  fault: { kind: "partition", groups: [[host], ["server1"]], lasts: Infinity },
});

test.each([
  [{ clients: [{ steps: [{ ...STEP, expects: "NONODE" }] }] }, "clients.0.steps.0.expects: there is no such key"],
  [{ clients: [{ steps: [{ ...STEP, repeat: 3 }] }] }, "clients.0.steps.0.repeat: expected {"],
  [{ faults: [partition(100, "server-3")] }, "there is no server-3"],
  [{ faults: [partition(5000, "server3")] }, "all faults heal at 300 ms"],
])("the API runs %j with a warning", (given, problem) => {
  for (const run of [runScenario, timelineOf, shrink])
    expect(warningsOf(() => run(short({ ...given, name: run.name })))).toContain(problem);
});

test("a valid scenario gets no warning, even with settings that a file cannot have", () => {
  const config = { forceSync: true, audit: { user: "zk", write() {} } };
  expect(warningsOf(() => runScenario(short({ config, faults: [partition(100, "server3")] })))).toBe("");
});

test("a scenario that cannot run throws a ScenarioError", () => {
  const faults = [{ when: { at: 5 }, fault: { kind: "pauze" } }];
  warningsOf(() => expect(() => runScenario(short({ faults }))).toThrow(ScenarioError));
});

test("a fault object that is scheduled twice is accounted for twice", () => {
  const fault = { kind: "pause", host: "server1", lasts: 50 };
  const { account } = runScenario(short({ faults: [100, 110].map((at) => ({ when: { at }, fault })) }));
  expect(account.faults.map(({ outcome }) => outcome)).toEqual(["as written", "no effect"]);
});

test("an actor's error is printed unless onExit receives it", () => {
  const run = (name, options) =>
    warningsOf(() => {
      const world = new Simulator({ seed: 1, ...options });
      world.addHost({ name, boot: () => ({ ...idle, onStarted: () => expect.fail("two leaders") }) }).start();
      world.run({ until: 10 });
    });
  const exits = [];
  expect(run("a", {})).toContain("two leaders");
  expect(run("b", { onExit: (host) => host.startLater(1e6) })).toContain("two leaders");
  expect(run("c", { onExit: (_host, exit) => exits.push(exit.kind) })).toBe("");
  expect(exits).toEqual(["threw"]);
});
