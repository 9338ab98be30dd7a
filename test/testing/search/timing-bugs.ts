/**
 * Client bugs that need a race or a long run, each with its fix and the test that a user would write. No sleep widens a
 * race: the sleeps are the pace of the work.
 */
import assert from "node:assert/strict";
import type { ZooKeeper } from "../../../core/client/index.ts";
import type { Environment, World } from "../../../testing/index.ts";
import { always, converges, eventually, exclusive, never } from "../../../testing/index.ts";
import type { ReportedBug } from "../reported-bugs.ts";
import { connectOrExit, DAEMON, ignore, JOB, prepare, retry, until } from "../reported-bugs.ts";

const LIVENESS = "everybody gets done";
const textOf = ({ data }: { readonly data: Uint8Array | null }): string => Buffer.from(data ?? []).toString();

/** A job that connects, waits, works and closes its session. Any lost connection restarts it. */
function job(world: World, name: string, startAt: number, work: (zk: ZooKeeper, its: Environment) => Promise<unknown>) {
  const main = async (its: Environment) => {
    await its.sleep(its.run === 1 ? startAt : 0);
    const zk = await connectOrExit(its);
    await work(zk, its);
    await zk.close();
  };
  world.process(name, main, JOB);
}

/**
 * Calls `begin`, and exits half a session after its last committed write was sent. A connection proves nothing, because
 * Apache's servers keep serving a client whose session has expired.
 */
async function lead(zk: ZooKeeper, sleep: Environment["sleep"], begin: () => void): Promise<never> {
  const lease = zk.sessionTimeout / 2;
  for (let deadline: NodeJS.Timeout | undefined; ; await sleep(lease / 3)) {
    const sentAt = performance.now();
    await zk.transaction().check("/").commit();
    const left = sentAt + lease - performance.now();
    if (left <= 0) process.exit(1);
    if (deadline === undefined) begin();
    clearTimeout(deadline);
    deadline = setTimeout(() => process.exit(1), left);
  }
}

