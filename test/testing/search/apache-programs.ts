/** Two programs that are correct on Vivarium's servers, and not on Apache's. */
import { always, exclusive } from "../../../testing/index.ts";

const ifCode = (code, value) => (error) => (error.code === code ? value : Promise.reject(error));

/** The holder of a lock stops as soon as it is disconnected. */
export function stopsOnDisconnect(world) {
  const lock = exclusive(world, "the lock");
  const main = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout: 1000 });
    while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(ifCode("NODEEXISTS", false)))) await sleep(50);
    let isHeld = true;
    zk.onState((state) => (isHeld &&= state === "connected"));
    await lock.run(async () => {
      for (let step = 0; step < 30 && isHeld; step++) await sleep(50);
    });
    if (!isHeld) throw new Error("the lock was lost");
    await zk.delete("/lock");
    await zk.close();
  };
  for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
}

/** After a lost reply, a producer syncs, looks for its job, and creates it again if it is missing. */
export function syncsAndChecks(world, _values, backoff = 0) {
  const main = async ({ connect, sleep, run }) => {
    const zk = await connect();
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
  always(world, "each job is created once", () => {
    const jobs = [...world.tree().keys()].filter((path) => path.startsWith("/job-")).map((path) => path.slice(0, -10));
    return new Set(jobs).size === jobs.length;
  });
}
