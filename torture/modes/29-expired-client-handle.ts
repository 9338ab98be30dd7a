import type { Adapter } from "../adapter.ts";
import type { Session } from "../session.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Cache, Recipe } from "../recipes.ts";
import { isolate, SESSION, startCache } from "../helpers.ts";
import { CACHE_CONVERGES } from "../properties.ts";

export const expiredClientHandle: Mode = mode({
  number: 29,
  title: "callbacks keep using the client of an expired session",
  reported: "bookkeeper#3418",
  whose: "user", // The application must handle it, not the client library.
  breaks: CACHE_CONVERGES,
  naive: cacheWithItsFirstClient, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.cache, // Must pass the same test.
  plan: { faultPeriod: 5 * SESSION },
  async test(world, cache) {
    const zk = await world.connect();
    await zk.create("/settings", "old");
    await startCache(world, cache);
    isolate(world, "ann", 2 * SESSION);
    await world.sleep(3 * SESSION);
    await zk.setData("/settings", "new");
  },
});

function cacheWithItsFirstClient(client: Adapter): Recipe<Cache> {
  return async (env, path, options) => {
    let data = "";
    let current: Promise<Session>;
    const open = (): Promise<Session> =>
      client.connect(env, { ...options, onState: (state) => void (state === "lost" && (current = open())) });
    const follow = async (zk: Session): Promise<void> => {
      // The bug: the watch callback keeps using `zk`, even after a new session has replaced it.
      ({ data } = await retrying(() => zk.get(path, () => void follow(zk).catch(() => {}))));
    };
    current = open();
    await follow(await current);
    return { contents: () => new Map([[path, data]]), close: async () => (await current).close() };
  };
}