export const TIMING_BUGS: readonly ReportedBug[] = [
  {
    name: "a queue lock waits for a predecessor that has just gone",
    violates: LIVENESS,
    async body(world, isFixed) {
      await prepare(world, { "/lock": "" });
      for (const name of ["ann", "bob", "cy"]) {
        job(world, name, 0, async (zk, { sleep }) => {
          const own = await zk.create("/lock/", null, { mode: "ephemeral_sequential" });
          for (;;) {
            const queue = (await zk.getChildren("/lock")).map((child) => `/lock/${child}`).sort();
            const predecessor = queue[queue.indexOf(own) - 1];
            if (predecessor === undefined) return sleep(200);
            await new Promise((watch, reject) => {
              zk.exists(predecessor, { watch }).then((stat) => isFixed && stat === null && watch(stat), reject);
            });
          }
        });
      }
    },
  },
  {
    name: "a restarted leader deletes its old key after the key has changed hands",
    violates: "one at a time: the office",
    body(world, isFixed) {
      const office = exclusive(world, "the office");
      const main = async ({ connect, name, sleep }: Environment) => {
        const zk = await connect();
        zk.onState((state) => state === "connected" || process.exit(1));
        for (; ; await sleep(100)) {
          const key = await zk.getData("/leader").catch(ignore("NONODE"));
          if (key !== undefined) {
            if (!isFixed && textOf(key) === name) await zk.delete("/leader").catch(ignore("NONODE"));
          } else if (await zk.create("/leader", name, { mode: "ephemeral" }).catch(ignore("NODEEXISTS"))) break;
        }
        await lead(zk, sleep, () => office.enter());
      };
      for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
    },
  },
  {
    name: "a read-modify-write without a version loses the update of a later process",
    violates: "no member is dropped",
    async body(world, isFixed) {
      await prepare(world, { "/members": "" });
      for (const [i, name] of ["ann", "bob", "cy"].entries()) {
        job(world, name, 700 * i, async (zk) => {
          const node = await zk.getData("/members");
          const version = isFixed ? node.stat.version : -1;
          if (!textOf(node).includes(name)) await zk.setData("/members", `${textOf(node)} ${name}`, { version });
        });
      }
      const count = () => world.tree("/members").get("/members")!.data!.trim().split(" ").length;
      eventually(world, "no member is dropped", () => count() === 3, 1000);
    },
  },
  {
    name: "a watch is set after the read, and the last of many changes falls between them",
    violates: "the cache",
    async body(world, isFixed) {
      await prepare(world, { "/config": "" });
      const cache = new Map<string, string>();
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        await until(zk, async (watch) => {
          cache.set("/config", textOf(await zk.getData("/config", isFixed ? { watch } : {})));
          if (!isFixed) await zk.exists("/config", { watch });
          return false;
        });
      };
      world.process("reader", main, DAEMON);
      job(world, "admin", 0, async (zk, { sleep, run }) => {
        for (let i = 0; i < 8; i++) await sleep(600).then(() => zk.setData("/config", `${run}.${i}`));
      });
      converges(world, "the cache", "/config", () => cache, 5000);
    },
  },
  {
    name: "a member leaves between the listing and the read of its data",
    violates: "the listing never fails",
    async body(world, isFixed) {
      await prepare(world, { "/members": "" });
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        const onGone = () => isFixed || world.reportViolation("the listing never fails", "NONODE");
        await until(zk, async (watch) => {
          for (const child of await zk.getChildren("/members", { watch }))
            if ((await zk.getData(`/members/${child}`).catch(ignore("NONODE"))) === undefined) onGone();
          return false;
        });
      };
      world.process("router", main, DAEMON);
      job(world, "worker", 300, async (zk, { sleep }) => {
        await zk.create("/members/w-", "address", { mode: "ephemeral_sequential" });
        await sleep(900);
      });
    },
  },
  {
    name: "a lock that is checked and then taken has two holders for a moment",
    violates: "one at a time: the lock",
    async body(world, isFixed) {
      await prepare(world, { "/holders": "" });
      const lock = exclusive(world, "the lock");
      for (const [i, name] of ["ann", "bob"].entries()) {
        job(world, name, 450 * i, async (zk, { sleep }) => {
          zk.onState((state) => state === "connected" || state === "closed" || process.exit(1));
          while ((await zk.getChildren("/holders")).length > 0) await sleep(40);
          await zk.create(`/holders/${isFixed ? "one" : name}`, null, { mode: "ephemeral" });
          await lock.run(() => sleep(60));
        });
      }
    },
  },
  {
    name: "a node is created empty and filled afterwards, while another process polls it",
    violates: "reader fails",
    body(world, isFixed) {
      job(world, "writer", 130, async (zk) => {
        await zk.create("/address", isFixed ? "host" : "").catch(ignore("NODEEXISTS"));
        await zk.setData("/address", "host");
      });
      job(world, "reader", 0, async (zk, { sleep }) => {
        while ((await zk.exists("/address")) === null) await sleep(250);
        assert.equal(textOf(await zk.getData("/address")), "host");
      });
    },
  },
  {
    name: "the loser of a race to create a node then updates it without a version",
    violates: "no member is dropped",
    body(world, isFixed) {
      const join = async (zk: ZooKeeper, { name }: Environment) => {
        const node = await zk.getData("/members").catch(ignore("NONODE"));
        if (node === undefined && (await zk.create("/members", name).catch(ignore("NODEEXISTS")))) return;
        // Only a process that has found no node and then failed to create it reads twice.
        const seen = node ?? (await zk.sync("/members").then(() => zk.getData("/members")));
        const version = isFixed || node !== undefined ? seen.stat.version : -1;
        if (!textOf(seen).includes(name)) await zk.setData("/members", `${textOf(seen)} ${name}`, { version });
      };
      for (const [i, name] of ["ann", "bob", "cy"].entries()) job(world, name, 400 * i, join);
      const count = () => world.tree("/members").get("/members")!.data!.split(" ").length;
      eventually(world, "no member is dropped", () => count() === 3, 1000);
    },
  },
  {
    name: "an attempt that has timed out still creates its node, which blocks the lock",
    violates: LIVENESS,
    body(world, isFixed) {
      job(world, "ann", 0, async (zk, { sleep }) => {
        for (; ; await sleep(100)) {
          const attempt = zk.create("/lock", null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS"));
          attempt.catch(() => process.exit(1));
          if (await Promise.race([attempt, sleep(500)])) return;
          if (isFixed && (await attempt)) return;
        }
      });
    },
  },
  {
    name: "a result is sent twice by a blind retry, after seconds of work",
    violates: "one result",
    async body(world, isFixed) {
      await prepare(world, { "/results": "" });
      job(world, "ann", 0, async (zk, { sleep, run }) => {
        if (run > 1) return;
        await sleep(5000);
        const mode = isFixed ? "persistent" : "persistent_sequential";
        await retry(() => zk.create("/results/r", null, { mode })).catch(ignore("NODEEXISTS"));
      });
      always(world, "one result", () => world.tree("/results").size <= 2);
    },
  },
  {
    name: "the timer of a deposed leader still runs its job every 10 s",
    violates: "a job without the office",
    body(world, isFixed) {
      let isDeposedAtWork = false;
      const main = async ({ connect, sleep }: Environment) => {
        for (;;) {
          const zk = await connect();
          try {
            while (!(await zk.create("/leader", null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS"))))
              await sleep(1000);
          } catch {
            await zk.close();
            continue;
          }
          const timer = setInterval(() => (isDeposedAtWork ||= zk.over), 10_000);
          await new Promise((resolve) => void zk.onState(() => zk.over && resolve(isFixed && clearInterval(timer))));
        }
      };
      for (const name of ["ann", "bob"]) world.process(name, main, DAEMON);
      never(world, "a job without the office", () => isDeposedAtWork);
    },
  },
  {
    name: "a service flushes with a blind retry, once it has counted 30 short ticks",
    violates: "one batch",
    async body(world, isFixed) {
      await prepare(world, { "/batches": "" });
      const main = async (its: Environment) => {
        const zk = await connectOrExit(its);
        const mode = isFixed ? "persistent" : "persistent_sequential";
        const flush = () => retry(() => zk.create("/batches/b", null, { mode })).catch(() => {});
        for (let tick = 1; ; tick++) await its.sleep(200).then(() => tick === 30 && its.run === 1 && flush());
      };
      world.process("ann", main, DAEMON);
      always(world, "one batch", () => world.tree("/batches").size <= 2);
    },
  },
];
