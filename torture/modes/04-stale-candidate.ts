import { exclusive } from "../../testing/index.ts";
import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again, changeOf, firstOf } from "../naive-lock.ts";
import type { Latch, Recipe } from "../recipes.ts";
import { anyServer, leadWhenever, SESSION } from "../scenery.ts";

export const staleCandidate: Mode = mode({
  number: 4,
  title: "after a full outage, a stale node makes a candidate leader again",
  reported: "CURATOR-696, CURATOR-653, CURATOR-652, CURATOR-620, druid#16528",
  whose: "user",
  breaks: "one at a time: leading",
  naive: latchByName,
  careful: ({ recipes }) => recipes.latch,
  async play(world, latch) {
    await (await world.connect()).create("/latch");
    const leading = exclusive(world, "leading");
    for (const name of ["ann", "bob"]) {
      world.process(name, async (its) => {
        const candidate = await latch(its, "/latch", anyServer(world));
        await leadWhenever(its, leading, candidate, 6 * SESSION);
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
  return async (its, path, asked) => {
    let leads = false;
    let close = (): Promise<void> => Promise.resolve();
    const stand = async (): Promise<void> => {
      const onState = (state: string): void => {
        if (state !== "lost") return;
        leads = false;
        begin();
      };
      const zk = await client.connect(its, { ...asked, onState });
      close = () => zk.close();
      await again(() => zk.create(`${path}/latch-`, its.name, "ephemeral_sequential"));
      while (!leads) {
        const first = (await firstOf(zk, path))!;
        const { data } = await again(() => zk.get(first));
        if (data === its.name) leads = true;
        else await changeOf(zk, first);
      }
    };
    // A session that ends is followed by the next.
    const begin = (): void => void stand().catch(() => {});
    begin();
    return {
      get leads() {
        return leads;
      },
      close: () => close(),
    };
  };
}
