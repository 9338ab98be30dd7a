import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { anyServer } from "../helpers.ts";
import { LIVENESS } from "../../testing/base/violation.ts";
import { withoutExpiryReport } from "../naive-session.ts";

export const restoredEnsemble: Mode = mode({
  number: 30,
  title: "servers restored from a backup refuse a client with a newer zxid",
  reported: "kazoo#42",
  whose: "client", // The client library must handle it.
  breaks: LIVENESS,
  naive: withoutExpiryReport, // Must violate the property in `breaks`.
  careful: (client) => client, // Must pass the same test.
  async test(world, client) {
    const ann = world.process("ann", async (env) => {
      const lost = new Promise<void>((resolve) => {
        const onState = (state: string): void => void (state === "lost" && resolve());
        void client.connect(env, { ...anyServer(world), onState }).then(async (session) => {
          for (let writes = 20; writes > 0; writes--) await session.create("/many-", "", "persistent_sequential");
          for (const host of world.servers) world.strike({ kind: "loseDisk", host, down: 100 });
        });
      });
      await lost;
      const next = await client.connect(env, anyServer(world));
      await next.create("/anew");
      await next.close();
    });
    await ann.done;
  },
});
