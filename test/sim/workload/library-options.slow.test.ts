/** Library clients with retries, a request timeout, a SASL login or read-only mode. Each planted bug replaces one method. */
import { expect, test, vi } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { Calls } from "../../../core/client/calls.ts";
import { Client } from "../../../core/client/client.ts";
import { Login } from "../../../core/client/login.ts";
import { ReadWriteSearch } from "../../../core/client/read-write-search.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { faultAt, isolate, reset } from "../../../sim/faults/records.ts";
import type { ScheduledFault, Scenario, Step } from "../../../sim/index.ts";
import { formatTimeline, readScenario, runScenario, scenario, timelineOf, writeScenario } from "../../../sim/index.ts";
import type { ClientPlan } from "../../../sim/scenario/scenario.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";

const path = "/a";
const create = (result: string): Step => ({ at: 300, op: "create", path, expect: result });

function plan(options: Partial<ClientPlan>, steps: readonly Step[], faults: readonly ScheduledFault[] = []): Scenario {
  const client = clientAt("server1", steps, { library: true, fastFailover: true, ...options });
  return scenario({ clients: [client], faults, calmAt: 900, phases: [] });
}

const blocked = faultAt(299, { kind: "block", from: "client1", to: "server1", lasts: 200 });
const broken = faultAt(320, reset("client1", "server1"));
const replyLost = { when: { client: "client1", nth: 1, write: "committed" }, fault: broken.fault } as const;

const retriedWrite = plan({ retry: true }, [create("OK")], [blocked, broken]);
const appliedWrite = plan({ retry: true }, [create("CONNECTIONLOSS")], [replyLost]);
const timedOut = plan({ requestTimeout: 50 }, [create("CONNECTIONLOSS")], [blocked]);
const loggedIn = plan({ sasl: true }, [
  { at: 300, op: "create", path, acl: "creator", expect: "OK" },
  { at: 400, op: "reconnect", to: "server2" },
  { at: 500, op: "getData", path, expect: "OK" },
  { at: 500, op: "whoAmI" },
]);
/** server1 has no quorum, and the client cannot reach the others until it has been served there. */
const readOnly = scenario({
  config: { readOnlyModeEnabled: true },
  clients: [{ library: true, readOnly: true, steps: [create("OK")] }],
  faults: [
    faultAt(0, isolate("server1", ["server1", "server2", "server3"], Infinity)),
    faultAt(0, { kind: "partition", groups: [["client1"], ["server2", "server3"]], lasts: 3500 }),
  ],
  network: { ...scenario({}).network, connectTimeout: [20_000, 40_000] },
  calmAt: 6000,
  phases: [],
});
const lateClose = plan(
  {},
  [{ at: 300, op: "reconnect", to: "server2" }],
  [faultAt(299, { kind: "late", host: "client1", event: "close", by: 200, lasts: 10 })],
);

test.each<[string, Scenario]>([
  ["library retries a write", retriedWrite],
  [
    "library retries a read",
    plan({ retry: true }, [{ at: 300, op: "exists", path: "/", expect: "OK" }], [blocked, broken]),
  ],
  ["library's request times out", timedOut],
  ["library retries a write", plan({ retry: true, requestTimeout: 50 }, [create("OK")], [blocked])],
  ["library logs in with SASL", loggedIn],
  ["library finds a quorum from a read-only server", readOnly],
])("a saved scenario passes, and reaches the mode: %s", (mode, given) => {
  const { violation, crossed } = runScenario(readScenario(writeScenario(given)));
  expect(violation).toBeUndefined();
  expect(crossed).toContain(mode);
});

/** The library then takes every node for unchanged. */
function seesTheFuture(): unknown {
  const original = Object.getOwnPropertyDescriptor(Client.prototype, "lastZxidSeen")!;
  return vi.spyOn(Client.prototype, "lastZxidSeen", "get").mockImplementation(function (this: Client) {
    return (this.state === "connected" ? Number.MAX_SAFE_INTEGER : original.get!.call(this)) as Zxid;
  });
}
const writesInOutage = plan(
  { retry: true, pipeline: 4 },
  [create("OK"), { at: 321, op: "exists", path }],
  [blocked, broken],
);
const setsTwice = plan({ retry: true }, [{ at: 300, op: "setData", path: "/" }], [replyLost]);

