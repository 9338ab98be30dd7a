/** A disk that is full, and an orderly end: what was acknowledged stays, what was not is never promised. */
import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { DiskOp, FileName } from "../../../core/actor.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { ask, isEvent, RawClient, readBody } from "../../support/raw-client.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";

interface Clients {
  readonly bench: ServerBench;
  readonly reader: RawClient;
  readonly writer: RawClient;
}

function withClients(): Clients {
  const bench = new ServerBench({ fourLetterWords: ["*"] });
  const reader = new RawClient(bench, { timeout: 60_000 });
  const writer = new RawClient(bench, { timeout: 60_000 });
  reader.created("/a", "kept");
  reader.created("/mine", "", 1);
  return { bench, reader, writer };
}

/** A server whose disk has no room left, with a client that has just lost a write to that. */
function full(): Clients {
  const { bench, reader, writer } = withClients();
  bench.capacity = used(bench) + 10;
  writer.sendCreate("/lost");
  return { bench, reader, writer };
}

function used(bench: ServerBench): number {
  return bench.names().reduce((sum, name) => sum + bench.files.get(name)!.filled, 0);
}

test("full disk: a client whose write could not be logged is disconnected, since the outcome is unknown", () => {
  const { reader, writer } = full();
  expect(writer.closed).toBe(true);
  expect(writer.take()).toEqual([]);
  expect(reader.closed).toBe(false);
});

test("full disk: writes are refused with NOTREADONLY, while reads, watches and pings are served", () => {
  const { bench, reader, writer } = full();
  expect(reader.dataOf("/a")).toBe("kept");
  expect(reader.create("/b")).toMatchObject({ err: Code.NOTREADONLY, zxid: 4 });
  expect(reader.multi([]).err).toBe(Code.NOTREADONLY);
  expect(reader.setData("/a", "x").err).toBe(Code.NOTREADONLY);
  expect(reader.delete("/a").err).toBe(Code.NOTREADONLY);
  expect(reader.err(OpCode.closeSession)).toBe(Code.NOTREADONLY);
  expect(reader.ping().err).toBe(0);
  expect(reader.sync("/").err).toBe(0);
  expect(reader.stat("/lost")).toBeUndefined();
  expect(writer.resume({ timeout: 60_000 }).dataOf("/a")).toBe("kept");
  expect(ask(bench, "ruok")).toBe("imok");
});

test("full disk: isro says ro and the status names the cause, until there is space again", () => {
  const { bench } = full();
  expect(ask(bench, "isro")).toBe("ro");
  expect(ask(bench, "srvr why")).toMatch(/its disk is full[^]*Name: diskFull/);
  expect(ask(bench, "srvr")).toContain("Mode: standalone");
  bench.capacity = Infinity;
  bench.pass(2100);
  expect(ask(bench, "isro")).toBe("rw");
});

test("full disk: a new client may read, and keeps its session once there is space again", () => {
  const { bench } = full();
  const client = new RawClient(bench, { timeout: 60_000 });
  expect([client.dataOf("/a"), client.create("/b").err]).toEqual(["kept", Code.NOTREADONLY]);
  const brief = new RawClient(bench);
  expect([brief.closeSession().err, brief.closed]).toEqual([0, true]);
  bench.capacity = Infinity;
  bench.pass(2100);
  bench.crashAndRestart();
  const again = client.resume({ timeout: 60_000 });
  expect(again.created("/own", "", 1)).toBe("/own");
  expect(again.closeSession().err).toBe(0);
  expect(new RawClient(bench).children("/")).toEqual(["a", "mine", "zookeeper"]);
});

test("full disk: a session opened while it is full expires if the disk fills again before it is logged", () => {
  const { bench } = full();
  const client = new RawClient(bench, { timeout: 60_000 });
  const { capacity } = bench;
  bench.capacity = Infinity;
  bench.diskHeld = true;
  bench.pass(1100);
  while (!bench.trace.at(-1)!.startsWith("remove")) bench.completeDisk();
  bench.capacity = capacity;
  bench.releaseDisk();
  expect(client.closed).toBe(true);
  expect(client.resume().welcome!.timeOut).toBe(0);
  expect(new RawClient(bench).dataOf("/a")).toBe("kept");
});

