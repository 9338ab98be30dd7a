import { LeaderElection, LeaderLatch, Mutex, ReadWriteLock, Semaphore } from "../../../recipes/index.ts";
import { exclusive, noOrphans } from "../../../testing/index.ts";
import type { Environment } from "../../../testing/index.ts";
import { believe, drawTimeout, growing, persist, sessionsOf } from "./claim.ts";
import type { Claim } from "./claim.ts";

/** For so many milliseconds after it stood still a process may not have heard yet that it is out. */
const GRACE = 5;
const NAMES = ["ann", "bob", "cat"];
const RESTARTED = { restartAfter: 50 };

const mutex: Claim = {
  name: "mutex",
  body(world) {
    const mutex = exclusive(world, "the mutex", { grace: GRACE });
    const give = growing(world);
    for (const name of NAMES) {
      const main = (its: Environment): Promise<void> =>
        persist(its, drawTimeout(its), async (zk) => {
          const locks = new Mutex(zk, "/locks/one");
          for (let round = 0; round < 3; round++) {
            const signal = its.random() < 0.2 ? AbortSignal.timeout(100) : undefined;
            const lock = await locks.acquire({ signal }).catch((error: unknown) => {
              if (signal?.aborted !== true) throw error;
            });
            if (lock === undefined) continue;
            give(lock.token);
            await believe(lock, () => mutex.enter(), its, its.random() * 600);
            await lock.release();
          }
        });
      world.process(name, main, RESTARTED);
    }
    noOrphans(world, "/locks/one");
  },
};

const readWriteLock: Claim = {
  name: "read-write-lock",
  body(world) {
    const fits = (kinds: readonly string[]): boolean => kinds.length < 2 || !kinds.includes("writer");
    const shelf = exclusive(world, "a writer is alone", { grace: GRACE, fits });
    for (const name of [...NAMES, "dan"]) {
      world.process(
        name,
        (its) =>
          persist(its, drawTimeout(its), async (zk) => {
            const locks = new ReadWriteLock(zk, "/locks/shelf");
            for (let round = 0; round < 3; round++) {
              const kind = its.random() < 0.5 ? "writer" : "reader";
              const lock = await (kind === "writer" ? locks.write : locks.read).acquire();
              await believe(lock, () => shelf.enter(kind), its, its.random() * 400);
              await lock.release();
            }
          }),
        RESTARTED,
      );
    }
    noOrphans(world, "/locks/shelf");
  },
};

const semaphore: Claim = {
  name: "semaphore",
  body(world) {
    const seats = exclusive(world, "two permits", { grace: GRACE, fits: (kinds) => kinds.length <= 2 });
    for (const name of [...NAMES, "dan"]) {
      world.process(
        name,
        (its) =>
          persist(its, drawTimeout(its), async (zk) => {
            const semaphore = new Semaphore(zk, "/seats", 2);
            for (let round = 0; round < 2; round++) {
              const permit = await semaphore.acquire();
              await believe(permit, () => seats.enter(), its, its.random() * 500);
              await permit.release();
            }
          }),
        RESTARTED,
      );
    }
    noOrphans(world, "/seats/leases");
    noOrphans(world, "/seats/locks");
  },
};

const leaderElection: Claim = {
  name: "leader-election",
  body(world) {
    const office = exclusive(world, "leading", { grace: GRACE });
    const give = growing(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (its) => {
          const sessions = sessionsOf(its, drawTimeout(its));
          await new LeaderElection(sessions, "/election", { id: name }).run(async (term) => {
            give(term.token);
            await believe(term, () => office.enter(), its, 100 + its.random() * 900);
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
    const office = exclusive(world, "leading", { grace: GRACE });
    const give = growing(world);
    for (const name of NAMES) {
      world.process(
        name,
        async (its) => {
          const sessions = sessionsOf(its, drawTimeout(its));
          const onElected = ({ token }: { readonly token: number }): void => give(token);
          const latch = new LeaderLatch(sessions, "/latch", { id: name, onElected });
          await believe(await latch.elected(), () => office.enter(), its, its.random() * 900);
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
