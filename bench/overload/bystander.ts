/**
 * A process with ten sessions at each server: five read a small node, and five write it. Each sends a request every
 * 100 ms, whether or not the last is answered, so a stall counts for as long as it lasts.
 */
import { setTimeout as delay } from "node:timers/promises";
import { connect } from "../../net/client/client.ts";
import { BYSTANDER_PATH, SESSION_TIMEOUT } from "./setup.ts";

export interface Latencies {
  /** The 99th percentiles since the last message, in ms. A request that has failed or still waits counts until now. */
  readonly read: number;
  readonly write: number;
  readonly lostConnections: number;
  readonly lostSessions: number;
}

const INTERVAL = 100;
const KINDS = Array.from({ length: 10 }, (_, i) => (i % 2 === 0 ? "read" : "write"));
const VALUE = new Uint8Array(100);

interface Sample {
  readonly sent: number;
  answered?: number;
}

let samples: Record<"read" | "write", Sample[]> = { read: [], write: [] };
const lost = { lostConnections: 0, lostSessions: 0 };

function percentileOf(taken: readonly Sample[]): number {
  const now = performance.now();
  const sorted = taken.map(({ sent, answered = now }) => answered - sent).sort((a, b) => a - b);
  return sorted[Math.floor(0.99 * sorted.length)] ?? NaN;
}

for (const address of process.argv[2]!.split(",")) {
  for (const kind of KINDS) {
    // The requests are spread over the interval.
    await delay(INTERVAL / KINDS.length);
    const zk = await connect(address, { sessionTimeout: SESSION_TIMEOUT });
    zk.onState((state) => {
      if (state === "connecting") lost.lostConnections++;
      if (state === "expired") lost.lostSessions++;
    });
    setInterval(() => {
      const sample: Sample = { sent: performance.now() };
      samples[kind].push(sample);
      const call = kind === "read" ? zk.getData(BYSTANDER_PATH) : zk.setData(BYSTANDER_PATH, VALUE);
      call.then(
        () => void (sample.answered = performance.now()),
        () => {},
      );
    }, INTERVAL);
  }
}
process.on("disconnect", () => process.exit());
process.on("message", () => {
  process.send!({ read: percentileOf(samples.read), write: percentileOf(samples.write), ...lost } satisfies Latencies);
  samples = { read: [], write: [] };
});
process.send!("connected");
