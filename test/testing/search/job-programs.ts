/** Jobs and services whose bugs depend on durations, such as a time limit, a warm-up or the length of an outage. */
import { eventually, never } from "../../../testing/index.ts";

const JOB = { restartAfter: 1000 };

async function retrying(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (error.code !== "CONNECTIONLOSS") throw error;
    }
  }
}

/** Submits a job unless the queue has one. With `syncs`, only a late write gives a second job. */
export const submitsOnce =
  ({ sessionTimeout, syncs, limit = 600_000, startsAfter = 0, mode = "persistent_sequential" }) =>
  async (world) => {
    const setup = await world.connect();
    await setup.create("/jobs");
    await setup.close();
    never(world, "two jobs", () => world.tree("/jobs").size > 2);
    const main = async ({ connect, sleep }) => {
      const zk = await connect({ sessionTimeout });
      const limited = () => ({ signal: AbortSignal.timeout(limit) });
      await sleep(startsAfter);
      await retrying(async () => {
        if (syncs) await zk.sync("/jobs", limited());
        if ((await zk.getChildren("/jobs", limited())).length > 0) return;
        await zk.create("/jobs/job-", "", { mode, ...limited() }).catch(async (error) => {
          if (syncs) await sleep(500);
          if (error.code !== "NODEEXISTS") throw error;
        });
      });
      await sleep(syncs ? 10_000 : 0);
      await zk.close();
    };
    world.process("ann", main, JOB);
  };

/** A service that registers after a warm-up, and not again after an expiry. */
export const registersOnce =
  ({ sessionTimeout, warmUp, register = (zk) => zk.create("/api", null, { mode: "ephemeral" }) }) =>
  (world) => {
    const main = async ({ connect, sleep }) => {
      await sleep(warmUp);
      const zk = await connect({ sessionTimeout });
      while ((await retrying(() => zk.exists("/api")))?.ephemeralOwner !== zk.session.id)
        await register(zk).catch(() => sleep(1000));
      await new Promise(() => {});
    };
    world.process("api", main, { daemon: true, ...JOB });
    eventually(world, "registered", () => world.tree().has("/api"), { within: 120_000, staysFor: 15_000 });
  };

/** Creates one node for each letter. It retries for ever, except that it calls `giveUp` after 30 s for the letter `weak`. */
export const writesLetters =
  (letters, weak = "", giveUp = () => {}) =>
  (world) => {
    const main = async ({ connect, now }) => {
      let zk;
      for (const letter of letters) {
        if (zk?.over !== false) zk = await connect({ connectTimeout: Infinity });
        for (const began = now(); ;) {
          try {
            await zk.create(`/${letter}`);
            break;
          } catch (error) {
            if (error.code === "NODEEXISTS") break;
            if (zk.over) zk = await connect({ connectTimeout: Infinity });
            if (letter !== weak || now() - began < 30_000) continue;
            giveUp();
            break;
          }
        }
      }
      await zk.close();
    };
    world.process("ann", main, JOB);
    eventually(world, "all letters are stored", () => [...letters].every((letter) => world.tree().has(`/${letter}`)));
  };
