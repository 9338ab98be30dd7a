/** The workloads, on the built package. CuratorSide.java has those that Curator can run, under the same names. */
import assert from "node:assert/strict";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ZooKeeper } from "vivarium/connect";
import * as recipes from "vivarium/recipes";
import { PARTITIONER_WORKLOADS } from "./partitioner.ts";

export interface Session {
  readonly zk: ZooKeeper;
  readonly sessions: recipes.Sessions;
}

export interface Cell {
  readonly path: string;
  readonly size: number;
  readonly clients: readonly Session[];
  /** Opens a further session, which is closed after the trial. */
  readonly open: () => Promise<Session>;
}

/** Only `run` is measured. Both throw on a wrong result. */
interface Trial {
  run(): Promise<unknown>;
  verify?(): Promise<void> | void;
}

export interface Workload {
  /** What another process writes under the path, before or during the run. */
  readonly before?: "create";
  readonly during?: "create" | "update";
  /** The sides that cannot run it. */
  readonly skips?: readonly ("curator" | "other")[];
  readonly prepare: (cell: Cell) => Trial | Promise<Trial>;
}

/** Makes an object in each session. The result starts all calls at once, spread over these objects. */
function spread<T>(cell: Cell, make: (session: Session) => T) {
  const objects = cell.clients.map(make);
  return <R>(call: (object: T, i: number) => Promise<R>): Promise<R[]> =>
    Promise.all(Array.from({ length: cell.size }, (_, i) => call(objects[i % objects.length]!, i)));
}

const text = (data: Uint8Array | null | undefined): string => Buffer.from(data ?? []).toString();

async function expectChildren({ clients, path }: Cell, count: number): Promise<void> {
  assert.equal((await clients[0]!.zk.exists(path))?.numChildren ?? 0, count, `children of ${path}`);
}

/** Each call takes its `weight` of `capacity` for one turn of the event loop. */
function holders<T>(
  capacity: number,
  make: (session: Session, path: string) => T,
  call: (object: T, hold: (weight?: number) => Promise<void>, i: number) => Promise<void>,
): Workload {
  return {
    prepare(cell) {
      const all = spread(cell, (session) => make(session, cell.path));
      let [held, done] = [0, 0];
      const hold = async (weight = 1): Promise<void> => {
        assert((held += weight) <= capacity, "too many holders");
        await nextTurn();
        held -= weight;
        done++;
      };
      return { run: () => all((object, i) => call(object, hold, i)), verify: () => assert.equal(done, cell.size) };
    },
  };
}

/** Each call adds a child to the path. */
function creators<T>(
  make: (session: Session, path: string) => T,
  call: (object: T, path: string, id: string) => Promise<void>,
): Workload {
  return {
    prepare(cell) {
      const all = spread(cell, (session) => make(session, cell.path));
      return {
        run: () => all((object, i) => call(object, cell.path, String(i))),
        verify: () => expectChildren(cell, cell.size),
      };
    },
  };
}

function takers(cell: Cell): Trial {
  const all = spread(cell, ({ zk }) => new recipes.Queue(zk, cell.path));
  return {
    run: async () => assert.equal(new Set(await all((queue) => queue.take({ encoding: "utf8" }))).size, cell.size),
    verify: () => expectChildren(cell, 0),
  };
}

/** Loads a cache whose `onChange` reports the number of items. The result reads each item's port, which an update sets to 2. */
type Load = (sessions: recipes.Sessions, cell: Cell, report: (items: number) => void) => Promise<() => unknown[]>;

function cache(name: string, load: Load): Record<string, Workload> {
  const count = (ports: unknown[], port: number): number => ports.filter((other) => other === port).length;
  const loading = (cell: Cell): Trial => {
    let caches: (() => unknown[])[] = [];
    return {
      run: async () => (caches = await Promise.all(cell.clients.map(({ sessions }) => load(sessions, cell, () => {})))),
      verify: () => caches.forEach((ports) => assert.equal(count(ports(), 1), cell.size)),
    };
  };
  // One more item follows the updates, so the listener recognizes the end without a scan.
  const changing = async (cell: Cell): Promise<Trial> => {
    const caches: Promise<() => unknown[]>[] = [];
    const ends = cell.clients.map(
      ({ sessions }) => new Promise<void>((end) => caches.push(load(sessions, cell, (n) => n > cell.size && end()))),
    );
    const loaded = await Promise.all(caches);
    return {
      run: () => Promise.all(ends),
      verify: () => loaded.forEach((ports) => assert.equal(count(ports(), 2), cell.size + 1)),
    };
  };
  const loads = { before: "create", prepare: loading } as const;
  const changes = { before: "create", during: "update", prepare: changing } as const;
  return {
    [`${name}-load`]: loads,
    [`${name}-changes`]: changes,
    ...(name === "tree-cache" && { "locked-cache-load": locked(loads), "locked-cache-changes": locked(changes) }),
  };
}

