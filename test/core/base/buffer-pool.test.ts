import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BufferPool, SPARE_BYTES_MAX, TRIM_PERIOD } from "../../../core/base/buffer-pool.ts";

const MIB = 1024 * 1024;

test("a copy is unchanged until the end of the event that releases it, however often it is released", async () => {
  const step = fc.tuple(fc.constantFrom("keep", "release", "write", "end"), fc.nat(6));
  const isIntact = fc.property(fc.array(step, { size: "medium" }), (steps) => {
    const pool = new BufferPool(30);
    const copies = [];
    for (const [i, [action, n]] of steps.entries()) {
      const chosen = copies.at(-n);
      if (action === "keep") copies.push({ bytes: pool.keep(new Uint8Array(30 + n).fill(i)), fill: i, state: "held" });
      else if (action === "write") pool.give(pool.take(30 + n).fill(255));
      else if (action === "end") {
        pool.endEvent(500 * i);
        for (const copy of copies) if (copy.state === "released") copy.state = "gone";
      } else if (chosen !== undefined) {
        pool.release(chosen.bytes);
        if (chosen.state === "held") chosen.state = "released";
      }
      if (copies.some(({ bytes, fill, state }) => state !== "gone" && bytes.some((byte) => byte !== fill)))
        return false;
    }
    return true;
  });
  await fc.assert(isIntact);
});

test("a released buffer is reused for a similar length, but a view or another pool's copy is not released", () => {
  const pool = new BufferPool();
  const copy = pool.keep(new Uint8Array(200_000));
  pool.release(copy.subarray());
  pool.release(new BufferPool().keep(copy));
  pool.endEvent(0);
  expect(pool.spareBytes).toBe(0);
  pool.release(copy);
  pool.endEvent(0);
  expect(pool.keep(new Uint8Array(201_000)).buffer === copy.buffer).toBe(true);
});

test("a buffer wastes at most an eighth", async () => {
  const fits = (wanted) => {
    const { length } = new BufferPool().take(wanted);
    return length >= wanted && length <= wanted * 1.125;
  };
  await fc.assert(fc.property(fc.nat(2 * MIB), fits));
});

test("the spares of a burst are bounded, and only those in use outlast two periods", () => {
  const pool = new BufferPool();
  for (const buffer of Array.from({ length: 100 }, () => pool.take(MIB))) pool.give(buffer);
  expect(pool.spareBytes).toBe(SPARE_BYTES_MAX);
  for (let now = 0; now <= 2 * TRIM_PERIOD; now += 100) {
    pool.give(pool.take(MIB));
    pool.endEvent(now);
  }
  expect(pool.spareBytes).toBe(MIB);
  pool.endEvent(3 * TRIM_PERIOD);
  expect(pool.spareBytes).toBe(0);
});
