import { PacketLog } from "../../sim/wire/packet-log.ts";
import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import { anyServer, loseRequest } from "../helpers.ts";
import { RETRIES_ARE_BOUNDED } from "../properties.ts";

interface Poller {
  readonly client: Adapter;
  /** Reads a node every 20 ms, whatever happens to the connection. Never ends. */
  readonly poll: (zk: Pick<Session, "get">, path: string) => Promise<void>;
}

const LASTS = 4000;
const READS_MAX = 250;
/** A client may reject calls while it is disconnected. One retry every 10 ms stays far below this. */
const CALLS_MAX = 2000;

export const retryStorm: Mode = mode({
  number: 25,
  title: "retries multiply into a retry storm",
  reported: "CURATOR-209",
  whose: "user", // The application must handle it, not the client library.
  breaks: RETRIES_ARE_BOUNDED,
  naive: (client): Poller => ({ client, poll: pollAndRetry }), // Must violate the property in `breaks`.
  careful: (client): Poller => ({ client, poll: pollOneByOne }), // Must pass the same test.
  plan: { faultPeriod: LASTS + 1000 },
  async test(world, { client, poll }) {
    await (await world.connect()).create("/polled");
    let reads = 0;
    new PacketLog(["client"], (from, _to, says) => {
      if (from !== "ann" || !says.startsWith("getData /polled") || ++reads <= READS_MAX) return;
      world.reportViolation(RETRIES_ARE_BOUNDED, `${reads} reads so far, instead of one every 20 ms`);
    }).listen(world.backend.network);
    for (let nth = 5; nth < READS_MAX; nth *= 2) loseRequest(world, "ann", "getData /polled", nth);
    world.process(
      "ann",
      async (env) => {
        const session = await client.connect(env, anyServer(world));
        let calls = 0;
        const get: Session["get"] = (...args) => {
          if (++calls <= CALLS_MAX) return session.get(...args);
          world.reportViolation(RETRIES_ARE_BOUNDED, `${calls} calls so far, instead of one every 20 ms`);
          // Calls that fail at once multiply without any time passing, so the run ends only if they stop.
          return new Promise(() => {});
        };
        await poll({ get }, "/polled");
      },
      { daemon: true },
    );
    await world.sleep(LASTS);
  },
});

/** The bug: a connection loss starts a second polling loop, and the first one continues. */
async function pollAndRetry(zk: Pick<Session, "get">, path: string): Promise<void> {
  for (;;) {
    try {
      await zk.get(path);
    } catch (error) {
      if (!isCode(error, "CONNECTIONLOSS")) throw error;
      void pollAndRetry(zk, path);
    }
    await pause();
  }
}

async function pollOneByOne(zk: Pick<Session, "get">, path: string): Promise<void> {
  for (;;) {
    await retrying(() => zk.get(path));
    await pause();
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 20));
}
