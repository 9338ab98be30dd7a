import { eventually } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, changeOf, firstOf } from "../naive-lock.ts";
import type { Latch, Recipe } from "../recipes.ts";
import { anyServer, isolate, SESSION } from "../helpers.ts";
import { LEADER_IS_ELECTED } from "../properties.ts";

export const abandonedLiveSession: Mode = mode({
  number: 27,
  title: "a leader abandons a session that is still alive, and none leads",
  reported: "SOLR-18301, SOLR-18298",
  whose: "user", // The application must handle it, not the client library.
  breaks: LEADER_IS_ELECTED,
  naive: impatientLatch, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.latch, // Must pass the same test.
  async test(world, latch) {
    await (await world.connect()).create("/latch");
    const leading = new Set<string>();
    eventually(world, LEADER_IS_ELECTED, () => leading.size === 1);
    for (const name of ["ann", "bob"]) {
      world.process(
        name,
        async (env) => {
          const candidate = await latch(env, "/latch", anyServer(world));
          for (;;) {
            if (candidate.leads) leading.add(name);
            else leading.delete(name);
            await env.sleep(20);
          }
        },
        { daemon: true },
      );
      await world.sleep(100);
    }
    world.disconnect("ann");
    isolate(world, "ann", 0.5 * SESSION);
    await world.sleep(2 * SESSION);
  },
});

/** After half a session timeout without a connection, assumes that its node is gone and creates another. */
function impatientLatch(client: Adapter): Recipe<Latch> {
  return async (env, path, options) => {
    let leads = false;
    let own: string | undefined;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const session = client.connect(env, {
      ...options,
      onState(state) {
        clearTimeout(timer);
        if (state === "connected" && own === undefined) void runForLeader();
        if (state === "suspended") timer = setTimeout(giveUp, SESSION / 2);
      },
    });
    const giveUp = (): void => {
      leads = false;
      own = undefined;
    };
    const runForLeader = async (): Promise<void> => {
      const zk = await session;
      own = await retrying(() => zk.create(`${path}/latch-`, "", "ephemeral_sequential"));
      for (let first = await firstOf(zk, path); first !== own; first = await firstOf(zk, path)) {
        await changeOf(zk, first!);
      }
      leads = true;
    };
    const zk = await session;
    return {
      get leads() {
        return leads;
      },
      close: () => zk.close(),
    };
  };
}
