/** Each kind of fault reports whether it had an effect. */
import { expect, test } from "vitest";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { readScenario, runScenario } from "../../../sim/index.ts";

const at = (time, fault) => ({ when: { at: time }, fault });
const LINK = { from: "server3", to: "server1" };
const HOST = { host: "server1" };
const GONE = at(50, { kind: "loseDisk", ...HOST, down: "forever" });
/** server1 is down from the start, so it has no connections and no files. */
const NEVER_UP = { ...GONE, when: { at: 0 } };
const UNUSED_LINK = { from: "client1", to: "client2" };
const RESET = at(150, { kind: "cut", ...LINK, how: "reset" });

/** Changes of each kind's example. `idle` takes its effect away; by default, that is done by `NEVER_UP`. */
const CASES = {
  crash: {},
  stop: {},
  pause: {},
  slowProcess: {},
  moveAddress: { idle: { down: 0, stale: 0 }, idleBeside: [GONE] },
  stray: {},
  twin: { fields: { id: 2, lasts: 50 } },
  partition: { idle: { groups: [["leader"], ["servers"]] } },
  block: { idle: UNUSED_LINK },
  cut: { idle: UNUSED_LINK },
  refuse: { fields: { host: "server3" }, beside: [at(150, { kind: "crash", ...HOST, down: 10 })], idle: {} },
  slow: { idle: UNUSED_LINK },
  narrow: { idle: UNUSED_LINK },
  slowReader: {},
  garble: { idle: UNUSED_LINK },
  slowDisk: {},
  diskError: { fields: { name: "log." }, idle: { name: "txnlog" } },
  diskFull: { fields: { room: 0 }, idle: { room: 1e9 } },
  rot: { idle: { name: "txnlog" } },
  misdirect: { idle: { name: "txnlog" } },
  lyingSync: { idle: { lasts: 1 } },
  loseFiles: {},
  removeFiles: {},
  loseDisk: {},
  oldDisk: { fields: { age: 50 }, idle: { age: 5000 } },
  stepWall: { idle: { by: 0 } },
  drift: { idle: { permille: 0 } },
  heal: { beside: [at(90, { kind: "pause", ...HOST, lasts: 100 })] },
  cutFrame: { when: { says: "PROPOSAL", ...LINK, nth: 1 }, idle: UNUSED_LINK },
  late: { beside: [RESET], idle: {} },
  lossy: { fields: { percent: 90 }, idle: { percent: 0.001 } },
};

test.each(FAULT_KINDS)("$kind is reported with and without an effect", ({ kind, example }) => {
  const { fields, when = { at: 120 }, beside = [], idle, idleBeside = idle ? [] : [NEVER_UP] } = CASES[kind];
  const fault = { ...example, ...("host" in example && HOST), ...("from" in example && LINK), ...fields };
  const accountOf = (...faults) => {
    const clients = [{ steps: [{ at: 200, op: "create", path: "/a" }] }, {}];
    return runScenario(readScenario(JSON.stringify({ clients, faults, calmAt: 400, phases: [] }))).account.faults[0];
  };
  expect(accountOf({ when, fault }, ...beside).affected).not.toEqual([]);
  expect(accountOf({ when, fault: { ...fault, ...idle } }, ...idleBeside)).toMatchObject({
    outcome: "no effect",
    affected: [],
  });
});
