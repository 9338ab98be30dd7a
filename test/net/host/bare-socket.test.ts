/** What the host contract does not show: when a connection has a `net.Socket`, and how a burst of them is batched. */
import net from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Actor, CloseCause, ConnId, Facts } from "../../../core/actor.ts";
import { BareSocket, BareSockets } from "../../../net/host/bare-socket.ts";
import { startNetHost } from "../../../net/host/host.ts";
import type { NetHost } from "../../../net/host/host.ts";
import { idle } from "../../../core/own-actor.ts";
import { Site } from "../site.ts";

const onWindows = process.platform === "win32";
/** The `error` of each warning, and the detail of each close. */
const warnings: unknown[] = [];
const details: (string | undefined)[] = [];
const facts: Facts = {
  ...NO_FACTS,
  log: (level, _, fields) => void (level === "warn" && warnings.push(fields?.["error"])),
};

afterEach(() => {
  vi.restoreAllMocks();
  warnings.length = details.length = 0;
});

async function start(actor: Partial<Actor>): Promise<NetHost> {
  const listeners = [{ port: "client" as const, host: "127.0.0.1", tcpPort: 0, keepAlive: true }];
  const host = await startNetHost({ ...idle, ...actor }, { listeners, bareSockets: BareSockets, facts });
  onTestFinished(async () => void (await host.kill()));
  return host;
}

function dial(host: NetHost): net.Socket {
  const socket = net.connect(host.portOf("client")!, "127.0.0.1").on("error", () => {});
  onTestFinished(() => void socket.destroy());
  return socket;
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setImmediate(resolve));
}

/** An echo server, and a client that has had one answer from it. */
async function echoed(): Promise<{ host: NetHost; socket: net.Socket; causes: CloseCause[] }> {
  const causes: CloseCause[] = [];
  const addresses: string[] = [];
  const host = await start({
    onAccepted: (_cx, _conn, _port, from) => void addresses.push(from),
    onReceived: (cx, conn, bytes) => cx.send(conn, bytes),
    onClosed: (_cx, _conn, cause, detail) => void (causes.push(cause), details.push(detail)),
  });
  const socket = dial(host);
  socket.write("hello");
  expect(String(await new Promise((resolve) => socket.once("data", resolve)))).toBe("hello");
  expect(addresses).toEqual([`127.0.0.1:${socket.localPort}`]);
  return { host, socket, causes };
}

// On a new major version of Node this fails until NEWEST_TESTED_NODE is raised.
test("bare sockets: a connection that the server answers and closes is never wrapped", async () => {
  const [reading, wrap] = [vi.spyOn(BareSocket.prototype, "startReading"), vi.spyOn(BareSocket.prototype, "wrap")];
  const { host, socket, causes } = await echoed();
  let text = "";
  socket.on("data", (bytes) => (text += String(bytes)));
  host.run((cx) => {
    cx.send(1 as ConnId, Buffer.from("bye"));
    cx.close(1 as ConnId);
  });
  await until(() => socket.readableEnded && causes.length > 0);
  expect([text, causes]).toEqual(["bye", ["local"]]);
  expect([reading.mock.calls.length, wrap.mock.calls.length]).toEqual([onWindows ? 0 : 1, 0]);
});

test.each([
  ["finishes", (socket: net.Socket) => socket.end(), "peer"],
  ["resets", (socket: net.Socket) => socket.resetAndDestroy(), "reset"],
])("bare sockets: a peer that %s gives one close event with that cause", async (_, end, cause) => {
  const { host, socket, causes } = await echoed();
  end(socket);
  await until(() => causes.length > 0);
  await host.close();
  expect(causes).toEqual([cause]);
});

test("bare sockets: a write to a peer that has reset the connection closes it with that error, not EPIPE", async () => {
  const { host, socket, causes } = await echoed();
  socket.resetAndDestroy();
  host.run((cx) => cx.send(1 as ConnId, Buffer.from("late")));
  await until(() => causes.length > 0);
  expect([causes, details]).toEqual([["reset"], [expect.stringContaining("ECONNRESET")]]);
});

