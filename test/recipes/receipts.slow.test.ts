import { expect, test } from "vitest";
import { Perms, READ_ACL_UNSAFE } from "../../core/client/index.ts";
import type { WriteOperation } from "../../core/client/index.ts";
import { Counter, Queue, Sessions, SharedValue } from "../../recipes/index.ts";
import { Receipts } from "../../recipes/contention/receipts.ts";
import { TestServer } from "./server.ts";

const server = new TestServer();

test("exactly-once writes: a session keeps few receipt znodes, even after many writes", async () => {
  const zk = await server.client();
  const queue = new Queue(zk, "/bulk");
  const numbers = Array.from({ length: 200 }, (_, index) => index);
  const buffer = new Uint8Array(1);
  const offers = numbers.map((index) => queue.offer(buffer.fill(index)));
  await Promise.all(offers);
  expect((await zk.getEphemerals()).length).toBeLessThanOrEqual(64);
  const elements = (await zk.getChildren("/bulk")).map(async (name) => (await zk.getData(`/bulk/${name}`)).data![0]);
  expect(new Set(await Promise.all(elements))).toEqual(new Set(numbers));
  const visits = Array.from({ length: 600 }, (_, index) => new Counter(zk, `/visits/${index}`).add());
  expect(new Set(await Promise.all(visits))).toEqual(new Set([1]));
  expect((await zk.getEphemerals()).length).toBeLessThanOrEqual(512);
});

test("exactly-once writes: receipt znodes that an ACL protects from deletion are reused", async () => {
  const zk = await server.client();
  const acl = [{ perms: Perms.ALL & ~Perms.DELETE, scheme: "world", id: "anyone" }];
  const counters = Array.from({ length: 520 }, (_, index) => new Counter(zk, `/kept/${index}`, { acl }));
  for (let round = 1; round <= 3; round++) for (const each of counters) expect(await each.add()).toBe(round);
  expect((await zk.getEphemerals()).length).toBeLessThan(560);
});

test("exactly-once writes: a writer that aborts its wait for a receipt znode does not block others", async () => {
  const zk = await server.client();
  const receipts = new Receipts(zk, "/patient", undefined);
  const write = (index: number): WriteOperation => ({ type: "create", path: `/patient-${index}` });
  const giveUp = new AbortController();
  const [outcomes, late] = [[] as Promise<void>[], [] as Promise<void>[]];
  for (let index = 0; index < 64; index++) outcomes.push(receipts.commit([write(index)]));
  for (let index = 64; index < 200; index++) late.push(receipts.commit([write(index)], giveUp.signal));
  outcomes.push(receipts.commit([write(200)]));
  giveUp.abort(new Error("enough"));
  for (const each of late) await expect(each).rejects.toThrow("enough");
  await Promise.all(outcomes);
  expect((await zk.getChildren("/")).filter((name) => /^patient-\d/.test(name))).toHaveLength(65);
});

test("exactly-once writes: an invalid ACL for receipt znodes fails only the recipe that passed it", async () => {
  const zk = await server.client();
  const acl = [{ perms: Perms.ALL, scheme: "nonsense", id: "" }];
  await expect(new Counter(zk, "/other", { acl }).add()).rejects.toMatchObject({ code: "INVALIDACL" });
  expect(await new Counter(zk, "/other").add()).toBe(1);
});

test("exactly-once writes: the error explains a NOAUTH on creating the parent of the receipt znodes", async () => {
  const zk = await server.client();
  await zk.create("/fixed");
  await zk.create("/fixed/node");
  await zk.setACL("/fixed", READ_ACL_UNSAFE);
  const refusal = { code: "NOAUTH", path: "/fixed/node-receipts", message: expect.stringContaining("receipts there") };
  await expect(new Counter(zk, "/fixed/node").add()).rejects.toMatchObject(refusal);
  const value = new SharedValue(new Sessions(() => Promise.resolve(zk)), "/fixed/node", "");
  await expect(value.set("new")).rejects.toMatchObject(refusal);
  await value.close();
});

test("exactly-once writes: the error explains a NOAUTH from an ACL that denies writing a receipt znode", async () => {
  const zk = await server.client();
  const acl = [{ perms: Perms.READ | Perms.CREATE, scheme: "world", id: "anyone" }];
  const queue = new Queue(zk, "/read-only", { acl });
  for (let i = 0; i < 2; i++) {
    await expect(queue.offer("a")).rejects.toMatchObject({ code: "NOAUTH", path: "/read-only-receipts" });
  }
  expect(await zk.getChildren("/read-only-receipts")).toHaveLength(1);
});
