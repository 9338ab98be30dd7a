/** A mistake in a call gives an error or a warning, instead of a pass that has checked something else. */
import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG, StandaloneServer } from "../../../core/index.ts";
import { findScenario, runNamedScenario } from "../../../scenarios/catalogue.ts";
import {
  drawScenario,
  findDivergence,
  runScenario,
  scenario,
  shrink,
  Simulator,
  timelineOf,
} from "../../../sim/index.ts";
import { idle } from "../../../core/own-actor.ts";
import { warningsOf } from "../../support/warnings.ts";

const IDLE = scenario({ phases: [] });
const ENTRY = { scenario: IDLE, shows: [] };
const MUTANT = "commit-without-quorum";
const simulator = () => new Simulator({ seed: 1 });
const arm = (when) => simulator().arm({ when: { nth: 1, ...when }, fault: { kind: "stop", host: "a" } });

/** The host "b" is added after the fault. */
function inject(fault, when = { at: 1 }) {
  const world = new Simulator({ seed: 1, faults: [{ when, fault }] });
  world.addHost({ name: "a", boot: () => idle }).start();
  world.at(2, () => world.addHost({ name: "b", boot: () => idle }).start());
  world.run();
}

function halt(code, options = {}) {
  const world = new Simulator({ seed: 1, ...options });
  world.addHost({ name: "a", boot: () => ({ ...idle, onStarted: (cx) => cx.halt(code, "bad\u001b") }) }).start();
  world.run();
}

test.each([
  ["runScenario", (options) => runScenario(IDLE, options)],
  ["timelineOf", (options) => timelineOf(IDLE, options)],
  ["shrink", (options) => shrink(IDLE, options)],
  ["runNamedScenario", (options) => runNamedScenario(ENTRY, options)],
  ["StandaloneServer", (options) => new StandaloneServer(DEFAULT_SERVER_CONFIG, 1, options)],
])("%s refuses mutants that it would not plant", (_, run) => {
  expect(() => run({ mutants: [MUTANT] })).toThrow("must be a Set");
  expect(() => run({ mutants: MUTANT })).toThrow("must be a Set");
  expect(() => run({ mutants: new Set(["commit-without-qorum"]) })).toThrow(`Did you mean "${MUTANT}"?`);
});

test("every way to ask for no mutant is accepted", () => {
  for (const mutants of [undefined, false, "", [], new Set([undefined])])
    expect(runScenario(IDLE, { mutants }).violation).toBeUndefined();
});

test.each([
  ["did not call attach", () => findDivergence(() => simulator().run())],
  // oxlint-disable-next-line typescript/no-misused-promises -- This is the mistake under test.
  ["must be synchronous", () => findDivergence(async (attach) => attach(simulator().trace))],
  ['"when" must be synchronous', () => simulator().run({ when: async () => false })],
  ['Did you mean "crash"?', () => inject({ kind: "crsh", host: "a", down: 1 })],
  ["expected an entry of the catalogue", () => runNamedScenario(findScenario("two-leadres"))],
])("an error says: %s", (text, slip) => expect(slip).toThrow(text));

test.each([
  ["runScenario ignores a Set", () => runScenario(IDLE, new Set([MUTANT]))],
  ["scenario ignores a Promise", () => scenario(Promise.resolve(IDLE))],
  // oxlint-disable-next-line typescript/no-misused-promises -- This is the mistake under test.
  ['does not wait for an async "attach"', () => runScenario(IDLE, { attach: async () => {} })],
  ['Did you mean "partition"?', () => drawScenario(1, { only: ["crash", "partion"] })],
  ['Did you mean "DIFF"?', () => runNamedScenario({ ...ENTRY, never: ["DIF"] })],
  ['Did you mean "committed"?', () => arm({ host: "a", fact: "comitted" })],
  ['Did you mean "sync"?', () => arm({ host: "a", disk: "synk" })],
  ['Did you mean "started"?', () => arm({ host: "a", event: "statred" })],
  ['Did you mean "answered"?', () => arm({ client: "a", write: "anwsered" })],
  ['no ZooKeeper packet begins with "append"', () => arm({ says: "append" })],
  ['no ZooKeeper packet begins with "created\\u000a"', () => arm({ says: "created\n" })],
  ['its "nth" is 0', () => arm({ host: "a", nth: 0 })],
  ['its "nth" is 1.5', () => arm({ host: "a", nth: 1.5 })],
  ['invalid "down"', () => inject({ kind: "crash", host: "a", down: NaN }, { host: "a", nth: 99 })],
  ["halted with code 1, which is a crash. To handle that, pass onExit(host, exit).\nbad\\u001b", () => halt(1)],
  ["halted with code 2", () => halt(2, { onExit: (_host) => {} })],
  ['invalid "powr": there is no such key', () => inject({ kind: "crash", host: "a", down: 1, powr: "nothing" })],
  ['invalid "power": expected one of', () => inject({ kind: "crash", host: "a", down: 1, power: "none" })],
  ['There is no host "c"', () => inject({ kind: "partition", groups: [["a"], ["c"]], lasts: 5 })],
  ['There is no host "d"', () => inject({ kind: "stop", host: "a" }, { host: "d", nth: 1 })],
  ['invalid "dsk"', () => inject({ kind: "stop", host: "a" }, { host: "a", nth: 1, dsk: "sync" })],
  ['invalid "lasts": is missing', () => inject({ kind: "pause", host: "a" }, { host: "a", nth: 99 })],
])("a warning says: %s", async (text, slip) => {
  expect(await warningsOf(slip)).toEqual([expect.stringContaining(text)]);
});

test("a valid fault causes no warning", async () => {
  const warnings = await warningsOf(() => {
    inject({ kind: "crash", host: "a", down: Infinity, power: undefined });
    inject({ kind: "partition", groups: [["a"], ["b"]], lasts: 2.5 });
    inject({ kind: "narrow", from: "a", to: "b", bytesPerMilli: 0.5, lasts: 5 }, { host: "b", nth: 1 });
  });
  expect(warnings).toEqual([]);
});

test("no warning comes for the beginning of a packet, a halt with 0, or one that onExit takes", async () => {
  const warnings = await warningsOf(() => {
    for (const says of ["PROP", "PROPOSAL 1:2", "create /a", "connect, session", "closeSession: done", "(a tree"])
      arm({ says });
    halt(0);
    halt(3, { onExit: (_host, _exit) => {} });
  });
  expect(warnings).toEqual([]);
});
