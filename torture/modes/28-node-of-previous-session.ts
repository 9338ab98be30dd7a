import { eventually } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../helpers.ts";
import { REGISTERED } from "../properties.ts";

export const nodeOfPreviousSession: Mode = mode({
  number: 28,
  title: "a service's node belongs to its previous session",
  reported: "helix#641",
  whose: "user", // The application must handle it, not the client library.
  breaks: REGISTERED,
  naive: changingSessions, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.registration, // Must pass the same test.
  async test(world, registration) {
    await (await world.connect()).create("/services");
    eventually(world, REGISTERED, () => world.tree().has("/services/ann"));
    world.loseReply("ann", 1);
    world.process("ann", async (env) => {
      await registration(env, "/services/ann", anyServer(world), "ann");
    });
    await world.sleep(2.5 * SESSION);
  },
});

/** Opens a new session on a disconnect, and closes the old one when it reconnects. */
function changingSessions(client: Adapter): Recipe<object, [data: string]> {
  return async (env, path, options, data) => {
    let current: Promise<Session>;
    const open = (): Promise<Session> => {
      const opened = client.connect(env, {
        ...options,
        onState(state) {
          if (state === "suspended" && current === opened) current = open();
          if (state === "connected" && current !== opened)
            void opened.then((session) => env.sleep(50).then(() => session.close()));
        },
      });
      return opened;
    };
    current = open();
    const zk = await current;
    await retrying(() => zk.create(path, data, "ephemeral")).catch((error: unknown) => {
      if (!isCode(error, "NODEEXISTS")) throw error;
    });
    return { close: async () => (await current).close() };
  };
}
