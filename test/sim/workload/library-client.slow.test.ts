/** Scenario clients that use core/client, and the checks of what their caller sees. Each planted bug replaces one method. */
import { describe, expect, test, vi } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { Calls } from "../../../core/client/calls.ts";
import { CredentialStore } from "../../../core/client/credentials.ts";
import { PacketWriter } from "../../../core/client/packets.ts";
import { Chroot } from "../../../core/client/paths.ts";
import { SessionTimes } from "../../../core/client/session-times.ts";
import { WatchRegistry } from "../../../core/client/watches.ts";
import { Watching } from "../../../core/client/watching.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { READS } from "../../../scenarios/reads.ts";
import { checkListeners } from "../../../sim/checkers/library/listeners.ts";
import { withLibraryClients } from "../../../sim/explore/draw-library-clients.ts";
import type { Scenario, Step } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { readScenario, writeScenario } from "../../../sim/scenario/file.ts";
import { timelineOf } from "../../../sim/replay/timeline-of.ts";
import type { Act } from "../../../sim/workload/steps.ts";
import { crashAt, faultAt } from "../../../sim/faults/records.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const at = (time: number, ...acts: readonly Act[]): Step[] => acts.map((act) => ({ ...act, at: time }));
const path = "/a";
const STANDALONE = { standalone: true, voters: 1 };

/** client1 uses the library and starts at server1. client2 runs the steps `other` at server3. */
function plan(steps: readonly Step[], other: readonly Step[] = [], more: Partial<Scenario> = {}): Scenario {
  const clients = [
    clientAt("server1", steps, { library: true, pipeline: 8 }),
    more.standalone === true ? { steps: other } : clientAt("server3", other),
  ];
  return scenario({ clients, calmAt: 900, ...(more.standalone !== true && { phases: [] }), ...more });
}

const away = { when: { at: 400 }, fault: { kind: "pause", host: "client1", lasts: 100 } } as const;
/** The node changes while client1 has no connection. */
const missesChange = (watch: Act, more: Partial<Scenario> = {}): Scenario =>
  plan(
    [...at(300, { op: "create", path }, watch), ...at(399, { op: "reconnect" }), ...at(700, { op: "exists", path })],
    at(450, { op: "setData", path }),
    { faults: [away], ...more },
  );
const watchedRead = { op: "getData", path, watch: true } as const;
const removeOldest = { op: "removeWatches", path, type: "data", oldest: true } as const;
const deposed = READS.find(({ scenario: { name } }) => name === "deposed-leader-refuses-newer-client")!.scenario;
const interrupted = plan(at(300, { op: "create", path }, { op: "reconnect" }));
const forgetsWatches = returning(Watching, "batches", []);
const hidesGaps = returning(Watching, "notifyGap");
const persistentWatch = { op: "addWatch", path } as const;
const LOSES_DATA = { faults: [away, faultAt(800, { kind: "loseDisk", host: "servers", down: 10 })] };
/** The watched node is one of the restored tree. */
const missesChangeAfterRestore = (more: Partial<Scenario>): Scenario =>
  plan(
    [...at(1300, persistentWatch), ...at(1399, { op: "reconnect" }), ...at(1700, { op: "exists", path })],
    [
      ...at(200, { op: "create", path }),
      ...at(250, { op: "backup" }, { op: "delete", path }),
      ...at(300, { op: "restore" }),
      ...at(1450, { op: "setData", path }),
    ],
    { faults: [{ ...away, when: { at: 1400 } }], calmAt: 1900, ...more },
  );

const recreated: Act[] = [
  { op: "delete", path },
  { op: "create", path, acl: "alice" },
];
test.each<[string, Act, Act[]]>([
  ["created again", watchedRead, recreated],
  ["created again, under a child watch", { op: "getChildren", path, watch: true }, recreated],
  [
    "given a new ACL",
    watchedRead,
    [
      { op: "setData", path },
      { op: "setACL", path, acl: "alice" },
    ],
  ],
])("K2: a watch that is set again gets no event for a node that was %s, and is unreadable", (_, watch, changes) => {
  const given = missesChange(watch);
  const clients = given.clients.with(1, clientAt("server3", at(450, ...changes)));
  expect(runScenario(scenario({ ...given, clients })).violation).toBeUndefined();
});

test("a report says that listeners were left unchecked only if one was set before a restore", () => {
  expect(runScenario(missesChangeAfterRestore(STANDALONE)).uncheckedSteps).toBeUndefined();
  const given = plan(at(200, { op: "create", path }, persistentWatch), at(300, { op: "restore" }), STANDALONE);
  expect(runScenario(given).uncheckedSteps).toEqual([expect.stringContaining("listeners")]);
});

