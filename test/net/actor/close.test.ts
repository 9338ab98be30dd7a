import { once } from "node:events";
import net from "node:net";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { Actor, Address, ConnId, Context } from "../../../core/actor.ts";
import type { RunningActor } from "../../../net/actor/start.ts";
import { startActor } from "../../../net/actor/start.ts";
import { startNetHost } from "../../../net/host/host.ts";
import { Simulator } from "../../../sim/faults/simulator.ts";
import { idle } from "../../../core/own-actor.ts";

/** More than the kernel buffers for a peer that does not read. */
const LARGE = 32 << 20;
const MINUTE = 60_000;

afterEach(() => void vi.useRealTimers());
/** A limit then passes only when the test says so. */
const stopTimers = (): void => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
async function pass(millis: number): Promise<void> {
  vi.advanceTimersByTime(millis);
  await nextTurn();
  await nextTurn();
}

interface Served {
  readonly running: RunningActor;
  /** Paused. It does not close when the actor does. */
  readonly peer: net.Socket;
  readonly closed: Promise<void>;
}

async function serve(accept: (cx: Context, conn: ConnId) => void, more: Partial<Actor> = {}): Promise<Served> {
  const onAccepted = vi.fn(accept);
  let onClosed: () => void;
  const closed = new Promise<void>((resolve) => (onClosed = resolve));
  const actor = { ...idle, onAccepted, onClosed: () => onClosed(), ...more };
  const running = await startActor(actor, { ports: { client: 0 } });
  onTestFinished(async () => void (await running.kill()));
  const peer = await dial(running.ports.client!);
  while (onAccepted.mock.calls.length === 0) await nextTurn();
  return { running, peer, closed };
}

async function dial(port: number): Promise<net.Socket> {
  const peer = net.connect({ host: "127.0.0.1", port, allowHalfOpen: true }).pause();
  onTestFinished(() => void peer.destroy());
  await once(peer, "connect");
  return peer.on("error", () => {});
}

/** Writes a byte first, and one for each chunk. Returns the number of bytes before the stream ends or fails. */
function readAcknowledging(peer: net.Socket): Promise<number> {
  let received = 0;
  peer.write("x");
  peer.on("data", ({ length }) => {
    received += length;
    peer.write("x");
  });
  peer.resume();
  return new Promise((resolve) => {
    for (const event of ["end", "close"]) peer.on(event, () => resolve(received));
  });
}

/** Resolves once the other side has closed its socket. */
async function writeUntilReset(peer: net.Socket): Promise<void> {
  while (!peer.destroyed) {
    peer.write("x");
    await nextTurn();
  }
}

const sendAndClose = (size: number, within?: number) => (cx: Context, conn: ConnId) => {
  cx.send(conn, new Uint8Array(size));
  cx.close(conn, within);
};

