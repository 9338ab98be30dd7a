/** What the client and the recipes say about mistakes and failures, and how they end. */
import { AsyncLocalStorage } from "node:async_hooks";
import diagnostics from "node:diagnostics_channel";
import { once } from "node:events";
import net from "node:net";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test, vi } from "vitest";
import { connect, open } from "../../../net/connect.ts";
import type { RequestMessage, StateMessage, ZooKeeperError } from "../../../net/connect.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import {
  Counter,
  GroupMember,
  LeaderLatch,
  Mutex,
  PersistentNode,
  Sessions,
  TreeCache,
} from "../../../recipes/index.ts";
import { simulate } from "../../../testing/index.ts";
import { TestServer } from "../../recipes/server.ts";
import { warningsOf } from "../../support/warnings.ts";
import { ROOT } from "../../support/project.ts";
import { listen } from "../loopback.ts";

const server = new TestServer();
const FAST = { reconnectDelayMax: 5 };
const closedPort = async (): Promise<string> => `127.0.0.1:${await freePort()}`;

/** Accepts connections and never answers. */
async function silentServer(): Promise<{ hosts: string; request: Promise<net.Socket> }> {
  const listener = net.createServer({ allowHalfOpen: true });
  const port = await listen(listener);
  const request = once(listener, "connection").then(async ([socket]: net.Socket[]) => {
    onTestFinished(() => void socket!.destroy());
    await once(
      socket!.on("error", () => {}),
      "data",
    );
    return socket!;
  });
  return { hosts: `127.0.0.1:${port}`, request };
}

test("logger: each failed attempt and the end are logged with their cause, also to facts that have only log", async () => {
  const hosts = await closedPort();
  const [logger, log] = [{ warn: vi.fn<(line: string) => void>(), error: vi.fn<() => void>() }, vi.fn<() => void>()];
  await expect(connect(hosts, { ...FAST, connectTimeout: 1000, logger, facts: { log } })).rejects.toThrow("refused");
  const why = `the server refused the connection: connect ECONNREFUSED ${hosts}`;
  expect(logger.warn).toHaveBeenCalledWith(`ZooKeeper: connection attempt failed (server: ${hosts}, why: ${why})`);
  expect(log).toHaveBeenCalledWith("warn", "connection attempt failed", { server: hosts, why });
  expect(logger.error).toHaveBeenCalledWith(expect.stringContaining("no server could be reached in time"));
});

test("logger: a lost connection is no failed attempt, and close is no error", async () => {
  const lines: string[] = [];
  const { zk, link } = await server.deafClient({ retry: true, facts: { log: (_, line) => void lines.push(line) } });
  link.loseAnswerTo("/lost");
  await zk.exists("/lost");
  await zk.close();
  expect(lines).toEqual(["session established", "connection lost", "session established"]);
});

test("onError: recipes hear once per round why no server is reachable, whether or not open passes carried on", async () => {
  const hosts = [await closedPort(), await closedPort()];
  const opens: ConstructorParameters<typeof Sessions>[0][] = [
    () => connect(hosts.join(), FAST),
    (carried) => Promise.resolve().then(() => connect(hosts.join(), { ...FAST, ...carried })),
  ];
  for (const each of opens) {
    const onError = vi.fn<() => void>();
    await using sessions = new Sessions(each, { onError });
    const [ofLatch, ofMember]: Error[][] = [[], []];
    const rethrow = (error: unknown): never => {
      ofMember!.push(error as Error);
      throw error;
    };
    await using _latch = new LeaderLatch(sessions, "/leader", { onError: (error) => ofLatch!.push(error as Error) });
    await using _member = new GroupMember(sessions, "/group", "me", "", { onError: rethrow });
    await vi.waitUntil(() => ofLatch!.length >= 2, { timeout: 10_000, interval: 5 });
    expect(ofMember).toEqual(ofLatch);
    expect(onError.mock.calls.flat()).toEqual(ofLatch);
    for (const host of hosts) expect(ofLatch![0]!.message).toContain(`${host}: the server refused the connection`);
  }
});

test("recipes without onError warn when a client gives up", async () => {
  const hosts = await closedPort();
  let opened = 0;
  const warnings = await warningsOf(async () => {
    await using sessions = new Sessions(() => (opened++, connect(hosts, { ...FAST, connectTimeout: 1000 })));
    await using _cache = new TreeCache(sessions, "/config");
    await vi.waitUntil(() => opened > 2, { timeout: 60_000, interval: 5 });
  });
  expect(warnings).toContainEqual(expect.stringMatching(/^The recipes have no session.*ECONNREFUSED/));
});

test("connect: a signal ends the attempt and its connection, and has no effect afterwards", async () => {
  const { hosts, request } = await silentServer();
  const stop = new AbortController();
  const zk = open(hosts, { signal: stop.signal });
  const ended = once(await request, "end").catch(() => {});
  stop.abort("enough");
  await expect(zk.connected()).rejects.toBe("enough");
  await ended;
  expect(zk.state).toBe("closed");
  await expect(connect(server.hosts, { signal: stop.signal })).rejects.toBe("enough");
  const late = new AbortController();
  const connected = await server.client({ signal: late.signal });
  late.abort();
  await connected.sync("/");
});

