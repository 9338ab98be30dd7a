import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { diskOn } from "../../../net/host/disk.ts";
import { BareSockets } from "../../../net/host/bare-socket.ts";
import { startNetHost } from "../../../net/host/host.ts";
import type { NetHost } from "../../../net/host/host.ts";
import type { Actor, Address, ConnId, FileName } from "../../../core/actor.ts";
import { idle } from "../../../core/own-actor.ts";
import { JournalActor } from "./journal-actor.ts";
import { listen } from "../loopback.ts";
import { Site } from "../site.ts";

function makeVolumes(): { data: string; log: string } {
  const { root } = new Site();
  fs.mkdirSync(path.join(root, "version-2"));
  return { data: root, log: root };
}

async function start(actor: Actor, volumes = makeVolumes()): Promise<NetHost> {
  const host = await startNetHost(actor, {
    openDisk: diskOn(volumes),
    bareSockets: BareSockets,
    listeners: [{ port: "client", host: "127.0.0.1", tcpPort: 0 }],
  });
  onTestFinished(() => host.kill());
  return host;
}

/** A client that collects what it gets. */
class Peer {
  readonly socket: net.Socket;
  text = "";
  readonly closed: Promise<void>;
  #wake: (() => void) | undefined;

  constructor(host: NetHost) {
    this.socket = net.connect(host.portOf("client")!, "127.0.0.1");
    this.socket.on("data", (bytes) => {
      this.text += bytes.toString();
      this.#wake?.();
    });
    this.socket.on("error", () => {});
    this.closed = new Promise((resolve) => this.socket.on("close", () => resolve()));
    onTestFinished(() => void this.socket.destroy());
  }
  async until(done: (text: string) => boolean): Promise<void> {
    while (!done(this.text)) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}

test("an echo server on the Node host replies once a byte is durable, and still has it after a restart", async () => {
  const volumes = makeVolumes();
  const first = await start(new JournalActor(), volumes);
  const peer = new Peer(first);
  peer.socket.write("a");
  await peer.until((text) => text === "a");
  peer.socket.write("bc");
  await peer.until((text) => text === "abc");
  await first.kill();
  expect(fs.readFileSync(path.join(volumes.log, "version-2/journal"), "utf8")).toBe("abc");
  const again = new JournalActor();
  const second = await start(again, volumes);
  const other = new Peer(second);
  other.socket.write("d");
  await other.until((text) => text === "d");
  expect(again.recovered).toBe("abc");
  expect(fs.readFileSync(path.join(volumes.log, "version-2/journal"), "utf8")).toBe("abcd");
});

test("a stop flushes queued bytes and then closes every connection", async () => {
  const host = await start({
    ...idle,
    onStopRequested(cx) {
      cx.send(1 as ConnId, Buffer.from("x".repeat(1_000_000)));
      cx.halt(0, "asked to");
    },
  });
  const peer = new Peer(host);
  await new Promise((resolve) => peer.socket.once("connect", resolve));
  await turns(5);
  host.requestStop();
  await peer.closed;
  expect(peer.text.length).toBe(1_000_000);
  expect(await host.halted).toEqual({ code: 0, reason: "asked to" });
});

test("an event handler that throws stops its actor, and none of that event's output is sent", async () => {
  const host = await start({
    ...idle,
    onReceived(cx, conn) {
      cx.send(conn, Buffer.from("never"));
      throw new Error("a bug");
    },
  });
  const peer = new Peer(host);
  peer.socket.write("go");
  await peer.closed;
  expect(peer.text).toBe("");
  expect(await host.halted).toEqual({ code: 1, reason: "a bug" });
});

test("a peer that has finished writing still gets the answer to what it wrote", async () => {
  const causes: string[] = [];
  const host = await start({
    ...idle,
    onReceived: (cx, conn) => cx.send(conn, Buffer.from("imok")),
    onClosed: (_cx, _conn, cause) => void causes.push(cause),
  });
  const peer = new Peer(host);
  peer.socket.end("ruok");
  await peer.closed;
  expect(peer.text).toBe("imok");
  expect(causes).toEqual(["peer"]);
});

test.each([
  ["its peer has finished", true],
  ["it was closed", false],
])("a connection whose peer does not read gets no onClosed when %s, until its send queue is empty", async (_, ends) => {
  let conn: ConnId | undefined;
  const causes: string[] = [];
  const host = await start({
    ...idle,
    onReceived(cx, from) {
      conn = from;
      cx.send(from, new Uint8Array(32 * 1024 * 1024));
      if (!ends) cx.close(from);
    },
    onClosed: (_cx, _conn, cause) => void causes.push(cause),
  });
  const { socket } = new Peer(host);
  socket.pause();
  if (ends) socket.end("go");
  else socket.write("go");
  while (conn === undefined) await turns(1);
  await turns(20);
  expect(causes).toEqual([]);
  socket.resume();
  while (causes.length === 0) await turns(1);
  expect(causes).toEqual([ends ? "peer" : "local"]);
});

test("the peer of a closed connection gets all bytes sent before, even if its own input is unread", async () => {
  const causes: string[] = [];
  const host = await start({
    ...idle,
    onReceived(cx, conn) {
      cx.send(conn, Buffer.from("bye"));
      cx.close(conn);
    },
    onClosed: (_cx, _conn, cause) => void causes.push(cause),
  });
  const peer = new Peer(host);
  peer.socket.write("x".repeat(3_000_000));
  peer.socket.on("end", () => peer.socket.end());
  await peer.closed;
  expect(peer.text).toBe("bye");
  expect(causes).toEqual(["local"]);
});

test("a slow reader grows the send queue, and onDrained fires once", async () => {
  let drained = 0;
  let queued = 0;
  const host = await start({
    ...idle,
    onReceived(cx, conn) {
      for (let i = 0; i < 64; i++) cx.send(conn, new Uint8Array(256 * 1024));
      queued = cx.queued(conn);
    },
    onDrained: () => void drained++,
  });
  const peer = new Peer(host);
  let got = 0;
  peer.socket.removeAllListeners("data");
  peer.socket.pause();
  peer.socket.write("go");
  while (queued === 0) await turns(1);
  await turns(20);
  expect(queued).toBe(16 * 1024 * 1024);
  expect(drained).toBe(0);
  peer.socket.on("data", (bytes) => (got += bytes.length));
  peer.socket.resume();
  while (got < 16 * 1024 * 1024 || drained === 0) await turns(1);
  await turns(5);
  expect(drained).toBe(1);
});

test("a deadline in the past fires after pending input is delivered, and never inside another event", async () => {
  const order: string[] = [];
  let wanted = Infinity;
  let depth = 0;
  const host = await start({
    ...idle,
    onReceived(cx) {
      depth++;
      order.push("received");
      wanted = cx.now - 5;
      depth--;
    },
    onDeadline(cx) {
      order.push(`deadline ${depth} ${cx.now >= wanted}`);
      wanted = Infinity;
    },
    deadline: () => wanted,
  });
  new Peer(host).socket.write("x");
  while (order.length < 2) await turns(1);
  expect(order).toEqual(["received", "deadline 0 true"]);
});

test("a timer with a future deadline fires at or after that time, never before", async () => {
  const seen: number[] = [];
  let wanted = Infinity;
  const host = await start({
    ...idle,
    onStarted: (cx) => void (wanted = cx.now + 7),
    onDeadline(cx) {
      if (cx.now >= wanted) {
        seen.push(cx.now - wanted);
        wanted = Infinity;
        cx.halt(0, "seen");
      }
    },
    deadline: () => wanted,
  });
  await host.halted;
  expect(seen.length).toBe(1);
  expect(seen[0]).toBeGreaterThanOrEqual(0);
});

test("connecting is refused without a listener, unreachable for an unknown name, and otherwise succeeds", async () => {
  const server = await start(idle);
  const got = new Map<ConnId, string>();
  const conns: ConnId[] = [];
  const host = await start({
    ...idle,
    onStarted(cx) {
      conns.push(cx.connect("127.0.0.1:1" as never));
      conns.push(cx.connect("127.0.0.1:99999" as never));
      conns.push(cx.connect(`127.0.0.1:${server.portOf("client")}` as never));
      const own = cx.connect(`127.0.0.1:${server.portOf("client")}` as never);
      cx.close(own);
      conns.push(own);
    },
    onConnected: (_cx, conn) => void got.set(conn, "connected"),
    onClosed: (_cx, conn, cause) => void got.set(conn, cause),
  });
  while (got.size < 4) await turns(1);
  expect(conns.map((conn) => got.get(conn))).toEqual(["refused", "unreachable", "connected", "local"]);
  await host.kill();
});

test("calls into an actor from outside run in order, without waiting for another event", async () => {
  const order: string[] = [];
  let wanted = Infinity;
  const host: NetHost = await start({
    ...idle,
    onReceived(cx) {
      host.run(() => void order.push("during an event"));
      queueMicrotask(() => host.run(() => void order.push("after it")));
      wanted = cx.now + 50;
    },
    onDeadline(cx) {
      if (cx.now < wanted) return;
      wanted = Infinity;
      host.run(() => host.run(() => void order.push("during a call during a deadline")));
    },
    deadline: () => wanted,
  });
  new Peer(host).socket.write("x");
  while (order.length < 3) await turns(1);
  expect(order).toEqual(["during an event", "after it", "during a call during a deadline"]);
});

test("an actor can be asked to stop in the middle of an event, such as by a listener", async () => {
  const host: NetHost = await start({ ...idle, onReceived: () => host.requestStop() });
  new Peer(host).socket.write("x");
  expect(await host.halted).toEqual({ code: 0, reason: "stopped" });
});

test("none of the I/O of an event is performed if its actor is killed during that event", async () => {
  let accepted = 0;
  const server = await start({ ...idle, onAccepted: () => void accepted++ });
  const host: NetHost = await start({
    ...idle,
    onReceived(cx) {
      cx.connect(`127.0.0.1:${server.portOf("client")}` as Address);
      void host.kill();
    },
  });
  new Peer(host).socket.write("x");
  await host.halted;
  // A connection from the killed actor would be accepted before this one.
  new Peer(server);
  while (accepted === 0) await turns(1);
  await turns(5);
  expect(accepted).toBe(1);
});

test("a port in use rejects with the system's error and leaves nothing open", async () => {
  const host = await start(idle);
  const listeners = [{ port: "client" as const, host: "127.0.0.1", tcpPort: host.portOf("client")! }];
  await expect(startNetHost(idle, { listeners })).rejects.toMatchObject({ code: "EADDRINUSE" });
});

test("a turn writes to other servers first, then to the disk, and then to clients", async () => {
  const port = await listen(net.createServer((socket) => socket.on("error", () => {}).resume()));
  const log = "log/version-2/log.1" as FileName;
  let server: ConnId | undefined;
  const host = await start({
    ...idle,
    onStarted: (cx) => void cx.connect(`127.0.0.1:${port}` as Address),
    onConnected: (_cx, conn) => void (server = conn),
    onReceived(cx, conn) {
      cx.send(conn, Buffer.from("C"));
      cx.append(log, Buffer.from("D"));
      cx.send(server!, Buffer.from("S"));
    },
  });
  // oxlint-disable-next-line no-unmodified-loop-condition
  while (server === undefined) await turns(1);
  const writes = vi.spyOn(fs, "writeSync");
  onTestFinished(() => writes.mockRestore());
  const peer = new Peer(host);
  peer.socket.write("go");
  await peer.until((text) => text === "C");
  const order = writes.mock.calls.map(([, bytes]) => Buffer.from(bytes).toString("latin1", 0, 1)).join("");
  // On Windows, sockets are written through Node's streams.
  expect(order).toBe(process.platform === "win32" ? "D" : "SDC");
});

async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
}
