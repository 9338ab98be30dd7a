// A cleaner removes an old task that a host has already listed. NONODE ends that host's worker, and it runs no later task.
// Report: https://github.com/ClickHouse/ClickHouse/pull/5489
import { eventually } from "vivarium/testing";
import { control, deferred, fixed, ignore, retrying, stage } from "./harness.mjs";

const TASKS = Array.from({ length: 8 }, (_, index) => `query-${index}`);
const KEPT = 3;

async function runTask(zk, { sleep, log }, host, task) {
  const receipt = `/ddl/${task}/${host}`;
  if (await retrying(sleep, () => zk.exists(receipt))) return;
  const { data } = await retrying(sleep, () => zk.getData(`/ddl/${task}`, { encoding: "utf8" }));
  if (control) log(`runs ${data}`);
  await sleep(50); // Runs the query.
  await retrying(sleep, () => zk.create(receipt).catch(ignore("NODEEXISTS")));
}

async function followQueue(zk, environment, host) {
  const seen = new Set();
  for (;;) {
    const changed = deferred();
    const tasks = await retrying(environment.sleep, () => zk.getChildren("/ddl", { watch: changed.resolve }));
    for (const task of tasks.filter((name) => !seen.has(name)).sort()) {
      const running = runTask(zk, environment, host, task);
      await (fixed ? running.catch(ignore("NONODE")) : running);
      seen.add(task);
    }
    await changed.promise;
  }
}

async function test(world) {
  const setup = await world.connect();
  await setup.create("/ddl");
  await setup.close();
  const hosts = ["ann", "bob"];
  if (control) world.arm({ process: "ann", nth: 1, logs: "runs" }, { kind: "pause", host: "ann", lasts: 1600 });

  for (const host of hosts) {
    world.process(
      host,
      async (environment) => {
        const zk = await environment.connect();
        // After an expiry the host exits and is restarted.
        await followQueue(zk, environment, host).catch(ignore("NONODE"));
        environment.log("the worker ends after an unexpected error");
        for (;;) await environment.sleep(1000); // The host goes on serving queries.
      },
      { daemon: true, restartAfter: 200 },
    );
  }

  world.process(
    "cleaner",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (;;) {
        await sleep(500);
        const tasks = await retrying(sleep, () => zk.getChildren("/ddl"));
        for (const task of tasks.sort().slice(0, -KEPT)) {
          await retrying(sleep, () => zk.delete(`/ddl/${task}`, { recursive: true }).catch(ignore("NONODE")));
        }
      }
    },
    { daemon: true, restartAfter: 200 },
  );

  const pending = [...TASKS]; // Outlasts restarts.
  world.process(
    "initiator",
    async ({ connect, sleep }) => {
      const zk = await connect();
      for (; pending.length > 0; pending.shift()) {
        await sleep(300);
        await retrying(sleep, () => zk.create(`/ddl/${pending[0]}`, "ALTER TABLE").catch(ignore("NODEEXISTS")));
      }
      await zk.close();
    },
    { restartAfter: 200 },
  );

  const hasRun = (host) => TASKS.slice(-KEPT).every((task) => world.tree("/ddl").has(`/ddl/${task}/${host}`));
  eventually(world, "every host runs the tasks that stay in the queue", () => hosts.every(hasRun), 30_000);
}

await stage("trimmed-task", test);
