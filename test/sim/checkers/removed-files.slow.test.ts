import { expect, test } from "vitest";
import { clientAt } from "../../../scenarios/client-at.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { runScenario, scenario, writeScenario } from "../../../sim/index.ts";
import { expectToCatch, patch } from "../../support/ties/ties.ts";

const CHECK = "core/server/files/check.js";
const REWRITE = "core/storage/lost-files/rewrite.js";
const host = "server1";
const SINGLE = { standalone: true, voters: 1 };
const STOP = faultAt(500, { kind: "stop", host });
const SLOW = faultAt(1300, { kind: "slowDisk", host, by: 20, lasts: 600 });

/** The check comes at 1400 ms, among writes. */
function removing(files, faults = [], more = {}) {
  const times = [300, 450, ...Array.from({ length: 20 }, (_, i) => 1360 + 5 * i)];
  const steps = times.map((at) => ({ at, op: "create", path: `/n${at}` }));
  return scenario({
    name: "removal",
    clients: [clientAt(host, steps, { pipeline: 20 })],
    faults: [faultAt(400, { kind: "removeFiles", host, files }), ...faults],
    calmAt: 2500,
    failFast: true,
    ...more,
  });
}

test("a server that cannot inspect its files at a stop may write them again", () => {
  const failure = faultAt(1990, { kind: "diskError", host, verb: "inspect", name: "", error: "io", times: 1 });
  const marks = [];
  const listeners = [{ onMark: (_, mark) => void marks.push(mark) }];
  const given = removing("logs", [failure, faultAt(2000, STOP.fault)], SINGLE);
  expect(runScenario(given, { listeners }).violation).toBeUndefined();
  expect(marks.filter((mark) => mark === "filesLost")).toHaveLength(2);
});

test.each([
  ["nothing else", false, []],
  ["a stop", false, [STOP]],
  ["a crash after the repair", false, [crashAt(2000, host, { down: 10 })]],
  [
    "a crash after the repair's first step",
    false,
    [crashAt({ host, disk: "remove", name: "newestLog.", nth: 1 }, host, { down: 10 })],
  ],
  ["a crash before the check", true, [crashAt(500, host, { down: 10 })]],
])("a removal and %s: data loss is waived: %s", (_, isWaived, faults) => {
  const { violation, waived } = runScenario(removing("logs", faults));
  expect(violation).toBeUndefined();
  expect(waived.givesUp.some(({ what }) => what === "memory")).toBe(isWaived);
});

test("the checkers find bugs in the check and the repair of removed files", { timeout: 300_000 }, () => {
  const trials = {
    "late check": [
      removing("logs"),
      patch("F8", "core/server/files/scheduler.js", "cx.now + FILE_CHECK_INTERVAL", "cx.now + 11000"),
    ],
    "false alarm": [removing("logs"), patch("F8", CHECK, "!needsSuspension(found)", "false")],
    "no check before the exit": [
      removing("logs", [STOP]),
      patch("F8", CHECK, "«!this.#isExiting» && this.#server.log()", "false"),
    ],
    "replies while suspended": [
      removing("logs", [SLOW], SINGLE),
      patch("F8", "core/pipeline/log-and-sync.js", "if («this.#log.isSuspended»)", "false"),
    ],
    "acknowledges in its role": [
      removing("epochs", [SLOW]),
      patch("F8", "core/pipeline/log-and-sync.js", "if («this.#log.isSuspended»)", "false"),
    ],
    "votes while suspended": [
      removing("logs", [SLOW]),
      patch("F8", "core/server/peer/lifecycle.js", "this.files.isPending", "false"),
    ],
    "no snapshot": [removing("logs"), patch("R2", REWRITE, "![...lost].some(isHistoryFile)", "true")],
    "no unapplied txns": [removing("logs", [SLOW], SINGLE), patch("L2", REWRITE, "first < 0", "true")],
    "loss ignored": [
      removing("all", [], SINGLE),
      patch("F6", CHECK, "losses.some(({ name }) => !isHostFile(name))", "false"),
    ],
    "no mark first": [
      removing("all", [], SINGLE),
      patch("D4", REWRITE, "yield* io.outcomes(makeMarks(io.cx, reached), () => true)", "undefined"),
    ],
  };
  expectToCatch(Object.entries(trials).map(([name, [one, bug]]) => ({ name, text: writeScenario(one), bug })));
});
