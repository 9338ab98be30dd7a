import { expect, test } from "vitest";
import { ZooKeeperError } from "../../core/client/index.ts";
import { Code } from "../../core/protocol/codes.ts";
import { FencedWrites } from "../../recipes/late-writes/fenced-writes.ts";

test.each([
  [5, [6, 7], 3],
  [2 ** 31 - 1, [-(2 ** 31)], 2],
  // One write leads to 0 on Vivarium, and two do on Apache 3.9.
  [-2, [0], 3],
  [-3, [-2, 0], 4],
  [-2, [1], 1],
])(
  "fenced writes: from version %i, with lost writes for %j, a change takes %i writes",
  async (version, lost, count) => {
    const writes = new FencedWrites({}, "/node");
    const lose = () => Promise.reject(new ZooKeeperError(Code.CONNECTIONLOSS, "/node", undefined, true));
    for (const named of lost) await expect(writes.delete({ delete: lose }, named)).rejects.toThrow(ZooKeeperError);
    const sent = [];
    const zk = {
      setData: async (_, data) => sent.push(data),
      multi: async (operations) => sent.push(...operations.map(({ data }) => data)),
    };
    await writes.setData(zk, "new", version);
    expect(sent).toEqual([...Array(count - 1).fill(null), "new"]);
  },
);
