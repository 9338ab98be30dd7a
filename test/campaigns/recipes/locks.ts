import { LeaderElection, LeaderLatch, Mutex, ReadWriteLock, Semaphore } from "../../../recipes/index.ts";
import { exclusive, noOrphans } from "../../../testing/index.ts";
import { holdWhileHeld, drawTimeout, increasingTokens, sessionsOf, startClient, RESTARTED } from "./claim.ts";
import type { Claim } from "./claim.ts";

/** Milliseconds after a pause in which a process may not yet know that it has lost the lock. */
const GRACE = 5;
const NAMES = ["ann", "bob", "cat"];

const mutex: Claim = {
  name: "mutex",
  body(world) {
    const mutex = exclusive(world, "the mutex", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      startClient(world, name, async (zk, env) => {
        const locks = new Mutex(zk, "/locks/one");
        for (let round = 0; round < 3; round++) {
          const signal = env.random() < 0.2 ? AbortSignal.timeout(100) : undefined;
          const lock = await locks.acquire({ signal }).catch((error: unknown) => {
            if (signal?.aborted !== true) throw error;
          });
          if (lock === undefined) continue;
          checkToken(lock.token);
          await holdWhileHeld(lock, () => mutex.enter(), env, env.random() * 600);
          await lock.release();
        }
      });
    }
    noOrphans(world, "/locks/one");
  },
};

const readWriteLock: Claim = {
  name: "read-write-lock",
  body(world) {
    const fits = (kinds: readonly string[]): boolean => kinds.length < 2 || !kinds.includes("writer");
    const section = exclusive(world, "a writer is alone", { grace: GRACE, fits });
    for (const name of [...NAMES, "dan"]) {
      startClient(world, name, async (zk, env) => {
        const locks = new ReadWriteLock(zk, "/locks/shelf");
        for (let round = 0; round < 3; round++) {
          const kind = env.random() < 0.5 ? "writer" : "reader";
          const lock = await (kind === "writer" ? locks.write : locks.read).acquire();
          await holdWhileHeld(lock, () => section.enter(kind), env, env.random() * 400);
          await lock.release();
        }
      });
    }
    noOrphans(world, "/locks/shelf");
  },
};

const semaphore: Claim = {
  name: "semaphore",
  body(world) {
    const section = exclusive(world, "two permits", { grace: GRACE, fits: (kinds) => kinds.length <= 2 });
    for (const name of [...NAMES, "dan"]) {
      startClient(world, name, async (zk, env) => {
        const semaphore = new Semaphore(zk, "/seats", 2);
        for (let round = 0; round < 2; round++) {
          const permit = await semaphore.acquire();
          await holdWhileHeld(permit, () => section.enter(), env, env.random() * 500);
          await permit.release();
        }
      });
    }
    noOrphans(world, "/seats/leases");
    noOrphans(world, "/seats/locks");
  },
};

const leaderElection: Claim = {
  name: "leader-election",
  body(world) {
    const section = exclusive(world, "leading", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (env) => {
          const sessions = sessionsOf(env, drawTimeout(env));
          await new LeaderElection(sessions, "/election", { id: name }).run(async (term) => {
            checkToken(term.token);
            await holdWhileHeld(term, () => section.enter(), env, 100 + env.random() * 900);
          });
          await sessions.close();
        },
        RESTARTED,
      );
    }
    noOrphans(world, "/election");
  },
};

const leaderLatch: Claim = {
  name: "leader-latch",
  body(world) {
    const section = exclusive(world, "leading", { grace: GRACE });
    const checkToken = increasingTokens(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (env) => {
          const sessions = sessionsOf(env, drawTimeout(env));
          const onElected = ({ token }: { readonly token: number }): void => checkToken(token);
          const latch = new LeaderLatch(sessions, "/latch", { id: name, onElected });
          await holdWhileHeld(await latch.elected(), () => section.enter(), env, env.random() * 900);
          await latch.close();
          await sessions.close();
        },
        RESTARTED,
      );
    }
    noOrphans(world, "/latch");
  },
};

export const LOCKS: readonly Claim[] = [mutex, readWriteLock, semaphore, leaderElection, leaderLatch];
