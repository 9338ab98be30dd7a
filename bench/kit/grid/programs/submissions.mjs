// A producer must submit its job once, although the reply to its create can be lost.
import { never } from "vivarium/testing";
import { ignore } from "../../reported/harness.mjs";
import { createNodes, JOB, repeating } from "./common.mjs";

/** The producer looks for its job without a sync, so a lagging server hides it. `limit` is each call's time limit. */
export function checksWithoutSync({ sessionTimeout, limit, warmUp, isFixed }) {
  const callOptions = () => (limit === undefined ? {} : { signal: AbortSignal.timeout(limit) });
  return withProducer(async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    if (warmUp !== undefined) await sleep(warmUp);
    try {
      await repeating(async () => {
        const jobs = await zk.getChildren("/jobs", callOptions());
        if (jobs.length === 0) await submit(zk, isFixed, callOptions());
      });
    } finally {
      await zk.close();
    }
  });
}

/** The producer syncs before it looks. Apache's servers can still apply the first create after that. */
export function checksAfterSync({ sessionTimeout, backoff, warmUp = 0, isFixed }) {
  return withProducer(async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    await sleep(warmUp);
    for (;;) {
      await repeating(() => zk.sync("/jobs"));
      const jobs = await repeating(() => zk.getChildren("/jobs"));
      if (jobs.length > 0) break;
      try {
        await submit(zk, isFixed, {});
        break;
      } catch (error) {
        ignore("CONNECTIONLOSS")(error);
        await sleep(backoff);
      }
    }
    await sleep(sessionTimeout); // Its other work keeps the session open.
    await zk.close();
  });
}

/** The fix is a marker, which makes a second submission fail. */
function submit(zk, isFixed, callOptions) {
  const mode = "persistent_sequential";
  if (!isFixed) return zk.create("/jobs/job-", "", { mode, ...callOptions });
  const transaction = zk.transaction().create("/submitted").create("/jobs/job-", "", { mode });
  return transaction.commit(callOptions).catch(ignore("NODEEXISTS"));
}

const withProducer = (producer) => async (world) => {
  await createNodes(world, ["/jobs"]);
  // The tree includes /jobs itself.
  never(world, "two jobs", () => world.tree("/jobs").size > 2);
  world.process("ann", producer, JOB);
};
