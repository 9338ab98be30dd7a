/** What the host contract does not show: when a connection has a `net.Socket`, and how a burst of them is batched. */
import net from "node:net";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { Actor, CloseCause, ConnId } from "../../../core/actor.ts";
import { BareSocket } from "../../../net/host/bare-socket.ts";
import { startNetHost } from "../../../net/host/host.ts";
import type { NetHost } from "../../../net/host/host.ts";
import { idle } from "../../../sim/world/idle-actor.ts";

afterEach(() => void vi.restoreAllMocks());

async function start(actor: Partial<Actor>): Promise<NetHost> {
  const listeners = [{ port: "client" as const, host: "127.0.0.1", tcpPort: 0, keepAlive: true }];
  const host = await startNetHost({ ...idle, ...actor }, { listeners, bareSockets: true });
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
    onClosed: (_cx, _conn, cause) => void causes.push(cause),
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
  expect([reading.mock.calls.length, wrap.mock.calls.length]).toEqual([process.platform === "win32" ? 0 : 1, 0]);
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

test("bare sockets: a write to a peer that has reset the connection closes it as reset", async () => {
  const { host, socket, causes } = await echoed();
  socket.resetAndDestroy();
  host.run((cx) => cx.send(1 as ConnId, Buffer.from("late")));
  await until(() => causes.length > 0);
  expect(causes).toEqual(["reset"]);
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
});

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
  expect(Math.max(...batches)).toBeLessThanOrEqual(17);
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
