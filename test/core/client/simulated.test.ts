/** The promise API on a simulated host. `explore` runs the client under faults (K1 to K3). */
import { expect, test } from "vitest";
import type { Address } from "../../../core/actor.ts";
import { ZooKeeper } from "../../../core/client/zookeeper.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { StandaloneServer } from "../../../core/server/standalone.ts";
import { Simulator } from "../../../sim/index.ts";

const SERVER = "server:2181" as Address;

function clientIn(world: Simulator): ZooKeeper {
  return new ZooKeeper(SERVER, {}, 1, (actor) => {
    const host = world.addHost({ name: "app", boot: () => actor });
    host.start();
    return { run: (f) => host.run(f), close: () => {}, yield: queueMicrotask };
  });
}

test("the client's promise API works in the simulator as it does over TCP", async () => {
  const world = new Simulator({ seed: 3 });
  const server = { name: "server", listens: [{ address: SERVER, port: "client" }] as const };
  world.addHost({ ...server, boot: (seed) => new StandaloneServer(DEFAULT_SERVER_CONFIG, seed) }).start();
  const zk = clientIn(world);
  const story = (async (): Promise<string[]> => {
    const told: string[] = [];
    await zk.connected();
    await zk.create("/a", "1");
    await zk.getData("/a", { watch: (event) => told.push(event.type) });
    await zk.setData("/a", "2");
    told.push(await zk.create("/a/b-", "", { mode: "ephemeral_sequential" }));
    await zk.close();
    return told;
  })();
  // Promises go on between events.
  for (let turns = 0; turns < 5000 && zk.state !== "closed"; turns++) {
    world.run({ events: 1 });
    await Promise.resolve();
  }
  expect(await story).toEqual(["nodeDataChanged", "/a/b-0000000000"]);
});

test("a listener for the client's close event may itself call close(), and is notified once", async () => {
  const world = new Simulator({ seed: 3 });
  const zk = clientIn(world);
  let told = 0;
  const closed: Promise<void>[] = [];
  zk.onClosing(() => {
    if (++told < 10) closed.push(zk.close());
  });
  closed.push(zk.close());
  world.run({ until: 1000 });
  await Promise.all(closed);
  expect(told).toBe(1);
});
