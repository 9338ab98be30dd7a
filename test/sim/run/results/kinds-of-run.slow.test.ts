/** A bug that clients see before any loss of data fails the run, whatever kind of run it is and whatever follows. */
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { SessionTracker } from "../../../../core/session/tracker.ts";
import { faultAt } from "../../../../sim/faults/records.ts";
import { runScenario, scenario } from "../../../../sim/index.ts";
import { returning } from "../../../support/planted-bugs.ts";

const STEPS = [
  { at: 300, op: "create", path: "/a" },
  { at: 300, op: "create", path: "/secret", acl: "alice" },
  { at: 310, op: "setData", path: "/a", version: 7 },
  { at: 320, op: "multiRead", paths: ["/secret"] },
  { at: 330, op: "getData", path: "/a", watch: true },
  { at: 340, op: "setData", path: "/a" },
  { at: 350, op: "setData", path: "/a" },
  { at: 360, op: "backup" },
];
const LATER = 2000;

const BUGS = [
  { of: "replies", violates: "data model", mutant: "version-not-checked" },
  { of: "reads", violates: "C4", mutant: "multi-read-not-checked" },
  { of: "watches", violates: "W10", mutant: "one-shot-stays" },
  // Pings are answered, but renew no session.
  { of: "expiry", violates: "E2", plant: returning(SessionTracker, "renew", true) },
];

const KINDS = {
  "a standalone server": { standalone: true, voters: 1 },
  "one voter": { voters: 1 },
  "three voters": {},
  observers: { observers: 2 },
  reconfigEnabled: { config: { reconfigEnabled: true } },
  "no optional phases": { phases: [] },
};

const loseDisk = (host: string, at = LATER) => faultAt(at, { kind: "loseDisk", host, down: 200 });

/** `shows` makes sure that the event has happened in the run without a bug. */
const EVENTS = {
  nothing: { shows: ({ uncheckedSteps }) => uncheckedSteps === undefined },
  "a restore": { steps: [{ at: LATER, op: "restore" }], shows: ({ premises }) => premises.get("B1") === 1 },
  "a lost disk": {
    faults: [loseDisk("server1")],
    shows: ({ waived }) => waived.givesUp.some(({ what }) => what === "memory"),
  },
  "the loss of all disks": {
    faults: [loseDisk("servers")],
    shows: ({ waived }) => waived.givesUp.some(({ what }) => what === "durability"),
  },
};

function runWith({ mutant, plant }, given) {
  onTestFinished(() => void vi.restoreAllMocks());
  plant?.();
  return runScenario(given, { brief: true, ...(mutant && { mutants: new Set([mutant]) }) });
}

function crossWithBugs(fields, { steps = [], faults = [], shows }) {
  const clients = [{ sessionTimeout: 600, steps: [...STEPS, ...steps] }];
  const given = scenario({ ...fields, clients, faults, calmAt: LATER + 1000 });

  test("passes without a bug", () => {
    const report = runScenario(given, { brief: true });
    expect(report.violation).toBeUndefined();
    expect(shows(report)).toBe(true);
  });

  test.each(BUGS)("fails with a bug of $of", (bug) => {
    const { violation } = runWith(bug, given);
    expect(violation?.invariant).toBe(bug.violates);
    expect(violation.at).toBeLessThan(LATER);
  });

  test("fails if a client that only pings misses an event", () => {
    const watcher = { sessionTimeout: 600, steps: [{ at: 330, op: "addWatch", path: "/a" }] };
    const watched = scenario({ ...given, clients: [...clients, watcher] });
    expect(runWith({}, watched).violation).toBeUndefined();
    expect(runWith({ mutant: "persistent-used-up" }, watched).violation?.invariant).toBe("W2");
  });
}

describe.each(Object.entries(KINDS))("a run with %s", (_, fields) => {
  describe.each(Object.entries(EVENTS))("and later %s", (__, event) => crossWithBugs(fields, event));
});

describe("a run with a later accepted loss", () =>
  crossWithBugs(
    { ensemble: { recoverFromBestCopy: true } },
    {
      steps: [{ at: LATER - 100, op: "create", path: "/lost" }],
      faults: [
        faultAt(LATER - 150, { kind: "crash", host: "server1", seed: 0, down: 400 }),
        loseDisk("server2"),
        loseDisk("server3"),
      ],
      shows: ({ waived }) => waived.givesUp.some(({ because }) => because.includes("recoverFromBestCopy")),
    },
  ));

describe("a run with a later corrupt message", () =>
  crossWithBugs(
    {},
    {
      faults: [faultAt(LATER, { kind: "garble", from: "server3", to: "server1", at: 80 })],
      shows: ({ waived }) => waived.givesUp.some(({ what }) => what === "truth"),
    },
  ));
