/** The fault proxy, as seen by the sockets at both ends. */
import net from "node:net";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { FaultProxy } from "../../../real/proxy/fault-proxy.ts";
import { freePort } from "../../../real/servers/free-port.ts";
import type { Address } from "../../../core/actor.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { ASKER, formatKey } from "../../../core/protocol/admission-messages.ts";
import { readGreeting, writeGreeting } from "../../../core/protocol/election-messages.ts";
import { isOpen, listen } from "../../net/loopback.ts";
import { until } from "../../support/until.ts";

/** One end of a connection, and the data that it has received. */
class End {
  readonly socket: net.Socket;
  heard: Buffer = Buffer.alloc(0);
  error = "";
  closed = false;

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.on("data", (bytes: Buffer) => (this.heard = Buffer.concat([this.heard, bytes])));
    socket.on("error", (error: NodeJS.ErrnoException) => (this.error = error.code ?? ""));
    socket.on("close", () => (this.closed = true));
  }
  get text(): string {
    return this.heard.toString("latin1");
  }
}

let proxy: FaultProxy;
let server: net.Server;
let target: number;
let port: number;
const accepted: End[] = [];
const ends: End[] = [];

beforeEach(async () => {
  proxy = new FaultProxy();
  target = await freePort();
  server = net.createServer((socket) => void accepted.push(new End(socket)));
  await new Promise<void>((resolve) => server.listen(target, "127.0.0.1", resolve));
  port = await proxy.open({ from: "client1", to: "server1", port: "client", target });
});
afterEach(() => {
  for (const { socket } of [...ends.splice(0), ...accepted.splice(0)]) socket.destroy();
  proxy.close();
  server.close();
});

function dial(): End {
  const end = new End(net.connect(port, "127.0.0.1"));
  ends.push(end);
  return end;
}
async function connected(): Promise<[client: End, server: End]> {
  const client = dial();
  client.socket.write("hello");
  const other = await until("the server hears it", () => accepted.find(({ text }) => text === "hello"));
  other.heard = Buffer.alloc(0);
  return [client, other];
}

test("a blocked direction delivers its data only after all blocks are lifted; the other direction stays open", async () => {
  const [client, other] = await connected();
  proxy.block("client1", "server1");
  proxy.block("client1", "server1");
  client.socket.write("one");
  other.socket.write("back");
  await until("the way back is open", () => client.text === "back");
  proxy.unblock("client1", "server1");
  client.socket.write("two");
  other.socket.write("again");
  await until("a round trip", () => client.text === "backagain");
  expect(other.text).toBe("");
  proxy.unblock("client1", "server1");
  await until("it is mended", () => other.text === "onetwo");
});

test("a blocked direction also holds back the close of a connection", async () => {
  const [client, other] = await connected();
  proxy.block("client1", "server1");
  client.socket.destroy();
  await until("its own socket closes", () => client.closed);
  other.socket.write("still there?");
  proxy.heal();
  await until("the close arrives", () => other.closed);
});

test("a cut resets both ends of a connection; a half-open cut resets the second only when it next sends", async () => {
  const [client, other] = await connected();
  expect(proxy.cut("server1", "client1")).toBe(1);
  await until("both see it", () => client.closed && other.closed);
  const [losing, unaware] = await connected();
  proxy.cut("client1", "server1", "half");
  await until("one sees it", () => losing.closed);
  expect([losing.error, unaware.closed]).toEqual(["ECONNRESET", false]);
  unaware.socket.write("hello?");
  await until("the other learns when it speaks", () => unaware.closed);
});

test("the proxy refuses new connections to a host that is absent or refusing, and keeps existing ones", async () => {
  const [client, other] = await connected();
  const end = proxy.refuse({ host: "server1", port: "client", how: "refused" });
  const refused = dial();
  await until("it is refused", () => refused.closed);
  expect(refused.error).toBe("ECONNREFUSED");
  client.socket.write("go on");
  await until("the old one goes on", () => other.text === "go on");
  end();
  await connected();
  proxy.setPresent("server1", false);
  const absent = dial();
  await until("the connection is refused", () => absent.closed);
  expect(absent.error).toBe("ECONNREFUSED");
});

test("a slow or bandwidth-limited link delivers late, but in order", async () => {
  const [client, other] = await connected();
  const [endSlow, endNarrow] = [
    proxy.impair("client1", "server1", { by: 40_000 }),
    proxy.impair("client1", "server1", { bytesPerMilli: 100 }),
  ];
  const began = performance.now();
  client.socket.write("a".repeat(10_000));
  await until("the beginning has come", () => other.heard.length > 0);
  endSlow();
  endNarrow();
  client.socket.write("b");
  await until("all of it has come", () => other.heard.length === 10_001);
  expect(other.text).toBe(`${"a".repeat(10_000)}b`);
  // 40 ms of latency, and 100 ms for the bandwidth. The number of chunks depends on the reader.
  expect(performance.now() - began).toBeGreaterThanOrEqual(139);
});

