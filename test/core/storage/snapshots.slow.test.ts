/** Snapshots of large trees, and of generated data. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { SnappyCompressor, snappyBound, snappyDecompress } from "../../../core/storage/snapshot/snappy.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { snapshotSteps } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { newTree, create, bytesOf } from "./snapshots-setup.ts";

test("snapshots: the writer has at most two chunks in flight, however slow the disk is", () => {
  const tree = newTree();
  for (let i = 0; i < 150; i++) create(tree, `/n${i}`, new Uint8Array(200_000).fill(i));
  const disk = new MemoryDisk();
  const writer = new SnapshotWriter(tree, [], tree.lastProcessedZxid, DEFAULT_SERVER_CONFIG);
  let [waits, before] = [0, 0];
  for (const step of snapshotSteps(disk, writer, 50)) {
    if (step === "disk") waits++;
    expect(writer.size - before).toBeLessThan(1_000_000);
    before = writer.size;
  }
  expect(waits).toBeGreaterThan(5);
  expect(disk.unsyncedBytesMax).toBeLessThan(9.5 * 1024 * 1024);
});

test("snapshots: snappy blocks round-trip, and garbage is rejected", async () => {
  const compressor = new SnappyCompressor();
  const input = fc.oneof(
    fc.uint8Array({ maxLength: 2000, size: "large" }),
    fc
      .array(fc.constantFrom("abc", "abcdefgh", "/path/to/", "\0\0\0\0"), { maxLength: 800 })
      .map((words) => new TextEncoder().encode(words.join(""))),
  );
  await fc.assert(
    fc.property(input, fc.nat(), (bytes, spot) => {
      const output = new Uint8Array(snappyBound(bytes.length));
      const end = compressor.compress(bytes, 0, bytes.length, output, 0);
      expect(snappyDecompress(output, 0, end)).toEqual(bytes);
      if (bytes.length <= 60) expect(end).toBeLessThanOrEqual(bytes.length + 2);
      expect(snappyDecompress(output, 0, spot % end), "a truncated block").toBeUndefined();
      output[spot % end]! ^= 1 + (spot % 255);
      snappyDecompress(output, 0, end);
    }),
    { seed: 1, numRuns: 300 },
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 100 }), (bytes) => {
      const decoded = snappyDecompress(bytes, 0, bytes.length);
      expect(decoded === undefined || decoded.length < 20_000_000).toBe(true);
    }),
    { seed: 1, numRuns: 300 },
  );
  expect(
    snappyDecompress(bytesOf("05 0061 0101"), 0, 4),
    "a copy whose distance lies behind the block",
  ).toBeUndefined();
});