test("full disk: writes resume automatically when there is space, with consecutive zxids", () => {
  const { bench, reader } = full();
  bench.pass(10_000);
  expect(reader.create("/b").err).toBe(Code.NOTREADONLY);
  bench.capacity = Infinity;
  bench.pass(2100);
  expect(reader.create("/b")).toMatchObject({ err: 0, zxid: 5 });
  expect(bench.names().filter((name) => name.includes("probe"))).toEqual([]);
  bench.crashAndRestart();
  const again = reader.resume({ timeout: 60_000 });
  expect(again.welcome!.timeOut).toBe(60_000);
  expect(again.children("/")).toEqual(["a", "b", "mine", "zookeeper"]);
});

test("full disk: removing the failed write from the log does not time out, however slow the disk is", () => {
  const { bench, reader, writer } = withClients();
  bench.capacity = used(bench) + 10;
  bench.diskHeld = true;
  writer.sendCreate("/lost");
  while (!bench.trace.at(-1)!.startsWith("truncate")) bench.completeDisk();
  bench.pass(5000);
  bench.diskHeld = false;
  bench.capacity = Infinity;
  bench.pass(2100);
  expect(reader.create("/b").err).toBe(0);
});

test("full disk: if even the truncation fails for lack of space, it is retried every second", () => {
  const { bench, reader, writer } = withClients();
  const log = bench.names().findLast((name) => name.startsWith("log/"))!;
  let isFull = true;
  Object.defineProperty(bench.files.get(log), "failure", { get: () => (isFull ? "full" : undefined), set: () => {} });
  writer.sendCreate("/lost");
  const { length } = bench.trace;
  bench.pass(10_000);
  expect(bench.trace.slice(length).filter((line) => line.startsWith("truncate")).length).toBe(10);
  isFull = false;
  bench.pass(2100);
  expect(reader.create("/b").err).toBe(0);
});

test("full disk: a session whose closeSession was not logged can be resumed; later requests were dropped", () => {
  const { bench, reader } = withClients();
  const client = new RawClient(bench, { timeout: 6000 });
  bench.capacity = used(bench) + 10;
  bench.diskHeld = true;
  bench.pass(9500);
  expect(bench.state.sessions.isClosing(client.session)).toBe(true);
  client.send(OpCode.exists, readBody("/a"));
  bench.releaseDisk();
  expect([client.take(), client.closed, reader.closed]).toEqual([[], true, false]);
  expect(client.resume().stat("/a")).toBeDefined();
});

test("full disk: no acknowledged write is lost if the process crashes", () => {
  const { bench, reader } = full();
  bench.capacity = Infinity;
  bench.crashAndRestart((_name, unsynced) => unsynced);
  expect(reader.resume().children("/")).toEqual(["a", "mine", "zookeeper"]);
});

test("full disk: sessions do not expire until their expiry can be logged", () => {
  const { bench, reader, writer } = full();
  reader.peer.cut();
  bench.pass(200_000);
  expect(bench.state.sessions.size).toBe(2);
  bench.capacity = Infinity;
  bench.pass(100_000);
  expect(bench.state.sessions.size).toBe(0);
  expect(writer.resume().welcome!.timeOut).toBe(0);
  expect(new RawClient(bench).children("/")).toEqual(["a", "zookeeper"]);
});

test("full disk: filling the disk repeatedly loses no acknowledged write and acknowledges no zxid twice", () => {
  const bench = new ServerBench({ snapCount: 20 });
  let client = new RawClient(bench, { timeout: 60_000 });
  const acknowledged: string[] = [];
  const zxids = new Set<number>();
  for (let round = 0; round < 30; round++) {
    bench.capacity = used(bench) + 100 + 37 * round;
    for (let i = 0; i < 20; i++) {
      const name = `n${round}-${i}`;
      if (client.closed) client = client.resume({ timeout: 60_000 });
      client.sendCreate(`/${name}`, "data");
      for (const packet of client.take()) {
        if (isEvent(packet) || packet.err !== 0) continue;
        acknowledged.push(name);
        expect(zxids.has(packet.zxid)).toBe(false);
        zxids.add(packet.zxid);
      }
    }
    bench.capacity = Infinity;
    bench.pass(2500);
    if (round % 5 === 4) bench.crashAndRestart((_name, unsynced) => Math.floor(unsynced / 2));
  }
  const final = client.resume({ timeout: 60_000 });
  expect(acknowledged.length).toBeGreaterThan(50);
  expect(final.children("/")).toEqual([...acknowledged, "zookeeper"].sort());
});

