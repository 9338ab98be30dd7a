/** Single cases of errors and wrong arguments. error-policy.slow.test.ts and arguments.slow.test.ts have the properties. */
import { expect, test } from "vitest";
import { CREATOR_ALL_ACL, OPEN_ACL_UNSAFE } from "../../core/client/index.ts";
import * as recipes from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";
import { warningsOf } from "../support/warnings.ts";
import { text } from "./background.ts";

const { GroupMember, LeaderLatch, PersistentNode, Services, Sessions, SharedValue, TreeCache } = recipes;
const [READ, CREATE, DELETE] = [1, 4, 8];
const without = (perms) => OPEN_ACL_UNSAFE.map((entry) => ({ ...entry, perms: entry.perms & ~perms }));

const run = (body) =>
  simulate({ runs: 1, faults: [], servers: 1 }, (world) => {
    world.process("ann", async ({ connect }) => {
      await using sessions = new Sessions((carried) => connect({ requestBytesMax: 1000, ...carried }));
      const errors = [];
      const onError = (error) => void errors.push(error.code ?? error.message);
      await body({ world, connect, sessions, zk: await sessions.current(), errors, onError });
    });
  });

test("a member with a numeric id is listed once, and keeps its last valid data in the next session", () =>
  run(async ({ world, sessions, zk }) => {
    const member = new GroupMember(sessions, "/group", 7, "idle");
    await member.ready();
    const all = ["busy", "x".repeat(2000), { load: 3 }, "x".repeat(1500), "x".repeat(3000)];
    const outcomes = await Promise.all(all.map((data) => member.setData(data).catch((error) => error.code)));
    expect(outcomes).toEqual([undefined, ...Array(4).fill("BADARGUMENTS")]);
    await zk.close();
    await world.until(() => world.tree().get("/group/7")?.data === "busy");
    expect([...member.members].map(([id, data]) => [id, text(data)])).toEqual([["7", "busy"]]);
  }));

test("the onError of Sessions alone keeps its recipes going, and they share each attempt to open", () =>
  run(async ({ world, connect, errors, onError }) => {
    const open = (carried) => (errors.length < 3 ? Promise.reject(new Error("no secret")) : connect(carried));
    await using sessions = new Sessions(open, { onError });
    const began = world.now;
    const nodes = Array.from({ length: 200 }, (_, index) => new PersistentNode(sessions, `/${index}`, ""));
    await Promise.all([new LeaderLatch(sessions, "/leader").elected(), ...nodes.map((node) => node.ready())]);
    expect(errors).toEqual(Array(3).fill("no secret"));
    expect(Math.round((world.now - began) / 1000)).toBe(3);
  }));

test("an error of onError is an unhandled rejection, and the cache goes on", () =>
  run(async ({ world, sessions, zk, errors, onError }) => {
    process.on("unhandledRejection", onError);
    const fail = (message) => () => {
      throw new Error(message);
    };
    const cache = new TreeCache(sessions, "/a", { onChange: fail("onChange"), onError: fail("onError") });
    await zk.create("/a/b", "", { recursive: true });
    await world.until(() => cache.nodes.size === 2 && errors.length === 2);
    expect(errors).toEqual(["onError", "onError"]);
  }));

test("NOAUTH rejects a pending elected() and ends the latch, also with onError", () =>
  run(async ({ world, sessions, zk, errors, onError }) => {
    await zk.create("/leader", "", { acl: without(CREATE) });
    const latch = new LeaderLatch(sessions, "/leader", { onError });
    await expect(latch.elected()).rejects.toThrow("NOAUTH");
    await zk.setACL("/leader", OPEN_ACL_UNSAFE);
    await world.sleep(2000);
    expect([errors, await latch.candidates()]).toEqual([["NOAUTH"], []]);
  }));

test("a latch repeats a refused release, and then leads again", () =>
  run(async ({ world, sessions, zk, errors, onError }) => {
    await zk.create("/leader", "", { acl: without(DELETE) });
    const latch = new LeaderLatch(sessions, "/leader", { onError });
    await expect((await latch.elected()).release()).rejects.toThrow("NOAUTH");
    await zk.setACL("/leader", OPEN_ACL_UNSAFE);
    await world.until(() => latch.leads);
    expect(errors).toEqual(["NOAUTH"]);
  }));

test("an invalid ACL ends the recipe, unless addAuth can make it valid", () =>
  run(async ({ sessions, zk, errors, onError }) => {
    const node = new PersistentNode(sessions, "/own", "", { acl: CREATOR_ALL_ACL, onError });
    await expect(new PersistentNode(sessions, "/none", "", { acl: [], onError }).ready()).rejects.toThrow("INVALIDACL");
    await zk.addAuth("digest", "ann:secret");
    await node.ready();
    expect(errors).toEqual(["INVALIDACL", "INVALIDACL"]);
  }));

test("an async update is refused, and its rejection goes to onError", () =>
  run(async ({ sessions, errors, onError }) => {
    const value = new SharedValue(sessions, "/value", "", { onError });
    await expect(value.update(() => Promise.reject(new Error("late")))).rejects.toThrow("not a promise");
    expect(errors).toEqual(["late"]);
  }));

test("an unreadable root, a name that a persistent node has, and unused wrong arguments get a warning", async () => {
  const warnings = await warningsOf(() =>
    run(async ({ world, sessions, zk }) => {
      await zk.create("/secret", "", { acl: without(READ) });
      await zk.create("/taken", "1");
      await new Services(sessions, "/secret").ready();
      const value = new SharedValue(sessions, "/taken", 0, { onError: "log" });
      expect(text(await value.ready())).toBe("1");
      await value.close();
      const node = new PersistentNode(sessions, "/taken", "");
      await world.sleep(100);
      await zk.delete("/taken");
      await node.ready();
    }),
  );
  const parts = ["ACL of /secret", "will fail to create", '"onError"', "/taken cannot be created while a persistent"];
  expect(warnings).toEqual(parts.map((part) => expect.stringContaining(part)));
});

test.each([
  [
    "returns its expired client",
    ({ expired }) =>
      () =>
        expired,
    "the same client",
  ],
  ["returns nothing", () => () => {}, "must return a client"],
  [
    "has an aborted signal",
    ({ connect }) =>
      (carried) =>
        connect({ signal: AbortSignal.abort(new Error("late")), ...carried }),
    "late",
  ],
])("with onError, a waiting election rejects if the function of Sessions %s", (_, openOf, message) =>
  run(async ({ world, connect, zk, onError }) => {
    world.partition([["ann"], world.servers], Infinity);
    await world.until(() => zk.over);
    await using sessions = new Sessions(openOf({ connect, expired: zk }), { onError });
    await expect(new recipes.LeaderElection(sessions, "/leader").run(() => {})).rejects.toThrow(message);
  }),
);

test("a waiting latch tries again if a request of the function of Sessions fails", () =>
  run(async ({ connect, zk, errors, onError }) => {
    await using sessions = new Sessions((carried) => (errors.length === 0 ? zk.getData("/secret") : connect(carried)));
    await new LeaderLatch(sessions, "/leader", { onError }).elected();
    expect(errors).toEqual(["NONODE"]);
  }));

test("with onError, a node whose only data is too long waits for shorter data", () =>
  run(async ({ world, sessions, errors, onError }) => {
    await using node = new PersistentNode(sessions, "/a", "x".repeat(2000), { onError });
    await expect(node.ready()).rejects.toThrow("BADARGUMENTS");
    await node.setData("short");
    expect([errors, world.tree().get("/a").data]).toEqual([["BADARGUMENTS"], "short"]);
  }));
