import { converges } from "../../testing/index.ts";
import type { Adapter, Session } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { again } from "../naive-lock.ts";
import type { Cache, Recipe } from "../recipes.ts";
import { anyServer, isolate, SESSION } from "../scenery.ts";

export const oldHandle: Mode = mode({
  number: 29,
  title: "callbacks keep using the client of an expired session",
  reported: "bookkeeper#3418",
  whose: "user",
  breaks: "ann's cache has what the servers have",
  naive: cacheWithItsFirstClient,
  careful: ({ recipes }) => recipes.cache,
  plan: { faultPeriod: 5 * SESSION },
  async play(world, cache) {
    const zk = await world.connect();
    await zk.create("/settings", "old");
    let contents: Cache["contents"] = () => new Map();
    converges(world, "ann's cache has what the servers have", "/settings", () => contents());
    world.process("ann", async (its) => {
      const settings = await cache(its, "/settings", anyServer(world));
      contents = () => settings.contents();
    });
    await world.until(() => contents().size === 1);
    isolate(world, "ann", 2 * SESSION);
    await world.sleep(3 * SESSION);
    await zk.setData("/settings", "new");
  },
});

function cacheWithItsFirstClient(client: Adapter): Recipe<Cache> {
  return async (its, path, asked) => {
    let data = "";
    let current: Promise<Session>;
    const open = (): Promise<Session> =>
      client.connect(its, { ...asked, onState: (state) => void (state === "lost" && (current = open())) });
    const follow = async (zk: Session): Promise<void> => {
      // Called at the latest when the session is over, and then there is another.
      ({ data } = await again(() => zk.get(path, () => void follow(zk).catch(() => {}))));
    };
    current = open();
    await follow(await current);
    return { contents: () => new Map([[path, data]]), close: async () => (await current).close() };
  };
}
