import { LeaderElection, LeaderLatch, Mutex, ReadWriteLock, Semaphore } from "../../../recipes/index.ts";
import { exclusive, noOrphans } from "../../../testing/index.ts";
import { holdWhileHeld, increasingTokens, RESTARTED } from "./claim.ts";
import type { Claim } from "./claim.ts";

/** Milliseconds after a pause in which a process may not yet know that it has lost the lock. */
const GRACE = 5;
const NAMES = ["ann", "bob", "cat"];

const mutex: Claim = {
  name: "mutex",
  body(world, setting) {
    const mutex = exclusive(world, "the mutex", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      setting.startClient(name, async (zk, env) => {
        const locks = new Mutex(zk, setting.path("/locks/one"));
        await setting.each(async () => {
          for (let round = 0; round < 3; round++) {
            const signal = env.random() < 0.2 ? AbortSignal.timeout(100) : undefined;
            const lock = await locks.acquire({ signal }).catch((error: unknown) => {
              if (signal?.aborted !== true) throw error;
            });
            if (lock === undefined) continue;
            checkToken(lock.token);
            await holdWhileHeld(lock, () => mutex.enter(), env, (env.random() * 600) / setting.burst);
            await lock.release();
          }
        });
      });
    }
    noOrphans(world, setting.onServer("/locks/one"));
  },
};

const readWriteLock: Claim = {
  name: "read-write-lock",
  body(world, setting) {
    const fits = (kinds: readonly string[]): boolean => kinds.length < 2 || !kinds.includes("writer");
    const section = exclusive(world, "a writer is alone", { grace: GRACE, fits });
    for (const name of [...NAMES, "dan"]) {
      setting.startClient(name, async (zk, env) => {
        const locks = new ReadWriteLock(zk, setting.path("/locks/shelf"));
        await setting.each(async () => {
          for (let round = 0; round < 3; round++) {
            const kind = env.random() < 0.5 ? "writer" : "reader";
            const side = kind === "writer" ? locks.write : locks.read;
            const lock = (env.random() < 0.2 && (await side.tryAcquire())) || (await side.acquire());
            await holdWhileHeld(lock, () => section.enter(kind), env, (env.random() * 400) / setting.burst);
            await lock.release();
          }
        });
      });
    }
    noOrphans(world, setting.onServer("/locks/shelf"));
  },
};

const semaphore: Claim = {
  name: "semaphore",
  body(world, setting) {
    const section = exclusive(world, "two permits", { grace: GRACE, fits: (kinds) => kinds.length <= 2 });
    for (const name of [...NAMES, "dan"]) {
      setting.startClient(name, async (zk, env) => {
        const semaphore = new Semaphore(zk, setting.path("/seats"), 2);
        await setting.each(async () => {
          for (let round = 0; round < 2; round++) {
            const permit = (env.random() < 0.3 && (await semaphore.tryAcquire())) || (await semaphore.acquire());
            await holdWhileHeld(permit, () => section.enter(), env, (env.random() * 500) / setting.burst);
            await permit.release();
          }
        });
      });
    }
    noOrphans(world, `${setting.onServer("/seats")}/leases`);
    noOrphans(world, `${setting.onServer("/seats")}/locks`);
  },
};

const leaderElection: Claim = {
  name: "leader-election",
  body(world, setting) {
    const section = exclusive(world, "leading", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (env) => {
          const sessions = setting.sessions(env);
          await setting.each(() =>
            new LeaderElection(sessions, setting.path("/election"), { id: name }).run(async (term) => {
              checkToken(term.token);
              await holdWhileHeld(term, () => section.enter(), env, (100 + env.random() * 900) / setting.burst);
            }),
          );
          await sessions.close();
        },
        RESTARTED,
      );
    }
    noOrphans(world, setting.onServer("/election"));
  },
};

const leaderLatch: Claim = {
  name: "leader-latch",
  body(world, setting) {
    const section = exclusive(world, "leading", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (env) => {
          const sessions = setting.sessions(env);
          const onElected = ({ token }: { readonly token: number }): void => checkToken(token);
          await setting.each(async () => {
            const latch = new LeaderLatch(sessions, setting.path("/latch"), { id: name, onElected });
            await holdWhileHeld(
              await latch.elected(),
              () => section.enter(),
              env,
              (env.random() * 900) / setting.burst,
            );
            await latch.close();
          });
          await sessions.close();
        },
        RESTARTED,
      );
    }
    noOrphans(world, setting.onServer("/latch"));
  },
};

export const LOCKS: readonly Claim[] = [mutex, readWriteLock, semaphore, leaderElection, leaderLatch];
