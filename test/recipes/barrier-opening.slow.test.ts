/** Only the newest member of a barrier lists the others. These tests take that member away. */
import { expect, test } from "vitest";
import { DoubleBarrier } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { times } from "./cost.ts";

const MEMBERS = 20;
const SESSION = 30_000;

/** `body` gets `enter(count, onListing)`, with which 20 clients enter at once. `onListing` may hold up a listing. */
function withMembers(body) {
  return simulate({ runs: 1, faults: [], sessionTimeout: SESSION }, async (world) => {
    const [other, ...clients] = await times(MEMBERS + 1, () => world.connect());
    await other.create("/barrier");
    const seen = { listings: 0, entered: 0 };
    const enter = (count, onListing) => {
      for (const zk of clients) {
        const list = zk.getChildren2.bind(zk);
        zk.getChildren2 = async (path) => (seen.listings++, await onListing?.(zk, seen.listings), list(path));
        new DoubleBarrier(zk, "/barrier", count).enter().then(
          () => seen.entered++,
          () => {},
        );
      }
    };
    /** Makes `create` come after the members' creates, and before their reads. */
    const addNewest = (create) => {
      let [created, complete] = [0, undefined];
      const added = new Promise((resolve) => (complete = resolve)).then(create);
      for (const zk of clients) {
        const create2 = zk.create2.bind(zk);
        zk.create2 = async (...args) => {
          const node = await create2(...args);
          if (++created === MEMBERS) complete();
          await added;
          await zk.sync("/");
          return node;
        };
      }
    };
    await body({ world, other, clients, seen, enter, addNewest });
    await Promise.all([other, ...clients].map((zk) => zk.close()));
  });
}

test("without faults, one member lists the others, and none waits for a timer", () =>
  withMembers(async ({ world, seen, enter }) => {
    enter(MEMBERS);
    await world.sleep(500);
    expect(seen).toEqual({ listings: 1, entered: MEMBERS });
  }));

test.each([1, 3])("the barrier opens although the first %i members that list the others stall", (stalled) =>
  withMembers(async ({ world, seen, enter, addNewest }) => {
    addNewest(() => {});
    enter(MEMBERS, (_, listings) => listings <= stalled && new Promise(() => {}));
    await world.sleep(3500);
    expect(seen).toEqual({ listings: stalled + 1, entered: MEMBERS - stalled });
  }),
);

test("the barrier opens although its newest member is one of Curator's that does nothing more", () =>
  withMembers(async ({ world, other, seen, enter, addNewest }) => {
    addNewest(() => other.create(`/barrier/${crypto.randomUUID()}`, "", { mode: "ephemeral" }));
    enter(MEMBERS + 1);
    await world.sleep(1500);
    expect(seen).toEqual({ listings: 1, entered: MEMBERS });
  }));

test.each([
  [MEMBERS, MEMBERS],
  [MEMBERS + 1, 0],
])("with a twin as its newest node, a barrier for %i lets %i members in", (count, entered) =>
  withMembers(async ({ world, other, seen, enter, addNewest }) => {
    addNewest(async () => {
      await other.sync("/");
      const [name] = await other.getChildren("/barrier");
      await other.create(`/barrier/${name.slice(0, -10)}`, "", { mode: "ephemeral_sequential" });
    });
    enter(count);
    await world.sleep(SESSION);
    expect(seen.entered).toBe(entered);
    expect(seen.listings).toBeLessThanOrEqual(MEMBERS);
  }),
);

test("a member that arrives at an open barrier does not wait for a newer one", () =>
  withMembers(async ({ world, other, seen, enter, addNewest }) => {
    await new DoubleBarrier(other, "/barrier", 1).enter();
    addNewest(() => other.create(`/barrier/${crypto.randomUUID()}`, "", { mode: "ephemeral" }));
    enter(1);
    await world.sleep(500);
    expect(seen.entered).toBe(MEMBERS);
  }));
