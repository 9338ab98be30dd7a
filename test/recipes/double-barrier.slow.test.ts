import { expect, test } from "vitest";
import { DoubleBarrier } from "../../recipes/index.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();

test("double barrier: members enter and leave together, repeatedly", async () => {
  const clients = await Promise.all([1, 2, 3].map(() => server.client()));
  const inside = [0, 0, 0];
  const member = async (index: number): Promise<void> => {
    const barrier = new DoubleBarrier(clients[index]!, "/barrier", 3);
    for (let round = 1; round <= 5; round++) {
      inside[index] = round;
      await barrier.enter();
      expect(Math.min(...inside)).toBe(round);
      await barrier.leave();
    }
  };
  await Promise.all([0, 1, 2].map(member));
  expect(await clients[0]!.getChildren("/barrier")).toEqual([]);
});

test("double barrier: nodes left by dead members do not open it early", async () => {
  const zk = await server.client();
  await zk.create("/old");
  await zk.create("/old/ready");
  const [one, two] = [new DoubleBarrier(zk, "/old", 2), new DoubleBarrier(zk, "/old", 2)];
  const giveUp = new AbortController();
  const early = one.enter({ signal: giveUp.signal });
  await childrenCount(zk, "/old", 2);
  giveUp.abort(new Error("alone"));
  await expect(early).rejects.toThrow("alone");
  await childrenCount(zk, "/old", 1);
  await Promise.all([one.enter(), two.enter()]);
  await Promise.all([one.leave(), two.leave()]);
});

test("double barrier: a member that aborts and enters again is counted once", async () => {
  const [zk, other] = [await server.client(), await server.client()];
  await other.create("/again");
  const changes: string[] = [];
  let enough = (): void => {};
  const changed = new Promise<void>((resolve) => (enough = resolve));
  await other.addWatch("/again", "persistentRecursive", ({ type }) => {
    if (changes.push(type) === 3) enough();
  });
  const barrier = new DoubleBarrier(zk, "/again", 2);
  const giveUp = new AbortController();
  const early = barrier.enter({ signal: giveUp.signal });
  await childrenCount(other, "/again", 1);
  giveUp.abort(new Error("alone"));
  await expect(early).rejects.toThrow("alone");
  const entering = barrier.enter();
  await changed;
  expect(changes).toEqual(["nodeCreated", "nodeDeleted", "nodeCreated"]);
  await Promise.all([entering, new DoubleBarrier(other, "/again", 2).enter()]);
});

test("double barrier: leaving succeeds although the barrier's node is deleted with the last member", async () => {
  const [zk, other] = [await server.client(), await server.client()];
  await other.create("/reaped");
  await other.create("/reaped/_a");
  const barrier = new DoubleBarrier(zk, "/reaped", 2);
  await barrier.enter();
  const left = barrier.leave();
  await childrenCount(other, "/reaped", 2);
  await other.transaction().delete("/reaped/_a").delete("/reaped/ready").delete("/reaped").commit();
  await left;
});

test("double barrier: a member whose node is deleted while it enters is still counted", async () => {
  const [zk, other] = [await server.client(), await server.client()];
  await zk.create("/razed");
  const entering = new DoubleBarrier(zk, "/razed", 2).enter();
  const [node] = await childrenCount(other, "/razed", 1);
  await other.transaction().delete(`/razed/${node}`).delete("/razed").commit();
  await Promise.all([entering, new DoubleBarrier(other, "/razed", 2).enter()]);
  expect(await zk.getChildren("/razed")).toHaveLength(3);
});

test("double barrier: leave() does not wait for a Curator member that has re-entered under its old name", async () => {
  const [zk, curator] = [await server.client(), await server.client()];
  await curator.create("/mixed");
  const node = "/mixed/0c3e8d5e-0000-4000-8000-000000000000";
  const barrier = new DoubleBarrier(zk, "/mixed", 2);
  const entering = barrier.enter();
  await childrenCount(curator, "/mixed", 1);
  await curator.create(node, null, { mode: "ephemeral" });
  await curator.create("/mixed/ready");
  await entering;
  const left = barrier.leave();
  await childrenCount(curator, "/mixed", 2);
  // Atomically, so that no member sees it missing.
  await curator.transaction().delete(node).delete("/mixed/ready").create(node, null, { mode: "ephemeral" }).commit();
  await left;
});

test("double barrier: entering twice, or leaving without entering, rejects", async () => {
  const zk = await server.client();
  const barrier = new DoubleBarrier(zk, "/turns", 1);
  await expect(barrier.leave()).rejects.toThrow("not inside /turns");
  const entering = barrier.enter();
  await expect(barrier.enter()).rejects.toThrow("already entering /turns");
  await entering;
  await expect(barrier.enter()).rejects.toThrow("already inside /turns");
  expect(() => new DoubleBarrier(zk, "/turns", 1.5)).toThrow("count must be a positive integer, not 1.5");
});