/** Each session holds a lock, so that its cache paces its reads. */
function locked(workload: Workload): Workload {
  return {
    ...workload,
    skips: ["curator"],
    async prepare(cell) {
      await Promise.all(cell.clients.map(({ zk }, i) => new recipes.Mutex(zk, `${cell.path}-lock-${i}`).acquire()));
      return workload.prepare(cell);
    },
  };
}

const portOf = (data: Uint8Array | null): unknown => (JSON.parse(text(data) || "{}") as { port?: number }).port;
/** A cell's path is `/<run>/items`, which is also the service `items` under `/<run>`. */
const registryOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));
const WRITER = 1_000_000;

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  mutex: holders(
    1,
    ({ zk }, path) => new recipes.Mutex(zk, path),
    (mutex, hold) => mutex.run(() => hold()),
  ),
  "read-write-lock": holders(
    WRITER,
    ({ zk }, path) => new recipes.ReadWriteLock(zk, path),
    (lock, hold, i) => (i % 10 === 0 ? lock.write.run(() => hold(WRITER)) : lock.read.run(() => hold())),
  ),
  semaphore: holders(
    5,
    ({ zk }, path) => new recipes.Semaphore(zk, path, 5),
    (semaphore, hold) => semaphore.run(() => hold()),
  ),
  "leader-election": holders(
    1,
    ({ sessions }, path) => ({ sessions, path }),
    ({ sessions, path }, hold) => new recipes.LeaderElection(sessions, path).run(() => hold()),
  ),
  "leader-latch": holders(
    1,
    ({ sessions }, path) => ({ sessions, path }),
    async ({ sessions, path }, hold) => {
      const latch = new recipes.LeaderLatch(sessions, path);
      await latch.elected();
      await hold();
      await latch.close();
    },
  ),
  "queue-offer": creators(
    ({ zk }, path) => new recipes.Queue(zk, path),
    (queue, _, id) => queue.offer(id),
  ),
  "queue-take": { before: "create", prepare: takers },
  "queue-wait": { during: "create", prepare: takers },
  counter: {
    prepare(cell) {
      const all = spread(cell, ({ zk }) => new recipes.Counter(zk, cell.path));
      return {
        run: async () => assert.equal(new Set(await all((counter) => counter.add(1))).size, cell.size),
        verify: async () => assert.equal(await new recipes.Counter(cell.clients[0]!.zk, cell.path).get(), cell.size),
      };
    },
  },
  "shared-value": {
    async prepare(cell) {
      const all = spread(cell, ({ sessions }) => new recipes.SharedValue(sessions, cell.path, "0", { onChange() {} }));
      await all((value) => value.ready());
      return {
        run: () => all((value) => value.update((old) => String(Number(text(old)) + 1))),
        verify: async () => assert.equal(text((await cell.clients[0]!.zk.getData(cell.path)).data), String(cell.size)),
      };
    },
  },
  "double-barrier": {
    prepare(cell) {
      const all = spread(cell, ({ zk }) => zk);
      let opened: Promise<void> | undefined;
      const enter = async (zk: ZooKeeper): Promise<recipes.DoubleBarrier> => {
        const barrier = new recipes.DoubleBarrier(zk, cell.path, cell.size);
        await barrier.enter();
        await (opened ??= expectChildren(cell, cell.size + 1));
        return barrier;
      };
      return {
        run: async () => Promise.all((await all(enter)).map((barrier) => barrier.leave())),
        verify: () => expectChildren(cell, 0),
      };
    },
  },
  ...PARTITIONER_WORKLOADS,
  "persistent-node": creators(
    ({ sessions }) => sessions,
    (sessions, path, id) => new recipes.PersistentNode(sessions, `${path}/${id}`, id).ready(),
  ),
  "registered-service": creators(
    ({ sessions }) => sessions,
    (sessions, path, id) => new recipes.RegisteredService(sessions, registryOf(path), { name: "items", id }).ready(),
  ),
  ...cache("tree-cache", async (sessions, { path }, report) => {
    const tree = new recipes.TreeCache(sessions, path, { onChange: (): void => report(tree.nodes.size - 1) });
    await tree.ready();
    return () => [...tree.nodes.values()].map(({ data }) => portOf(data));
  }),
  ...cache("group-member", async (sessions, { path, clients }, report) => {
    const onChange = (members: ReadonlyMap<string, unknown>): void => report(members.size - clients.length);
    const member = new recipes.GroupMember(sessions, path, crypto.randomUUID(), "", { onChange });
    await member.ready();
    return () => [...member.members.values()].map(portOf);
  }),
  ...cache("services", async (sessions, { path }, report) => {
    const services = new recipes.Services(sessions, registryOf(path), { onChange: (_, all) => report(all.length) });
    await services.ready();
    return () => services.instances("items").map(({ port }) => port);
  }),
};