test.each<[string, string, Scenario, () => unknown]>([
  ["retries a write that took effect", "but the library sent it again", setsTwice, seesTheFuture],
  [
    "sends a later call before a retry",
    "overtakes one that is being retried",
    writesInOutage,
    returning(Client, "holdCalls"),
  ],
  ["ignores its request timeout", "would not act", timedOut, returning(Calls, "oldest")],
  [
    "does not wait for its login",
    "before the end of its login",
    loggedIn,
    returning(Login, "onReply", { ok: true, user: "" }),
  ],
  ["stays at a read-only server", "has found a quorum", readOnly, returning(ReadWriteSearch, "onReceived")],
  ["leaves its search for a quorum open", "open connections", readOnly, returning(ReadWriteSearch, "stop")],
  [
    "takes a late close for that of its next connection",
    "at an event of another connection",
    lateClose,
    around(Client, "onClosed", (onClosed, _, cx, conn, cause) =>
      onClosed(cx, (cause === "local" ? conn + 1 : conn) as typeof conn, cause),
    ),
  ],
])("a client library that %s is caught", (_, what, given, plant) => {
  expect(violationWith(plant, given)?.what).toContain(what);
});

const lock = { recipe: "lock", times: 1, holds: 1, from: 0 } as const;
test.each<[string, Partial<ClientPlan>]>([
  ["a step after the heal", { steps: [{ ...create("CONNECTIONLOSS"), at: 1000 }] }],
  ["retries", { retry: true, steps: [create("CONNECTIONLOSS")] }],
  ["a recipe", { plays: lock }],
])("a request timeout below the time of a write applies to %s, and not to the checks of liveness", (_, client) => {
  const disk = { ...scenario({}).disk, sync: [20_000, 30_000] } as const;
  const clients = [{ library: true, requestTimeout: 10, ...client }];
  expect(runScenario(scenario({ disk, clients, calmAt: 900, phases: ["service"] })).violation).toBeUndefined();
});

test("without a quorum, a step fails in the library's queue, but that of a readOnly client waits", () => {
  const faults = [faultAt(200, { kind: "crash", host: "followers", down: 3000 })];
  const given = (readOnly: boolean): Scenario => plan({ readOnly }, [create("OK")], faults);
  const text = formatTimeline(timelineOf({ ...given(false), calmAt: 4000 }), Infinity);
  expect(text).toContain("client1 creates /a: the call fails before it is sent.");
  expect(text).toContain("but the step expects OK (steps.1, due at 300 ms).");
  expect(runScenario({ ...given(true), calmAt: 4000 }).violation).toBeUndefined();
});

test("a timeline names a connection to a read-only server", () => {
  expect(formatTimeline(timelineOf(readOnly))).toContain("client1 connects read-only to server1");
});

test("a write that took effect without a reply is not retried", () => {
  const { violation, crossed } = runScenario(appliedWrite);
  expect(violation).toBeUndefined();
  expect(crossed).not.toContain("library retries a write");
});

test.each<[object, string]>([
  [{ retry: true }, '"retry" needs "library"'],
  [{ requestTimeout: 5 }, '"requestTimeout" needs "library"'],
  [{ sasl: true }, '"sasl" needs "library"'],
  [{ chroot: "/app" }, 'needs "library"'],
  [{ library: true, dialect: {} }, 'cannot be combined with "dialect"'],
  [{ readOnly: true, dialect: { omitsReadOnly: true } }, 'cannot be combined with "omitsReadOnly"'],
  [{ library: true, requestTimeout: 0 }, "clients.0.requestTimeout"],
  [{ library: true, readOnly: true, chroot: "/app" }, '"readOnly" cannot be combined with "chroot"'],
  [{ library: true, retry: true, plays: { recipe: "lock", times: 1, holds: 1, from: 0 } }, 'combined with "plays"'],
])("a scenario with the client %j is refused", (client, why) => {
  expect(() => readScenario(JSON.stringify({ clients: [client] }))).toThrow(why);
});
