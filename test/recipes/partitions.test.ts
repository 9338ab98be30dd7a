/** The pure parts of the partitioner. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { requirePath } from "../../core/client/paths.ts";
import { balance } from "../../recipes/partitions/balance.ts";
import { decodeShare, encodeShare, itemOf, itemPath, namesOf } from "../../recipes/partitions/layout.ts";
import { isBalanced } from "./partitioner.ts";

const ITEM = fc.constantFrom("a", "b", "c", "d", "e", "f", "g");
const movesBetween = (before, after) => after.flatMap((share, i) => share.filter((item) => !before[i].includes(item)));

/** Every way to give each item to one of the members. */
function* assignments([item, ...rest], members) {
  if (item === undefined) return yield Array.from({ length: members }, () => []);
  for (const shares of assignments(rest, members))
    for (let member = 0; member < members; member++) yield shares.with(member, [...shares[member], item]);
}

test("balance: no balanced assignment moves fewer items", async () => {
  const owners = fc.uniqueArray(fc.tuple(ITEM, fc.nat(3)), { selector: ([item]) => item });
  await fc.assert(
    fc.property(fc.uniqueArray(ITEM), owners, fc.integer({ min: 1, max: 4 }), (items, owned, members) => {
      const before = Array.from({ length: members }, (_, i) => owned.flatMap(([item, by]) => (by === i ? item : [])));
      const after = balance(new Set(items), before);
      expect(isBalanced(after, items)).toBe(true);
      const all = [...assignments(items, members)].filter((shares) => isBalanced(shares, items));
      expect(movesBetween(before, after).length).toBe(
        Math.min(...all.map((each) => movesBetween(before, each).length)),
      );
    }),
    { seed: 1, numRuns: 60 },
  );
});

test("balance: repairs any shares in one step, and then changes nothing", async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(ITEM), fc.array(fc.array(ITEM), { minLength: 1 }), (items, shares) => {
      const balanced = balance(new Set(items), shares);
      expect(isBalanced(balanced, items)).toBe(true);
      expect(balance(new Set(items), balanced)).toEqual(balanced);
    }),
    { seed: 1 },
  );
  expect(balance(new Set("ab"), [])).toEqual([]);
});

test("any text is an item with a valid node of its own, and survives a share", async () => {
  const odd = fc.constantFrom(".", "..", "%2E", "/", "a/b", "\n", "\0", " ", "\uFEFF", "\uFFFF", "😀", "%");
  await fc.assert(
    fc.property(fc.uniqueArray(fc.oneof(odd, fc.string({ unit: "binary", minLength: 1 }))), (items) => {
      const names = [...namesOf(items)];
      for (const name of names) requirePath(itemPath("/", name));
      expect(names.join("")).not.toContain("/");
      expect(decodeShare(new TextEncoder().encode(encodeShare(names))).map(itemOf)).toEqual(items);
    }),
    { seed: 1 },
  );
});

test.each(["", "a/b", "..", "%", "%61", "%ED%A0%80"])("no item has the name %j", (name) => {
  expect(itemOf(name)).toBeUndefined();
});

test.each([
  ["abc", "another list of strings"],
  [undefined, "another list of strings"],
  [16, "another list of strings"],
  [[1], "must be a string, not of type number"],
  [[""], "must not be empty"],
  [["\uD800"], "surrogate"],
])("the items %j are refused", (items, message) => {
  expect(() => namesOf(items)).toThrow(message);
});

test("a list without an end is refused at the limit", () => {
  const endless = { [Symbol.iterator]: () => ({ next: () => ({ value: "same" }) }) };
  expect(() => namesOf(endless)).toThrow(RangeError);
});
