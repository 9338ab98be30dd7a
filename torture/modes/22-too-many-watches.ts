import { eventually } from "../../testing/index.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { anyServer } from "../helpers.ts";
import { WATCH_FIRES } from "../properties.ts";
import { NAIVE_LIBRARY } from "../naive-library.ts";
import type { ReadOnlyClient } from "../naive-library.ts";

/** Together the paths exceed the server's limit for one request. */
const WATCHES = 120;
const NAME = "long-".repeat(400);

export const tooManyWatches: Mode = mode({
  number: 22,
  title: "the setWatches request exceeds the server's size limit",
  reported: "go-zookeeper#167, ZOOKEEPER-706",
  whose: "client", // The client library must handle it.
  breaks: WATCH_FIRES,
  naive: () => NAIVE_LIBRARY, // Must violate the property in `breaks`.
  careful: (client): ReadOnlyClient => client, // Must pass the same test.
  plan: { config: { juteMaxBuffer: 200_000 } },
  async test(world, client) {
    const zk = await world.connect();
    let hasFired = false;
    eventually(world, WATCH_FIRES, () => hasFired, 1000);
    const ann = world.process("ann", async (env) => {
      const session = await client.connect(env, anyServer(world));
      const watches = Array.from({ length: WATCHES }, (_, n) =>
        session.exists(`/${NAME}${n}`, () => (hasFired = true)),
      );
      await Promise.all(watches);
    });
    await ann.done;
    world.disconnect("ann");
    await world.sleep(500);
    await zk.create(`/${NAME}7`);
  },
});
