import { eventually } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import type { Recipe } from "../recipes.ts";
import { anyServer, isolate, SESSION } from "../helpers.ts";
import { REGISTERED } from "../properties.ts";

export const notRegisteredAgain: Mode = mode({
  number: 14,
  title: "a service does not register again after its session expires",
  reported: "memq#55, fluss#1004, kazoo#491, galaxy#43",
  whose: "user", // The application must handle it, not the client library.
  breaks: REGISTERED,
  naive: registeredOnce, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.registration, // Must pass the same test.
  plan: { faultPeriod: 5 * SESSION },
  async test(world, registration) {
    await (await world.connect()).create("/services");
    eventually(world, REGISTERED, () => world.tree().has("/services/ann"));
    const ann = world.process("ann", async (env) => {
      await registration(env, "/services/ann", anyServer(world), "ann");
    });
    await ann.done;
    await world.sleep(100);
    isolate(world, "ann", 2 * SESSION);
    await world.sleep(4 * SESSION);
  },
});

function registeredOnce(client: Adapter): Recipe<object, [data: string]> {
  return async (env, path, options, data) => {
    const zk = await client.connect(env, options);
    await zk.create(path, data, "ephemeral");
    return { close: () => zk.close() };
  };
}
