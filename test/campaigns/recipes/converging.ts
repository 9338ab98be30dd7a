import { GroupMember, PersistentNode, SharedValue, TreeCache } from "../../../recipes/index.ts";
import { converges, eventually } from "../../../testing/index.ts";
import type { World } from "../../../testing/index.ts";
import { drawTimeout, inSessions, sessionsOf, startClient } from "./claim.ts";
import type { Claim } from "./claim.ts";

const DAEMON = { daemon: true, restartAfter: 50 };
/** Keeps the run going under faults for 3 s, although all other processes are daemons. */
const keepRunning = (world: World): void => void world.process("time", ({ sleep }) => sleep(3000));
const text = (data: Uint8Array | null | undefined): string => new TextDecoder().decode(data ?? undefined);

const persistentNode: Claim = {
  name: "persistent-node",
  body(world) {
    let wanted = "";
    world.process(
      "ann",
      async (env) => {
        const node = new PersistentNode(sessionsOf(env, drawTimeout(env)), "/own/node", `run ${env.run}`);
        for (let count = 0; ; count++) {
          await node.setData((wanted = `run ${env.run}, ${count}`));
          await env.sleep(500);
          if (world.now > 3500) return env.sleep(Infinity);
        }
      },
      DAEMON,
    );
    // Another process deletes the node now and then.
    world.process("vandal", (env) =>
      inSessions(env, 2000, async (zk) => {
        for (let count = 0; count < 3; count++) {
          await env.sleep(env.random() * 1000);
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
      async (env) => {
        const newest = new Map<string, number>();
        const cache = new TreeCache(sessionsOf(env, drawTimeout(env)), "/tree", {
          onChange(path, node) {
            if (node === undefined) return;
            if (node.stat.mzxid < (newest.get(path) ?? 0))
              world.reportViolation("a cached node never gets older", path);
            newest.set(path, node.stat.mzxid);
          },
        });
        cached = () => new Map(Array.from(cache.nodes, ([path, { data }]) => [path, data && text(data)]));
        await env.sleep(Infinity);
      },
      DAEMON,
    );
    for (const name of ["bob", "cat"]) {
      startClient(world, name, async (zk, env) => {
        for (let count = 0; count < 20; count++) {
          const parent = ["/tree", "/tree/a", "/tree/b"][Math.floor(env.random() * 3)]!;
          const path = `${parent}/${["a", "b"][Math.floor(env.random() * 2)]!}`;
          const data = `${name} ${count}`;
          const change = [
            () => zk.create("/tree"),
            () => zk.create(path, data),
            () => zk.create(path, data, { mode: "ephemeral" }),
            () => zk.setData(path, data),
            () => zk.delete(path),
          ][Math.floor(env.random() * 5)]!;
          await change().catch(() => {});
          await env.sleep(env.random() * 150);
        }
      });
    }
    converges(world, "the cache has what the servers have", "/tree", () => cached());
  },
};

const groupMember: Claim = {
  name: "group-member",
  body(world) {
    keepRunning(world);
    const names = ["ann", "bob", "cat"];
    const seen = new Map<string, () => string>();
    for (const name of names) {
      world.process(
        name,
        async (env) => {
          const member = new GroupMember(sessionsOf(env, drawTimeout(env)), "/group", name, `run ${env.run}`);
          const format = ([id, data]: [string, Uint8Array]): string => `${id}: ${text(data)}`;
          seen.set(name, () =>
            Array.from(member.members, format)
              .sort((a, b) => (a < b ? -1 : 1))
              .join(),
          );
          await env.sleep(Infinity);
        },
        DAEMON,
      );
    }
    const agree = (): boolean => {
      const views = new Set(names.map((name) => seen.get(name)?.()));
      return views.size === 1 && [...views][0]?.split(",").length === names.length;
    };
    eventually(world, "every member sees all members", agree);
  },
};

const sharedValue: Claim = {
  name: "shared-value",
  body(world) {
    keepRunning(world);
    let done = 0;
    let unknown = 0;
    const seen = new Map<string, () => string>();
    for (const name of ["ann", "bob", "cat"]) {
      world.process(
        name,
        async (env) => {
          const value = new SharedValue(sessionsOf(env, drawTimeout(env)), "/value", "0");
          seen.set(name, () => text(value.value));
          for (let count = 0; count < 5; count++) {
            unknown++;
            await value.update((before) => `${Number(text(before)) + 1}`);
            unknown--;
            done++;
            await env.sleep(env.random() * 300);
          }
          await env.sleep(Infinity);
        },
        DAEMON,
      );
    }
    const agree = (): boolean => {
      const [first, ...others] = Array.from(seen.values(), (read) => read());
      const total = Number(first);
      return total >= done && total <= done + unknown && done >= 15 && others.every((each) => each === first);
    };
    eventually(world, "every process sees every update", agree, 20_000);
  },
};

export const CONVERGING: readonly Claim[] = [persistentNode, treeCache, groupMember, sharedValue];
