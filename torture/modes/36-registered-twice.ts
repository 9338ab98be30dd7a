import { eventually } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Recipe } from "../recipes.ts";
import { anyServer, SESSION } from "../helpers.ts";
import { REGISTERED_ONCE } from "../properties.ts";

export const registeredTwice: Mode = mode({
  number: 36,
  title: "a service registers on every reconnect and is listed twice",
  reported: "CURATOR-483",
  whose: "user", // The application must handle it, not the client library.
  breaks: REGISTERED_ONCE,
  naive: registeredOnConnection, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.registration, // Must pass the same test.
  async test(world, registration) {
    await (await world.connect()).create("/services");
    const found = (): number => [...world.tree("/services").values()].filter(({ data }) => data === "ann").length;
    eventually(world, REGISTERED_ONCE, () => found() === 1);
    world.process("ann", async (env) => {
      await registration(env, "/services/ann", anyServer(world), "ann");
    });
    await world.until(() => found() === 1);
    world.disconnect("ann");
    await world.sleep(2 * SESSION);
  },
});

function registeredOnConnection(client: Adapter): Recipe<object, [data: string]> {
  return async (env, path, options, data) => {
    const register = async (): Promise<void> => {
      const zk = await session;
      await retrying(() => zk.create(`${path}-`, data, "ephemeral_sequential"));
    };
    const onState = (state: string): void => void (state === "connected" && void register());
    const session: Promise<Session> = client.connect(env, { ...options, onState });
    const zk = await session;
    return { close: () => zk.close() };
  };
}
