/** Whose promises let a leader lead. */
import { expect, test } from "vitest";
import type { Zxid } from "../../../core/base/zxid.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { Discovery } from "../../../core/zab/leader/discovery.ts";
import { configOf } from "../election/members.ts";

const z = (counter: number): Zxid => packZxid(1, counter);

/** Server 1 leads with 1:5, and has promised its own epoch. */
function discovery(...voters: readonly (readonly number[])[]): Discovery {
  const configs = voters.map((ids) => configOf(ids));
  const found = new Discovery(configs, 1, { currentEpoch: 1, lastZxid: z(5) }, NO_BUGS);
  found.promise(1, 1, z(5));
  return found;
}

test("who may have what was committed is not led by one that lacks it", () => {
  const found = discovery([1, 2, 3]);
  expect([found.promise(2, 1, z(6)), found.isPromised]).toEqual(["newer", false]);
  expect([found.promise(3, 1, z(4)), found.isPromised]).toEqual(["counted", true]);
});

test("what cannot have been committed any more keeps nobody from leading", () => {
  const found = discovery([1, 2, 3, 4]);
  expect([found.promise(2, 1, z(6)), found.isPromised]).toEqual(["newer", false]);
  // Servers 2 and 4 alone are no quorum, so 1:6 is nobody's; and the promise of 2 is needed.
  expect([found.promise(3, 1, z(5)), found.isPromised]).toEqual(["counted", true]);
});

test("while the ensemble is being changed, both configurations have to promise", () => {
  const found = discovery([1, 2, 3], [1, 4, 5]);
  expect([found.promise(2, 1, z(5)), found.isPromised]).toEqual(["counted", false]);
  expect([found.promise(4, 1, z(5)), found.isPromised]).toEqual(["counted", true]);
});