test.each(["paused", "just resumed"])(
  "bare sockets: closing a %s connection reads what the peer sends",
  async (state) => {
    const { host, socket, causes } = await echoed();
    // The time for lingering never ends.
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    onTestFinished(() => void vi.useRealTimers());
    socket.pause();
    host.run((cx) => {
      cx.pause(1 as ConnId);
      if (state !== "paused") cx.resume(1 as ConnId);
      cx.send(1 as ConnId, Buffer.from("bye"));
      cx.close(1 as ConnId);
    });
    // More than the kernel's buffers hold.
    expect(await new Promise((resolve) => socket.write(Buffer.alloc(16 << 20), resolve))).toBeFalsy();
    expect([(await socket.toArray()).join(""), causes]).toEqual(["bye", ["local"]]);
  },
);

test("bare sockets: a Node that is newer than the tested ones serves through its streams", async () => {
  const reading = vi.spyOn(BareSocket.prototype, "startReading");
  vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node: "99.0.0" });
  await echoed();
  expect(reading).not.toHaveBeenCalled();
  expect(warnings).toEqual(onWindows ? [] : ["they have not been tested on Node 99.0.0"]);
});

/** The prototype that gives Node's TCP handles the method `name`. */
function handlePrototype(host: NetHost, name: string): Record<string, () => unknown> {
  let owner = Reflect.get(dial(host), "_handle") as object;
  while (!Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner) as object;
  return owner as Record<string, () => unknown>;
}

async function echo(socket: net.Socket): Promise<string> {
  socket.write("again");
  return String(await new Promise((resolve) => socket.once("data", resolve)));
}

function broken(): never {
  throw new Error("changed in this Node");
}

test("bare sockets: if a handle cannot be set up, that connection and later ones use streams, after one warning", async () => {
  const { host, socket } = await echoed();
  const useUserBuffer = vi.spyOn(handlePrototype(host, "useUserBuffer"), "useUserBuffer").mockImplementation(broken);
  expect([await echo(dial(host)), await echo(dial(host)), await echo(socket)]).toEqual(["again", "again", "again"]);
  expect([warnings, useUserBuffer.mock.calls.length]).toEqual(onWindows ? [[], 0] : [["changed in this Node"], 1]);
});

test("bare sockets: if a handle cannot be wrapped, its connection is lost and later ones use streams", async () => {
  const { host, causes } = await echoed();
  const prototype = handlePrototype(host, "useUserBuffer");
  await echo(dial(host));
  vi.spyOn(prototype, "useUserBuffer").mockImplementation(broken);
  host.run((cx) => cx.pause(1 as ConnId));
  await until(() => onWindows || causes.length > 0);
  expect(await echo(dial(host))).toBe("again");
  expect([causes, warnings]).toEqual(onWindows ? [[], []] : [["reset"], ["changed in this Node"]]);
});

test.each([true, false])(
  "bareSockets=%s: a server serves, with bare sockets only if it is true",
  async (bareSockets) => {
    const reading = vi.spyOn(BareSocket.prototype, "startReading");
    const { server } = await new Site(`bareSockets=${bareSockets}`).start();
    const socket = net.connect(server.clientPort!, "127.0.0.1");
    socket.write("srvr");
    expect((await socket.toArray()).join("")).toContain("Mode: standalone");
    expect(reading.mock.calls.length).toBe(bareSockets && !onWindows ? 1 : 0);
  },
);

test("turns: a burst of connections shares turns, at most 17 in one", async () => {
  const turns: number[] = [];
  let accepted = 0;
  const host = await start({
    onAccepted: () => void accepted++,
    deadline: () => (accepted > (turns.at(-1) ?? 0) ? 0 : Infinity),
    onDeadline: () => void turns.push(accepted),
  });
  for (let i = 0; i < 40; i++) dial(host);
  await until(() => turns.at(-1) === 40);
  const batches = turns.map((total, i) => total - (turns[i - 1] ?? 0));
  expect(Math.max(...batches)).toBeGreaterThan(1);
  // A turn has at most 17 polls. In each, libuv accepts one connection, and on Windows up to 32.
  expect(Math.max(...batches)).toBeLessThanOrEqual(onWindows ? 17 * 32 : 17);
});

test("turns: a reply is written before the next slice of long work begins", async () => {
  let [slices, hasReplied] = [0, false];
  let unsent: number | undefined;
  const host = await start({
    onReceived: (cx, conn, bytes) => {
      cx.send(conn, bytes);
      hasReplied = true;
    },
    deadline: () => (unsent === undefined ? 0 : Infinity),
    onDeadline: (cx) => {
      slices++;
      if (hasReplied) unsent = cx.queued(1 as ConnId);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    },
  });
  await until(() => slices > 0);
  dial(host).write("hello");
  await until(() => unsent !== undefined);
  expect(unsent).toBe(0);
});
