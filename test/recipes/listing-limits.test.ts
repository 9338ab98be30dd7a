import { expect, test } from "vitest";
import type { ZooKeeper } from "../../core/client/index.ts";
import { Listing } from "../../recipes/contention/listing.ts";

test("a listing never sends more reads in a multiRead than Apache 3.9.7 allows by default", async () => {
  const sizes: number[] = [];
  const zk = { multiRead: async (reads: unknown[]) => (sizes.push(reads.length), []) } as unknown as ZooKeeper;
  const contenders = Array.from({ length: 10_000 }, (_, sequence) => ({ name: `n${sequence}`, prefix: "n", sequence }));
  for (const count of [500, 1001, 5000]) await new Listing(zk, "/q", contenders).confirm(count);
  expect(sizes).toEqual([500]);
});
