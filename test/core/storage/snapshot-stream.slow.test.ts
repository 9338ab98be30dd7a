/** The snapshot reader with generated input. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { joined } from "../../support/bytes.ts";
import { newTree } from "../../support/storage-history.ts";
import { CREATOR, create, someTree, streamOf, readerOf, read } from "./snapshot-stream-setup.ts";

test("snapshot stream: the stream may be split anywhere, and the bytes after the signature are kept", async () => {
  const tree = newTree();
  for (const path of ["/a", "/a/b", "/ä €"]) create(tree, path);
  create(tree, "/closed", 5, false, CREATOR);
  const stream = streamOf(tree);
  const packets = Uint8Array.from({ length: 20 }, (_, i) => i);
  const both = joined(stream, packets);
  for (let cut = 1; cut < both.length; cut++) {
    const reader = readerOf();
    const [step, at] = read(reader, both, [cut, both.length]);
    expect(step).toBe("done");
    expect([...reader.rest]).toEqual([...packets.subarray(0, at - stream.length)]);
    expect(reader.size).toBe(stream.length);
    expect(reader.tree.treeDigest.equals(tree.treeDigest)).toBe(true);
  }
  const property = fc.property(fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 }), (sizes) => {
    const reader = readerOf();
    expect(read(reader, both, sizes)[0]).toBe("done");
    expect(reader.tree.treeDigest.equals(tree.treeDigest)).toBe(true);
  });
  await fc.assert(property, { seed: 3, numRuns: 60 });
});

test("snapshot stream: no input makes the reader throw", () => {
  const stream = streamOf(someTree());
  const prng = new Prng(5);
  const seen: Record<string, number> = {};
  for (let run = 0; run < 1500; run++) {
    const bytes = stream.slice(0, run % 3 === 0 ? undefined : 3000);
    for (let i = 1 + prng.below(4); i > 0; i--) bytes[prng.below(Math.min(bytes.length, 1500))] = prng.below(256);
    const [step] = read(readerOf(), bytes, [1 + prng.below(400), 5000]);
    seen[step] = (seen[step] ?? 0) + 1;
  }
  expect(Object.keys(seen).toSorted()).toEqual(["done", "malformed", "more"]);
  for (let run = 0; run < 500; run++) {
    const bytes = Uint8Array.from({ length: prng.below(200) }, () => (prng.chance(2, 3) ? 0 : prng.below(256)));
    read(readerOf(), bytes, [1 + prng.below(50)]);
  }
});
