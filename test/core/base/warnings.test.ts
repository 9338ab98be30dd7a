/** Every entry point warns once of an unknown option, and goes on. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, test, vi } from "vitest";
import { findOrder, register } from "../../../check/index.ts";
import { READ_ACL_UNSAFE } from "../../../core/client/index.ts";
import { connect, startServer } from "../../../net/index.ts";
import * as recipes from "../../../recipes/index.ts";
import { drawScenario, runScenario, scenario } from "../../../sim/index.ts";
import { simulate } from "../../../testing/index.ts";
import { TestServer } from "../../recipes/server.ts";
import { warningsOf } from "../../support/warnings.ts";

const server = new TestServer();
/** As from JavaScript, or from a settings object. */
const untyped = (options: object): never => options as never;

test("unknown options: ssl warns once that the connection is not encrypted", async () => {
  const open = (): Promise<unknown> => server.client(untyped({ ssl: {}, sesionTimeout: 1, unset: undefined }));
  expect(await warningsOf(() => open().then(open))).toEqual([
    'The ZooKeeper client ignores the unknown option "ssl". Did you mean "tls"? The connection is not encrypted.',
    'The ZooKeeper client ignores the unknown option "sesionTimeout". Did you mean "sessionTimeout"?',
  ]);
});

test("unknown options: keys inside tls and auth are checked too", async () => {
  const tls = untyped({ serverName: "zk", CA: "", host: "zk", minVersion: "TLSv1.3", family: 4 });
  const auth = [untyped({ scheme: "digest", auth: "ann", password: "secret" })];
  const open = (): Promise<unknown> => server.client({ tls, auth, signal: AbortSignal.abort() });
  expect(await warningsOf(() => expect(open()).rejects.toThrow("aborted"))).toEqual([
    'auth ignores the unknown option "password". Its options are scheme, auth.',
    'tls ignores the unknown option "serverName". Did you mean "servername"?',
    'tls ignores the unknown option "CA". Did you mean "ca"?',
    expect.stringContaining('tls ignores the unknown option "host". Its options are ca, cert, key'),
  ]);
});

test("unknown options: calls and transactions name the nearest option, or all of them", async () => {
  const zk = await server.client();
  const warnings = await warningsOf(async () => {
    await zk.create("/a", "", untyped({ makepath: true }));
    await zk.getData("/a", untyped({ watcher: () => {}, encoding: "hex" }));
    await zk.sync("/a", untyped({ colour: 1 }));
    await zk
      .transaction()
      .delete("/a", untyped({ verison: 3 }))
      .commit();
    await (await new recipes.Mutex(zk, "/lock").acquire(untyped({ timeout: 200 }))).release();
  });
  expect(warnings).toEqual([
    'create ignores the unknown option "makepath". Did you mean "recursive"?',
    'A read ignores the encoding "hex", and returns bytes. The only encoding is "utf8".',
    'getData ignores the unknown option "watcher". Did you mean "watch"?',
    'sync ignores the unknown option "colour". Its options are signal, retry.',
    `A transaction's delete ignores the unknown option "verison". Did you mean "version"?`,
    `A lock's acquire ignores the unknown option "timeout". For a time limit, pass { signal: AbortSignal.timeout(ms) }.`,
  ]);
});

test("unknown options: a number or a signal in their place is named, but an event passed to close is not", async () => {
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

test("unknown options: an ACL in their place is named, with the access that the node gets", async () => {
  const zk = await server.client();
  expect(await warningsOf(() => zk.create("/open", "", untyped(READ_ACL_UNSAFE)))).toEqual([
    "create ignores an array in place of its options. Pass an object, such as { acl }: without it, every client has full access.",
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

test("unknown options: each recipe warns once under its own name, and not of what it passes on", async () => {
  const zk = await server.client();
  await using sessions = new recipes.Sessions((carried) => server.client(carried));
  const options = untyped({ wrong: 1 });
  const made: object[] = [];
  const warnings = await warningsOf(async () => {
    const { Mutex, ReadWriteLock, Counter, Queue, Semaphore, DoubleBarrier } = recipes;
    for (const Recipe of [Mutex, ReadWriteLock, Counter, Queue]) made.push(new Recipe(zk, "/r", options));
    for (const Recipe of [Semaphore, DoubleBarrier]) made.push(new Recipe(zk, "/r", 1, options));
    made.push(new recipes.LeaderElection(sessions, "/r", options));
    const background = [
      new recipes.LeaderLatch(sessions, "/latch", options),
      new recipes.TreeCache(sessions, "/r", options),
      new recipes.Services(sessions, "/r", options),
      new recipes.SharedValue(sessions, "/value", "", options),
      new recipes.PersistentNode(sessions, "/node", "", options),
      new recipes.GroupMember(sessions, "/group", "me", "", options),
      new recipes.RegisteredService(sessions, "/services", { name: "web" }, options),
    ];
    for (const recipe of background) {
      await ("ready" in recipe ? recipe.ready() : recipe.elected());
      await recipe.close();
    }
    made.push(...background);
  });
  expect(warnings.map((text) => text.split(" ")[0])).toEqual(made.map(({ constructor }) => constructor.name));
});

test("unknown options: startServer warns, and takes a plain logger and partial facts", async () => {
  const dataDir = mkdtempSync(path.join(tmpdir(), "vivarium-warnings-"));
  const [info, recovered] = [vi.fn<(line: string) => void>(), vi.fn<() => void>()];
  const options = untyped({ logger: { info }, facts: { recovered }, fact: {} });
  const settings = { clientPort: 0, clientPortAddress: "127.0.0.1", dataDir };
  const warnings = await warningsOf(async () => (await startServer(settings, options)).stop());
  rmSync(dataDir, { recursive: true });
  expect(warnings).toEqual(['startServer ignores the unknown option "fact". Did you mean "facts"?']);
  expect(info).toHaveBeenCalledWith(expect.stringMatching(/^ZooKeeper: /));
  expect(recovered).toHaveBeenCalledOnce();
});

test("unknown options: the simulator and the checker warn, but not of their own calls", async () => {
  const warnings = await warningsOf(() => {
    drawScenario(1, untyped({ server: 3 }));
    runScenario(scenario(untyped({ calmAt: 1, fault: [] })), untyped({ mutant: "x" }));
    const read = { process: "ann", called: 1, returned: 2, input: { f: "read" }, output: null };
    findOrder({ operations: [read] }, register, untyped({ step: 1 }));
  });
  expect(warnings.map((text) => text.replace(" ignores the unknown option", ""))).toEqual([
    'drawScenario "server". Did you mean "servers"?',
    'scenario "fault". Did you mean "faults"?',
    'runScenario "mutant". Did you mean "mutants"?',
    'The linearizability checker "step". Its only option is "steps".',
  ]);
});

test("unknown options: in a simulation the warning comes from the real process, so that runs repeat exactly", async () => {
  const warnings: string[] = [];
  const listener = ({ message }: Error): void => void warnings.push(message);
  process.on("warning", listener);
  await simulate({ runs: 2, faults: [] }, (world) => {
    world.process("ann", async ({ connect }) => (await connect()).exists("/", untyped({ wach: 1 })));
  }).finally(() => process.off("warning", listener));
  expect(warnings.map((text) => text.split(" ")[0])).toEqual(["exists"]);
});
