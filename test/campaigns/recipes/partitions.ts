import { Partitioner } from "../../../recipes/index.ts";
import { eventually, exclusive } from "../../../testing/index.ts";
import { isBalanced, plansAreDisjoint } from "../../recipes/partitioner.ts";
import { holdWhileHeld, increasingTokens } from "./claim.ts";
import type { Claim } from "./claim.ts";

const FIRST = ["a", "b", "c/ü", "d", "e"];
const LAST = ["b", "c/ü", "d", "e", "f", "g", "h"];
/** Milliseconds after a pause in which a process may not yet know that it has lost an item. */
const GRACE = 5;

/** Members come and go, their lists change at different times, and their work fails or is slow to stop. */
export const partitioner: Claim = {
  name: "partitioner",
  body(world, setting) {
    const fits = (items: readonly string[]): boolean => new Set(items).size === items.length;
    const section = exclusive(world, "one task for each item", { grace: GRACE, fits });
    const tokenChecks = new Map([...FIRST, ...LAST].map((item) => [item, increasingTokens(world)]));
    /** By item: the lock's node of its latest task, until that task has settled. */
    const unsettled = new Map();
    const members = new Map();
    for (const name of ["ann", "bob", "cat"]) {
      const main = async (env) => {
        const sessions = setting.sessions(env);
        const running = new Set();
        const work = async (item, claim) => {
          if (running.has(item)) world.reportViolation("one task for each item in a process", item);
          running.add(item);
          tokenChecks.get(item)(claim.token);
          const node = setting.chroot + claim.path;
          if (unsettled.has(item) && world.tree(unsettled.get(item)).size > 0)
            world.reportViolation("a task begins only when the last has settled or lost its session", item);
          unsettled.set(item, node);
          const fails = world.now < 3000 && env.random() < 0.1;
          await holdWhileHeld(claim, () => section.enter(item), env, fails ? env.random() * 300 : Infinity);
          // It may outlast the session.
          await env.sleep(env.random() < 0.1 ? 1500 : env.random() * 50);
          running.delete(item);
          if (unsettled.get(item) === node) unsettled.delete(item);
          if (fails) throw new Error("the work has failed");
        };
        const onError = (error) => {
          if (error.code !== "CONNECTIONLOSS" && error.message !== "the work has failed")
            world.reportViolation("only outages and failed work are errors", String(error));
        };
        const join = () => new Partitioner(sessions, setting.path("/shards"), FIRST, work, { onError });
        members.set(name, join());
        await env.sleep(env.random() * 2000);
        if (env.random() < 0.4) {
          await members.get(name).close();
          members.set(name, join());
        }
        await env.sleep(env.random() * 500);
        members.get(name).setItems(LAST);
        await env.sleep(Infinity);
      };
      world.process(name, main, { daemon: true, restartAfter: 50 });
    }
    plansAreDisjoint(world, setting.onServer("/shards"));
    const owned = () => [...members.values()].map((member) => member.owned);
    eventually(world, "the items are shared evenly", () => isBalanced(owned(), LAST));
  },
};
