/** Unmodified code and client libraries get the simulated platform through Node's usual APIs. */
import crypto from "node:crypto";
import dns from "node:dns";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import type { NetConnectOpts as ConnectOptions } from "node:net";
import net from "node:net";
import os from "node:os";
import { text } from "node:stream/consumers";
import tls from "node:tls";
import timers, { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { connect } from "../../../net/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { zookeeper } from "../../support/node-zookeeper-client.ts";

type Fill = (into: Uint16Array, done: (error: Error | null, filled: Uint16Array) => void) => void;
const FEW = { runs: 5, faults: [] };
const ONE = { ...FEW, runs: 1 };

/** Runs `main` to its end in the simulated process ann. */
function asAnn(options: object, main: (world: World) => Promise<void>): Promise<unknown> {
  return simulate(options, (world) => world.process("ann", () => main(world)).done);
}

test("the unmodified node-zookeeper-client package connects to the simulated ensemble", async () => {
  await simulate(FEW, async (world) => {
    const created = world.process("ann", async () => {
      const zk = zookeeper.createClient("zk1.example.com:2181,server2", { sessionTimeout: 1000 });
      await new Promise<void>((resolve) => {
        zk.once("connected", resolve);
        zk.connect();
      });
      const path = await new Promise((resolve, reject) => {
        const { ACL, CreateMode } = zookeeper;
        zk.create("/a", Buffer.from("x"), ACL["OPEN_ACL_UNSAFE"], CreateMode["PERSISTENT"]!, (error, its) =>
          error ? reject(error) : resolve(its),
        );
      });
      zk.close();
      return path;
    });
    expect(await created.done).toBe("/a");
    expect(world.tree().get("/a")?.data).toBe("x");
  });
}, 20_000);

test("the package's Node client works in a simulation under all client faults", async () => {
  await simulate({ runs: 10 }, (world) => {
    world.process("ann", async () => {
      const zk = await connect("localhost:2181,server2:2181,server3:2181", { connectTimeout: 60_000 });
      await zk.exists("/").catch(() => {});
      await zk.close();
    });
  });
}, 20_000);

test("expire() ends a process's sessions, whichever client library opened them", async () => {
  await simulate(FEW, async (world) => {
    const states: string[] = [];
    const ann = world.process("ann", async () => {
      await (await connect("server1:2181")).close();
      await connect("server1:2181", { onState: (state) => states.push(state) });
      await sleep(60_000);
    });
    await world.until(() => states.includes("connected"));
    await ann.expire();
    await world.until(() => states.includes("expired"), 1000);
    ann.crash();
  });
});

test("using a client that another process or run opened fails the test", async () => {
  const SHARED = "this client was opened by another process or run";
  const opens: readonly ((environment: Environment) => Promise<ZooKeeper>)[] = [
    (environment) => environment.connect(),
    () => connect("server1:2181"),
  ];
  for (const open of opens) {
    let kept: ZooKeeper | undefined;
    const run = simulate({ ...FEW, shrinkFor: 0 }, (world) => {
      world.process("ann", async (environment) => {
        kept ??= await open(environment);
        await kept.exists("/");
      });
    });
    await expect(run).rejects.toThrow(SHARED);
  }
});

test("process.exit ends only the simulated process that calls it", async () => {
  await simulate(FEW, async (world) => {
    const codes: number[] = [];
    const ann = world.process(
      "ann",
      async ({ connect, run }) => {
        await (await connect()).create(`/${run}`, null, { mode: "ephemeral" });
        codes.push(run === 1 ? 1 : 0);
        process.exit(codes.at(-1));
      },
      { restartAfter: 100 },
    );
    await ann.done;
    expect(codes).toEqual([1, 0]);
    // The exit did not close the session.
    expect([...world.tree().keys()]).toContain("/2");
  });
  const run = simulate({ ...FEW, shrinkFor: 0 }, (world) => void world.process("ann", () => process.exit(3)));
  await expect(run).rejects.toThrow(/^ann fails: Error: process\.exit\(3\)/);
});

test("each start of a process has its own pid and listeners, which receive its unhandled rejections", async () => {
  const listeners = (): number => process.listenerCount("unhandledRejection") + process.listenerCount("SIGTERM");
  const before = listeners();
  const pids = new Set([process.pid]);
  const heard: unknown[] = [];
  await simulate(ONE, (world) => {
    const main = async ({ sleep, run }: Environment): Promise<void> => {
      pids.add(process.pid);
      process.once("SIGTERM", () => heard.push("SIGTERM"));
      process.on("unhandledRejection", (error) => {
        heard.push((error as Error).message);
        if (run === 1) process.exit(1);
      });
      process.emit("SIGTERM");
      void Promise.reject(new Error(`run ${run}`));
      await sleep(100);
      heard.push("done");
    };
    world.process("ann", main, { restartAfter: 100 });
    world.process("bob", () => void pids.add(process.pid));
  });
  expect(heard).toEqual(["SIGTERM", "run 1", "SIGTERM", "run 2", "done"]);
  expect(pids.size).toBe(4);
  expect(listeners()).toBe(before);
});

test("an uncaughtException listener gets rejections, timer errors and microtask errors; if it throws, the process fails", async () => {
  const heard: unknown[] = [];
  const run = simulate({ ...ONE, shrinkFor: 0 }, (world) => {
    world.process("ann", async ({ sleep }) => {
      process.on("uncaughtException", (error, origin) => {
        heard.push([error.message, origin]);
        if (error.message === "third") throw new Error("enough");
      });
      void Promise.reject(new Error("first"));
      await sleep(10);
      setTimeout(() => {
        throw new Error("second");
      });
      await sleep(10);
      queueMicrotask(() => {
        throw new Error("third");
      });
      await sleep(10);
    });
  });
  await expect(run).rejects.toThrow(/^ann fails: Error: enough/);
  const once = [
    ["first", "unhandledRejection"],
    ["second", "uncaughtException"],
    ["third", "uncaughtException"],
  ];
  // The run was repeated to record the timeline, and with Vivarium's guarantees.
  expect(heard).toEqual([...once, ...once, ...once]);
});

test("sockets: a refused connection and an unknown host give Node's errors", async () => {
  await simulate(FEW, async (world) => {
    const ends = world.process("ann", async () => {
      const endOf = (host: string, port: number): Promise<unknown> =>
        new Promise((resolve) => {
          const socket = net.connect(port, host);
          socket.on("error", (error) => resolve(Object.assign({ message: error.message }, error)));
          socket.on("connect", () => resolve("connected"));
        });
      return [await endOf("server1", 2181), await endOf("server1", 80), await endOf("nowhere.example.com", 2181)];
    });
    const refused = { code: "ECONNREFUSED", syscall: "connect", address: "10.0.0.1", port: 80 };
    const unknown = { code: "ENOTFOUND", errno: -3008, syscall: "getaddrinfo", hostname: "nowhere.example.com" };
    expect(await ends.done).toEqual([
      "connected",
      { ...refused, errno: -os.constants.errno.ECONNREFUSED, message: "connect ECONNREFUSED 10.0.0.1:80" },
      { ...unknown, message: "getaddrinfo ENOTFOUND nowhere.example.com" },
    ]);
  });
});

test("sockets: the close event says whether there was an error", async () => {
  await asAnn(FEW, async () => {
    const closeOf = (port: number): Promise<unknown> =>
      new Promise((resolve) => {
        const socket = net.connect(port, "server1", () => void socket.destroy());
        const heard: unknown[] = [];
        socket.on("error", () => heard.push("error"));
        socket.on("close", (hadError) => resolve([...heard, hadError]));
      });
    expect([await closeOf(2181), await closeOf(80)]).toEqual([[false], ["error", true]]);
  });
});

test("sockets: the reply to a four-letter word arrives after end()", async () => {
  await simulate(FEW, async (world) => {
    const ann = world.process("ann", () => text(net.connect(2181, "server1").end("srvr")));
    expect(await ann.done).toMatch(/^Zookeeper version: .*\n[^]*Node count: \d+\n$/);
  });
});

test("sockets: end() after a ZooKeeper connect request closes the connection at once", async () => {
  await asAnn(FEW, async () => {
    // A ConnectRequest of 45 bytes, with a timeout and 16 bytes of password.
    const greeting = Buffer.alloc(49);
    greeting[3] = 45;
    greeting.writeInt32BE(20_000, 16);
    greeting[31] = 16;
    const began = Date.now();
    await once(net.connect(2181, "server1").end(greeting).resume(), "close");
    expect(Date.now() - began).toBeLessThan(100);
  });
});

test("sockets: a closed socket can connect again, and an abort signal destroys a socket", async () => {
  await asAnn(FEW, async () => {
    const socket = new net.Socket();
    const answers: string[] = [];
    for (let i = 0; i < 2; i++) {
      socket.connect(2181, "server1").end("srvr");
      let answer = "";
      socket.removeAllListeners("data").on("data", (bytes: Buffer) => (answer += bytes.toString()));
      await once(socket, "close");
      answers.push(answer.slice(0, 9));
    }
    const abandoned = net.connect({ port: 2181, host: "server1", signal: AbortSignal.timeout(50) } as ConnectOptions);
    const [error] = (await once(abandoned, "error")) as [Error];
    expect([...answers, error.name]).toEqual(["Zookeeper", "Zookeeper", "AbortError"]);
  });
});

test("sockets: the pending close of an earlier connection does not close the next one", async () => {
  await asAnn(FEW, async (world) => {
    const socket = net.connect(2181, "server1");
    await once(socket, "connect");
    world.partition([["ann"], ["server1"]], 100);
    socket.end("not a word");
    await sleep(10);
    socket.destroy();
    await once(socket, "close");
    socket.connect(2181, "server2");
    await sleep(300);
    expect(socket.readyState).toBe("open");
  });
});

test("sockets: net.Socket works with or without new, and subclasses are refused", async () => {
  class Talker extends net.Socket {}
  await simulate(FEW, () => {
    const bare = (net.Socket as unknown as () => net.Socket)();
    for (const socket of [bare, new net.Socket(), net.connect(2181, "server1")]) {
      expect(socket).toBeInstanceOf(net.Socket);
      expect(socket.constructor.name).toBe("SimulatedSocket");
    }
    const listener = (): void => {};
    expect(bare.setTimeout(10, listener).setTimeout(0, listener).listenerCount("timeout")).toBe(0);
    expect(() => new Talker()).toThrow("no classes that extend net.Socket");
  });
  expect(new Talker()).toBeInstanceOf(Talker);
  expect(new net.Socket()).not.toBeInstanceOf(Talker);
});

test("the random functions of node:crypto are determined by the seed", async () => {
  const draw = async (): Promise<unknown> => {
    const filled = await promisify(crypto.randomFill as Fill)(new Uint16Array(3));
    const drawn = await new Promise((resolve) => crypto.randomInt(5, 9000, (_, its) => resolve(its)));
    const part = crypto.randomFillSync(new Uint16Array(3), 1, 1);
    expect([part[0], part[2]]).toEqual([0, 0]);
    return [filled, drawn, part, crypto.randomInt(2 ** 40), crypto.randomBytes(3), crypto.randomUUID()];
  };
  const seen: unknown[] = [];
  for (const seed of [1, 1]) {
    await simulate({ seed, runs: 1, faults: [] }, async () => void seen.push(await draw()));
  }
  expect(seen[0]).toEqual(seen[1]);
  await simulate(FEW, () => expect(() => crypto.randomInt(3, 3)).toThrow(RangeError));
});

test("timers: refresh() does not revive a cleared timer, and a NaN delay is treated as in Node", async () => {
  await simulate(FEW, async (world) => {
    let fired = 0;
    const timer = setTimeout(() => fired++, 10);
    timer.refresh();
    clearTimeout(timer);
    timer.refresh();
    await world.sleep(Number.NaN);
    await world.sleep(100);
    expect(fired).toBe(0);
    expect(() => AbortSignal.timeout(Number.NaN)).toThrow(RangeError);
  });
});

test("a setInterval callback may clear its own timer, and the simulated clocks agree with each other", async () => {
  await simulate(FEW, async (world) => {
    let fired = 0;
    setInterval(function (this: NodeJS.Timeout) {
      fired++;
      clearInterval(this);
    }, 10);
    await world.sleep(100);
    expect(fired).toBe(1);
    expect(performance.timeOrigin + performance.now()).toBe(Date.now());
  });
  // Equality helpers check this.
  expect(new Date().constructor).toBe(Date);
});

test("dns: simulated hosts have A records with every resolver, and no other records", async () => {
  await simulate(FEW, async () => {
    const { Resolver, resolve, resolveSrv } = dns.promises;
    expect(await resolve("server1")).toEqual(["10.0.0.1"]);
    expect(await new Resolver().resolve4("server2")).toEqual(["10.0.0.2"]);
    await expect(resolve("server1", "SRV")).rejects.toMatchObject({ code: "ENODATA" });
    await expect(resolveSrv("nowhere.example.com")).rejects.toMatchObject({ code: "ENOTFOUND" });
  });
});

test("hrtime, DNS aliases and the host name come from the simulation", async () => {
  await asAnn({ ...FEW, names: { "zk1.example.com": "server1" } }, async () => {
    const before = process.hrtime.bigint();
    await sleep(20_000);
    const { address } = await dns.promises.lookup("zk1.example.com");
    expect([Number(process.hrtime.bigint() - before) / 1e6, address, os.hostname()]).toEqual([
      20_000,
      "10.0.0.1",
      "ann",
    ]);
  });
});

test("node:timers/promises uses virtual time, and rejects when its signal aborts", async () => {
  await simulate(FEW, async (world) => {
    const began = world.now;
    await timers.scheduler.wait(1000);
    await timers.scheduler.yield();
    const ticks: number[] = [];
    for await (const tick of timers.setInterval(100, "tick")) {
      expect(tick).toBe("tick");
      if (ticks.push(world.now - began) === 3) break;
      // Longer than the interval, so that the next tick is overdue.
      if (ticks.length === 1) await sleep(150);
    }
    expect(ticks).toEqual([1100, 1250, 1300]);
    const outcomes = [
      (signal: AbortSignal) => sleep(60_000, undefined, { signal }),
      (signal: AbortSignal) => promisify(setTimeout)(60_000, undefined, { signal }),
      (signal: AbortSignal) => timers.setInterval(60_000, undefined, { signal })[Symbol.asyncIterator]().next(),
      () => sleep(60_000, undefined, { signal: AbortSignal.abort() }),
    ].map((wait) => wait(AbortSignal.timeout(200)).catch((error: NodeJS.ErrnoException) => [error.name, error.code]));
    expect(await Promise.all(outcomes)).toEqual(outcomes.map(() => ["AbortError", "ABORT_ERR"]));
    expect(world.now - began).toBe(1500);
  });
});

test("world.rename points a DNS name at another server", async () => {
  await simulate({ ...FEW, names: { zk: "server1" } }, async (world) => {
    const ann = world.process("ann", async ({ connect }) => {
      const servers: unknown[] = [];
      for (const server of ["server1", "server2"]) {
        world.rename("zk", server);
        const zk = await connect({ hosts: "zk:2181" });
        await zk.create(`/${server}`);
        servers.push((await dns.promises.lookup("zk")).address);
        await zk.close();
      }
      return servers;
    });
    expect(await ann.done).toEqual(["10.0.0.1", "10.0.0.2"]);
    expect(() => world.rename("zk", "server9")).toThrow("there is no server9");
  });
});

test("timers: a cleared timer does not fire, even if it was due together with the one that cleared it", async () => {
  await simulate(ONE, (world) => {
    const ann = world.process("ann", async () => {
      const fired: string[] = [];
      const timers: NodeJS.Timeout[] = [];
      const both = (delay: number): void => {
        setTimeout(() => clearTimeout(timers.pop()), delay);
        timers.push(setTimeout(() => void fired.push(`after ${delay}`), delay + 20));
      };
      const immediates: NodeJS.Immediate[] = [];
      setImmediate(() => clearImmediate(immediates[0]));
      immediates.push(setImmediate(() => void fired.push("immediate")));
      both(10);
      // After the pause, all timers are due at once.
      ann.pause(500);
      await sleep(1000);
      expect(fired).toEqual([]);
    });
  });
});

test("process.nextTick callbacks run before promise callbacks", async () => {
  await asAnn(ONE, async () => {
    const order: string[] = [];
    setTimeout(() => {
      void Promise.resolve().then(() => order.push("promise"));
      process.nextTick(() => order.push("tick"));
    }, 5);
    await sleep(20);
    expect(order).toEqual(["tick", "promise"]);
  });
});

test("sockets: after end() during a partition, close waits until the partition heals", async () => {
  await asAnn(ONE, async (world) => {
    const socket = net.connect(2181, "server1");
    await once(socket, "connect");
    world.partition([["ann"], world.servers], 2000);
    const asked = performance.now();
    socket.resume().end();
    await once(socket, "close");
    expect(performance.now() - asked).toBeGreaterThan(1900);
  });
});

test("sockets: a write before a failed connect gets an error", async () => {
  await asAnn(ONE, async () => {
    const socket = net.connect(80, "server1").on("error", () => {});
    const written = new Promise((done) => void socket.write("x", done));
    expect(await written).toMatchObject({ code: "ERR_SOCKET_CLOSED_BEFORE_CONNECTION" });
  });
});

test("dns.lookup and a socket's lookup option behave as in Node", async () => {
  await asAnn(ONE, async () => {
    expect(await promisify(dns.lookup)("server2")).toEqual({ address: "10.0.0.2", family: 4 });
    const { address } = await promisify(dns.lookup)("server3");
    for (const found of [address, [{ address, family: 4 }]]) {
      const lookup: net.TcpNetConnectOpts["lookup"] = (_host, _options, done) => done(null, found, 4);
      const socket = net.connect({ host: "mine", port: 2181, lookup });
      await once(socket, "connect");
      expect(socket.remoteAddress).toBe("10.0.0.3");
      socket.destroy();
    }
    expect(() => net.connect({ host: "server1", port: Number("x") })).toThrow(
      expect.objectContaining({ code: "ERR_SOCKET_BAD_PORT" }),
    );
  });
});

test("TLS and HTTP clients cannot reach a real port from a simulation", async () => {
  const real = net.createServer((socket) => void socket.end("HTTP/1.0 200 OK\r\n\r\n"));
  real.listen(0, "127.0.0.1");
  await once(real, "listening");
  const { port } = real.address() as net.AddressInfo;
  await asAnn(ONE, async () => {
    const refused = { code: "ECONNREFUSED" };
    await expect(once(tls.connect(port, "127.0.0.1"), "secureConnect")).rejects.toMatchObject(refused);
    for (const { get } of [http, https]) {
      await expect(once(get({ port, host: "127.0.0.1" }), "response")).rejects.toMatchObject(refused);
    }
  });
  real.close();
});

test("a busy-wait on the clock fails the test instead of hanging", async () => {
  const run = simulate({ ...ONE, shrinkFor: 0 }, (world) => {
    world.process("ann", () => {
      const began = Date.now();
      while (Date.now() === began);
    });
  });
  await expect(run).rejects.toThrow("waits for the clock in a loop");
});
