/** The control API, through `vivarium ensemble --control`. */
import { existsSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../net/connect.ts";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { Process, removeDirectory, run, temporaryDirectory } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { until } from "../../support/until.ts";

const directory = temporaryDirectory("control");
const file = path.join(directory, "control.json");
let ensemble: Process;
let control: { hosts: string; url: string; token: string };

beforeAll(async () => {
  ensemble = new Process(process.execPath, [
    COMMAND,
    "ensemble",
    "--control",
    "-p",
    "0",
    "-d",
    directory,
    "--set",
    "tickTime=1000",
  ]);
  await until("control.json", () => existsSync(file), 60_000);
  control = JSON.parse(readFileSync(file, "utf8"));
}, 70_000);
afterAll(async () => {
  await ensemble.stop();
  removeDirectory(directory);
});

async function api(route: string, body?: unknown, status = 200, token = control.token) {
  const response = await fetch(control.url + route, {
    headers: { authorization: `Bearer ${token}` },
    ...(body !== undefined && { method: "POST", body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const answer = JSON.parse(await response.text());
  expect(response.status, JSON.stringify(answer)).toBe(status);
  return answer;
}

async function session(hosts = control.hosts, sessionTimeout = 20_000) {
  const zk = await connect(hosts, { sessionTimeout });
  onTestFinished(() => zk.close());
  return zk;
}

test("the fault control API listens on loopback, needs a token, and is absent from vivarium serve", async () => {
  expect(control.url).toMatch(/^http:\/\/127\.0\.0\.1:/);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(ensemble.output).not.toContain(control.token);
  for (const token of ["", "0".repeat(control.token.length)]) await api("/state", undefined, 401, token);
  expect((await run(process.execPath, [COMMAND, "serve", "--control"])).output).toContain("unknown option");
});

test.each([
  ["/nothing", 404, "GET /state", {}],
  ["/heal", 405, "needs POST", undefined],
  ["/strike", 400, "not JSON", "{"],
  ["/strike", 400, '"kind" is one of', "null"],
  ["/strike", 413, "65536 bytes", " ".repeat(66_000)],
  ["/strike", 400, 'not "server9"', { kind: "stop", host: "server9" }],
  ["/strike", 400, "did not start its process", { kind: "pause", host: "client1", lasts: 1 }],
  ["/strike", 409, "no target", { kind: "expire", host: "holder" }],
  ["/arm", 400, "when: is missing", { fault: { kind: "heal" } }],
  ["/expire", 400, "either", {}],
  ["/expire", 400, "as text", { session: 5 }],
  ["/expire", 409, "no open session", { session: "0x5" }],
  ["/enter", 400, "client: expected one of client1", { client: "other", section: "s" }],
  ["/leave", 409, "is not in", { client: "client1", section: "s" }],
])("control API: a bad request to %s gets status %i and the error %s", async (route, status, complaint, body) => {
  expect((await api(route, body, status)).error).toContain(complaint);
});

test.each([
  ["/a", { client: "client1", nth: 2, write: "committed" }],
  ["/b", { says: "create /b/lost", to: "client1", nth: 1 }],
])("control API: a fault drops only the reply to a committed create: %s", async (parent, when) => {
  const [zk, other] = [await session(), await session((await api("/clients", {})).hosts)];
  await api("/heal", {});
  await api("/arm", { when, fault: { kind: "cut", from: "client1", to: "servers", how: "reset" } });
  await zk.create(parent);
  await expect(zk.create(`${parent}/lost`)).rejects.toThrow(/CONNECTIONLOSS/);
  await other.sync("/");
  expect(await other.exists(`${parent}/lost`)).toBeTruthy();
});

test("control API: a cut at a reply drops it although the client uses another server than the cut names", async () => {
  const zk = await session(control.hosts.split(",")[0]);
  const when = { says: "create /elsewhere", to: "client1", nth: 1 };
  await api("/arm", { when, fault: { kind: "cut", from: "client1", to: "server2", how: "reset" } });
  await expect(zk.create("/elsewhere")).rejects.toThrow(/CONNECTIONLOSS/);
});

test("control API: /expire ends one session, and leaves another with the same connect string alive", async () => {
  const [zk, other] = [await session(control.hosts, 3000), await session()];
  await zk.create("/ephemeral", "", { mode: "ephemeral" });
  const { id } = (await api("/state")).sessions.find(({ timeout }: { timeout: number }) => timeout === 3000);
  expect(await api("/expire", { session: id })).toEqual({ expired: [id] });
  await other.sync("/");
  expect(await other.exists("/ephemeral")).toBeFalsy();
});

test("control API: the leader can be killed, and healing restarts it and cancels pending faults", async () => {
  const { leader } = await api("/state");
  await api("/arm", { when: { at: 600_000 }, fault: { kind: "stop", host: "leader" } });
  expect((await api("/strike", { kind: "crash", host: "leader", down: "forever" })).struck).toMatchObject([
    { host: leader },
  ]);
  await until("a new leader", async () => ![null, leader].includes((await api("/state")).leader));
  await api("/heal", "");
  const { servers, armed } = await api("/state");
  expect(servers).toContainEqual(expect.objectContaining({ name: leader, role: "following" }));
  expect(armed).toEqual([]);
});

test("control API: healing waits for a server that is still shutting down", async () => {
  const [{ pid }] = (await api("/state")).servers;
  await api("/strike", { kind: "stop", host: "server1" });
  await api("/heal", {});
  expect([pid, null]).not.toContain((await api("/state")).servers[0].pid);
});

test("control API: accepts every kind of fault that can be injected into real processes", async () => {
  const examples = FAULT_KINDS.filter(({ real }) => real).map(({ example }) => ({ ...example, power: undefined }));
  for (const fault of examples) await api("/arm", { when: { at: 600_000 }, fault });
  expect((await api("/state")).armed).toHaveLength(examples.length);
});

test("control API: too many clients in a critical section are a violation, and give exit code 1", async () => {
  const entry = { client: "client1", section: "pool", limit: 2 };
  for (const route of ["/enter", "/enter", "/leave", "/enter"]) await api(route, entry);
  await api("/enter", { client: "client1", section: "other" });
  expect((await api("/state")).violation).toBeNull();
  expect((await api("/enter", entry, 409)).error).toContain('are all in "pool"');
  expect(await ensemble.stop("SIGINT"), ensemble.output).toBe(1);
  expect(existsSync(file)).toBe(false);
});
