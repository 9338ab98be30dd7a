/** `misbehave` steps, and the phase `aftermath` that follows them. */
import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { PrepareStage } from "../../../core/pipeline/prepare.ts";
import { ClientAuth } from "../../../core/server/clients/auth.ts";
import { ClientPort } from "../../../core/server/clients/port.ts";
import { ClientRequests } from "../../../core/server/clients/requests.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import { faultAt } from "../../../sim/faults/records.ts";
import type { ClientPlan, Scenario, Step } from "../../../sim/index.ts";
import { formatTimeline, readScenario, runScenario, scenario, timelineOf, writeScenario } from "../../../sim/index.ts";
import { endsOwnConnection } from "../../../sim/workload/misbehaviours.ts";
import type { MisbehaveStep } from "../../../sim/workload/steps.ts";
import { MISBEHAVIOUR_NAMES } from "../../../sim/workload/steps.ts";
import { around, returning, violationWith } from "../../support/planted-bugs.ts";
import { runWithHistory } from "../../support/simulated.ts";

function misbehaving(
  step: Omit<MisbehaveStep, "op">,
  more: Partial<Scenario> = {},
  plan: Partial<ClientPlan> = {},
): Scenario {
  const steps: Step[] = [
    { at: 200, op: "create", path: "/d0" },
    { at: 250, op: "misbehave", ...step },
    { at: 350, op: "reconnect", to: "server1" },
    { at: 350, op: "getData", path: "/d0", expect: { version: 0 } },
  ];
  const clients = [clientAt("server1", steps, { sessionTimeout: 400, ...plan }), clientAt("server1", [])];
  return scenario({ clients, calmAt: 400, phases: ["service", "aftermath", "expiry"], ...more });
}

test.each([
  [{ how: "crowd" }, {}, /opens five connections and sends nothing, at server1\./],
  [{ how: "oversized", own: true }, {}, /begins a frame above jute.maxbuffer, at server1\./],
  [{ how: "manyWatches" }, { maxCnxns: 2 }, /list of watches and leaves, at server1; 1 connection ended early/],
])("the timeline names the misbehaviour %j under the settings %j", (step, config, line) => {
  expect(formatTimeline(timelineOf(misbehaving(step, { config, phases: [] })), 200)).toMatch(line);
});

test.each(MISBEHAVIOUR_NAMES)("%s takes its course, ordinary traffic follows, and a file repeats the run", (how) => {
  const given = misbehaving({ how, variant: 13 });
  const { violation, crossed, hash } = runScenario(given);
  expect(violation).toBeUndefined();
  expect(crossed).toEqual(expect.arrayContaining([how, `traffic after ${how}`]));
  expect(runScenario(readScenario(writeScenario(given))).hash).toBe(hash);
});

test.each(MISBEHAVIOUR_NAMES.filter(endsOwnConnection))(
  "%s with `own` ends the connection but not the session",
  (how) => {
    const { violation, history } = runWithHistory(misbehaving({ how, own: true }, { phases: ["answers"] }));
    expect(violation).toBeUndefined();
    const own = history.connections.filter(({ client }) => client === "client1");
    expect(own.filter(({ began }) => 250_000 < began && began < 350_000)).toHaveLength(1);
    expect(new Set(own.map(({ session }) => session)).size).toBe(1);
  },
);

test.each<[Scenario, string]>([
  [misbehaving({ how: "crowd", own: true }), '"crowd" needs a connection of its own'],
  [misbehaving({ how: "oversized", own: true }, {}, { library: true }), "sends no bad packet in its own session"],
  [scenario({ standalone: true, voters: 1, phases: ["idle"] }), 'has none but "aftermath"'],
])("an impossible step or phase is refused (%#)", (given, message) => {
  expect(() => readScenario(writeScenario(given))).toThrow(message);
});

test("P1: a failed login that is answered with OK", () => {
  const plant = around(ClientAuth, "onAuth", (onAuth, _auth, cx, link, xid, reader) =>
    onAuth(cx, link, xid, reader.reset(DIGEST_LOGIN, 0, DIGEST_LOGIN.length)),
  );
  expect(violationWith(plant, misbehaving({ how: "failedAuth" }))).toMatchObject({ invariant: "P1" });
});
const DIGEST_LOGIN = Uint8Array.from([
  0,
  0,
  0,
  0,
  0,
  0,
  0,
  6,
  ...Buffer.from("digest"),
  0,
  0,
  0,
  3,
  ...Buffer.from("a:b"),
]);

test("L9: a connection that sent nothing keeps its place in the address's limit", () => {
  const spoken = new Set();
  const plant = (): void => {
    around(ClientPort, "onReceived", (original, port, cx, conn, bytes) => {
      spoken.add([...port.links()].find((link) => link.conn === conn));
      original(cx, conn, bytes);
    })();
    around(ClientPort, "onClosed", (original, port, cx, conn, cause) => {
      const link = [...port.links()].find((one) => one.conn === conn);
      original(cx, conn, cause);
      // Another connection from that address takes its place, and the network knows nothing of it.
      if (link !== undefined && !spoken.has(link)) port.onAccepted(cx, -conn, link.remote, undefined);
    })();
  };
  const given = misbehaving({ how: "crowd" }, { config: { maxClientCnxns: 3 } });
  expect(violationWith(plant, given)?.what).toMatch(/within all limits, but 2 of its 2 new connections are not served/);
});

test("L9: one client's bad request ends the connection of another", () => {
  const plant = around(ClientPort, "close", (close, port, cx, link) => {
    const isBad = link.lastType === 999;
    for (const one of isBad ? [...port.links()] : [link]) close(cx, one);
  });
  const violation = violationWith(plant, misbehaving({ how: "unknownType" }));
  expect(violation?.what).toMatch(/loses its connection while client1 sends a request of an unknown type/);
});

test("L9: a server that ignores a bad request", () => {
  const plant = around(ClientRequests, "onRequest", (original, _requests, cx, link, reader, size) =>
    size < 8 ? undefined : original(cx, link, reader, size),
  );
  expect(violationWith(plant, misbehaving({ how: "shortHeader" }))?.what).toMatch(/the wait times out/);
});

test("a standalone server's replies are checked against the model after a full disk", () => {
  const steps = [100, 200, 400].map((at): Step => ({ at, op: "create", path: at === 100 ? "/first" : "/a" }));
  const given = scenario({
    standalone: true,
    voters: 1,
    config: { preAllocSize: 0, digestEnabled: false },
    limits: { diskRetryInterval: 20 },
    clients: [{ steps: steps.toSpliced(2, 0, { at: 240, op: "delete", path: "/first" }) }],
    faults: [faultAt(150, { kind: "diskFull", host: "server1", room: 0, lasts: 150 })],
    calmAt: 500,
    phases: ["aftermath"],
  });
  const { crossed, history } = runWithHistory(given);
  expect(crossed).toContain("traffic after diskHasRoomAgain");
  expect(history.calls.map(({ err }) => err)).toContain(Code.NOTREADONLY);
  // The create that the disk lost stays among the pending changes.
  const plant = around(PrepareStage, "reset", (reset, prepare) => {
    returning(prepare.pending.constructor, "reset")();
    reset();
  });
  expect(violationWith(plant, given)).toMatchObject({ invariant: "data model" });
});
