import {
  GroupMember,
  PersistentNode,
  RegisteredService,
  Services,
  SharedValue,
  TreeCache,
} from "../../../recipes/index.ts";
import { createIfMissing } from "../../../recipes/base/plain-node.ts";
import { converges, eventually } from "../../../testing/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import type { Claim } from "./claim.ts";

const DAEMON = { daemon: true, restartAfter: 50 };
/** Keeps the run going under faults for 3 s, although all other processes are daemons. */
const keepRunning = (world: World): void => void world.process("time", ({ sleep }) => sleep(3000));
const text = (data: Uint8Array | null | undefined): string => new TextDecoder().decode(data ?? undefined);

const persistentNode: Claim = {
  name: "persistent-node",
  body(world, setting) {
    let wanted = "";
    world.process(
      "ann",
      async (env) => {
        const node = new PersistentNode(setting.sessions(env), setting.path("/own/node"), `run ${env.run}`);
        for (let count = 0; ; count++) {
          await setting.each((index) => node.setData((wanted = `run ${env.run}, ${count}.${index}`)));
          await env.sleep(500);
          if (world.now > 3500) return env.sleep(Infinity);
        }
      },
      DAEMON,
    );
    // Another process deletes the node now and then.
    setting.startClient(
      "vandal",
      async (zk, env) => {
        for (let count = 0; count < 3; count++) {
          await env.sleep(env.random() * 1000);
          await zk.delete(setting.path("/own/node")).catch(() => {});
        }
      },
      2000,
    );
    eventually(
      world,
      "the node is there",
      () => world.tree(setting.onServer("/own")).get(setting.onServer("/own/node"))?.data === wanted,
    );
  },
};

const treeCache: Claim = {
  name: "tree-cache",
  body(world, setting) {
    let cached: () => ReadonlyMap<string, string | null> = () => new Map();
    world.process(
      "ann",
      async (env) => {
        const newest = new Map<string, number>();
        const cache = new TreeCache(setting.sessions(env), setting.path("/tree"), {
          onChange(path, node) {
            if (node === undefined) return;
            if (node.stat.mzxid < (newest.get(path) ?? 0))
              world.reportViolation("a cached node never gets older", path);
            newest.set(path, node.stat.mzxid);
          },
        });
        cached = () =>
          new Map(Array.from(cache.nodes, ([path, { data }]) => [setting.chroot + path, data && text(data)]));
        await env.sleep(Infinity);
      },
      DAEMON,
    );
    for (const name of ["bob", "cat"]) {
      setting.startClient(name, async (zk, env) => {
        // Creates a missing chroot, which a cache does not.
        await createIfMissing(zk, setting.path("/other"), null, undefined);
        for (let count = 0; count < 20; count++) {
          await setting.each(async (index) => {
            const parent = ["/tree", "/tree/a", "/tree/b"][Math.floor(env.random() * 3)]!;
            const path = setting.path(`${parent}/${["a", "b"][Math.floor(env.random() * 2)]!}`);
            const data = `${name} ${count}.${index}`;
            const change = [
              () => zk.create(setting.path("/tree"), null, { recursive: true }),
              () => zk.create(path, data),
              () => zk.create(path, data, { mode: "ephemeral" }),
              () => zk.setData(path, data),
              () => zk.delete(path),
            ][Math.floor(env.random() * 5)]!;
            await change().catch(() => {});
          });
          await env.sleep(env.random() * 150);
        }
      });
    }
    converges(world, "the cache has what the servers have", setting.onServer("/tree"), () => cached());
  },
};

const groupMember: Claim = {
  name: "group-member",
  body(world, setting) {
    keepRunning(world);
    const names = ["ann", "bob", "cat"];
    const seen = new Map<string, () => string>();
    for (const name of names) {
      world.process(
        name,
        async (env) => {
          const member = new GroupMember(
            setting.sessions(env),
            setting.path("/group"),
            setting.path(name),
            `run ${env.run}`,
          );
          const format = ([id, data]: [string, Uint8Array]): string => `${id}: ${text(data)}`;
          seen.set(name, () =>
            Array.from(member.members, format)
              .sort((a, b) => (a < b ? -1 : 1))
              .join(),
          );
          await setting.each((index) => member.setData(`run ${env.run}.${index}`));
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

const services: Claim = {
  name: "services",
  body(world, setting) {
    keepRunning(world);
    const [path, service] = [setting.path("/services"), setting.path("team/api")];
    const registered = new Map<string, string>();
    let reported: string[] = [];
    for (const name of ["ann", "bob", "cat"]) {
      const main = async (env: Environment): Promise<void> => {
        const sessions = setting.sessions(env);
        await setting.each((index) => {
          const id = setting.path(`${name} ${index} ${env.run}`);
          registered.set(`${name} ${index}`, id);
          return new RegisteredService(sessions, path, { name: service, id }).ready();
        });
        await env.sleep(Infinity);
      };
      world.process(name, main, DAEMON);
    }
    const listen = async (env: Environment): Promise<void> => {
      const onChange = (name, instances) => void (name === service && (reported = instances.map(({ id }) => id)));
      await new Services(setting.sessions(env), path, { onChange }).ready();
      await env.sleep(Infinity);
    };
    world.process("dan", listen, DAEMON);
    const isRight = (): boolean =>
      reported.length === 3 * setting.burst && [...registered.values()].every((id) => reported.includes(id));
    eventually(world, "the last report has exactly the live instances", isRight);
  },
};

const sharedValue: Claim = {
  name: "shared-value",
  body(world, setting) {
    keepRunning(world);
    let done = 0;
    let unknown = 0;
    const seen = new Map<string, () => string>();
    for (const name of ["ann", "bob", "cat"]) {
      world.process(
        name,
        async (env) => {
          const value = new SharedValue(setting.sessions(env), setting.path("/value"), "0");
          seen.set(name, () => text(value.value));
          for (let count = 0; count < 5; count++) {
            await setting.each(async () => {
              unknown++;
              await value.update((before) => `${Number(text(before)) + 1}`);
              unknown--;
              done++;
            });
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
      return (
        total >= done && total <= done + unknown && done >= 15 * setting.burst && others.every((each) => each === first)
      );
    };
    eventually(world, "every process sees every update", agree, 20_000);
  },
};

export const CONVERGING: readonly Claim[] = [persistentNode, treeCache, groupMember, services, sharedValue];
