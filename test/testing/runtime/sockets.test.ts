/** The simulated sockets, against Node's own on loopback and against tcp(7). */
import { once } from "node:events";
import net from "node:net";
import { expect, test } from "vitest";
import type { World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { runOnce } from "../../../testing/run/run.ts";

const ONCE = { runs: 1, faults: [], servers: 1, shrinkFor: 0 };
const event = (from: NodeJS.EventEmitter, name: string) => new Promise((resolve) => from.once(name, resolve));
const codeOf = (error: unknown) => (error as NodeJS.ErrnoException | null | undefined)?.code;
const write = (socket: net.Socket) => new Promise((resolve) => socket.write("x", (error) => resolve(codeOf(error))));

async function listen(options: net.ServerOpts = {}): Promise<[net.Server, net.TcpNetConnectOpts]> {
  const server = net.createServer(options).listen(0, "127.0.0.1");
  await once(server, "listening");
  return [server, { host: "127.0.0.1", port: (server.address() as net.AddressInfo).port }];
}

async function pair(options: net.ServerOpts = {}): Promise<[client: net.Socket, accepted: net.Socket]> {
  const [server, address] = await listen(options);
  const client = net.connect(address);
  const [[accepted]] = await Promise.all([once(server, "connection"), once(client, "connect")]);
  server.close();
  return [client, accepted as net.Socket];
}

/** The events of a socket until it has closed. */
async function eventsOf(socket: net.Socket): Promise<string[]> {
  const seen: string[] = [];
  for (const name of ["connect", "end", "finish", "error"])
    socket.on(name, (error) => seen.push(codeOf(error) ?? name));
  return [`close ${String(await event(socket.resume(), "close"))}`, ...seen];
}

const SCRIPTS: Record<string, () => Promise<unknown>> = {
  "a last write to a peer that has closed": async () => {
    const [client, accepted] = await pair({ allowHalfOpen: true });
    client.destroy();
    accepted.on("end", () => accepted.end("bye"));
    return eventsOf(accepted);
  },
  "repeated writes to a peer that has closed": async () => {
    const [client, accepted] = await pair({ allowHalfOpen: true });
    client.destroy();
    const events = eventsOf(accepted);
    await event(accepted, "end");
    const results = new Set<unknown>([accepted.readyState]);
    while (!accepted.destroyed) {
      results.add(await write(accepted));
      await new Promise(setImmediate);
    }
    const seen = [[...results], await events];
    // The simulated sockets are Linux's. Windows reports the peer's reset itself, and macOS may.
    return process.platform === "linux" ? seen : JSON.stringify(seen).replaceAll(/ECONN(RESET|ABORTED)/g, "EPIPE");
  },
  "a write after the peer's FIN has ended the socket": async () => {
    const [client, accepted] = await pair();
    accepted.end();
    return [await eventsOf(client), await write(client), client.readyState];
  },
  "a reply after a half-close": async () => {
    const [client, accepted] = await pair({ allowHalfOpen: true });
    accepted.resume().on("end", () => accepted.end("reply"));
    const state = client.end("request").readyState;
    return [state, await Promise.all([event(client, "data").then(String), eventsOf(client), eventsOf(accepted)])];
  },
  resetAndDestroy: async () => {
    const [client, accepted] = await pair();
    return Promise.all([eventsOf(accepted), eventsOf(client.resetAndDestroy())]);
  },
  "a closed port": async () => {
    const [server, address] = await listen();
    await once(server.close(), "close");
    return eventsOf(net.connect(address));
  },
  "a socket that never connects": async () => {
    const socket = new net.Socket();
    return [socket.address(), socket.readyState, socket.destroy().readyState];
  },
  "a connection beyond maxConnections": async () => {
    const [server, address] = await listen();
    server.maxConnections = 1;
    const first = net.connect(address);
    await once(server, "connection");
    const [dropped, events] = await Promise.all([event(server, "drop"), eventsOf(net.connect(address))]);
    first.destroy();
    server.close();
    return [Object.keys(dropped as object).sort(), events];
  },
};

test.each(Object.entries(SCRIPTS))("sockets: as on loopback: %s", async (_, script) => {
  let simulated: unknown;
  await simulate(ONCE, async (world) => void (simulated = await world.process("ann", script).done));
  expect(simulated).toEqual(await script());
});

/** How an attempt to connect at the start of a partition ends, and after how many whole seconds. */
async function connectDuring(lasts: number, port: number, earlierTcp = false): Promise<unknown> {
  let result: unknown;
  const body = (world: World) =>
    void world.process("ann", async ({ now }) => {
      world.partition([["ann"], world.servers], lasts);
      const began = now();
      const socket = net.connect(port, "server1");
      result = [await once(socket, "connect").then(() => "connected", codeOf), Math.floor((now() - began) / 1000)];
      socket.destroy();
    });
  await runOnce({ ...ONCE, seed: 1, faultPeriod: Infinity, earlierTcp }, body);
  return result;
}

test.each([
  [200, 2181, ["connected", 1]],
  [3500, 2181, ["connected", 7]],
  [200, 2182, ["ECONNREFUSED", 1]],
  [200_000, 2181, ["ETIMEDOUT", 127]],
])("sockets: a SYN lost in a partition of %i ms is sent again to port %i", async (lasts, port, result) => {
  expect(await connectDuring(lasts, port)).toEqual(result);
});

test("sockets: in a saved run of an earlier format, a lost SYN fails the attempt", async () => {
  expect(await connectDuring(200, 2181, true)).toEqual(["ETIMEDOUT", expect.any(Number)]);
});

test("sockets: a keep-alive probe finds a connection that the peer has lost", () =>
  simulate(ONCE, async (world) => {
    const serve = () => once(net.createServer((socket) => socket.on("error", () => {})).listen(80), "listening");
    await world.process("bob", serve, { daemon: true }).done;
    const socket = net.connect(80, "bob").setKeepAlive(true, 1000);
    await once(socket, "connect");
    world.strike({ kind: "cut", from: "bob", to: "test", how: "half" });
    expect(await eventsOf(socket)).toEqual(["close true", "ECONNRESET"]);
  }));
