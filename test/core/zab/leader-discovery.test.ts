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

test("discovery: a voter with possibly committed txns that the leader lacks does not count for its quorum", () => {
  const found = discovery([1, 2, 3]);
  expect([found.promise(2, 1, z(6)), found.isPromised]).toEqual(["newer", false]);
  expect([found.promise(3, 1, z(4)), found.isPromised]).toEqual(["counted", true]);
});

test("discovery: a voter ahead of the leader counts for its quorum if its extra txns cannot be committed", () => {
  const found = discovery([1, 2, 3, 4]);
  expect([found.promise(2, 1, z(6)), found.isPromised]).toEqual(["newer", false]);
  // Servers 2 and 4 alone are no quorum, so 1:6 is not committed; and the promise of 2 is needed.
  expect([found.promise(3, 1, z(5)), found.isPromised]).toEqual(["counted", true]);
});

test("discovery: during a reconfig, a quorum of both configurations must accept the new epoch", () => {
  const found = discovery([1, 2, 3], [1, 4, 5]);
  expect([found.promise(2, 1, z(5)), found.isPromised]).toEqual(["counted", false]);
  expect([found.promise(4, 1, z(5)), found.isPromised]).toEqual(["counted", true]);
});

test("discovery: histories are compared by epoch first, also a non-voter's, and only until there is a quorum", () => {
  const found = discovery([1, 2, 3]);
  expect([found.promise(9, 1, z(6)), found.promise(9, 1, z(5))]).toEqual(["newer", "not-counted"]);
  expect([found.promise(2, 0, z(6)), found.promise(3, 2, z(6))]).toEqual(["counted", "not-counted"]);
});

test("discovery: a voter ahead of the leader is counted once its promise completes a quorum", () => {
  const found = discovery([1, 2, 3, 4]);
  expect([found.promise(3, 1, z(5)), found.isPromised]).toEqual(["counted", false]);
  expect([found.promise(2, 1, z(6)), found.isPromised]).toEqual(["counted", true]);
});

test("discovery: the epoch is chosen once, and only by a quorum with a voting leader", () => {
  const [voter, removed] = [discovery([1, 2, 3]), discovery([2, 3, 4])];
  const epochs = [2, 3, 1, 4].map((id) => [voter, removed].map((found) => (found.propose(id, id), found.epoch)));
  expect(epochs.join(" ")).toBe(", , 4, 4,");
});