test("close: a signal ends the wait for a silent server, and closing Sessions ends the attempt to connect", async () => {
  const first = await silentServer();
  const zk = open(first.hosts);
  await first.request;
  await expect(zk.close({ signal: AbortSignal.timeout(1) })).rejects.toMatchObject({ name: "TimeoutError" });
  expect(zk.state).toBe("closed");

  const second = await silentServer();
  const sessions = new Sessions(() => connect(second.hosts));
  const current = sessions.current().catch((error: Error) => error.message);
  const ended = once(await second.request, "end").catch(() => {});
  await sessions.close();
  expect(await current).toContain("the sessions are closed");
  await ended;
  expect(sessions.newest!.state).toBe("closed");
});

test("close: a signal ends a recipe's wait for a quorum", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried));
    const node = new PersistentNode(sessions, "/node", "");
    await node.ready();
    for (const name of world.servers) world.crash(name, 1000);
    await expect(node.close({ signal: AbortSignal.timeout(100) })).rejects.toMatchObject({ name: "TimeoutError" });
  }));

test("tls, sasl, kerberos and session are off when they are false", async () => {
  const zk = await server.client({ tls: false, sasl: false, kerberos: false, session: false as never });
  expect(zk.state).toBe("connected");
});

test("an error's stack names the function that awaits the call", async () => {
  const zk = await server.client();
  const hosts = await closedPort();
  const { signal } = new AbortController();
  const calls = [
    () => zk.getData("/missing"),
    () => zk.getData("/missing", { retry: true, signal }),
    () => zk.getData("no slash"),
    () => zk.transaction().delete("/missing").commit(),
    () => zk.delete("/missing", { recursive: true }),
    () => zk.create("/a/b", "", { recursive: true, acl: [] }),
    () => new Mutex(zk, "/lock", { acl: [] }).acquire({ signal }),
    () => new Counter(zk, "/sum", { acl: [] }).add(1, { signal }),
    () => connect(hosts, { connectTimeout: 1 }),
    () => zk.close().then(() => zk.exists("/")),
  ];
  for (const call of calls) {
    const loadSettings = async (): Promise<void> => void (await call());
    const { stack, message } = (await loadSettings().catch((error: unknown) => error)) as ZooKeeperError;
    expect(stack, String(call)).toContain("loadSettings");
    expect(stack).toContain(message);
  }
});

test("failures, results and watch events reach the application in the server's order", async () => {
  const zk = await server.client();
  await zk.create("/ordered");
  const order: string[] = [];
  const note = (text: string) => () => void order.push(text);
  await Promise.all([
    zk.getData("/missing").then(undefined, note("failure")),
    zk.getData("/ordered", { watch: note("event") }).then(note("read")),
    zk.delete("/ordered").then(note("delete")),
  ]);
  expect(order).toEqual(["failure", "read", "event", "delete"]);
});

test("listeners run in the async context that registered them, for each path of a shared listener", () =>
  simulate({ runs: 1, faults: [] }, async (world) => {
    const storage = new AsyncLocalStorage<string>();
    const zk = await storage.run("connect", () => world.connect());
    const seen: string[] = [];
    const watch = (): void => void seen.push(storage.getStore()!);
    await storage.run("a", () => zk.exists("/a", { watch }));
    await storage.run("b", () => zk.addWatch("/b", "persistentRecursive", watch));
    storage.run("closing", () => zk.onClosing(watch));
    for (const path of ["/b", "/a", "/b/c"]) await zk.create(path);
    await storage.run("remove", () => zk.removeWatches("/b", watch));
    storage.run("state", () => zk.onState(watch));
    await zk.close();
    await world.sleep(1);
    expect(seen).toEqual(["b", "a", "b", "b", "closing", "state"]);
  }));

test("diagnostics_channel: each call is published at its start and end in the caller's context, and so is each state", async () => {
  const storage = new AsyncLocalStorage<string>();
  const seen: { client: unknown; line: string }[] = [];
  for (const name of ["request:start", "request:end", "session:state"]) {
    const listener = (message: unknown): void => {
      const { client, method, path, error, state } = message as RequestMessage & StateMessage;
      const words = state ?? `${storage.getStore()} ${method} ${path} ${(error as ZooKeeperError)?.code ?? ""}`;
      seen.push({ client, line: `${name} ${words}`.trim() });
    };
    diagnostics.subscribe(`vivarium:${name}`, listener);
    onTestFinished(() => void diagnostics.unsubscribe(`vivarium:${name}`, listener));
  }
  const zk = await server.client();
  await storage.run("one", () => zk.exists("/"));
  await storage.run("two", () => zk.getData("/missing").catch(() => {}));
  await zk.close();
  expect(seen.filter(({ client }) => client === zk).map(({ line }) => line)).toEqual([
    "session:state connected",
    "request:start one exists /",
    "request:end one exists /",
    "request:start two getData /missing",
    "request:end two getData /missing NONODE",
    "session:state closed",
  ]);
});

test("the OpenTelemetry example makes a span of each call, with its error", async () => {
  const example = pathToFileURL(`${ROOT}/examples/opentelemetry/zookeeper-tracing.js`).href;
  const { traceZooKeeper } = (await import(example)) as { traceZooKeeper: (tracer: object) => () => void };
  const zk = await server.client();
  const span = { setAttribute: vi.fn<() => void>(), setStatus: vi.fn<() => void>(), end: vi.fn<() => void>() };
  const startSpan = vi.fn<() => object>(() => span);
  onTestFinished(traceZooKeeper({ startSpan }));
  await zk.getData("/missing").catch(() => {});
  expect(startSpan.mock.lastCall).toMatchObject(["getData", { attributes: { "zookeeper.path": "/missing" } }]);
  expect(span.setAttribute).toHaveBeenCalledWith("error.type", "NONODE");
  expect(span.end).toHaveBeenCalled();
});
