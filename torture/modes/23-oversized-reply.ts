import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";
import { NAIVE_LIBRARY } from "../naive-library.ts";
import type { ReadOnlyClient } from "../naive-library.ts";

/** Together the names exceed 1 MiB, which is the usual limit for one reply (jute.maxbuffer). */
const CHILDREN = 120;
const NAME = "long-".repeat(1800);

export const oversizedReply: Mode = mode({
  number: 23,
  title: "a reply exceeds the client's size limit, and it retries forever",
  reported: "ZOOKEEPER-2940, ZOOKEEPER-3593, pulsar#22373",
  whose: "client", // The client library must handle it.
  breaks: LIVENESS,
  naive: () => NAIVE_LIBRARY, // Must violate the property in `breaks`.
  careful: (client): ReadOnlyClient => client, // Must pass the same test.
  async test(world, client) {
    const zk = await world.connect();
    await zk.create("/many");
    await Promise.all(Array.from({ length: CHILDREN }, (_, n) => zk.create(`/many/${NAME}${n}`)));
    world.process("ann", async (env) => {
      const session = await client.connect(env, anyServer(world));
      await retrying(() => session.children("/many"));
      await session.close();
    });
  },
});
