/** Clients that vary their handshake and their re-registration of watches, and library clients under a chroot. */
import { afterEach, expect, test, vi } from "vitest";
import { Chroot } from "../../../core/client/paths.ts";
import { clientAt } from "../../../scenarios/client-at.ts";
import type { ClientPlan, Scenario, Step } from "../../../sim/index.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { runWithHistory } from "../../support/simulated.ts";

afterEach(() => void vi.restoreAllMocks());

const STEPS: readonly Step[] = [
  { at: 100, op: "create", path: "/app" },
  { at: 100, op: "getData", path: "/app", watch: true },
  { at: 100, op: "exists", path: "/app/a", watch: true },
  { at: 200, op: "reconnect", to: "server2" },
  { at: 300, op: "create", path: "/app/a", expect: { path: "/app/a" } },
];

function moving(plan: Partial<ClientPlan>, more: readonly Step[] = []): Scenario {
  return scenario({ clients: [clientAt("server1", [...STEPS, ...more], plan)], calmAt: 500, phases: [] });
}

const USUAL_MODES = runScenario(moving({})).crossed;

test.each<[Partial<ClientPlan>, string]>([
  [{ dialect: { protocolVersion: 7 } }, "other protocol version"],
  [{ dialect: { omitsReadOnly: true } }, "handshake without readOnly"],
  [{ dialect: { firstPassword: "null" } }, "handshake without a password"],
  [{ dialect: { resumeTimeout: 1 } }, "timeout below the minimum"],
  [{ dialect: { oldSetWatches: true } }, "setWatches"],
  [{ dialect: { watchesPerPacket: 1 } }, "watches in several packets"],
  [{ dialect: { watchesSince: "zero" } }, "watches since zxid 0"],
  [{ library: true, watchBatch: 1 }, "library's watches in several packets"],
  [{ library: true, chroot: "/app" }, "event under a chroot"],
])("a client with %j keeps its watches over a reconnect, and the run records the mode", (plan, mode) => {
  const { violation, crossed, history } = runWithHistory(moving(plan));
  expect(violation).toBeUndefined();
  expect(crossed).toContain(mode);
  expect(history.connections.at(-1)!.heard).toContainEqual(expect.objectContaining({ kind: "event", path: "/app/a" }));
  expect(USUAL_MODES).not.toContain(mode);
});

test("a wrong password is refused, and the session lives on", () => {
  const steps: Step[] = [
    { at: 350, op: "reconnect", wrongPassword: true },
    { at: 350, op: "exists", path: "/app", expect: "OK" },
  ];
  const { violation, crossed, history } = runWithHistory(moving({}, steps));
  expect(violation).toBeUndefined();
  expect(crossed).toContain("wrong password");
  expect(history.calls.at(-1)!.session).toBe(history.calls[0]!.session);
});

test("chroot: a library that leaves the prefix in its results violates K1", () => {
  vi.spyOn(Chroot.prototype, "toClient").mockImplementation((path) => path);
  expect(runScenario(moving({ library: true, chroot: "/app" })).violation?.invariant).toBe("K1");
});

test("chroot: a step outside it runs in a new session", () => {
  const outside: Step = { at: 350, op: "create", path: "/other", expect: "OK" };
  const { violation, history } = runWithHistory(moving({ library: true, chroot: "/app" }, [outside]));
  expect(violation).toBeUndefined();
  expect(history.calls.at(-1)!.session).not.toBe(history.calls[0]!.session);
});
