// Two correct lock tests: the tutorial's final lock, which polls `held`, and one that reads the recipe's signal.
import { Mutex } from "vivarium/recipes";
import { exclusive } from "vivarium/testing";

export function tutorialLock({ sessionTimeout }) {
  return withContenders(sessionTimeout, (zk, work) => new Mutex(zk, "/lock").run((lock) => work(30, () => lock.held)));
}

export function recipeLock({ sessionTimeout }) {
  return withContenders(sessionTimeout, (zk, work) =>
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
    await contend(zk, work);
    await zk.close();
  };
  for (const name of ["ann", "bob"]) world.process(name, main, { restartAfter: 100 });
};
