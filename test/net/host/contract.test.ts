/**
 * Runs the same tests of the host contract (core/actor.ts, docs/simulator/actors.md) on the simulated and the real host.
 * The simulator's results apply to a real machine only if both hosts behave alike.
 */
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { Address, ConnId, Context, DirectoryName, DiskOp, DiskOutcome, FileName } from "../../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../../core/outbox.ts";
import { quorumTls } from "../../../net/tls/quorum.ts";
import { NetWorld, SimWorld } from "./both-hosts.ts";
import type { Running, World } from "./both-hosts.ts";
import type { Script } from "./probe.ts";
import { ascii as bytes } from "../../support/bytes.ts";
import { has } from "../../support/features.ts";

const DIRECTORY = "log/version-2" as DirectoryName;
const A = "log/version-2/a" as FileName;
const B = "log/version-2/b" as FileName;
const FIRST = 1 as ConnId;

const CERTIFICATES = path.join(import.meta.dirname, "../certificates");
const SETTINGS = { keyStore: `${CERTIFICATES}/server.pem`, trustStore: `${CERTIFICATES}/ca.pem` };
const TLS = quorumTls(SETTINGS, false, ["localhost"], (key) => key);

function textOf(outcome: DiskOutcome | undefined): string {
  return outcome?.kind === "read" ? String.fromCharCode(...outcome.bytes) : `not read: ${JSON.stringify(outcome)}`;
}

