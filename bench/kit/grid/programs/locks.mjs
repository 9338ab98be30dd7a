// Two correct lock tests: the tutorial's lock, and the recipe.
import { Mutex } from "vivarium/recipes";
import { exclusive } from "vivarium/testing";
import { ignore } from "../../reported/harness.mjs";

export function tutorialLock({ sessionTimeout }) {
  return withContenders(sessionTimeout, async (zk, sleep, work) => {
    while (!(await zk.create("/lock", null, { mode: "ephemeral" }).catch(ignore("NODEEXISTS")))) await sleep(50);
    let isHeld = true;
    zk.onState((state) => (isHeld &&= state === "connected"));
    await work(30, () => isHeld);
    if (!isHeld) throw new Error("the lock was lost");
    await zk.delete("/lock");
  });
}

export function recipeLock({ sessionTimeout }) {
  return withContenders(sessionTimeout, (zk, _sleep, work) =>
    new Mutex(zk, "/lock").run(({ signal }) => work(20, () => !signal.aborted)),
  );
}

/** `contend` takes the lock, and calls `work(steps, isHeld)` as its critical section. */
const withContenders = (sessionTimeout, contend) => (world) => {
  const section = exclusive(world, "the lock");
  const main = async ({ connect, sleep }) => {
    const zk = await connect({ sessionTimeout });
    const work = (steps, isHeld) =>
      section.run(async () => {
        for (let step = 0; step < steps && isHeld(); step++) await sleep(50);
      });
    await contend(zk, sleep, work);
    await zk.close();
  };
  for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
};
