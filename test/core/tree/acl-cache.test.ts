/** Shared ACL lists (Java: ReferenceCountedACLCache). */
import { expect, test } from "vitest";
import { type Acl, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { AclCache, OPEN_ACL_ID } from "../../../core/tree/acl-cache.ts";

const bob = (perms: number): Acl[] => [{ perms, scheme: "digest", id: "bob:x" }];

test("ACL cache: equal ACLs share one id and one object", () => {
  const cache = new AclCache();
  const [first, other, again] = [cache.internAcl(bob(1)), cache.internAcl(bob(2)), cache.internAcl(bob(1))];
  expect([first, other, again]).toEqual([1, 2, 1]);
  expect(cache.aclOf(first)).toBe(cache.aclOf(again));
});

test("ACL cache: the open ACL that a client sends gets an ordinary id, not the reserved one", () => {
  const cache = new AclCache();
  expect(cache.internAcl(OPEN_ACL_UNSAFE)).toBe(1);
  expect(cache.aclOf(OPEN_ACL_ID)).toBe(OPEN_ACL_UNSAFE);
});

test("ACL cache: an ACL is removed with its last reference, and its id is not reused", () => {
  const cache = new AclCache();
  const id = cache.internAcl(bob(1));
  cache.internAcl(bob(1));
  cache.releaseAcl(id);
  expect(cache.aclOf(id)).toEqual(bob(1));
  cache.releaseAcl(id);
  expect(cache.entries()).toEqual([]);
  expect(cache.internAcl(bob(1))).toBe(id + 1);
});

test("ACL cache: ACLs whose concatenated fields are equal are still distinct", () => {
  const cache = new AclCache();
  const joined = [{ perms: 1, scheme: "a", id: "b;1:1:c:1:d" }];
  const split = [
    { perms: 1, scheme: "a", id: "b" },
    { perms: 1, scheme: "c", id: "d" },
  ];
  expect(cache.internAcl(joined)).not.toBe(cache.internAcl(split));
});

test("ACL cache: a snapshot's ACLs get new ids, and unused ones are dropped", () => {
  const cache = new AclCache();
  expect(cache.load(7, READ_ACL_UNSAFE)).toBe(true);
  expect(cache.load(2 ** 40, bob(1))).toBe(true);
  expect([cache.load(0, bob(1)), cache.load(-1, bob(1))]).toEqual([false, false]);
  expect(cache.useLoaded(2 ** 40, 0)).toBe(2);
  expect(cache.useLoaded(OPEN_ACL_ID, 0)).toBe(OPEN_ACL_ID);
  // One that the snapshot does not define is closed to every client.
  const unknown = cache.useLoaded(9, 0);
  expect(cache.aclOf(unknown)[0]!.perms).toBe(0);
  cache.finishLoad();
  expect(cache.entries().map(([id]) => id)).toEqual([2, unknown]);
  expect(cache.internAcl(bob(2))).toBe(unknown + 1);
});

test("ACL cache: when the ids are exhausted, free ones are reused", () => {
  const cache = new AclCache(3);
  const kept = cache.internAcl(bob(1));
  const given = [2, 3, 4, 5].map((perms) => {
    const id = cache.internAcl(bob(perms));
    cache.releaseAcl(id);
    return id;
  });
  expect([kept, ...given]).toEqual([1, 2, 3, 2, 3]);
  expect(cache.aclOf(kept)).toEqual(bob(1));
});

test("ACL cache: an undefined id denies all access", () => {
  expect(new AclCache().aclOf(5)).toEqual([{ perms: 0, scheme: "world", id: "anyone" }]);
});

test("ACL cache: an ACL that differs from the one before it in any field, or is longer, gets its own id", () => {
  const [cache, entry] = [new AclCache(), { perms: 1, scheme: "digest", id: "bob" }];
  for (const other of [[{ ...entry, scheme: "sasl" }], [{ ...entry, id: "eve" }], [entry, entry]])
    expect(cache.internAcl([entry])).not.toBe(cache.internAcl(other));
});

test.each([1, -(2 ** 31), -2])(
  "ACL cache: a node of ACL version %i is closed if the snapshot lacks its ACL",
  (aversion) => {
    const cache = new AclCache();
    expect(cache.aclOf(cache.useLoaded(OPEN_ACL_ID, aversion))[0]!.perms).toBe(0);
  },
);
