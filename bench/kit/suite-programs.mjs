// The correct programs that suite.mjs tests. Each takes the world and the names of its processes.
import { Counter, LeaderLatch, Mutex, Queue, Sessions } from "vivarium/recipes";
import { eventually, exclusive, noOrphans } from "vivarium/testing";

const SESSION = { sessionTimeout: 30_000 };
const RESTARTS = { restartAfter: 100 };

/** Each process opens a session, does its work and closes the session. */
function startWorkers(world, names, work) {
  const main = async (environment, name) => {
    const zk = await environment.connect(SESSION);
    await work(zk, environment, name);
    await zk.close();
  };
  for (const name of names) world.process(name, (environment) => main(environment, name), RESTARTS);
}

/** As the manual advises, the work outlasts the session. */
export function lock(world, names) {
  const section = exclusive(world, "the lock");
  noOrphans(world, "/lock");
  startWorkers(world, names, (zk, { sleep }) =>
    new Mutex(zk, "/lock").run((held) =>
      section.run(async () => {
        for (let step = 0; step < 45 && held.held; step++) await sleep(1000);
      }),
    ),
  );
}

export function leader(world, names) {
  const latches = new Map();
  eventually(world, "one leader", () => [...latches.values()].filter((latch) => latch.leads).length === 1);
  for (const name of names) {
    const main = ({ connect, log }) => {
      const onError = (error) => log(error.message);
      const sessions = new Sessions((carried) => connect({ ...SESSION, ...carried }), { onError });
      latches.set(name, new LeaderLatch(sessions, "/leader", { id: name, onError }));
    };
    world.process(name, main, { daemon: true, ...RESTARTS });
  }
}

export function counter(world, names) {
  const added = new Set();
  eventually(world, "each process has added", () => added.size === names.length);
  startWorkers(world, names, async (zk, { sleep }, name) => {
    for (let step = 0; step < 3; step++) {
      await new Counter(zk, "/count").add(1);
      await sleep(1000);
    }
    added.add(name);
  });
}

export function queue(world, names) {
  eventually(world, "no job is lost", () => {
    const jobs = [...world.tree("/jobs").values()].map(({ data }) => data);
    return names.every((name) => jobs.includes(name));
  });
  startWorkers(world, names, async (zk, { sleep }, name) => {
    await sleep(1000);
    await new Queue(zk, "/jobs").offer(name);
  });
}

export function registration(world, names) {
  eventually(world, "all are registered", () => names.every((name) => world.tree().has(`/${name}`)));
  startWorkers(world, names, async (zk, { sleep }, name) => {
    await sleep(1000);
    await zk.create(`/${name}`).catch((error) => {
      if (error.code !== "NODEEXISTS") throw error;
    });
  });
}
