import type { ClientState, ZooKeeper } from "../core/client/index.ts";
import { isFinal } from "../core/client/events.ts";
import {
  Counter,
  DoubleBarrier,
  LeaderLatch,
  Mutex,
  PersistentNode,
  Queue,
  Semaphore,
  Sessions,
  TreeCache,
} from "../recipes/index.ts";
import type { Carried, Lock } from "../recipes/index.ts";
import type { Environment } from "../testing/index.ts";
import type { Adapter } from "./adapter.ts";
import type { SessionOptions, Session, SessionState } from "./session.ts";
import type { Closable, Held, Lock as LockRecipe } from "./recipes.ts";

const TEXT = new TextDecoder();

/** The adapter for this package's client and recipes. */
export const VIVARIUM: Adapter = {
  name: "vivarium",
  connect: async (env, options) => sessionOf(await open(env, options)),
  recipes: {
    async lock(env, path, options) {
      const zk = await open(env, options);
      return lockRecipeOf(zk, new Mutex(zk, path));
    },
    async semaphore(env, path, options, permits) {
      const zk = await open(env, options);
      return lockRecipeOf(zk, new Semaphore(zk, path, permits));
    },
    async latch(env, path, options) {
      const sessions = new Sessions((carried) => open(env, options, carried));
      const latch = new LeaderLatch(sessions, path);
      return {
        get leads() {
          return latch.leads;
        },
        async close() {
          await latch.close();
          await sessions.close();
        },
      };
    },
    async barrier(env, path, options, count) {
      const zk = await open(env, options);
      const barrier = new DoubleBarrier(zk, path, count);
      return { enter: () => barrier.enter(), close: () => zk.close() };
    },
    async counter(env, path, options) {
      const zk = await open(env, options);
      const counter = new Counter(zk, path);
      return { add: (delta) => counter.add(delta), close: () => zk.close() };
    },
    async queue(env, path, options) {
      const zk = await open(env, options);
      const queue = new Queue(zk, path);
      return {
        offer: (text) => queue.offer(text),
        async take() {
          const element = await queue.tryTake();
          return element && TEXT.decode(element);
        },
        close: () => zk.close(),
      };
    },
    registration(env, path, options, data) {
      const sessions = new Sessions((carried) => open(env, options, carried));
      const node = new PersistentNode(sessions, path, data);
      return Promise.resolve({ close: () => node.close().then(() => sessions.close()) });
    },
    cache(env, path, options) {
      const sessions = new Sessions((carried) => open(env, options, carried));
      const cache = new TreeCache(sessions, path);
      return Promise.resolve({
        contents: () => new Map(Array.from(cache.nodes, ([node, { data }]) => [node, data && TEXT.decode(data)])),
        close: () => cache.close().then(() => sessions.close()),
      });
    },
  },
};

/** The client behind each session, for its last seen zxid. */
const CLIENTS: WeakMap<Session, ZooKeeper> = new WeakMap();

function open(env: Environment, options: SessionOptions, carried: Carried = {}): Promise<ZooKeeper> {
  const { hosts, sessionTimeout, onState, after } = options;
  const lastZxidSeen = after && CLIENTS.get(after)?.lastZxidSeen;
  return env.connect({
    hosts,
    sessionTimeout,
    lastZxidSeen,
    // Keeps the ratio of the defaults: 1 s to a session timeout of 30 s.
    reconnectDelayMax: Math.ceil(sessionTimeout / 30),
    onState: (state) => onState?.(stateOf(state)),
    ...carried,
  });
}

function stateOf(state: ClientState): SessionState {
  if (isFinal(state)) return "lost";
  return state === "connecting" ? "suspended" : "connected";
}

function sessionOf(zk: ZooKeeper): Session {
  const session: Session = {
    create: (path, data = "", mode = "persistent") => zk.create(path, data, { mode }),
    async get(path, watch) {
      const { data, stat } = await zk.getData(path, { watch });
      return { ...stat, data: TEXT.decode(data ?? undefined) };
    },
    exists: async (path, watch) => (await zk.exists(path, { watch })) ?? undefined,
    children: (path, watch) => zk.getChildren(path, { watch }),
    set: (path, data, version) => zk.setData(path, data, { version }),
    delete: (path, version) => zk.delete(path, { version }),
    sync: (path) => zk.sync(path),
    close: () => zk.close(),
  };
  CLIENTS.set(session, zk);
  return session;
}

function lockRecipeOf(zk: ZooKeeper, lock: Mutex | Semaphore): LockRecipe & Closable {
  return {
    acquire: async () => heldOf(zk, await lock.acquire()),
    async acquireWithin(timeoutMs) {
      const signal = timeout(timeoutMs);
      try {
        return heldOf(zk, await lock.acquire({ signal }));
      } catch (error) {
        if (signal.aborted) return undefined;
        throw error;
      }
    },
    close: () => zk.close(),
  };
}

function heldOf(zk: ZooKeeper, lock: Lock): Held {
  return {
    get held() {
      return lock.held;
    },
    release: () => lock.release(),
    write: async (path, data) => void (await zk.transaction().check(lock.path).setData(path, data).commit()),
  };
}

/** As AbortSignal.timeout, in the time of simulated processes. */
function timeout(delay: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), delay);
  return controller.signal;
}
