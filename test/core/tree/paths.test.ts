import { expect, test } from "vitest";
import { isReserved, parentPath, sequenceSuffix } from "../../../core/tree/paths.ts";

test("a path is split into parent and name at its last slash", () => {
  expect([parentPath("/a"), parentPath("/a/b"), parentPath("/a/b/c")]).toEqual(["/", "/a", "/a/b"]);
});

test("a sequence suffix has ten characters including the sign, and eleven near the minimum int32", () => {
  expect([0, 42, 2147483647, -1, -2147483648].map(sequenceSuffix)).toEqual([
    "0000000000",
    "0000000042",
    "2147483647",
    "-000000001",
    "-2147483648",
  ]);
});

test("the root, /zookeeper and its quota and config nodes are reserved paths", () => {
  expect(["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"].every(isReserved)).toBe(true);
  expect(["/zookeeper/quota/a", "/a", "/zookeeperx"].some(isReserved)).toBe(false);
});
