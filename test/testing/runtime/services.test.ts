/** Whole services in a simulation: servers, HTTP, signals, real I/O and modules. */
import { AsyncLocalStorage } from "node:async_hooks";
import childProcess from "node:child_process";
import crypto from "node:crypto";
import dgram from "node:dgram";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import net from "node:net";
import os from "node:os";
import { buffer, text } from "node:stream/consumers";
import { promisify } from "node:util";
import threads from "node:worker_threads";
import zlib from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import type { World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { failureOf } from "../failure.ts";

const TWICE = { runs: 2, faults: [], faultPeriod: 100, servers: 1, shrinkFor: 0 };
const get = async (url: string, init?: RequestInit) => (await fetch(url, init)).text();
const serve = (world: World, name: string, listener: http.RequestListener) =>
  world.process(name, () => once(http.createServer(listener).listen(80), "listening"), { daemon: true }).done;

test("each process has its own ports, address, host name and environment", () =>
  simulate({ ...TWICE, names: { "api.internal": "bob" } }, async (world) => {
    for (const name of ["ann", "bob"]) {
      await serve(world, name, ({ socket }, response) => {
        process.env["OWNER"] ??= name;
        const own = Object.values(os.networkInterfaces())
          .flat()
          .find((entry) => !entry!.internal)!;
        response.end(`${os.hostname()} ${process.env["OWNER"]} ${own.address} ${socket.remoteAddress}`);
      });
    }
    expect(await get("http://10.0.1.2/")).toBe("ann ann 10.0.1.2 10.0.1.1");
    expect(await get("http://api.internal/")).toBe("bob bob 10.0.1.3 10.0.1.1");
    expect(process.env["OWNER"]).toBeUndefined();
    expect((await fetch("http://ann/")).headers.get("date")).toContain("2024");
    // The global agent must not hand one process's connection to the next.
    const call = async () => text((await once(http.get("http://ann/"), "response"))[0]);
    for (const n of [4, 5]) expect(await world.process(`client${n}`, call).done).toContain(`10.0.1.${n}`);
  }));

test("a loopback port is private to its process, and cannot be bound twice", () =>
  simulate(TWICE, async (world) => {
    const server = http.createServer((_, response) => response.end("up")).listen(80, "127.0.0.1");
    expect(await get("http://localhost/")).toBe("up");
    await expect(once(net.createServer().listen(80), "listening")).rejects.toMatchObject({ code: "EADDRINUSE" });
    await world.process("ann", () =>
      expect(get("http://test/")).rejects.toMatchObject({ cause: { code: "ECONNREFUSED" } }),
    ).done;
    await once(server.close(), "close");
  }));

test("simulated TCP supports half-close and backpressure", () =>
  simulate(TWICE, async (world) => {
    const echo = (socket: net.Socket) => void setTimeout(() => socket.pipe(socket), 50);
    await world.process("echo", () => net.createServer({ allowHalfOpen: true }, echo).listen(7)).done;
    const socket = net.connect(7, "echo");
    await once(socket, "connect");
    let sent = 1;
    while (socket.write(Buffer.alloc(10_000))) sent++;
    expect((await buffer(socket.end(Buffer.alloc(500_000)))).length).toBe(sent * 10_000 + 500_000);
  }));

test("fetch supports bodies, redirects and gzip, and is affected by faults", () =>
  simulate({ ...TWICE, faultPeriod: 1000 }, async (world) => {
    await serve(world, "api", (request, response) => {
      if (request.url === "/old") response.writeHead(307, { location: "/" }).end();
      else if (request.url === "/stream") response.write("a");
      else request.pipe(zlib.createGzip()).pipe(response.setHeader("content-encoding", "gzip"));
    });
    const body = crypto.randomBytes(100_000).toString("hex");
    expect((await get("http://api/old", { method: "POST", body })) === body).toBe(true);
    world.partition([["test"], ["api"]], 100);
    await expect(get("http://api/", { signal: AbortSignal.timeout(50) })).rejects.toThrow("timeout");
    await world.sleep(100);
    const stream = await fetch("http://api/stream");
    world.crash("api", 100);
    await expect(stream.text()).rejects.toThrow("terminated");
    await expect(get("http://api/")).rejects.toThrow("fetch failed");
    await world.sleep(200);
    expect(await get("http://api/")).toBe("");
  }));

test("a multipart HTTP body, boundary included, has the same bytes for the same seed", async () => {
  const upload = async (world: World) => {
    await serve(world, "api", (request, response) =>
      request.pipe(response.setHeader("content-type", request.headers["content-type"]!)),
    );
    const body = new FormData();
    body.set("a", "b");
    expect((await (await fetch("http://api/", { method: "POST", body })).formData()).get("a")).toBe("b");
  };
  expect((await simulate(TWICE, upload)).hash).toBe((await simulate(TWICE, upload)).hash);
});

test("SIGTERM lets a service with a handler finish its requests, and kills one without a handler", () =>
  simulate(TWICE, async (world) => {
    const api = world.process("api", ({ run }) => {
      const server = http.createServer(
        (_, response) => void setTimeout(() => response.setHeader("connection", "close").end(`${run}`), 20),
      );
      process.on("SIGTERM", () => server.close());
      server.listen(80);
    });
    await serve(world, "plain", (_, response) => response.end());
    setTimeout(() => api.stop(10), 10);
    world.strike({ kind: "stop", host: "plain" });
    expect(await get("http://api/")).toBe("1");
    await world.sleep(50);
    expect(await get("http://api/")).toBe("2");
    await expect(get("http://plain/")).rejects.toThrow("fetch failed");
  }));

test("bytes that a process writes just before it exits still reach the peer", () =>
  simulate(TWICE, async (world) => {
    await serve(world, "api", (_, response) => {
      response.end("bye");
      process.exit(0);
    });
    expect(await get("http://api/")).toBe("bye");
  }));

test("socket and file events run in the async context of their call", () =>
  simulate(TWICE, async () => {
    const storage = new AsyncLocalStorage();
    const contextOf = (start: (done: () => void) => unknown) =>
      storage.run(7, () => new Promise((resolve) => start(() => resolve(storage.getStore()))));
    expect(await contextOf((done) => net.connect(2181, "127.0.0.1").once("data", done).write("srvr"))).toBe(7);
    expect(await contextOf((done) => net.connect(80, "server1").on("error", done))).toBe(7);
    expect(await contextOf((done) => fs.stat(".", done))).toBe(7);
  }));

test("files, zlib, crypto and import() take no virtual time, and finish in call order", () =>
  simulate(TWICE, async (world) => {
    const began = world.now;
    const order: number[] = [];
    const file = import.meta.filename;
    const calls = [
      promisify(crypto.pbkdf2)("a", "b", 20_000, 8, "sha1"),
      fs.promises.readFile(file),
      crypto.subtle.digest("SHA-1", Buffer.alloc(1)),
      promisify(fs.stat)(file),
    ];
    await Promise.all(calls.map((call, i) => call.then(() => order.push(i))));
    expect(order).toEqual([0, 1, 2, 3]);
    const handle = await fs.promises.open(file);
    expect(await text(handle.createReadStream().pipe(zlib.createDeflate()).pipe(zlib.createInflate()))).toBe(
      fs.readFileSync(file, "utf8"),
    );
    await expect(promisify(zlib.gunzip)("not gzip")).rejects.toMatchObject({ code: "Z_DATA_ERROR" });
    await import("../../../cli/options/integer.ts");
    expect(world.now).toBe(began);
    // A polling loop must not freeze the clock.
    while (world.now === began) await fs.promises.access(file);
  }));

test("an attempt to reach the real system from a simulation fails the test, even if it is caught", async () => {
  let connections = 0;
  const server = net.createServer(() => connections++).listen(0, "127.0.0.1");
  const udp = dgram.createSocket("udp4").bind(0, "127.0.0.1");
  onTestFinished(() => [server, udp].forEach((one) => one.close()));
  await Promise.all([once(server, "listening"), once(udp, "listening")]);
  const socket = new net.Socket();
  const escapes = {
    "a real socket": () => socket.connect((server.address() as net.AddressInfo).port, "127.0.0.1"),
    UDP: () => udp.send("x", udp.address().port, "127.0.0.1"),
    "the Unix socket": () => net.createServer().listen(`${os.tmpdir()}/vivarium-${crypto.randomUUID()}.sock`),
    "a child process": () => childProcess.spawn(process.execPath, ["--version"]),
    "a worker thread": () => new threads.Worker("", { eval: true }),
  };
  for (const [what, escape] of Object.entries(escapes)) {
    const { message } = await failureOf(simulate(TWICE, () => expect(escape).toThrow()));
    expect(message).toContain(`test uses ${what}`);
  }
  expect(connections).toBe(0);
});
