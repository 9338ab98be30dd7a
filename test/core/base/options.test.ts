/** Every entry point refuses an unknown key in a plain object of options, before it has any effect. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { findOrder, register } from "../../../check/index.ts";
import { READ_ACL_UNSAFE } from "../../../core/client/index.ts";
import { DEFAULT_SERVER_CONFIG, StandaloneServer } from "../../../core/index.ts";
import { connect, startServer } from "../../../net/index.ts";
import * as recipes from "../../../recipes/index.ts";
import { runNamedScenario, SCENARIOS } from "../../../scenarios/catalogue.ts";
import { drawScenario, Ensemble, runScenario, scenario, Simulator } from "../../../sim/index.ts";
import { simulate } from "../../../testing/index.ts";
import { TestServer } from "../../recipes/server.ts";
import { warningsOf } from "../../support/warnings.ts";

const server = new TestServer();
/** As from JavaScript, or from a settings object. */
const untyped = (options: object): never => options as never;

const refusal = (text) => expect.objectContaining({ code: "BADARGUMENTS", message: expect.stringContaining(text) });
const LOGIN = { scheme: "digest", auth: "ann:secret" };

test.each([
  [{ ssl: true }, 'has no option "ssl". Did you mean "tls"?'],
  [{ sesionTimeout: 1 }, 'has no option "sesionTimeout". Did you mean "sessionTimeout"?'],
  [{ auth: [{ ...LOGIN, password: "secret" }] }, 'auth has no option "password". Its options are scheme, auth.'],
  [{ sasl: { username: "ann", password: "secret", realm: "A" } }, 'sasl has no option "realm"'],
  [{ kerberos: { keytab: "ann.keytab" } }, 'Did you mean "keyTab"?'],
])("connect refuses %j, and opens no connection", async (options, text) => {
  const accepted = vi.fn((socket) => socket.destroy());
  const listener = net.createServer(accepted);
  await new Promise((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address();
  await expect(connect(`127.0.0.1:${port}`, { auth: [LOGIN], ...options })).rejects.toEqual(refusal(text));
  // Connections are accepted in order.
  await new Promise((resolve) => net.connect(port, "127.0.0.1").on("close", resolve).on("error", resolve));
  listener.close();
  expect(accepted).toHaveBeenCalledOnce();
});

test("an unknown key inside tls causes a warning", async () => {
  const tls = untyped({ serverName: "zk", CA: "", host: "zk", minVersion: "TLSv1.3", family: 4 });
  const open = (): Promise<unknown> => server.client({ tls, signal: AbortSignal.abort() });
  expect(await warningsOf(() => expect(open()).rejects.toThrow("aborted"))).toEqual([
    'tls ignores the unknown option "serverName". Did you mean "servername"?',
    'tls ignores the unknown option "CA". Did you mean "ca"?',
    expect.stringContaining('tls ignores the unknown option "host". Its options are ca, cert, key'),
  ]);
});

const acls = READ_ACL_UNSAFE;
test.each([
  ['create has no option "acls". Did you mean "acl"?', (zk) => zk.create("/n/a", "", { acls })],
  ['create2 has no option "acls"', (zk) => zk.create2("/n/a/b", "", { acls, recursive: true })],
  ['Did you mean "recursive"?', (zk) => zk.create("/n/a", "", { makepath: true })],
  ["create takes an object of options, such as { acl }, not an array", (zk) => zk.create("/n/a", "", acls)],
  ['Did you mean "version"?', (zk) => zk.setData("/n", "stale", { expectedVersion: 7 })],
  ['setACL has no option "aversion"', (zk) => zk.setACL("/n", acls, { aversion: 7 })],
  ['delete has no option "verison"', (zk) => zk.delete("/n", { verison: 7 })],
  ['delete has no option "verison"', (zk) => zk.delete("/n", { verison: 7, recursive: true })],
  ['Did you mean "watch"?', (zk) => zk.getData("/n", { watcher() {} })],
  ['sync has no option "colour". Its options are signal, retry.', (zk) => zk.sync("/n", { colour: 1 })],
  ['addAuth has no option "colour"', (zk) => zk.addAuth("digest", "ann:secret", { colour: 1 })],
  ['transaction\'s create has no option "acls"', (zk) => zk.multi([{ type: "create", path: "/n/a", acls }])],
  ['transaction\'s delete has no option "verison"', (zk) => zk.multi([{ type: "delete", path: "/n", verison: 7 }])],
  ['multiRead has no option "watch"', (zk) => zk.multiRead([{ type: "getData", path: "/n", watch() {} }])],
  ['Did you mean "version"?', async (zk) => zk.transaction().setData("/n", "", { expectedVersion: 7 }).commit()],
  ["such as { acl }, not an array", async (zk) => zk.transaction().create("/n/a", "", acls).commit()],
  ['watchData has no option "encodng"', async (zk) => zk.watchData("/n", { encodng: "utf8" }).next()],
  ["pass { signal: AbortSignal.timeout(ms) }", (zk) => new recipes.Mutex(zk, "/n").acquire({ timeout: 200 })],
  ["To wait, use acquire", (zk) => new recipes.Mutex(zk, "/n").tryAcquire({ timeout: 200 })],
  ['Counter.add has no option "retry"', (zk) => new recipes.Counter(zk, "/n/a").add(1, { retry: true })],
  ['Queue.offer has no option "priority"', (zk) => new recipes.Queue(zk, "/n").offer("", { priority: 1 })],
  ['Sessions.current has no option "wait"', (zk) => new recipes.Sessions(() => zk).current({ wait: 1 })],
])("a call is refused, and writes nothing: %s", async (text, call) => {
  const zk = await server.client();
  const before = (await zk.exists("/n")) ?? (await zk.create2("/n")).stat;
  await expect(call(zk)).rejects.toEqual(refusal(text));
  expect(await zk.exists("/n")).toEqual(before);
  expect(zk.addedAuth()).toEqual([]);
});

test("a transaction takes an operation's own record as its options", async () => {
  const zk = await server.client();
  const node = { path: "/record", data: "a", mode: "ephemeral" };
  await zk.transaction().create(node.path, node.data, node).commit();
  expect(await zk.getEphemerals("/record")).toEqual(["/record"]);
});

test("a key whose value is undefined may have any name", async () => {
  const zk = await server.client({ ssl: undefined });
  expect(await warningsOf(() => zk.create("/undefined", "", { acls: undefined }))).toEqual([]);
});

test("a class instance is used as options, with a warning for a field of its own", async () => {
  class Settings {
    label = "mine";
    constructor(options) {
      Object.assign(this, options);
    }
  }
  const warnings = await warningsOf(async () => {
    await using zk = await connect(server.hosts, new Settings({ sessionTimeout: 2000 }));
    await zk.create("/instance", "", new Settings({ mode: "ephemeral" }));
    await zk
      .transaction()
      .create("/instance2", "", new Settings({ mode: "ephemeral" }))
      .commit();
    expect([zk.sessionTimeout, (await zk.getEphemerals("/instance")).length]).toEqual([2000, 2]);
  });
  expect(warnings.map((text) => text.split(' ignores the unknown option "label"')[0])).toEqual([
    "The ZooKeeper client",
    "create",
    "A transaction's create",
  ]);
});

test("close and release work when a promise passes them a plain object", async () => {
  const [zk, other] = [await server.client(), await server.client()];
  const sessions = new recipes.Sessions(() => server.client());
  const [lock, node] = [await new recipes.Mutex(zk, "/lock").acquire(), new recipes.PersistentNode(sessions, "/p", "")];
  await node.ready();
  const warnings = await warningsOf(async () => {
    await Promise.resolve({ result: 1 }).then(lock.release.bind(lock));
    for (const each of [node, sessions, zk]) await Promise.resolve({ result: 1 }).then(each.close.bind(each));
  });
  expect([await other.exists(lock.path), await other.exists("/p"), zk.state]).toEqual([null, null, "closed"]);
  expect(warnings).toEqual(Array(4).fill(expect.stringContaining('ignores the unknown option "result"')));
});

test("a service's record may have other fields", async () => {
  const warnings = await warningsOf(async () => {
    await using service = new recipes.RegisteredService(server.sessions(), "/services", { name: "web", zone: "a" });
    await service.ready();
  });
  expect(warnings).toEqual([expect.stringContaining('ignores the unknown option "zone"')]);
});

test("a number or a signal in place of options is named, but an event passed to close is not", async () => {
  const warnings = await warningsOf(async () => {
    const zk = await connect(server.hosts, 5000 as never);
    await zk.close("SIGTERM" as never);
    await zk.close(untyped(new AbortController().signal));
  });
  expect(warnings).toEqual([
    "The ZooKeeper client ignores a number in place of its options. Pass an object.",
    "close ignores a signal in place of its options. Pass an object, such as { signal }.",
  ]);
});

test("signal: connecting and closing warn of one that is no AbortSignal, and go on", async () => {
  const options = untyped({ signal: new AbortController() });
  const warnings = await warningsOf(async () => {
    const sessions = new recipes.Sessions(() => server.client(options));
    const zk = await sessions.current();
    await new recipes.TreeCache(sessions, "/").close(untyped({ signal: null }));
    await sessions.close(options);
    expect(zk.state).toBe("closed");
  });
  expect(warnings).toEqual(
    ["The ZooKeeper client", "Sessions.close"].map(
      (subject) => `${subject} ignores the option "signal": it is no AbortSignal, such as controller.signal.`,
    ),
  );
});

test("close: as the listener for an error, it closes without a warning", async () => {
  const error = untyped(Object.assign(new Error("a command failed"), { code: null, signal: "SIGTERM" }));
  const zk = await server.client();
  const sessions = new recipes.Sessions(() => server.client());
  const warnings = await warningsOf(async () => {
    for (const each of [new recipes.TreeCache(sessions, "/"), sessions, zk]) await each.close(error);
  });
  expect([warnings, sessions.closed, zk.state]).toEqual([[], true, "closed"]);
});

test("each recipe refuses an unknown option under its own name, before it opens a session", async () => {
  const zk = await server.client();
  const open = vi.fn();
  const sessions = new recipes.Sessions(open);
  const argumentsOf = {
    Mutex: [zk, "/r"],
    ReadWriteLock: [zk, "/r"],
    Counter: [zk, "/r"],
    Queue: [zk, "/r"],
    Semaphore: [zk, "/r", 1],
    DoubleBarrier: [zk, "/r", 1],
    Sessions: [open],
    LeaderElection: [sessions, "/r"],
    LeaderLatch: [sessions, "/r"],
    Partitioner: [sessions, "/r", [], () => {}],
    TreeCache: [sessions, "/r"],
    Services: [sessions, "/r"],
    SharedValue: [sessions, "/r", ""],
    PersistentNode: [sessions, "/r", ""],
    GroupMember: [sessions, "/r", "me", ""],
    RegisteredService: [sessions, "/r", { name: "web" }],
  };
  for (const [name, given] of Object.entries(argumentsOf)) {
    const Recipe = Reflect.get(recipes, name);
    expect(() => new Recipe(...given, { acls })).toThrow(refusal(`${name} has no option "acls"`));
    expect(() => new Recipe(...given, acls)).toThrow(refusal("not an array"));
  }
  await zk.sync("/");
  expect(open).not.toHaveBeenCalled();
});

test("startServer refuses an unknown option, and takes a plain logger and partial facts", async () => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-options-"));
  const [info, recovered] = [vi.fn<(line: string) => void>(), vi.fn<() => void>()];
  const settings = { clientPort: 0, clientPortAddress: "127.0.0.1", dataDir };
  await expect(startServer(settings, { fact: {} })).rejects.toThrow('has no option "fact". Did you mean "facts"?');
  expect(readdirSync(dataDir)).toEqual([]);
  await (await startServer(settings, { logger: { info }, facts: { recovered } })).stop();
  rmSync(dataDir, { recursive: true });
  expect(info).toHaveBeenCalledWith(expect.stringMatching(/^ZooKeeper: /));
  expect(recovered).toHaveBeenCalledOnce();
});

const read = { process: "ann", called: 1, returned: 2, input: { f: "read" }, output: null };
test.each([
  ['drawScenario has no option "server". Did you mean "servers"?', () => drawScenario(1, { server: 3 })],
  ['scenario has no option "fault". Did you mean "faults"?', () => scenario({ fault: [] })],
  ['scenario has no option "fault"', () => runScenario({ ...scenario({ calmAt: 1 }), fault: [] })],
  ['runScenario has no option "mutant"', () => runScenario(scenario({ calmAt: 1 }), { mutant: "x" })],
  ['Did you mean "told"?', () => runNamedScenario({ ...SCENARIOS[0], tolds: [] })],
  ['network has no option "latncy"', () => new Simulator({ seed: 1, network: { latncy: 5 } })],
  ["disk.snyc: there is no such key", () => runScenario(scenario({ calmAt: 1, disk: { snyc: [1, 2] } }))],
  ["config.tickTme: there is no such key", () => runScenario(drawScenario(1, { config: { tickTme: 5 } }))],
  ['ensemble has no option "initLimt"', () => new Ensemble({ seed: 1, servers: 3, ensemble: { initLimt: 3 } })],
  ['StandaloneServer has no option "mutant"', () => new StandaloneServer(DEFAULT_SERVER_CONFIG, 1, { mutant: "x" })],
  ["not an array", () => findOrder({ operations: [read] }, register, [1])],
  ['checker has no option "step"', () => findOrder({ operations: [read] }, register, { step: 1 })],
])("the simulator and the checker refuse it: %s", (text, call) => expect(call).toThrow(text));

test("a scenario may have the fields that only its file has", () => {
  const parsed = { ...scenario({ calmAt: 1 }), version: 1, $schema: "scenario.schema.json", failure: {} };
  expect(runScenario(parsed).violation).toBeUndefined();
});

const inProcess = (main) => simulate({ runs: 2, faults: [], shrinkFor: 0 }, (world) => void world.process("ann", main));

test.each([
  ['exists has no option "wach"', async ({ connect }) => (await connect()).exists("/", { wach: 1 })],
  ['connect has no option "ssl"', ({ connect }) => connect({ ssl: true })],
])("a simulated test fails: %s", (text, main) => expect(inProcess(main)).rejects.toThrow(text));

test("the kit's connect warns of tls from the real process, so that runs repeat exactly", async () => {
  const warnings: string[] = [];
  const listener = ({ message }: Error): void => void warnings.push(message);
  process.on("warning", listener);
  await inProcess(async ({ connect }) => (await connect({ tls: true })).exists("/")).finally(() =>
    process.off("warning", listener),
  );
  expect(warnings).toEqual(['The kit\'s connect ignores the option "tls".']);
});
