import { GroupMember, PersistentNode, SharedValue, TreeCache } from "../../../recipes/index.ts";
import { converges, eventually } from "../../../testing/index.ts";
import type { World } from "../../../testing/index.ts";
import { drawTimeout, persist, sessionsOf } from "./claim.ts";
import type { Claim } from "./claim.ts";

const DAEMON = { daemon: true, restartAfter: 50 };
/** Has things go wrong for a while, although everybody else is a daemon. */
const last = (world: World): void => void world.process("time", ({ sleep }) => sleep(3000));
const text = (data: Uint8Array | null | undefined): string => new TextDecoder().decode(data ?? undefined);

const persistentNode: Claim = {
  name: "persistent-node",
  body(world) {
    let wanted = "";
    world.process(
      "ann",
      async (its) => {
        const node = new PersistentNode(sessionsOf(its, drawTimeout(its)), "/own/node", `run ${its.run}`);
        for (let count = 0; ; count++) {
          await node.setData((wanted = `run ${its.run}, ${count}`));
          await its.sleep(500);
          if (world.now > 3500) return its.sleep(Infinity);
        }
      },
      DAEMON,
    );
    // Somebody deletes it now and then.
    world.process("vandal", (its) =>
      persist(its, 2000, async (zk) => {
        for (let count = 0; count < 3; count++) {
          await its.sleep(its.random() * 1000);
          await zk.delete("/own/node").catch(() => {});
        }
      }),
    );
    eventually(world, "the node is there", () => world.tree("/own").get("/own/node")?.data === wanted);
  },
};

const treeCache: Claim = {
  name: "tree-cache",
  body(world) {
    let cached: () => ReadonlyMap<string, string | null> = () => new Map();
    world.process(
      "ann",
      async (its) => {
        const newest = new Map<string, number>();
        const cache = new TreeCache(sessionsOf(its, drawTimeout(its)), "/tree", {
          onChange(path, node) {
            if (node === undefined) return;
            if (node.stat.mzxid < (newest.get(path) ?? 0)) world.reportViolation("no node goes back", path);
            newest.set(path, node.stat.mzxid);
          },
        });
        cached = () => new Map(Array.from(cache.nodes, ([path, { data }]) => [path, data && text(data)]));
        await its.sleep(Infinity);
      },
      DAEMON,
    );
    for (const name of ["bob", "cat"]) {
      world.process(
        name,
        (its) =>
          persist(its, drawTimeout(its), async (zk) => {
            for (let count = 0; count < 20; count++) {
              const parent = ["/tree", "/tree/a", "/tree/b"][Math.floor(its.random() * 3)]!;
              const path = `${parent}/${["a", "b"][Math.floor(its.random() * 2)]!}`;
              const data = `${name} ${count}`;
              const change = [
                () => zk.create("/tree"),
                () => zk.create(path, data),
                () => zk.create(path, data, { mode: "ephemeral" }),
                () => zk.setData(path, data),
                () => zk.delete(path),
              ][Math.floor(its.random() * 5)]!;
              await change().catch(() => {});
              await its.sleep(its.random() * 150);
            }
          }),
        { restartAfter: 50 },
      );
    }
    converges(world, "the cache has what the servers have", "/tree", () => cached());
  },
};

const groupMember: Claim = {
  name: "group-member",
  body(world) {
    last(world);
    const names = ["ann", "bob", "cat"];
    const seen = new Map<string, () => string>();
    for (const name of names) {
      world.process(
        name,
        async (its) => {
          const member = new GroupMember(sessionsOf(its, drawTimeout(its)), "/group", name, `run ${its.run}`);
          const tell = ([id, data]: [string, Uint8Array]): string => `${id}: ${text(data)}`;
          seen.set(name, () =>
            Array.from(member.members, tell)
              .sort((a, b) => (a < b ? -1 : 1))
              .join(),
          );
          await its.sleep(Infinity);
        },
        DAEMON,
      );
    }
    const agree = (): boolean => {
      const views = new Set(names.map((name) => seen.get(name)?.()));
      return views.size === 1 && [...views][0]?.split(",").length === names.length;
    };
    eventually(world, "everybody sees everybody", agree);
  },
};

const sharedValue: Claim = {
  name: "shared-value",
  body(world) {
    last(world);
    let done = 0;
    let unknown = 0;
    const seen = new Map<string, () => string>();
    for (const name of ["ann", "bob", "cat"]) {
      world.process(
        name,
        async (its) => {
          const value = new SharedValue(sessionsOf(its, drawTimeout(its)), "/value", "0");
          seen.set(name, () => text(value.value));
          for (let count = 0; count < 5; count++) {
            unknown++;
            await value.update((before) => `${Number(text(before)) + 1}`);
            unknown--;
            done++;
            await its.sleep(its.random() * 300);
          }
          await its.sleep(Infinity);
        },
        DAEMON,
      );
    }
    const agree = (): boolean => {
      const [first, ...others] = Array.from(seen.values(), (tell) => tell());
      const total = Number(first);
      return total >= done && total <= done + unknown && done >= 15 && others.every((each) => each === first);
    };
    eventually(world, "everybody sees every update", agree, 20_000);
  },
};

export const KEEPING: readonly Claim[] = [persistentNode, treeCache, groupMember, sharedValue];