test("W2: the reply to a ping shows that a library client has missed an event", () => {
  const steps = at(300, { op: "create", path }, persistentWatch);
  const given = plan(steps, at(400, { op: "setData", path }, { op: "setData", path }), { calmAt: 2000 });
  expect(runScenario(given).violation).toBeUndefined();
  const { violation } = runScenario(given, { mutants: new Set(["persistent-used-up"]) });
  expect(violation).toMatchObject({ invariant: "W2", what: expect.stringContaining("a ping") });
});

test("K2: an event must not overtake the result of an earlier reply on its connection", () => {
  const listener = { kind: "data", path, since: 1, users: [] } as const;
  const event = { kind: "event", at: 0, listener, type: 3, path, zxid: 5 } as const;
  const result = { kind: "result", at: 0, zxid: 4 } as const;
  const violationsOf = (...observations: (typeof event | typeof result | { kind: "disconnected" })[]): string[] => {
    const found: string[] = [];
    const report = (invariant: string): void => void found.push(invariant);
    checkListeners([{ client: "client1", observations }], [], { skipAcl: false, report });
    return found;
  };
  expect(violationsOf(event, result)).toEqual(["K2"]);
  expect(violationsOf(result, event)).toEqual([]);
  expect(violationsOf(event, { kind: "disconnected" }, result)).toEqual([]);
});

test.each<[string, string, Scenario, () => unknown]>([
  ["does not set its watches again", "K2", missesChange(watchedRead), forgetsWatches],
  ["does not set them again on a standalone server", "K2", missesChange(watchedRead, STANDALONE), forgetsWatches],
  ["does not report a gap", "K2", missesChange(persistentWatch), hidesGaps],
  ["does not report a gap after a restore", "K2", missesChangeAfterRestore({ phases: [] }), hidesGaps],
  ["does not report a gap after a standalone server's restore", "K2", missesChangeAfterRestore(STANDALONE), hidesGaps],
  ["does not report a gap before a loss of data", "K2", missesChange(persistentWatch, LOSES_DATA), hidesGaps],
  [
    "removes a watch that another listener needs, on a node that never changes",
    "K2",
    plan([...at(300, { op: "create", path }, watchedRead, watchedRead), ...at(400, removeOldest)]),
    around(WatchRegistry, "planRemoval", (planRemoval, _, where, type) => planRemoval(where, type, undefined)),
  ],
  [
    "does not notify watches of the session's end",
    "K2",
    plan(at(300, { op: "exists", path, watch: true }, { op: "closeSession" })),
    returning(Watching, "notifyEnd"),
  ],
  [
    "does not send its last zxid",
    "K1",
    { ...deposed, phases: [], clients: deposed.clients.map((client) => ({ ...client, library: true })) },
    around(PacketWriter, "connect", (connect, _, _zxid, ...rest) => connect(0, ...rest)),
  ],
  [
    "does not authenticate again",
    "K1",
    plan([
      ...at(300, { op: "addAuth", user: "alice" }, { op: "create", path, acl: "alice" }),
      ...at(400, { op: "reconnect" }, { op: "getData", path }),
    ]),
    returning(CredentialStore, "startOver", []),
  ],
  [
    "sets a watch again that has no listener",
    "K1",
    interrupted,
    returning(Watching, "batches", [{ data: [], exist: ["/b"], child: [], persistent: [], persistentRecursive: [] }]),
  ],
  ...(["nextAt", "attempt"] as const).map((time): [string, string, Scenario, () => unknown] => [
    `waits too long (${time})`,
    "K3",
    interrupted,
    () => vi.spyOn(SessionTimes.prototype, time, "get").mockReturnValue(60_000),
  ]),
  ["leaves calls unsettled when it loses its connection", "K1", interrupted, returning(Calls, "failInFlight")],
  ["returns a wrong path", "K1", plan(at(300, { op: "create", path })), returning(Chroot, "toClient", "/b")],
  [
    "expires a live session",
    "K3",
    interrupted,
    () => vi.spyOn(SessionTimes.prototype, "expireAt", "get").mockReturnValue(0),
  ],
])("a client library that %s is caught by invariant %s", (_, invariant, given, plant) => {
  expect(violationWith(plant, given)).toMatchObject({ invariant });
});

