import { always } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { sessionWith, withConnect } from "../naive-session.ts";
import { anyServer, SESSION } from "../helpers.ts";
import { EPHEMERAL_SURVIVES } from "../properties.ts";

export const sessionNotResumed: Mode = mode({
  number: 13,
  title: "a reconnect opens a new session, and ephemeral nodes vanish",
  reported: "samuel/go-zookeeper#133",
  whose: "client", // The client library must handle it.
  breaks: EPHEMERAL_SURVIVES,
  naive: withoutSessionResume, // Must violate the property in `breaks`.
  careful: (client) => client, // Must pass the same test.
  async test(world, client) {
    const ann = world.process("ann", async (env) => {
      const zk = await client.connect(env, anyServer(world));
      await zk.create("/ann", "", "ephemeral");
    });
    await ann.done;
    always(world, EPHEMERAL_SURVIVES, () => world.tree().has("/ann"));
    for (let cuts = 0; cuts < 3; cuts++) {
      world.disconnect("ann");
      await world.sleep(0.8 * SESSION);
    }
  },
});

/** Opens a new session after every disconnect. */
function withoutSessionResume(client: Adapter): Adapter {
  return withConnect(client, async (env, options) => {
    let current: Promise<Session>;
    const open = (): Promise<Session> => {
      const opened = client.connect(env, {
        ...options,
        onState(state) {
          if (state === "suspended") {
            void opened.then((session) => session.close());
            current = open();
          }
          options.onState?.(state);
        },
      });
      return opened;
    };
    current = open();
    return sessionWith(await current, { create: async (...node) => (await current).create(...node) });
  });
}