test("the garble fault corrupts a byte in transit", async () => {
  const [client, other] = await connected();
  proxy.garble("client1", "server1", 1);
  client.socket.write("abc");
  await until("it came", () => other.heard.length === 3);
  expect([...other.heard]).toEqual([0x61, 0x62 ^ 0xff, 0x63]);
});

test("a listener on the proxy sees a message before it is forwarded, and can drop it with a cut", async () => {
  const [client, other] = await connected();
  const heard: string[] = [];
  const end = proxy.overhear((from, to, bytes, start, stop) => {
    heard.push(`${from.host.name} to ${to} on ${from.to}: ${Buffer.from(bytes.subarray(start, stop)).toString()}`);
    proxy.cut("client1", "server1");
  });
  expect([...proxy.standing()].map(({ host }) => host.name)).toEqual(["client1", "server1"]);
  client.socket.write("unheard-of");
  await until("both lose the connection", () => client.closed && other.closed);
  expect(heard).toEqual(["client1 to server1 on server1:2181: unheard-of"]);
  expect(other.text).toBe("");
  end();
  await connected();
  expect(heard.length).toBe(1);
});

test("the proxy rewrites the address in an election's initial message, so the dial-back is proxied too", async () => {
  const there = { from: "server2", to: "server1", port: "election", target } as const;
  const back = { from: "server1", to: "server2", port: "election", target } as const;
  const [at, callback] = [await proxy.open(there), await proxy.open(back)];
  const greeting = new Writer();
  writeGreeting(greeting, 2, "127.0.0.1:3888" as Address);
  const bytes = Buffer.from(greeting.bytes.subarray(0, greeting.length));
  const socket = net.connect({ port: at, host: "127.0.0.1", noDelay: true });
  ends.push(new End(socket));
  // Send it in two chunks, the second with the bytes that follow it.
  socket.write(bytes.subarray(0, 15));
  socket.write(Buffer.concat([bytes.subarray(15), Buffer.from("more")]));
  const heard = await until("all of it", () => accepted.find(({ text }) => text.endsWith("more"))?.heard);
  const read = readGreeting(heard);
  expect(read).toMatchObject({ id: 2, addresses: [`127.0.0.1:${callback}`] });
});

test.each([
  ["a greeting with a key", 2, formatKey(new Uint8Array(16))],
  ["a question without a key", ASKER + 2, "0.0.0.0:0" as Address],
])("%s passes unchanged", async (_, id, address) => {
  const at = await proxy.open({ from: "server2", to: "server1", port: "election", target });
  await proxy.open({ from: "server1", to: "server2", port: "election", target });
  const greeting = new Writer();
  writeGreeting(greeting, id, address);
  const socket = net.connect(at, "127.0.0.1");
  ends.push(new End(socket));
  socket.write(Buffer.concat([greeting.take(), Buffer.from("more")]));
  const heard = await until("all of it", () => accepted.find(({ text }) => text.endsWith("more"))?.heard);
  expect(readGreeting(heard)).toMatchObject({ id, addresses: [address] });
});

const OTHER_ROUTE = { from: "client2", to: "server1", port: "client" } as const;

test("a port in use: the proxy listens once it is free", async () => {
  const holder = net.createServer();
  const at = await listen(holder, await freePort());
  setTimeout(() => holder.close(), 50);
  expect(await proxy.open({ ...OTHER_ROUTE, target }, at)).toBe(at);
  expect([holder.listening, await isOpen(at)]).toEqual([false, true]);
});

test("a port that stays in use: open rejects with the route and the port, and the route is dropped", async () => {
  const impatient = new FaultProxy(1, { listenWithin: 50 });
  onTestFinished(() => impatient.close());
  const holder = net.createServer();
  const at = await listen(holder, await freePort());
  await expect(impatient.open({ ...OTHER_ROUTE, target }, at)).rejects.toThrow(
    `the proxy from client2 to server1 cannot listen on port ${at}: it is still in use after 50 ms`,
  );
  await new Promise((resolve) => holder.close(resolve));
  impatient.heal();
  expect(await isOpen(at)).toBe(false);
});

test("a port that is taken while its host is absent: the proxy reports it when the host is back", async () => {
  const errors: string[] = [];
  const impatient = new FaultProxy(1, { listenWithin: 50, onError: ({ message }) => errors.push(message) });
  onTestFinished(() => impatient.close());
  const at = await impatient.open({ ...OTHER_ROUTE, target });
  impatient.setPresent("server1", false);
  await listen(net.createServer(), at);
  impatient.setPresent("server1", true);
  await until("the proxy gives up", () => errors.length > 0);
  expect(errors).toEqual([expect.stringContaining(`to server1 cannot listen on port ${at}: it is still in use`)]);
});

test("a port in use: closing the proxy ends the wait", async () => {
  const opening = proxy.open({ ...OTHER_ROUTE, target }, target);
  setTimeout(() => proxy.close(), 50);
  expect(await opening).toBe(target);
});