describe.each([
  ["sim", () => new SimWorld(1)],
  ["sim, another seed", () => new SimWorld(2)],
  ["net", () => new NetWorld({ bareSockets: true })],
  ["net, with Node's streams", () => new NetWorld({ bareSockets: false })],
  ["net, with TLS", () => new NetWorld({ tls: TLS, bareSockets: true })],
  ["net, with TLS and Node's streams", () => new NetWorld({ tls: TLS, bareSockets: false })],
] as [string, () => World][])("the I/O host contract on %s", (_name, make) => {
  let world: World;
  const all: Running[] = [];
  beforeEach(() => void (world = make()));
  afterEach(async () => {
    await world.end();
    for (const { probe } of all.splice(0)) expect(probe.violations).toEqual([]);
  });

  async function start(script: Script = {}, disk?: string): Promise<Running> {
    const running = await world.start(script, disk);
    all.push(running);
    return running;
  }
  /** A host whose actor connects at once; `FIRST` is the connection's name there. */
  function dial(to: Address, script: Script = {}): Promise<Running> {
    return start({ ...script, onStarted: (cx) => void cx.connect(to) });
  }
  /** Runs `ask` as an event and waits for everything it asked of the disk. */
  async function disk(running: Running, ask: (cx: Context) => DiskOp[]): Promise<DiskOutcome[]> {
    let ops: DiskOp[] | undefined;
    running.run((cx) => void (ops = ask(cx)));
    await world.until(() => ops !== undefined && ops.every((op) => running.probe.outcomes.has(op)));
    return ops!.map((op) => running.probe.outcomes.get(op)!);
  }

  describe("events", () => {
    test("onStarted is an actor's first event, and each call into it from outside is a separate event", async () => {
      const called: string[] = [];
      const one = await start();
      one.run((cx) => {
        called.push("outer");
        one.run(() => void called.push("inner"));
        called.push(`still outer at ${cx.now === cx.now}`);
      });
      await world.until(() => called.length === 3);
      expect(one.probe.log[0]).toBe("started");
      expect(called).toEqual(["outer", "still outer at true", "inner"]);
    });

    test("onDeadline fires at or after the deadline, never before", async () => {
      const waited: number[] = [];
      const one = await start({
        onDeadline(cx) {
          waited.push(cx.now - one.probe.wakeAt);
          one.probe.wakeAt = waited.length < 5 ? cx.now + 3 * waited.length : Infinity;
        },
      });
      one.run((cx) => void (one.probe.wakeAt = cx.now + 7));
      await world.until(() => waited.length >= 5);
      // Calls before the instant would be allowed only if the actor could ignore them; ours would count them.
      expect(waited.every((late) => late >= 0)).toBe(true);
    });

    test("a deadline in the past fires after the current event, and repeatedly until the actor moves it", async () => {
      const order: string[] = [];
      const one = await start({
        onDeadline() {
          order.push("deadline");
          if (order.length > 3) one.probe.wakeAt = Infinity;
        },
      });
      one.run((cx) => {
        one.probe.wakeAt = cx.now - 1000;
        order.push("call");
      });
      await world.until(() => order.length > 3);
      expect(order.slice(0, 4)).toEqual(["call", "deadline", "deadline", "deadline"]);
    });

    test("a deadline that another event moves earlier fires at the new time", async () => {
      let cameAt = 0;
      const one = await start({
        onDeadline(cx) {
          cameAt = cx.now;
          one.probe.wakeAt = Infinity;
        },
      });
      let soon = 0;
      one.run((cx) => void (one.probe.wakeAt = cx.now + 3_600_000));
      one.run((cx) => void (one.probe.wakeAt = soon = cx.now + 2));
      await world.until(() => cameAt > 0);
      expect(cameAt).toBeGreaterThanOrEqual(soon);
      expect(cameAt).toBeLessThan(soon + 3_000_000);
    });

    test("onStopRequested is delivered once, and the hosted code decides when to halt", async () => {
      const one = await start({ onStopRequested: (cx) => cx.halt(0, "asked to") });
      one.requestStop();
      await world.until(() => one.exit() !== undefined);
      expect(one.exit()).toBe(0);
      expect(one.probe.log).toEqual(["started", "stop"]);
    });
  });

  describe("connections", () => {
    test("both sides of a new connection are notified exactly once", async () => {
      const server = await start();
      const client = await dial(server.address);
      await world.until(() => client.probe.count("connected") > 0 && server.probe.count("accepted") > 0);
      expect(client.probe.log).toEqual(["started", "connected 1"]);
      expect(server.probe.log).toEqual(["started", "accepted 1"]);
    });

    test("bytes arrive in order and complete, both ways, however they were sent", async () => {
      const sent = Array.from({ length: 40_000 }, (_, i) => (i * 7 + (i >> 8)) & 0xff);
      const scratch = new Uint8Array(1000);
      const server = await start({ onReceived: (cx, conn, chunk) => cx.send(conn, chunk) });
      const client = await dial(server.address, {
        onConnected(cx, conn) {
          for (let at = 0, size = 1; at < sent.length; size = (size * 3) % 997) {
            const piece = sent.slice(at, at + size);
            // One scratch buffer for all of them: send copies.
            scratch.set(piece, 3);
            cx.send(conn, scratch, 3, 3 + piece.length);
            at += piece.length;
          }
          scratch.fill(0);
        },
      });
      await world.until(() => client.probe.bytesOf(FIRST).length >= sent.length);
      expect(server.probe.bytesOf(FIRST)).toEqual(sent);
      expect(client.probe.bytesOf(FIRST)).toEqual(sent);
    });

    test("bytes sent before the connection is established are delivered afterwards", async () => {
      const server = await start();
      await start({ onStarted: (cx) => cx.send(cx.connect(server.address), bytes("early")) });
      await world.until(() => server.probe.text(FIRST) === "early");
    });

    test("connecting to an address with no listener gives one close event, with the reason refused", async () => {
      const client = await dial(await world.unusedAddress());
      await world.until(() => client.probe.count("closed") > 0);
      expect(client.probe.log).toEqual(["started", "closed 1 refused"]);
    });

    test("closing a connection that is still connecting gives one close event, with the reason local", async () => {
      const server = await start();
      const client = await start({ onStarted: (cx) => cx.close(cx.connect(server.address)) });
      const other = await dial(server.address);
      await world.until(() => client.probe.count("closed") > 0 && other.probe.count("connected") > 0);
      expect(client.probe.log).toEqual(["started", "closed 1 local"]);
    });

    test("close() delivers earlier sends, drops later ones, and gives each side one close event", async () => {
      const server = await start({
        onReceived(cx, conn) {
          cx.send(conn, bytes("bye"));
          cx.close(conn);
          cx.send(conn, bytes("too late"));
          cx.close(conn);
        },
      });
      const client = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("hello")) });
      await world.until(() => client.probe.count("closed") > 0 && server.probe.count("closed") > 0);
      expect(client.probe.text(FIRST)).toBe("bye");
      expect(client.probe.log).toEqual(["started", "connected 1", "closed 1 peer"]);
      expect(server.probe.log).toEqual(["started", "accepted 1", "closed 1 local"]);
    });

    test("nothing is received after close, though the other side goes on sending", async () => {
      const server = await start({ onReceived: (cx, conn) => cx.close(conn) });
      const client = await dial(server.address, {
        onConnected(cx, conn) {
          cx.send(conn, bytes("a"));
          client.probe.wakeAt = cx.now;
        },
        onDeadline: (cx) => cx.send(FIRST, bytes("b")),
        onClosed: () => void (client.probe.wakeAt = Infinity),
      });
      await world.until(() => client.probe.count("closed") > 0 && server.probe.count("closed") > 0);
      // The probe already rejects bytes after onClosed. Here none may arrive between close and onClosed either.
      expect(server.probe.count("closed")).toBe(1);
    });

    test("a connection may be closed within onAccepted", async () => {
      const server = await start({ onAccepted: (cx, conn) => cx.close(conn) });
      const client = await dial(server.address);
      await world.until(() => client.probe.count("closed") > 0 && server.probe.count("closed") > 0);
      expect(server.probe.log).toEqual(["started", "accepted 1", "closed 1 local"]);
    });

    test("killing one side closes the connection on the other", async () => {
      const server = await start();
      const client = await dial(server.address);
      await world.until(() => client.probe.count("connected") > 0 && server.probe.count("accepted") > 0);
      await server.kill();
      await world.until(() => client.probe.count("closed") > 0);
      expect(client.probe.log.at(-1)).toMatch(/^closed 1 (peer|reset)$/);
    });

    test("connection ids are not reused, for incoming or outgoing connections", async () => {
      const server = await start();
      const names: ConnId[] = [];
      const one = await start({
        onAccepted: (_cx, conn) => void names.push(conn),
        onClosed(cx) {
          if (names.length < 6) names.push(cx.connect(server.address));
        },
        onConnected: (cx, conn) => cx.close(conn),
      });
      one.run((cx) => void names.push(cx.connect(server.address)));
      await dial(one.address);
      await dial(one.address);
      await world.until(() => one.probe.count("closed") > 3 && one.probe.count("accepted") === 2);
      expect(new Set(names).size).toBe(names.length);
    });

    test("sends and other operations on a closed connection are ignored", async () => {
      const server = await start({ onAccepted: (cx, conn) => cx.close(conn) });
      let after = false;
      const client = await dial(server.address, {
        onClosed(cx, conn) {
          cx.send(conn, bytes("x"));
          cx.pause(conn);
          cx.resume(conn);
          cx.close(conn);
          cx.send(99 as ConnId, bytes("x"));
          after = true;
        },
      });
      await world.until(() => after);
      const [outcome] = await disk(client, (cx) => [cx.list(DIRECTORY)]);
      expect(outcome!.kind).toBe("listed");
      expect(client.probe.count("closed")).toBe(1);
    });
  });

  describe("backpressure", () => {
    test("queued() includes the bytes sent during the current event", async () => {
      const server = await start();
      const seen: number[] = [];
      await dial(server.address, {
        onConnected(cx, conn) {
          seen.push(cx.queued(conn));
          cx.send(conn, bytes("abc"));
          seen.push(cx.queued(conn));
          cx.send(conn, bytes("de"), 1);
          seen.push(cx.queued(conn));
        },
      });
      await world.until(() => server.probe.text(FIRST) === "abce");
      expect(seen).toEqual([0, 3, 4]);
    });

    test.each([
      ["pause", ["pause"]],
      ["pause, resume and pause", ["pause", "resume", "pause"]],
    ] as const)("after %s a connection delivers nothing, and everything after resume", async (_, calls) => {
      const server = await start({
        onAccepted(cx, conn) {
          if (conn === FIRST) for (const call of calls) cx[call](conn);
        },
        onReceived: (cx) => cx.resume(FIRST),
      });
      const slow = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("one")) });
      await world.until(() => slow.probe.count("connected") > 0);
      slow.run((cx) => cx.send(FIRST, bytes(" two")));
      const other = await dial(server.address);
      await world.until(() => other.probe.count("connected") > 0 && server.probe.count("accepted") > 1);
      expect(server.probe.text(FIRST)).toBe("");
      other.run((cx) => cx.send(FIRST, bytes("go")));
      await world.until(() => server.probe.text(FIRST) === "one two");
    });

    test("pause() inside onReceived holds back later bytes, unless the same event calls resume()", async () => {
      const server = await start({
        onReceived(cx, conn, chunk) {
          cx.pause(conn);
          if (chunk[chunk.length - 1] !== "!".charCodeAt(0)) cx.resume(conn);
        },
      });
      const client = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("abc")) });
      await world.until(() => server.probe.text(FIRST) === "abc");
      client.run((cx) => cx.send(FIRST, bytes("d!")));
      await world.until(() => server.probe.text(FIRST) === "abcd!");
      client.run((cx) => cx.send(FIRST, bytes("e")));
      client.run((cx) => cx.close(FIRST));
      await world.until(() => client.probe.count("closed") > 0);
      expect(server.probe.text(FIRST)).toBe("abcd!");
      server.run((cx) => cx.resume(FIRST));
      await world.until(() => server.probe.count("closed") > 0);
      expect(server.probe.text(FIRST)).toBe("abcd!e");
    });

    test("a paused connection's close event is delivered only after its remaining bytes", async () => {
      const server = await start({ onAccepted: (cx, conn) => cx.pause(conn) });
      const client = await dial(server.address, {
        onConnected(cx, conn) {
          cx.send(conn, bytes("last words"));
          cx.close(conn);
        },
      });
      await world.until(() => client.probe.count("closed") > 0 && server.probe.count("accepted") > 0);
      server.run((cx) => cx.resume(FIRST));
      await world.until(() => server.probe.count("closed") > 0);
      expect(server.probe.text(FIRST)).toBe("last words");
    });

    test("a sender above the high-water mark gets one onDrained when its queue is empty", async () => {
      const chunk = new Uint8Array(QUEUED_HIGH_WATER);
      const chunks = 64;
      let received = 0;
      let whenDrained = -1;
      let queuedAtOnce = 0;
      const server = await start({
        onAccepted: (cx, conn) => cx.pause(conn),
      });
      server.probe.onReceived = (_cx, _conn, piece) => void (received += piece.length);
      const client = await dial(server.address, {
        onConnected(cx, conn) {
          for (let i = 0; i < chunks; i++) cx.send(conn, chunk);
          queuedAtOnce = cx.queued(conn);
        },
        onDrained: (cx, conn) => void (whenDrained = cx.queued(conn)),
      });
      await world.until(() => queuedAtOnce > 0 && server.probe.count("accepted") > 0);
      expect(queuedAtOnce).toBe(chunks * QUEUED_HIGH_WATER);
      expect(whenDrained).toBe(-1);
      // The peer does not read, so the rest stays queued.
      let held = 0;
      client.run((cx) => void (held = cx.queued(FIRST)));
      await world.until(() => held > 0);
      server.run((cx) => cx.resume(FIRST));
      const finish = (): boolean => whenDrained >= 0;
      await world.until(finish);
      expect(whenDrained).toBe(0);
      client.run((cx) => cx.close(FIRST));
      await world.until(() => server.probe.count("closed") > 0);
      expect(received).toBe(chunks * QUEUED_HIGH_WATER);
      expect(client.probe.count("drained")).toBe(1);
    });

    test("a close with a time limit delivers everything to a peer that reads", async () => {
      const server = await start({
        onReceived(cx, conn) {
          cx.send(conn, new Uint8Array(QUEUED_HIGH_WATER));
          cx.close(conn, 3_600_000);
        },
      });
      const client = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("?")) });
      await world.until(() => client.probe.count("closed") > 0 && server.probe.count("closed") > 0);
      expect(client.probe.bytesOf(FIRST)).toHaveLength(QUEUED_HIGH_WATER);
      expect(client.probe.log.at(-1)).toBe("closed 1 peer");
      expect(server.probe.log.at(-1)).toBe("closed 1 local");
    });

    // The kernel's send buffer takes the smaller one whole, and megabytes of the larger one.
    test.each([1, 32])("a close that times out discards %i MiB that the peer has not read", async (mebibytes) => {
      const server = await start({
        onReceived(cx, conn) {
          cx.send(conn, new Uint8Array(mebibytes << 20));
          cx.close(conn, 0);
          cx.halt(0, "done");
        },
      });
      const client = await dial(server.address, {
        onConnected(cx, conn) {
          cx.send(conn, bytes("?"));
          cx.pause(conn);
        },
      });
      let received = 0;
      client.probe.onReceived = (_cx, _conn, piece) => void (received += piece.length);
      await world.until(() => server.exit() !== undefined);
      // Under Wine the reset reaches the peer only after the halt. A listing lets the event loop poll in between.
      await disk(client, (cx) => [cx.list(DIRECTORY)]);
      client.run((cx) => cx.resume(FIRST));
      await world.until(() => client.probe.count("closed") > 0);
      expect(received).toBeLessThan(1 << 19);
    });
  });

  describe("files", () => {
    test("reads see earlier appends, synced or not, and end where the file ends", async () => {
      const one = await start();
      const outcomes = await disk(one, (cx) => {
        cx.append(A, bytes("hello "));
        cx.append(A, bytes("[world]"), 1, 6);
        return [cx.readAt(A, 0, 100), cx.readAt(A, 6, 3), cx.readAt(A, 6, 5), cx.readAt(A, 11, 4), cx.readAt(A, 50, 4)];
      });
      expect(outcomes.map(textOf)).toEqual(["hello world", "wor", "world", "", ""]);
      expect(outcomes.map((outcome) => outcome.kind === "read" && outcome.endOfFile)).toEqual([
        true,
        false,
        true,
        true,
        true,
      ]);
    });

    test("operations on one file complete in the order in which they were asked for", async () => {
      const one = await start();
      const outcomes = await disk(one, (cx) => {
        cx.append(A, bytes("abcdef"));
        const ops = [cx.readAt(A, 0, 10), cx.truncate(A, 3), cx.readAt(A, 0, 10)];
        cx.append(A, bytes("xyz"));
        ops.push(
          cx.sync(A),
          cx.readAt(A, 0, 10),
          cx.rename(A, B),
          cx.readAt(B, 0, 10),
          cx.remove(B),
          cx.readAt(B, 0, 1),
        );
        return ops;
      });
      const shown = outcomes.map((one) => (one.kind === "read" ? textOf(one) : one.kind));
      expect(shown).toEqual([
        "abcdef",
        "truncated",
        "abc",
        "synced",
        "abcxyz",
        "renamed",
        "abcxyz",
        "removed",
        "failed",
      ]);
      const done = one.probe.log.filter((line) => line.startsWith("done")).map((line) => Number(line.split(" ")[1]));
      expect(done).toEqual(done.toSorted((a, b) => a - b));
    });

    test("every operation on a nonexistent file fails as missing", async () => {
      const one = await start();
      const outcomes = await disk(one, (cx) => [
        cx.readAt(A, 0, 1),
        cx.sync(A),
        cx.truncate(A, 0),
        cx.remove(A),
        cx.rename(A, B),
      ]);
      expect(outcomes.map((one) => one.kind === "failed" && one.error)).toEqual(Array(5).fill("missing"));
    });

    test("list() includes files appended before it, in code unit order, and a missing directory is empty", async () => {
      const one = await start();
      const names = ["log.a", "log.10", "log.9", "snapshot.1", "Log.z", "log.B"];
      const [listed, nothing] = await disk(one, (cx) => {
        for (const [index, name] of names.entries()) {
          cx.append(`log/version-2/${name}` as FileName, new Uint8Array(index));
        }
        return [cx.list(DIRECTORY), cx.list("log/elsewhere" as DirectoryName)];
      });
      expect(listed).toEqual({
        kind: "listed",
        files: [
          { name: "Log.z", size: 4 },
          { name: "log.10", size: 1 },
          { name: "log.9", size: 2 },
          { name: "log.B", size: 5 },
          { name: "log.a", size: 0 },
          { name: "snapshot.1", size: 3 },
        ],
      });
      expect(nothing).toEqual({ kind: "listed", files: [] });
    });

    test("reserve() preallocates zeros and does not move the append position", async () => {
      const one = await start();
      const [read, listed] = await disk(one, (cx) => {
        cx.append(A, bytes("ab"));
        cx.reserve(A, 6);
        cx.append(A, bytes("cd"));
        cx.reserve(A, 3);
        return [cx.readAt(A, 0, 100), cx.list(DIRECTORY), cx.sync(A)];
      });
      expect(textOf(read)).toBe("abcd\0\0");
      expect(listed).toEqual({ kind: "listed", files: [{ name: "a", size: 6 }] });
    });

    test("truncate() drops the tail, and appends continue at the new end", async () => {
      const one = await start();
      const [, read] = await disk(one, (cx) => {
        cx.append(A, bytes("abcdef"));
        const ops = [cx.truncate(A, 2)];
        cx.append(A, bytes("X"));
        cx.reserve(A, 6);
        ops.push(cx.readAt(A, 0, 10), cx.sync(A));
        return ops;
      });
      expect(textOf(read)).toBe("abX\0\0\0");
    });

    test("rename() replaces the target, and later appends go to the file under its new name", async () => {
      const one = await start();
      const [, , read, listed] = await disk(one, (cx) => {
        cx.append(B, bytes("old"));
        cx.append(A, bytes("new"));
        const ops = [cx.sync(A), cx.rename(A, B)];
        cx.append(B, bytes("er"));
        cx.append(A, bytes("another"));
        ops.push(cx.readAt(B, 0, 10), cx.list(DIRECTORY), cx.syncDirectory(DIRECTORY));
        return ops;
      });
      expect(textOf(read)).toBe("newer");
      expect(listed).toEqual({
        kind: "listed",
        files: [
          { name: "a", size: 7 },
          { name: "b", size: 5 },
        ],
      });
    });

    test("appending to a removed file starts a new, empty file", async () => {
      const one = await start();
      const [, read] = await disk(one, (cx) => {
        cx.append(A, bytes("old"));
        const ops = [cx.remove(A)];
        cx.append(A, bytes("new"));
        ops.push(cx.readAt(A, 0, 10), cx.sync(A), cx.syncDirectory(DIRECTORY));
        return ops;
      });
      expect(textOf(read)).toBe("new");
    });

    test("the buffer that a read returns is the caller's own, and may be changed", async () => {
      const one = await start();
      const [first] = await disk(one, (cx) => {
        cx.append(A, bytes("abc"));
        return [cx.readAt(A, 0, 3)];
      });
      if (first?.kind === "read") first.bytes.fill(0x7a);
      const [second] = await disk(one, (cx) => [cx.readAt(A, 0, 3)]);
      expect([textOf(first), textOf(second)]).toEqual(["zzz", "abc"]);
    });

    test("files survive a restart of their process, which then appends at their end", async () => {
      const first = await start({}, "kept");
      await disk(first, (cx) => {
        cx.append(A, bytes("one"));
        return [cx.sync(A), cx.syncDirectory(DIRECTORY)];
      });
      await first.kill();
      const second = await start({}, "kept");
      const [read] = await disk(second, (cx) => {
        cx.append(A, bytes(" two"));
        return [cx.readAt(A, 0, 10)];
      });
      expect(textOf(read)).toBe("one two");
    });

    test.each([
      ["written", (): DiskOp[] => []],
      ["read in part", (cx: Context, file: FileName) => [cx.readAt(file, 0, 1)]],
      ["truncated", (cx: Context, file: FileName) => [cx.truncate(file, 2), cx.sync(file)]],
    ])("a file that was %s is closed, so its removal by another process frees its space", async (_, use) => {
      const one = await start();
      const [oldLog, newLog] = ["log/version-2/log.1", "log/version-2/log.2"] as [FileName, FileName];
      for (const file of [A, oldLog, newLog]) {
        await disk(one, (cx) => {
          cx.append(file, bytes("content"));
          return [cx.sync(file)];
        });
      }
      await disk(one, (cx) => [...use(cx, A), ...use(cx, oldLog), cx.list(DIRECTORY)]);
      await disk(one, (cx) => [cx.list(DIRECTORY)]);
      for (const file of [A, oldLog]) one.unlink(file);
      if (has("/proc")) await expect.poll(() => one.heldBytes(), { timeout: 4000 }).toBe(0);
      const reads = await disk(one, (cx) => [cx.readAt(A, 0, 1), cx.readAt(oldLog, 0, 1)]);
      expect(reads).toMatchObject([{ error: "missing" }, { error: "missing" }]);
    });

    test("disk operation ids are not reused", async () => {
      const one = await start();
      const ops: DiskOp[] = [];
      for (let i = 0; i < 3; i++) {
        await disk(one, (cx) => {
          const asked = [cx.list(DIRECTORY), cx.list(DIRECTORY)];
          ops.push(...asked);
          return asked;
        });
      }
      expect(new Set(ops).size).toBe(6);
    });
  });

  describe("halting", () => {
    test("halt() with code 0 delivers the bytes sent before it, and no event follows", async () => {
      const server = await start({
        onReceived(cx, conn) {
          cx.send(conn, bytes("last words"));
          cx.halt(0, "asked to");
          cx.send(conn, bytes(" and more"));
          server.probe.wakeAt = cx.now;
        },
        onDeadline: () => void (server.probe.over = true),
      });
      const client = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("x")) });
      await world.until(() => client.probe.count("closed") > 0 && server.exit() !== undefined);
      expect(server.exit()).toBe(0);
      expect(client.probe.text(FIRST)).toBe("last words");
      expect(server.probe.log).toEqual(["started", "accepted 1"]);
    });

    test.each([
      ["halt with another code", (cx: Context) => cx.halt(10, "a disk failed"), 10],
      [
        "a throw",
        (): void => {
          throw new Error("a bug");
        },
        -1,
      ],
    ] as [string, (cx: Context) => void, number][])(
      "%s counts as a crash, and the I/O of that event is dropped",
      async (_, end, code) => {
        const server = await start(
          {
            onReceived(cx, conn) {
              cx.append(A, bytes("never"));
              cx.sync(A);
              cx.send(conn, bytes("never"));
              server.probe.wakeAt = cx.now;
              end(cx);
            },
          },
          "crashed",
        );
        const client = await dial(server.address, { onConnected: (cx, conn) => cx.send(conn, bytes("x")) });
        await world.until(() => client.probe.count("closed") > 0 && server.exit() !== undefined);
        expect(server.exit()).toBe(code);
        expect(client.probe.text(FIRST)).toBe("");
        expect(server.probe.log).toEqual(["started", "accepted 1"]);
        const next = await start({}, "crashed");
        const [listed] = await disk(next, (cx) => [cx.list(DIRECTORY)]);
        expect(listed).toEqual({ kind: "listed", files: [] });
      },
    );
  });
});
