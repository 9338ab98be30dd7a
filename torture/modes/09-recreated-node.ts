import type { Adapter } from "../adapter.ts";
import type { Mode } from "../mode.ts";
import { mode } from "../mode.ts";
import { retrying } from "../naive-lock.ts";
import type { Cache, Recipe } from "../recipes.ts";
import { isolate, startCache } from "../helpers.ts";
import { CACHE_CONVERGES } from "../properties.ts";

export const recreatedNode: Mode = mode({
  number: 9,
  title: "a cache misses a node that was recreated with the same version",
  reported: "CURATOR-391",
  whose: "user", // The application must handle it, not the client library.
  breaks: CACHE_CONVERGES,
  naive: cacheOfVersions, // Must violate the property in `breaks`.
  careful: ({ recipes }) => recipes.cache, // Must pass the same test.
  async test(world, cache) {
    const zk = await world.connect();
    await zk.create("/settings", "old");
    await startCache(world, cache);
    world.disconnect("ann");
    isolate(world, "ann", 200);
    await zk.delete("/settings");
    await zk.create("/settings", "new");
  },
});

/** Reads a node again only if its version has changed. */
function cacheOfVersions(client: Adapter): Recipe<Cache> {
  return async (env, path, options) => {
    const zk = await client.connect(env, options);
    let known = { version: -1, data: "" };
    const refresh = async (): Promise<void> => {
      const stat = await retrying(() => zk.exists(path, () => void refresh()));
      if (stat !== undefined && stat.version !== known.version) known = await retrying(() => zk.get(path));
    };
    await refresh();
    return { contents: () => new Map([[path, known.data]]), close: () => zk.close() };
  };
}
