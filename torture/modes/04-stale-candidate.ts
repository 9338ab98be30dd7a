import { exclusive } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying, changeOf, firstOf } from "../naive-lock.ts";
import type { Latch, Recipe } from "../recipes.ts";
import { anyServer, leadWhenever, SESSION } from "../helpers.ts";

export const staleCandidate: Mode = mode({
  number: 4,
  title: "after a full outage, a stale node makes a candidate leader again",
  reported: "CURATOR-696, CURATOR-653, CURATOR-652, CURATOR-620, druid#16528",
  whose: "user", // The application must handle it, not the client library.
  breaks: "one at a time: leading",
  naive: latchByName, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.latch, // Must pass the same test.
  async test(world, latch) {
    await (await world.connect()).create("/latch");
    const leading = exclusive(world, "leading");
    for (const name of ["ann", "bob"]) {
      world.process(name, async (env) => {
        const candidate = await latch(env, "/latch", anyServer(world));
        await leadWhenever(env, leading, candidate, 6 * SESSION);
        await candidate.close();
      });
    }
    await world.sleep(200);
    // The next leader restarts every session's timeout, so the old nodes stay.
    for (const server of world.servers) world.crash(server, 1.6 * SESSION);
  },
  plan: { faultPeriod: 7 * SESSION },
});

/** Leads if the first node holds this process's name. */
function latchByName(client: Adapter): Recipe<Latch> {
  return async (env, path, options) => {
    let leads = false;
    let close = (): Promise<void> => Promise.resolve();
    const runForLeader = async (): Promise<void> => {
      const onState = (state: string): void => {
        if (state !== "lost") return;
        leads = false;
        begin();
      };
      const zk = await client.connect(env, { ...options, onState });
      close = () => zk.close();
      await retrying(() => zk.create(`${path}/latch-`, env.name, "ephemeral_sequential"));
      while (!leads) {
        const first = (await firstOf(zk, path))!;
        const { data } = await retrying(() => zk.get(first));
        if (data === env.name) leads = true;
        else await changeOf(zk, first);
      }
    };
    // Errors are ignored: an expired session starts a new candidacy.
    const begin = (): void => void runForLeader().catch(() => {});
    begin();
    return {
      get leads() {
        return leads;
      },
      close: () => close(),
    };
  };
}
