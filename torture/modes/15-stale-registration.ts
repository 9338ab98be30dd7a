import { eventually } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import { isCode } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import type { Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../helpers.ts";
import { REGISTERED } from "../properties.ts";

export const staleRegistration: Mode = mode({
  number: 15,
  title: "a restarted service relies on the node of its old session",
  reported: "KAFKA-7165, KAFKA-14845, KAFKA-1387",
  whose: "user", // The application must handle it, not the client library.
  breaks: REGISTERED,
  naive: ignoringNodeExists, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.registration, // Must pass the same test.
  async test(world, registration) {
    await (await world.connect()).create("/services");
    eventually(world, REGISTERED, () => world.tree().has("/services/ann"));
    const ann = world.process(
      "ann",
      async (env) => {
        await registration(env, "/services/ann", anyServer(world), "ann");
        await env.sleep(Infinity);
      },
      { daemon: true },
    );
    await world.until(() => world.tree().has("/services/ann"));
    ann.crash(50);
    await world.sleep(2.5 * SESSION);
  },
});

function ignoringNodeExists(client: Adapter): Recipe<object, [data: string]> {
  return async (env, path, options, data) => {
    const zk = await client.connect(env, options);
    await zk.create(path, data, "ephemeral").catch((error: unknown) => {
      if (!isCode(error, "NODEEXISTS")) throw error;
    });
    return { close: () => zk.close() };
  };
}
