/**
 * Client bugs of the kinds in public reports, written anew, each with its fix and the test that a user would write. No sleep
 * widens a race: the sleeps are the pace of the work.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { ZooKeeper } from "../../core/client/index.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { Environment, World } from "../../testing/index.ts";
import { always, converges, eventually } from "../../testing/index.ts";

export interface ReportedBug {
  readonly name: string;
  /** The property that the bug violates. */
  readonly violates: string;
  readonly body: (world: World, isFixed: boolean) => unknown;
}

export const JOB = { restartAfter: 100 };
export const DAEMON = { restartAfter: 100, daemon: true };

export function ignore(code: Parameters<typeof isZooKeeperError>[1]) {
  return (error: unknown): undefined => {
    if (!isZooKeeperError(error, code)) throw error;
  };
}

export async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      ignore("CONNECTIONLOSS")(error);
    }
  }
}

/** Calls `read` with a watcher, and again after each event, until it returns true. Rejects when the session expires. */
export async function until(zk: ZooKeeper, read: (watch: () => void) => Promise<boolean>): Promise<void> {
  for (;;) {
    let wake = (): void => {};
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const stop = zk.onState(() => zk.over && wake());
    if (await retry(() => read(wake))) return stop();
    await woken;
    stop();
  }
}

export async function connectOrExit({ connect }: Environment): Promise<ZooKeeper> {
  const zk = await connect();
  zk.onState((state) => state === "expired" && process.exit(1));
  return zk;
}

export async function prepare(world: World, nodes: Record<string, string>): Promise<void> {
  const zk = await world.connect();
  for (const [path, data] of Object.entries(nodes)) await zk.create(path, data);
  await zk.close();
}

async function enqueue(zk: ZooKeeper, isProtected: boolean): Promise<string> {
  const id = randomUUID();
  const [path, mode] = [`/lock/${id}-`, "ephemeral_sequential"] as const;
  if (!isProtected) return retry(() => zk.create(path, null, { mode }));
  // The fixed name lets only one attempt succeed, even if an earlier one arrives late.
  const once = () =>
    zk.transaction().create(`/${id}`, null, { mode: "ephemeral" }).create(path, null, { mode }).commit();
  await retry(once).catch(ignore("NODEEXISTS"));
  return `/lock/${(await retry(() => zk.getChildren("/lock"))).find((child) => child.startsWith(id))}`;
}

function awaitTurn(zk: ZooKeeper, own: string): Promise<void> {
  return until(zk, async (watch) =>
    (await zk.getChildren("/lock", { watch })).every((child) => child.slice(-10) >= own.slice(-10)),
  );
}

/** Two workers take a lock three times each. */
async function lockTest(world: World, { protects = true, retriesRelease = true }): Promise<void> {
  await prepare(world, { "/lock": "" });
  const main = async (its: Environment) => {
    const zk = await connectOrExit(its);
    for (let job = 0; job < 3; job++) {
      const own = await enqueue(zk, protects);
      await awaitTurn(zk, own);
      await its.sleep(100);
      if (retriesRelease) await retry(() => zk.delete(own)).catch(ignore("NONODE"));
      else await zk.delete(own).catch(ignore("CONNECTIONLOSS"));
    }
    await zk.close();
  };
  for (const name of ["ann", "bob"]) world.process(name, main, JOB);
}

/** Applies the changes to /config, one every 300 ms. */
function startAdmin(world: World, change: (zk: ZooKeeper, value: string) => Promise<unknown>): void {
  const main = async (its: Environment) => {
    const zk = await connectOrExit(its);
    for (let i = 1; i <= 4; i++) {
      await its.sleep(300);
      await retry(() => change(zk, `${its.run}.${i}`));
    }
    await zk.close();
  };
  world.process("admin", main, JOB);
}

