/** The simulator runs the client below its promises, so the order in which those settle is tested here. */
import { expect, test } from "vitest";
import type { Actor, ConnId, Context } from "../../../core/actor.ts";
import { NO_FACTS } from "../../../core/actor.ts";
import { Prng } from "../../../core/base/prng.ts";
import { ZooKeeper } from "../../../core/client/zookeeper.ts";
import { FrameBuffer } from "../../../core/jute/frames.ts";
import { Reader } from "../../../core/jute/reader.ts";
import type { Writer } from "../../../core/jute/writer.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { writeStat } from "../../../core/protocol/data.ts";
import { pick } from "../../../sim/base/random.ts";
import { joined } from "../../support/bytes.ts";
import { connectResponse, notification, reply, STAT } from "../../support/client-bench.ts";

const CONN = 1 as ConnId;

interface Method {
  readonly call: (
    zk: ZooKeeper,
    options: { readonly retry: boolean; readonly signal?: AbortSignal },
  ) => Promise<unknown>;
  readonly body: (w: Writer) => void;
}

const stat = (w: Writer): void => writeStat(w, STAT);
const data = (w: Writer): void => (w.string("ab"), stat(w));
const METHODS: readonly Method[] = [
  { call: (zk, options) => zk.getData("/a", options), body: data },
  { call: (zk, options) => zk.getData("/a", { ...options, encoding: "utf8" }), body: data },
  { call: (zk, options) => zk.exists("/a", options), body: stat },
  { call: (zk, options) => zk.getChildren("/a", options), body: (w) => w.int(0) },
  { call: (zk, options) => zk.setData("/a", "x", options), body: stat },
  { call: (zk, options) => zk.create("/a", "x", options), body: (w) => w.string("/a") },
  { call: (zk, options) => zk.delete("/a", options), body: () => {} },
  { call: (zk, options) => zk.sync("/a", options), body: (w) => w.string("/a") },
];

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A connected client. The test is its server: `xids` are its unanswered requests. */
class Wire {
  readonly xids: number[] = [];
  readonly zk: ZooKeeper;
  #actor!: Actor;
  readonly #frames = new FrameBuffer(1 << 20);
  readonly #cx = {
    now: 0,
    facts: NO_FACTS,
    connect: () => CONN,
    close: () => {},
    send: (_conn: ConnId, bytes: Uint8Array, start?: number, end?: number) => {
      const frames = this.#frames;
      frames.accept(bytes.slice(start, end));
      while (frames.next() === "frame") this.xids.push(new Reader(frames.bytes, frames.start, frames.end).int());
      frames.keep();
    },
  } as unknown as Context;

  constructor() {
    this.zk = new ZooKeeper("a:2181", {}, 1, (actor) => {
      this.#actor = actor;
      return { run: (f) => f(this.#cx), close: () => {}, yield: (f) => void setImmediate(f) };
    });
    this.#actor.onStarted(this.#cx);
    this.#actor.onConnected(this.#cx, CONN);
    this.receive(connectResponse({}));
    this.xids.length = 0;
  }

  receive(bytes: Uint8Array): void {
    this.#actor.onReceived(this.#cx, CONN, bytes);
  }
  drop(): void {
    this.#actor.onClosed(this.#cx, CONN, "reset");
  }
}

/** What one client's server sent, and what its caller saw. Both in order. */
async function play(prng: Prng): Promise<{ sent: string[]; seen: string[] }> {
  const wire = new Wire();
  const [sent, seen]: [string[], string[]] = [[], []];
  const watching = wire.zk.addWatch(
    "/",
    "persistentRecursive",
    ({ path }) => void (path && seen.push(`event ${path}`)),
  );
  wire.receive(reply(wire.xids.shift()!, 1, Code.OK, (w) => w.int(0)));
  await watching;
  const pending: { name: string; method: Method; retry: boolean; controller: AbortController | undefined }[] = [];
  let zxid = 1;
  for (let round = 0; round < 6; round++) {
    for (let left = prng.below(10); left > 0; left--) {
      const [name, method, retry] = [`call ${round}.${left}`, pick(prng, METHODS), prng.chance(1, 4)];
      const controller = prng.chance(1, 4) ? new AbortController() : undefined;
      pending.push({ name, method, retry, controller });
      method.call(wire.zk, { retry, ...(controller && { signal: controller.signal }) }).then(
        () => seen.push(`${name} succeeds`),
        () => seen.push(`${name} fails`),
      );
    }
    const aborted = pending.length > 0 ? pick(prng, pending) : undefined;
    if (aborted?.controller?.signal.aborted === false) {
      sent.push(`${aborted.name} fails`);
      aborted.controller.abort();
    }
    const packets: Uint8Array[] = [];
    for (let left = prng.below(14); left > 0; left--) {
      const call = prng.chance(2, 3) ? pending.shift() : undefined;
      const err = prng.chance(1, 3) ? Code.NOAUTH : Code.OK;
      zxid++;
      if (call === undefined) packets.push(notification("nodeDataChanged", `/${zxid}`, zxid));
      else packets.push(reply(wire.xids.shift()!, zxid, err, err === Code.OK ? call.method.body : undefined));
      if (call === undefined) sent.push(`event /${zxid}`);
      else if (call.controller?.signal.aborted !== true) sent.push(`${call.name} ${err ? "fails" : "succeeds"}`);
    }
    // The chunks end anywhere, and between two of them some, all or none of the microtasks run.
    for (let rest = joined(...packets); rest.length > 0;) {
      const length = prng.chance(1, 2) ? rest.length : 1 + prng.below(rest.length);
      wire.receive(rest.subarray(0, length));
      rest = rest.subarray(length);
      for (let ticks = prng.below(4); ticks > 0; ticks--) await Promise.resolve();
    }
  }
  wire.drop();
  for (const { name, retry, controller } of pending)
    if (!retry && controller?.signal.aborted !== true) sent.push(`${name} fails`);
  await settle();
  return { sent, seen };
}

test("client: results, failures, aborts and watch events reach each caller in the order in which they came", async () => {
  let deliveries = 0;
  for (let seed = 1; seed <= 60; seed++) {
    // Two clients at once, since they share the queue of deliveries.
    for (const { sent, seen } of await Promise.all(["one", "other"].map((name) => play(new Prng(seed).fork(name))))) {
      expect(seen, `seed ${seed}`).toEqual(sent);
      deliveries += seen.length;
    }
  }
  expect(deliveries).toBeGreaterThan(3000);
});
