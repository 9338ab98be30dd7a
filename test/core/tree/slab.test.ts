/** The slab against copies kept apart: what was stored stays until it is freed, and memory comes back. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BufferPool, SPARE_BYTES_MAX, TRIM_PERIOD } from "../../../core/base/buffer-pool.ts";
import { type BlockRef, Slab } from "../../../core/tree/slab.ts";

const LENGTHS = [1, 7, 8, 9, 30, 30, 100, 100, 128, 129, 160, 161, 1024, 16384, 16385];

test("slab allocator: a block keeps its bytes while other blocks are allocated and freed", async () => {
  const step = fc.record({ length: fc.constantFrom(...LENGTHS), pick: fc.nat(), isFree: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 300, size: "max" }), (steps) => {
      const slab = new Slab();
      const held: { block: BlockRef; bytes: Uint8Array }[] = [];
      steps.forEach(({ length, pick, isFree }, i) => {
        if (isFree && held.length > 0) slab.free(held.splice(pick % held.length, 1)[0]!.block);
        else {
          const bytes = new Uint8Array(length).fill(i);
          held.push({ block: slab.store(Buffer.concat([Buffer.of(255), bytes]), 1, length + 1), bytes });
        }
      });
      for (const { block, bytes } of held) {
        const read = new Uint8Array(bytes.length);
        slab.read(block, bytes.length, read, 0);
        expect(Buffer.compare(read, bytes)).toBe(0);
      }
    }),
    { seed: 5, numRuns: 30 },
  );
});

test("slab allocator: freed blocks are reused, and empty pages are released", () => {
  const slab = new Slab();
  const fill = (length: number): BlockRef[] => Array.from({ length: 5000 }, () => slab.allocate(length));
  const first = fill(100);
  const reserved = slab.reservedBytes;
  expect(reserved).toBeLessThan(5000 * 104 + 70_000);
  for (const block of first) slab.free(block);
  expect(slab.reservedBytes).toBeLessThan(70_000);
  const second = fill(100);
  expect(slab.reservedBytes).toBeLessThanOrEqual(reserved + 70_000);
  for (let i = 0; i < second.length; i += 2) slab.free(second[i]!);
  const before = slab.reservedBytes;
  for (let i = 0; i < second.length; i += 2) slab.allocate(100);
  expect(slab.reservedBytes).toBe(before);
});

test("slab allocator: a value is updated in place exactly when it needs the same block size", () => {
  const slab = new Slab();
  expect(slab.fits(97, 104)).toBe(true);
  expect(slab.fits(104, 105)).toBe(false);
  expect(slab.fits(161, 192)).toBe(true);
  expect(slab.fits(16_385, 16_384)).toBe(false);
  expect(slab.fits(70_000, 70_000)).toBe(true);
  expect(slab.fits(70_000, 70_001)).toBe(false);
});

test("slab allocator: a large block is released at once, and a slab is sparse when most of its blocks are free", () => {
  const slab = new Slab();
  slab.free(slab.allocate(20_000_000));
  expect(slab.reservedBytes).toBe(0);
  const blocks = Array.from({ length: 1000 }, () => slab.allocate(16_384));
  for (const block of blocks.filter((_, i) => i % 4 > 0)) slab.free(block);
  expect(slab.isSparse).toBe(true);
});

test("slab allocator: a large value that changes its length reuses the pool's buffers", () => {
  const slab = Object.assign(new Slab(), { pool: new BufferPool() });
  let length = 70_001;
  let block = slab.allocate(length);
  expect(slab.reservedBytes).toBe(length);
  const pages = new Set();
  for (let i = 0; i < 100; i++) {
    const next = (i % 2 === 0 ? 100_000 : 300_000) + i;
    block = slab.resize(block, length, next);
    length = next;
    pages.add(slab.page(block));
    expect(slab.reservedBytes).toBeLessThanOrEqual(1.125 * length);
  }
  expect(pages.size).toBe(2);
});

test("slab allocator: the spares of a burst are bounded, and dropped after it", () => {
  const pool = new BufferPool();
  const slab = Object.assign(new Slab(), { pool });
  const blocks = Array.from({ length: 70 }, () => slab.resize(slab.allocate(1), 1, 2 ** 20));
  for (const block of blocks) slab.free(block);
  expect(pool.spareBytes).toBe(SPARE_BYTES_MAX);
  for (const now of [0, TRIM_PERIOD]) pool.endEvent(now);
  expect(pool.spareBytes).toBe(0);
});