describe("one-shot and persistent watches on one path", () => {
  const create = { op: "create", path } as const;
  const write = { op: "setData", path } as const;
  const persistent = { op: "addWatch", path } as const;
  const remove = { op: "removeWatches", path, type: "persistent" } as const;
  const read = { op: "exists", path } as const;
  const children = { op: "getChildren", path, watch: true } as const;
  test.each<[string, Step[]]>([
    [
      "a getChildren that fails causes no nodeDeleted",
      at(300, { ...persistent, recursive: true }, persistent, children),
    ],
    [
      "a listener gets its event after an older one is removed",
      [...at(300, create, watchedRead, watchedRead), ...at(400, removeOldest, write, read)],
    ],
    ["a change is not reported again to a later watch", at(300, create, persistent, watchedRead, write, watchedRead)],
    [
      "a watch fires before later results when the persistent one is removed",
      [...at(300, create, persistent), ...at(350, watchedRead), ...at(400, remove, write, read)],
    ],
    [
      "a watch that is set during that removal fires before later results",
      [...at(300, create, persistent), ...at(400, remove, watchedRead, write, read)],
    ],
    [
      "a watch that waits for a connection during that removal fires before later results",
      [...at(300, create, persistent), ...at(400, { op: "reconnect" }, watchedRead, remove, write, read)],
    ],
  ])("the client library violates no invariant: %s", (_, steps) => {
    expect(runScenario(plan(steps, [], STANDALONE)).violation).toBeUndefined();
  });
});

test("simulated clients that use the real client library pass all checks, running steps or a recipe", () => {
  const plays = { recipe: "lock", times: 2, holds: 50, from: 100 } as const;
  const given = scenario({
    clients: [{ steps: at(100, { op: "abandon" }, { op: "whoAmI" }) }, { plays }, { plays }].map((one) => ({
      ...one,
      library: true,
    })),
    faults: [crashAt(150, "server3", { down: 100 })],
    calmAt: 500,
  });
  const { violation, premises } = runScenario(given, { brief: true });
  expect(violation).toBeUndefined();
  expect(premises.get("K2")).toBeGreaterThanOrEqual(3);
});

test("timelines show the requests of a client that uses the library, and its steps can expect results", () => {
  const steps: Step[] = [
    { at: 300, op: "create", path, expect: { path } },
    { at: 300, op: "removeWatches", path, type: "any", expect: "NOWATCHER" },
  ];
  expect(timelineOf(plan(steps)).lines.map(({ text }) => text)).toContainEqual(
    expect.stringMatching(/^client1 creates \/a/),
  );
  const wrong = plan([{ ...steps[1]!, expect: "OK" }]);
  expect(runScenario(wrong).violation).toMatchObject({ invariant: "unexpected result" });
});

const INEXPRESSIBLE: readonly [Act, string][] = [
  [{ op: "checkWatches", path, type: "any" }, "has no checkWatches"],
  [{ op: "delete", path: "/a/" }, "refuses it with BADARGUMENTS"],
  [{ op: "create", path, mode: "persistentWithTtl" }, "refuses it with BADARGUMENTS"],
  [{ op: "multi", ops: [{ op: "create", path, stat: true }] }, "cannot ask for the stat"],
];

test.each(INEXPRESSIBLE)("a scenario is refused if it gives the client library the step %j", (act, why) => {
  const file = writeScenario(scenario({ clients: [{ library: true, steps: at(0, act) }] }));
  expect(() => readScenario(file)).toThrow(`clients.0.steps.0: the client library ${why}`);
});

test("withLibraryClients() keeps only the steps that the client library supports, and can be saved", () => {
  const steps = INEXPRESSIBLE.flatMap(([act]) => at(0, act));
  const converted = withLibraryClients(scenario({ clients: [{ readOnly: true, steps }] }), new Prng(1));
  expect(converted.clients).toMatchObject([{ readOnly: true, library: true }]);
  expect(converted.clients[0]!.steps).toEqual(at(0, { op: "multi", ops: [{ op: "create", path }] }));
  expect(readScenario(writeScenario(converted))).toEqual(converted);
});

test("a watch that is set again gets the events that the SASL login permits, also before any further reply", () => {
  const steps = at(300, { op: "create", path, acl: "creator" }, { op: "addWatch", path });
  const given = plan([...steps, ...at(400, { op: "reconnect" })], at(700, { op: "setData", path }));
  const clients = given.clients.map((client) => ({ ...client, library: true, sasl: true }));
  expect(runScenario(scenario({ ...given, clients })).violation).toBeUndefined();
});