describe("under startActor", () => {
  test.each([1, 1_000_000, LARGE])("a peer that writes, and waits for 59 s, gets all of %i bytes", async (size) => {
    stopTimers();
    const { peer } = await serve(sendAndClose(size));
    await pass(MINUTE - 1000);
    expect(await readAcknowledging(peer)).toBe(size);
  });

  test.each([0, 1, LARGE])("the socket is closed 60 s after a close with %i bytes", async (size) => {
    stopTimers();
    const { peer, closed } = await serve(sendAndClose(size));
    await pass(MINUTE);
    await Promise.all([closed, writeUntilReset(peer)]);
    expect(peer.errored).toMatchObject({ code: expect.stringMatching(/ECONNRESET|EPIPE|ECONNABORTED/) });
  });

  test.each([Infinity, 2 ** 31, 2 * MINUTE])("a limit of %d ms replaces the 60 s", async (within) => {
    stopTimers();
    const { peer } = await serve(sendAndClose(LARGE, within));
    await pass(Math.min(within - 1, 2 ** 33));
    expect(await readAcknowledging(peer)).toBe(LARGE);
  });

  test.each([2 ** 31 + 5, 0, -1])("a limit of %d ms resets the connection", async (within) => {
    stopTimers();
    const { peer, closed } = await serve(sendAndClose(LARGE, within));
    await pass(Math.max(within, 1));
    await closed;
    expect(await readAcknowledging(peer)).toBeLessThan(LARGE);
  });

  test("a connection that is closed while paused takes the bytes of a peer that writes before it reads", async () => {
    stopTimers();
    const { peer } = await serve((cx, conn) => {
      cx.pause(conn);
      sendAndClose(LARGE)(cx, conn);
    });
    await new Promise((resolve) => peer.write(new Uint8Array(LARGE), resolve));
    expect(await readAcknowledging(peer)).toBe(LARGE);
  });

  test.each(["stop", "kill"] as const)("%s waits for no timer and no peer", async (end) => {
    stopTimers();
    const open = await serve((cx, conn) => cx.send(conn, Uint8Array.of(1)));
    const lingering = await serve(sendAndClose(1));
    await lingering.closed;
    for (const { running } of [open, lingering]) expect((await running[end]()).reason).toMatch(/stopped|killed/);
  });

  describe("after a halt of the actor's own", () => {
    const sendAndHalt = (cx: Context, conn: ConnId): void => {
      sendAndClose(1_000_000)(cx, conn);
      cx.halt(0, "done");
    };

    test("a peer that writes gets all bytes", async () => {
      stopTimers();
      const { running, peer } = await serve(sendAndHalt);
      await pass(1900);
      expect(await readAcknowledging(peer)).toBe(1_000_000);
      peer.end();
      expect((await running.ended).reason).toBe("done");
    });

    test.each(["2 s", "stop", "kill"] as const)("%s ends the wait for the peer", async (end) => {
      stopTimers();
      const { running, peer } = await serve(sendAndHalt);
      await once(peer.resume(), "end");
      if (end === "2 s") await pass(2000);
      else void running[end]();
      expect((await running.ended).reason).toBe("done");
    });
  });

  test("a resume that is undone in the same event delivers nothing", async () => {
    const { running: server } = await serve((cx, conn) => cx.send(conn, Uint8Array.of(1)));
    const events: string[] = [];
    let conn: ConnId;
    let resumeAt = Infinity;
    const client: Actor = {
      ...idle,
      onStarted(cx) {
        conn = cx.connect(`127.0.0.1:${server.ports.client}` as Address);
        cx.pause(conn);
      },
      onConnected(cx) {
        cx.resume(conn);
        cx.pause(conn);
        resumeAt = cx.now + 50;
      },
      onDeadline(cx) {
        resumeAt = Infinity;
        events.push("resumed");
        cx.resume(conn);
      },
      onReceived(cx) {
        events.push("received");
        cx.halt(0, "done");
      },
      deadline: () => resumeAt,
    };
    await (
      await startActor(client)
    ).ended;
    expect(events).toEqual(["resumed", "received"]);
  });
});

test("the host of a server or client closes a quiet connection at once", async () => {
  stopTimers();
  const listeners = [{ port: "client", host: "127.0.0.1", tcpPort: 0 }] as const;
  const host = await startNetHost({ ...idle, onAccepted: sendAndClose(1) }, { listeners });
  onTestFinished(async () => void (await host.kill()));
  const peer = await dial(host.portOf("client")!);
  await once(peer.resume(), "end");
  await writeUntilReset(peer);
  expect(peer.errored).toMatchObject({ code: expect.stringMatching(/ECONNRESET|EPIPE|ECONNABORTED/) });
});

test("both hosts refuse a limit that is no number", async () => {
  const actor: Actor = { ...idle, onStarted: (cx) => cx.close(1 as ConnId, Number.NaN) };
  const error = new RangeError("The limit of close must be a time or Infinity, not NaN.");
  await expect(startActor(actor)).rejects.toEqual(error);
  const world = new Simulator({ seed: 1, onExit: (_host, _exit) => {} });
  const host = world.addHost({ name: "host", boot: () => actor });
  host.start();
  world.run();
  expect(host.exit).toEqual({ kind: "threw", error });
});
