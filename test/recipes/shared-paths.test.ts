/** Recipes beside nodes that they did not name: those of kazoo, and those of a server whose sequence has overflowed. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { candidatesAt } from "../../recipes/elections/candidates.ts";
import { Queue, ReadWriteLock } from "../../recipes/index.ts";
import { childrenCount, TestServer } from "./server.ts";

const server = new TestServer();
let paths = 0;

test("read-write lock: a contender waits exactly for the earlier nodes that conflict, of Curator or of kazoo", async () => {
  const zk = await server.client();
  const SIDES = { __READ__: "read", __rlock__: "read", __WRIT__: "write", __lock__: "write" };
  const earlier = fc.array(fc.constantFrom(...Object.keys(SIDES)), { maxLength: 3 });
  await fc.assert(
    fc.asyncProperty(earlier, fc.constantFrom("read", "write"), fc.boolean(), async (names, side, kazoo) => {
      const path = await zk.create(`/lock${paths++}`);
      const conflicts: string[] = [];
      for (const name of names) {
        const node = await zk.create(`${path}/0a1b${name}`, "", { mode: "ephemeral_sequential" });
        if (side === "write" || SIDES[name] === "write") conflicts.push(node);
      }
      const lock = new ReadWriteLock(zk, path, { kazoo })[side];
      const tried = await lock.tryAcquire();
      expect(tried === undefined).toBe(conflicts.length > 0);
      await tried?.release();
      await childrenCount(zk, path, names.length);
      const left = lock.run(() => conflicts.length);
      if (conflicts.length > 0) {
        await childrenCount(zk, path, names.length + 1);
        await zk.sync(path);
        await Promise.all(conflicts.splice(0).map((node) => zk.delete(node)));
      }
      expect(await left).toBe(0);
    }),
    { numRuns: 50 },
  );
});

test("read-write lock: with the option kazoo its nodes have kazoo's names", async () => {
  const lock = new ReadWriteLock(await server.client(), "/kazoo", { kazoo: true });
  expect(await lock.read.run(({ path }) => path)).toMatch(/__rlock__\d{10}$/);
  expect(await lock.write.run(({ path }) => path)).toMatch(/__lock__\d{10}$/);
});

test("candidates are listed in the order of their arrival after the sequence has overflowed", async () => {
  const zk = await server.client();
  const node = fc.tuple(fc.uuid(), fc.constantFrom(2147483647, -2147483648, -2147483647));
  await fc.assert(
    fc.asyncProperty(fc.uniqueArray(node, { selector: ([id]) => id, maxLength: 5 }), async (nodes) => {
      const path = await zk.create(`/election${paths++}`);
      for (const [id, sequence] of nodes) await zk.create(`${path}/_c_${id}-lock-${sequence}`, id);
      expect(await candidatesAt(zk, path, "lock-")).toEqual(nodes.map(([id]) => id));
    }),
    { numRuns: 20 },
  );
});

test("a queue gives its oldest element first after the sequence has overflowed", async () => {
  const zk = await server.client();
  await zk.create("/queue/qn--2147483648", "first", { recursive: true });
  await zk.create("/queue/qn-2147483647", "second");
  const queue = new Queue(zk, "/queue");
  for (const element of ["first", "second"]) expect(await queue.take({ encoding: "utf8" })).toBe(element);
});
