import { describe, expect, test } from "vitest";
import type { Actor, ConnId, Context } from "../../../../core/actor.ts";
import { QUEUED_HIGH_WATER } from "../../../../core/outbox.ts";
import type { NetworkProfile, SimulatorOptions } from "../../../../sim/index.ts";
import { Ensemble, FAST_NETWORK, Simulator } from "../../../../sim/index.ts";
import { idle } from "../../../../core/own-actor.ts";
import { address } from "../../../../sim/world/world.ts";

const SERVER = address("server:7000");
const SEEDS = Array.from({ length: 40 }, (_, seed) => seed);

/** The client connects at its start. Returns the function that runs a call as an event of the client. */
function connect(
  world: Simulator,
  client: Partial<Actor>,
  server: Partial<Actor>,
): (call: (cx: Context, conn: ConnId) => void) => void {
  let conn: ConnId;
  const onStarted = (cx: Context): void => void (conn = cx.connect(SERVER));
  const listens = [{ address: SERVER, port: "client" }] as const;
  world.addHost({ name: "server", listens, boot: () => ({ ...idle, ...server }) }).start();
  const host = world.addHost({ name: "client", boot: () => ({ ...idle, onStarted, ...client }) });
  host.start();
  return (call) => host.run((cx) => call(cx, conn));
}

describe("drains", () => {
  /** What `queued` returns in each `onDrained`. */
  function drainsAfter(size: number, options: Partial<SimulatorOptions>, when: "connected" | "connecting"): number[] {
    const world = new Simulator({ seed: 1, ...options });
    const drains: number[] = [];
    const run = connect(world, { onDrained: (cx, conn) => void drains.push(cx.queued(conn)) }, {});
    if (when === "connected") world.run();
    run((cx, conn) => cx.send(conn, new Uint8Array(size)));
    world.run();
    return drains;
  }

  describe.each(["whole", "some"] as const)("with the segmentation %s", (segmentation) => {
    test.each([1024, FAST_NETWORK.window, 1 << 20])("one byte above the mark is reported, window %i", (window) => {
      const network = { ...FAST_NETWORK, segmentation, window };
      for (const when of ["connected", "connecting"] as const) {
        expect(drainsAfter(QUEUED_HIGH_WATER + 1, { network }, when)).toEqual([0]);
        expect(drainsAfter(QUEUED_HIGH_WATER, { network }, when)).toEqual([]);
      }
    });
  });

  test("a profile's own mark applies", () => {
    const network = { ...FAST_NETWORK, highWater: 10 };
    expect(drainsAfter(11, { network }, "connected")).toEqual([0]);
    expect(drainsAfter(10, { network }, "connected")).toEqual([]);
  });

  test("a report waits for bytes that a slow process has sent before it", () => {
    const world = new Simulator({ seed: 1 });
    const drains: number[] = [];
    const run = connect(world, { onDrained: (cx, conn) => void drains.push(cx.queued(conn)) }, {});
    world.run();
    world.host("client").slow(100_000);
    run((cx, conn) => cx.send(conn, new Uint8Array(QUEUED_HIGH_WATER + 1)));
    run((cx, conn) => {
      world.network.block("client", "server");
      cx.send(conn, Uint8Array.of(1));
    });
    world.run();
    expect(drains).toEqual([]);
    world.network.unblock("client", "server");
    world.run();
    expect(drains).toEqual([0]);
  });
});

describe("chunks", () => {
  interface Arrivals {
    readonly largest: number;
    /** Of each byte, in microseconds. */
    readonly latencies: readonly number[];
  }

  /** Sends 100 bytes, each in an event of its own. */
  function arrivalsIn(world: Simulator): Arrivals {
    const sentAt: number[] = [];
    const latencies: number[] = [];
    let largest = 0;
    function onReceived(_cx: Context, _conn: ConnId, bytes: Uint8Array): void {
      largest = Math.max(largest, bytes.length);
      for (const byte of bytes) {
        expect(byte).toBe(latencies.length);
        latencies.push(world.now - sentAt[byte]!);
      }
    }
    const run = connect(world, {}, { onReceived });
    world.run();
    for (let byte = 0; byte < 100; byte++) {
      world.at(10 + byte / 16, () =>
        run((cx, conn) => {
          sentAt.push(world.now);
          cx.send(conn, Uint8Array.of(byte));
        }),
      );
    }
    world.run();
    expect(latencies).toHaveLength(100);
    return { largest, latencies };
  }
  const arrivalsOn = (network: NetworkProfile): Arrivals[] =>
    SEEDS.map((seed) => arrivalsIn(new Simulator({ seed, network })));

  test.each(["some", "bytes"] as const)("%s joins the bytes of several events, within the latency", (segmentation) => {
    const runs = arrivalsOn({ ...FAST_NETWORK, segmentation });
    expect(runs.filter(({ largest }) => largest > 2).length).toBeGreaterThan(SEEDS.length / 2);
    const latencies = runs.flatMap((run) => run.latencies);
    expect(Math.min(...latencies)).toBeGreaterThanOrEqual(FAST_NETWORK.latency[0]);
    expect(Math.max(...latencies)).toBeLessThanOrEqual(FAST_NETWORK.latency[1]);
  });

  test("a byte does not escape a slow link by joining an earlier one", () => {
    for (const seed of SEEDS) {
      const world = new Simulator({ seed });
      world.at(10 + 50 / 16, () => world.network.impair("client", "server", { by: 5000 }));
      const slowed = arrivalsIn(world).latencies.slice(50);
      expect(Math.min(...slowed)).toBeGreaterThanOrEqual(5000 + FAST_NETWORK.latency[0]);
    }
  });

  test("whole joins nothing", () => {
    for (const { largest } of arrivalsOn({ ...FAST_NETWORK, segmentation: "whole" })) expect(largest).toBe(1);
  });

  test("an ensemble's network joins nothing, so that saved runs replay", () => {
    const { world } = new Ensemble({ seed: 1, servers: 1, boot: () => idle });
    expect(arrivalsIn(world).largest).toBe(1);
  });
});

test("a close before onConnected discards what was sent, also after the listener has accepted", () => {
  for (const seed of SEEDS) {
    const world = new Simulator({ seed, network: { ...FAST_NETWORK, latency: [1000, 2000] } });
    const events: string[] = [];
    const server: Partial<Actor> = {
      onAccepted() {
        run((cx, conn) => cx.send(conn, Uint8Array.of(1)));
        run((cx, conn) => cx.close(conn));
      },
      onReceived: () => void events.push("received"),
      onClosed: (_cx, _conn, cause) => void events.push(cause),
    };
    const run = connect(world, { onConnected: () => void events.push("connected") }, server);
    world.run();
    expect(events).toEqual(["peer"]);
  }
});
