import { expect, test } from "vitest";
import { findOrder, zookeeper } from "../../check/index.ts";

test.each(["NoNode", "NO_NODE", "NoNodeError", "NoNodeException"])(
  "the zookeeper model checks %s as NONODE",
  (error) => {
    const create = { process: 1, called: 3, returned: 4, input: { f: "create", path: "/a" }, output: {} };
    const missesAt = (called) => ({
      process: 2,
      called,
      returned: called + 1,
      input: { f: "exists", path: "/a" },
      output: { error },
    });
    expect(findOrder({ operations: [missesAt(1), create] }, zookeeper).kind).toBe("linearizable");
    expect(findOrder({ operations: [create, missesAt(5)] }, zookeeper).kind).toBe("violation");
  },
);
