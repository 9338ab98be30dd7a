/** Programs that are correct on Vivarium's servers, and not on Apache's. */
import { promisify } from "node:util";
import nodeClient from "node-zookeeper-client";
import { always, exclusive } from "../../../testing/index.ts";

const ifCode = (code, value) => (error) => (error.code === code ? value : Promise.reject(error));

/** The holder of a lock stops as soon as it is disconnected. */
export function stopsOnDisconnect(world, _values, { sessionTimeout = 1000 } = {}) {
  const lock = exclusive(world, "the lock");
  const main = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    const pace = sessionTimeout / 20;
    while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(ifCode("NODEEXISTS", false))))
      await sleep(pace);
    let isHeld = true;
    zk.onState((state) => (isHeld &&= state === "connected"));
    await lock.run(async () => {
      for (let step = 0; step < 30 && isHeld; step++) await sleep(pace);
    });
    if (!isHeld) throw new Error("the lock was lost");
    await zk.delete("/lock");
    await zk.close();
  };
  for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
}

/** After a lost reply, a producer syncs, looks for its job, and creates it again if it is missing. */
export function syncsAndChecks(world, _values, { backoff = 0, sessionTimeout } = {}) {
  const main = async ({ connect, sleep, run }) => {
    const zk = await connect({ sessionTimeout });
    for (let job = 0; job < 3; job++) {
      const name = `job-${run}-${job}-`;
      while (
        !(await zk.create(`/${name}`, "", { mode: "persistent_sequential" }).catch(ifCode("CONNECTIONLOSS", false)))
      ) {
        await zk.sync("/");
        if ((await zk.getChildren("/")).some((child) => child.startsWith(name))) break;
        await sleep(backoff);
      }
      await sleep(200);
    }
    await sleep(1000);
    await zk.close();
  };
  world.process("ann", main, { restartAfter: 100 });
  requireSingleJobs(world);
}

/** The same with a library that never gives up a handshake, and has a write in place of the `sync`. */
export function checksWithNodeClient(world, _values, { sessionTimeout }) {
  const main = async ({ sleep, run }) => {
    const client = nodeClient.createClient(world.connectString, { sessionTimeout });
    client.on("expired", () => process.exit(1));
    await new Promise((resolve) => client.once("connected", resolve).connect());
    const call = (method, ...args) => promisify(client[method]).apply(client, args);
    const name = `job-${run}-`;
    for (let tries = 0; ; tries++) {
      try {
        if (tries > 0) await call("setData", "/", Buffer.from("x"));
        if (tries > 0 && (await call("getChildren", "/")).some((child) => child.startsWith(name))) return;
        return await call("create", `/${name}`, nodeClient.CreateMode.PERSISTENT_SEQUENTIAL);
      } catch {
        await sleep(200);
      }
    }
  };
  world.process("ann", main, { daemon: true, restartAfter: 100 });
  requireSingleJobs(world);
}

function requireSingleJobs(world) {
  always(world, "each job is created once", () => {
    const jobs = [...world.tree().keys()].filter((path) => path.startsWith("/job-")).map((path) => path.slice(0, -10));
    return new Set(jobs).size === jobs.length;
  });
}
