/** Processes that take turns at a lock, leadership or registration, and record each wait and each loss. */
import { isZooKeeperError } from "../../core/client/index.ts";
import {
  GroupMember,
  LeaderElection,
  LeaderLatch,
  Mutex,
  ReadWriteLock,
  RegisteredService,
  Semaphore,
  Sessions,
} from "../../recipes/index.ts";
import { exclusive } from "../../testing/index.ts";
import { holdWhileHeld } from "../campaigns/recipes/claim.ts";

const lock = (lockOf) => async (sessions, path, name, use) => {
  await using held = await lockOf(await sessions.current(), path, name).acquire();
  await use(held);
};

/** A registration counts as lost when its node is no longer the one that it created. */
const registration = (register) => async (sessions, path, name, use, world) => {
  await using registered = register(sessions, path, name);
  await registered.ready();
  const lost = new AbortController();
  const creation = () => world.tree(path).get(`${path}/all/${name}`)?.czxid;
  const first = creation();
  const timer = setInterval(() => {
    if (first === undefined || creation() !== first) lost.abort(new Error("its node was deleted"));
  }, world.scaled(100));
  await use({ held: true, signal: lost.signal });
  clearInterval(timer);
};

const isReader = (name) => !name.endsWith("0");

/** `turn` calls `use` while it holds. `fits`: whether these processes may hold at once; by default only one may. */
export const LOCKS = {
  Mutex: { turn: lock((zk, path) => new Mutex(zk, path)) },
  ReadWriteLock: {
    turn: lock((zk, path, name) => new ReadWriteLock(zk, path)[isReader(name) ? "read" : "write"]),
    fits: (names) => names.length < 2 || names.every(isReader),
  },
  Semaphore: { turn: lock((zk, path) => new Semaphore(zk, path, 2)), fits: (names) => names.length <= 2 },
  LeaderElection: {
    async turn(sessions, path, id, use) {
      // A lost term would run the task again.
      let first;
      await new LeaderElection(sessions, path, { id }).run((term) => (first ??= use(term)));
    },
  },
  LeaderLatch: {
    async turn(sessions, path, id, use) {
      await using latch = new LeaderLatch(sessions, path, { id });
      await use(await latch.elected());
    },
  },
};

export const RECIPES = {
  ...LOCKS,
  GroupMember: {
    turn: registration((sessions, path, id) => new GroupMember(sessions, `${path}/all`, id)),
    fits: () => true,
  },
  RegisteredService: {
    turn: registration((sessions, path, id) => new RegisteredService(sessions, path, { name: "all", id })),
    fits: () => true,
  },
};

/**
 * Starts a process for each script, which yields `{ idle, hold }` in milliseconds, and checks mutual exclusion.
 * `onGrant` gets the time since which nothing was in the way: that of the request, or of the latest grant or release.
 */
export function startHolders(world, recipe, scripts, { sessionTimeout, onGrant, onLoss, daemon = false }) {
  const { turn, fits } = RECIPES[recipe];
  const section = exclusive(world, recipe, { grace: 5, fits });
  let changedAt = 0;
  const main = async (env, script) => {
    const { name } = env;
    const sessions = new Sessions((carried) => env.connect({ sessionTimeout, connectTimeout: Infinity, ...carried }));
    await sessions.current();
    for (const { idle, hold } of script) {
      await env.sleep(idle);
      const askedAt = world.now;
      const use = async (held) => {
        onGrant(name, Math.max(askedAt, changedAt));
        changedAt = world.now;
        await holdWhileHeld(held, () => section.enter(name), env, hold);
        if (!held.held || held.signal.aborted) onLoss(name, held.signal.reason);
        changedAt = world.now;
      };
      await turn(sessions, `/${recipe}`, name, use, world).catch((error) => {
        if (!isZooKeeperError(error, "SESSIONEXPIRED")) throw error;
        onLoss(name, error);
      });
    }
    await sessions.close();
  };
  return scripts.map((script, i) =>
    world.process(`${recipe.toLowerCase()}${i}`, (env) => main(env, script), { daemon }),
  );
}

/** Adds latency in each direction between a process and every server. */
export function slowDown(world, name, latency) {
  for (const server of world.servers) {
    world.strike({ kind: "slow", from: name, to: server, ...latency });
    world.strike({ kind: "slow", from: server, to: name, ...latency });
  }
}
