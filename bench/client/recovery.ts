/**
 * `node bench/client/recovery.ts`: the time from a new connection until all calls with `retry` have succeeded, for
 * two numbers of calls. The calls were made during the outage, or were in flight when it began. The fastest round counts.
 */
import { whole } from "../../cli/options/integer.ts";
import type { ClientState, ZooKeeper } from "../../core/client/index.ts";
import { connect } from "../../net/client/client.ts";
import { startServer } from "../../test/interop/support/servers.ts";
import { script } from "../../test/support/script.ts";
import { Door } from "./door.ts";

const { rounds } = script("recovery", "how the client's recovery grows with its waiting calls")
  .option("--rounds <n>", "of which the fastest counts", whole(1), 4)
  .parse()
  .opts<{ rounds: number }>();

function reaches(zk: ZooKeeper, wanted: ClientState): Promise<void> {
  return new Promise((resolve) => zk.onState((state) => state === wanted && resolve()));
}

async function recover(port: number, calls: number, areInFlight: boolean): Promise<number> {
  const door = new Door(port);
  await door.open();
  const zk = await connect(`127.0.0.1:${door.port}`, { retry: true });
  await zk.setData("/", "");
  const lost = reaches(zk, "connecting");
  door.kill();
  if (!areInFlight) await lost;
  const written = Promise.all(Array.from({ length: calls }, (_, i) => zk.setData("/", `${i}`)));
  await lost;
  await Promise.all([reaches(zk, "connected"), door.open()]);
  const began = performance.now();
  await written;
  const took = performance.now() - began;
  await zk.close();
  door.kill();
  return took;
}

const server = await startServer("vivarium", { properties: { forceSync: "no" } });
for (const areInFlight of [false, true]) {
  let [few, many] = [Infinity, Infinity];
  for (let round = 0; round < rounds; round++) {
    few = Math.min(few, await recover(server.port, 10_000, areInFlight));
    many = Math.min(many, await recover(server.port, 100_000, areInFlight));
  }
  const times = `10,000 in ${few.toFixed(0)} ms, 100,000 in ${many.toFixed(0)} ms`;
  console.log(`calls ${areInFlight ? "in flight" : "made in the outage"}: ${times}, ratio ${(many / few).toFixed(1)}`);
}
await server.stop();
