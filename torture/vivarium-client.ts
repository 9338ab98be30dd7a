import type { ClientState, ZooKeeper } from "../core/client/index.ts";
import { isFinal } from "../core/client/index.ts";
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
import type { Adapter, SessionOptions, Session, SessionState } from "./adapter.ts";
import type { Closable, Held, Lock as LockRecipe } from "./recipes.ts";

const TEXT = new TextDecoder();

/** The adapter for this package's client and recipes. */
export const VIVARIUM: Adapter = {
  name: "vivarium",
  connect: async (its, asked) => sessionOf(await open(its, asked)),
  recipes: {
    async lock(its, path, asked) {
      const zk = await open(its, asked);
      return locksmithOf(zk, new Mutex(zk, path));
    },
    async semaphore(its, path, asked, permits) {
      const zk = await open(its, asked);
      return locksmithOf(zk, new Semaphore(zk, path, permits));
    },
    async latch(its, path, asked) {
      const sessions = new Sessions((carried) => open(its, asked, carried));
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
    async barrier(its, path, asked, count) {
      const zk = await open(its, asked);
      const barrier = new DoubleBarrier(zk, path, count);
      return { enter: () => barrier.enter(), close: () => zk.close() };
    },
    async counter(its, path, asked) {
      const zk = await open(its, asked);
      const counter = new Counter(zk, path);
      return { add: (delta) => counter.add(delta), close: () => zk.close() };
    },
    async queue(its, path, asked) {
      const zk = await open(its, asked);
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
    registration(its, path, asked, data) {
      const sessions = new Sessions((carried) => open(its, asked, carried));
      const node = new PersistentNode(sessions, path, data);
      return Promise.resolve({ close: () => node.close().then(() => sessions.close()) });
    },
    cache(its, path, asked) {
      const sessions = new Sessions((carried) => open(its, asked, carried));
      const cache = new TreeCache(sessions, path);
      return Promise.resolve({
        contents: () => new Map(Array.from(cache.nodes, ([node, { data }]) => [node, data && TEXT.decode(data)])),
        close: () => cache.close().then(() => sessions.close()),
      });
    },
  },
};

/** To know of a session how far it has seen. */
const CLIENTS: WeakMap<Session, ZooKeeper> = new WeakMap();

function open(its: Environment, asked: SessionOptions, carried: Carried = {}): Promise<ZooKeeper> {
  const { hosts, sessionTimeout, onState, after } = asked;
  const lastZxidSeen = after && CLIENTS.get(after)?.lastZxidSeen;
  return its.connect({
    hosts,
    sessionTimeout,
    lastZxidSeen,
    // In proportion: by default both are thirty times as long.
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

function locksmithOf(zk: ZooKeeper, lock: Mutex | Semaphore): LockRecipe & Closable {
  return {
    acquire: async () => heldOf(zk, await lock.acquire()),
    async acquireWithin(patience) {
      const signal = timeout(patience);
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