test("full disk: a snapshot without space is abandoned, with no other effect", () => {
  const { bench, client } = serverWithClient({ snapCount: 10 }, { timeout: 60_000 });
  for (let i = 0; i < 5; i++) client.created(`/big${i}`, "x".repeat(10_000));
  bench.pass(100);
  const snapshots = (): string[] => bench.names().filter((name) => name.includes("/snapshot."));
  const before = snapshots();
  // Room for the log's entries, not for a copy of the tree.
  bench.capacity = used(bench) + 30_000;
  for (let i = 0; i < 20; i++) expect(client.create(`/n${i}`).err).toBe(0);
  bench.pass(100);
  expect(snapshots()).toEqual(before);
  expect(bench.state.stats.counters.get("snapshot_error_count")).toBeGreaterThan(0);
  bench.capacity = Infinity;
  for (let i = 20; i < 50; i++) expect(client.create(`/n${i}`).err).toBe(0);
  bench.pass(100);
  expect(snapshots().length).toBeGreaterThan(before.length);
  bench.crashAndRestart();
  expect(client.resume({ timeout: 60_000 }).children("/").length).toBe(56);
});

test("a log disk error other than a full disk stops the process", () => {
  const { bench, client } = serverWithClient();
  client.created("/a");
  for (const [name, file] of bench.files) if (name.startsWith("log/")) file.failure = "io";
  client.sendCreate("/b");
  expect(bench.halted).toMatch(/^1 .*log/);
  expect(client.take()).toEqual([]);
  bench.restart();
  expect(client.resume().stat("/a")).toBeDefined();
});

test("graceful stop: accepted requests are finished and answered, and the exit code is 0", () => {
  const { bench, client } = serverWithClient();
  bench.diskHeld = true;
  bench.turnHeld = true;
  for (let i = 0; i < 5; i++) client.sendCreate(`/a${i}`);
  bench.requestStop();
  client.sendCreate("/late");
  expect(bench.halted).toBeUndefined();
  bench.turnHeld = false;
  bench.releaseDisk();
  expect(bench.halted).toBe("0 stopped");
  expect(client.take().length).toBe(5);
  bench.crashAndRestart(() => 0);
});

test("graceful stop: during recovery, the server exits as soon as recovery ends", () => {
  const bench = new ServerBench({}, { asleep: true });
  bench.diskHeld = true;
  bench.start();
  bench.requestStop();
  bench.releaseDisk();
  expect(bench.halted).toBe("0 stopped");
});

test("graceful stop: an idle server, or one with a full disk, exits immediately", () => {
  const idle = new ServerBench();
  idle.requestStop();
  expect(idle.halted).toBe("0 stopped");
  const { bench } = full();
  bench.requestStop();
  expect(bench.halted).toBe("0 stopped");
});

test("graceful stop: all acknowledged writes are present after a restart", () => {
  const { bench, client } = serverWithClient({}, { timeout: 60_000 });
  for (let i = 0; i < 50; i++) client.created(`/a${i}`, `${i}`, i % 2);
  const digest = bench.state.tree.treeDigest.toBigInt();
  bench.requestStop();
  bench.crashAndRestart();
  expect(bench.state.tree.treeDigest.toBigInt()).toBe(digest);
  expect(client.resume().children("/").length).toBe(51);
});

test("autopurge logs the files that it removes, and its failures", () => {
  class StickyBench extends ServerBench {
    sticky = false;
    override remove(op: DiskOp, name: FileName): void {
      if (!this.sticky) return super.remove(op, name);
      this.files.get(name)!.failure = "denied";
      this.sync(op, name);
    }
  }
  const lines: unknown[] = [];
  const log = (level: string, message: string, fields?: object): void => {
    if (message.includes("old snapshots")) lines.push([level, fields]);
  };
  const hour = 3_600_000;
  const bench = new StickyBench({ purgeInterval: hour }, { facts: { ...NO_FACTS, log } });
  const copy = (zxid: number): void =>
    bench.write(`data/version-2/snapshot.${zxid}`, bench.read("data/version-2/snapshot.0"));
  for (const zxid of [4, 3, 2, 1]) copy(zxid);
  bench.pass(hour);
  expect(lines.splice(0)).toEqual([["info", { removed: 2 }]]);
  bench.pass(hour);
  expect(lines).toEqual([]);
  bench.write("data/version-2/snapshot.0", bench.read("data/version-2/snapshot.4"));
  bench.sticky = true;
  bench.pass(hour);
  expect(lines).toEqual([["warn", { removed: 0, failure: expect.any(String) }]]);
});

test("with db.autocreate=false, a server without a database stops", () => {
  expect(new ServerBench({ dbAutocreate: false }).halted).toMatch(/^3 there is no database/);
});
