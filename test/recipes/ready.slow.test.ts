/** `ready` does not resolve while a recipe's node may be gone. */
import { expect, test } from "vitest";
import { Perms } from "../../core/client/index.ts";
import { GroupMember, PersistentNode, RegisteredService, Sessions, TreeCache } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { costOf } from "./cost.ts";

const SESSION = 2000;
const OPTIONS = { runs: 2, faults: [], faultPeriod: 60_000 };
const NODE = "/app/api/ann";
const quiet = { onError() {} };

const RECIPES = {
  PersistentNode: (sessions) => new PersistentNode(sessions, NODE, "", quiet),
  GroupMember: (sessions) => new GroupMember(sessions, "/app/api", "ann", "", quiet),
  RegisteredService: (sessions) => new RegisteredService(sessions, "/app", { name: "api", id: "ann" }, quiet),
};

const FAULTS = {
  "a partition": ({ world }) => world.partition([["ann"], world.servers], 3 * SESSION),
  "a pause": ({ world }) => world.pause("ann", 2 * SESSION),
  // Apache's follower goes on answering pings.
  "a follower that has lost its leader"({ world, own }) {
    world.partition([["ann", own], world.servers.filter((server) => server !== own)], 4 * SESSION);
  },
  "a closed client": ({ sessions }) => sessions.newest.close(),
  async "another session that takes the name"({ world, other, sleep }) {
    await other.transaction().delete(NODE).create(NODE, "", { mode: "ephemeral" }).commit();
    // Until then, the watch has not reported it.
    await sleep(10);
    setTimeout(() => void other.close(), SESSION);
    expect(world.tree().get(NODE).ephemeralOwner).toBe(other.session.id);
  },
};

const CROSS = Object.keys(RECIPES).flatMap((name) => Object.keys(FAULTS).map((fault) => [name, fault]));

test.each(CROSS)("%s: ready waits while the node is gone after %s", (name, fault) =>
  simulate(OPTIONS, async (world) => {
    await world.settle();
    const own = world.servers.find((server) => server !== world.leader);
    await world.process("ann", async ({ connect, sleep }) => {
      await using sessions = new Sessions(
        (carried) => connect({ hosts: own, sessionTimeout: SESSION, ...carried }),
        quiet,
      );
      const recipe = RECIPES[name](sessions);
      await recipe.ready();
      const { czxid } = world.tree().get(NODE);
      const isPresent = () => world.tree().get(NODE)?.ephemeralOwner === sessions.newest.session.id;
      const other = await connect();
      await Promise.race([FAULTS[fault]({ world, own, sessions, other, sleep }), sleep(20)]);
      const wrong = [];
      for (const end = world.now + 5 * SESSION; world.now < end; await sleep(20)) {
        await recipe.ready({ signal: AbortSignal.timeout(30) }).then(
          () => isPresent() || wrong.push(world.now),
          () => {},
        );
      }
      await recipe.ready();
      expect([wrong, isPresent(), world.tree().get(NODE).czxid > czxid]).toEqual([[], true, true]);
    }).done;
  }),
);

const alone = (body) =>
  simulate(OPTIONS, async (world) => {
    await using sessions = new Sessions((carried) => world.connect(carried), quiet);
    await body(world, sessions, await sessions.current());
  });

test.each(Object.keys(RECIPES))("%s: ready rejects as soon as the recipe or its Sessions is closed", (name) =>
  alone(async (_, sessions) => {
    for (const close of [(recipe) => recipe.close(), () => sessions.close()]) {
      const recipe = RECIPES[name](sessions);
      await recipe.ready();
      await Promise.all([close(recipe), expect(recipe.ready()).rejects.toThrow("closed")]);
    }
  }),
);

test("calls of ready share one confirmation, and need none soon after a write", () =>
  alone(async (world, sessions, zk) => {
    const acl = [{ scheme: "world", id: "anyone", perms: Perms.ALL }];
    const node = new PersistentNode(sessions, NODE, "", { acl });
    await node.ready();
    await world.sleep(50);
    const cost = costOf(zk);
    await node.ready();
    expect(cost.requests).toBe(0);
    // A node that may not be read can be confirmed too.
    await zk.setACL(NODE, [{ ...acl[0], perms: Perms.WRITE }]);
    await world.sleep(SESSION);
    await Promise.all([node.ready(), node.ready()]);
    await node.ready();
    expect(cost.requests).toBe(1);
  }));

test("ready waits for a node that was deleted while its write waited for a cache", () =>
  alone(async (world, sessions, zk) => {
    const node = new PersistentNode(sessions, NODE, "one");
    await node.ready();
    await using other = await world.connect();
    const loaded = Promise.withResolvers();
    const getChildren = zk.getChildren.bind(zk);
    zk.getChildren = (...args) => loaded.promise.then(() => getChildren(...args));
    await using _cache = new TreeCache(sessions, "/app");
    await world.sleep(20);
    const ready = Promise.all([node.setData("two"), node.ready().then(() => world.tree().has(NODE))]);
    await world.until(() => world.tree().get(NODE).data === "two");
    await other.delete(NODE);
    await world.sleep(20);
    loaded.resolve();
    expect(await ready).toEqual([undefined, true]);
  }));