export const REPORTED_BUGS: readonly ReportedBug[] = [
  {
    name: "a retried create leaves an orphan that blocks the lock (Netflix/curator#3)",
    violates: "everybody gets done",
    body: (world, isFixed) => lockTest(world, { protects: isFixed }),
  },
  {
    name: "a release that lost its connection is forgotten (CURATOR-678)",
    violates: "everybody gets done",
    body: (world, isFixed) => lockTest(world, { retriesRelease: isFixed }),
  },
  {
    name: "a registration is not repeated in the new session (kazoo#491)",
    violates: "all instances are registered",
    async body(world, isFixed) {
      await prepare(world, { "/services": "" });
      const main = async ({ connect, name }: Environment) => {
        for (let isRegistered = false; ; isRegistered = !isFixed) {
          const zk = await connect();
          const expired = new Promise((resolve) => void zk.onState(() => zk.over && resolve(undefined)));
          const path = `/services/${name}-${zk.session.id}`;
          if (!isRegistered)
            await retry(() => zk.create(path, null, { mode: "ephemeral" })).catch(ignore("NODEEXISTS"));
          await expired;
        }
      };
      for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
      const isListed = (name: string) => [...world.tree("/services").keys()].some((path) => path.includes(name));
      eventually(world, "all instances are registered", () => isListed("ann") && isListed("bob"));
    },
  },
  {
    name: "a retried setData takes its own first try for a conflict (HBASE-23261)",
    violates: "no entry is appended twice",
    async body(world, isFixed) {
      await prepare(world, { "/ledger": "[]" });
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        for (let i = 0; i < 3; i++) {
          const entry = `${its.name}.${its.run}.${i}`;
          for (let isDone = false; !isDone;) {
            const { data, stat } = await retry(() => zk.getData("/ledger"));
            const entries = JSON.parse(Buffer.from(data!).toString()) as string[];
            if (isFixed && entries.includes(entry)) break;
            const write = () => zk.setData("/ledger", JSON.stringify([...entries, entry]), { version: stat.version });
            isDone = (await retry(write).catch(ignore("BADVERSION"))) !== undefined;
          }
        }
        await zk.close();
      };
      for (const name of ["ann", "bob"]) world.process(name, main, JOB);
      always(world, "no entry is appended twice", () => {
        const entries = JSON.parse(world.tree("/ledger").get("/ledger")?.data ?? "[]") as string[];
        return new Set(entries).size === entries.length;
      });
    },
  },
  {
    name: "a cache compares versions, and misses a node that was deleted and created again (CURATOR-391)",
    violates: "the cache",
    async body(world, isFixed) {
      await prepare(world, { "/config": "0" });
      const cache = new Map<string, string>();
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        let known: number | undefined;
        await until(zk, async (watch) => {
          const exists = await zk.exists("/config", { watch });
          const node = exists === null ? undefined : await zk.getData("/config").catch(ignore("NONODE"));
          const version = isFixed ? node?.stat.mzxid : node?.stat.version;
          if (node === undefined) cache.clear();
          else if (version !== known) cache.set("/config", Buffer.from(node.data!).toString());
          known = version;
          return false;
        });
      };
      world.process("reader", main, DAEMON);
      startAdmin(world, async (zk, value) => {
        await zk.delete("/config").catch(ignore("NONODE"));
        await sleep(150);
        await zk.create("/config", value).catch(ignore("NODEEXISTS"));
      });
      converges(world, "the cache", "/config", () => cache);
    },
  },
  {
    name: "a watch is not set again when the read after its event loses the connection (kazoo#151)",
    violates: "the cache",
    async body(world, isFixed) {
      await prepare(world, { "/config": "0" });
      const cache = new Map<string, string>();
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        const read = async () =>
          void cache.set("/config", Buffer.from((await zk.getData("/config", { watch })).data!).toString());
        const watch = ({ type }: { type: string }) => {
          if (type !== "none") void (isFixed ? retry(read) : read()).catch(() => {});
        };
        await retry(read);
      };
      world.process("reader", main, DAEMON);
      startAdmin(world, (zk, value) => zk.setData("/config", value));
      converges(world, "the cache", "/config", () => cache);
    },
  },
  {
    name: "a deposed controller retries its write in a new session (KAFKA-6082)",
    violates: "epochs never go back",
    async body(world, isFixed) {
      await prepare(world, { "/epoch": "", "/state": "0" });
      const main = async ({ connect, sleep: rest }: Environment) => {
        let zk = await connect();
        const inAnySession = async <T>(call: () => Promise<T>): Promise<T> => {
          for (;;) {
            try {
              return await retry(call);
            } catch (error) {
              ignore("SESSIONEXPIRED")(error);
              zk = await connect();
            }
          }
        };
        await until(zk, async (watch) => {
          const stat = await zk.exists("/controller", { watch });
          if (stat === null) await zk.create("/controller", null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS"));
          return stat?.ephemeralOwner === zk.session.id;
        });
        const elected = zk;
        const { version: epoch } = await retry(() => zk.setData("/epoch", ""));
        while (!elected.over) {
          const write = { type: "setData", path: "/state", data: `${epoch}` } as const;
          await inAnySession(() =>
            zk.multi(isFixed ? [{ type: "check", path: "/epoch", version: epoch }, write] : [write]),
          );
          await rest(200);
        }
        process.exit(1);
      };
      for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
      let newest = 0;
      always(world, "epochs never go back", () => {
        const epoch = Number(world.tree("/state").get("/state")?.data ?? newest);
        return epoch === (newest = Math.max(newest, epoch));
      });
    },
  },
  {
    name: "a barrier takes a reconnection for its signal (Curator GH-1290)",
    violates: "ann fails",
    async body(world, isFixed) {
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        if (isFixed) await until(zk, async (watch) => (await zk.exists("/ready", { watch })) !== null);
        else {
          await new Promise((resolve, reject) => {
            zk.onState((state) => state === "connected" && resolve(undefined));
            retry(() => zk.exists("/ready", { watch: resolve })).then((stat) => stat && resolve(stat), reject);
          });
        }
        assert.equal(world.tree("/ready").size, 1, "passed the barrier early");
        await zk.close();
      };
      world.process("ann", main, JOB);
      const loader = async (its: Environment) => {
        const zk = await connectOrExit(its);
        await its.sleep(1000);
        await retry(() => zk.create("/ready")).catch(ignore("NODEEXISTS"));
        await zk.close();
      };
      world.process("loader", loader, JOB);
    },
  },
];
