import zlib from "node:zlib";
import * as fc from "fast-check";
import { afterEach, expect, test } from "vitest";
import { ADLER_BASE, adler32, crc32, crc32Words, setChecksums } from "../../../core/base/checksums.ts";
import { Prng } from "../../../core/base/prng.ts";
import { compileAdler32 } from "../../../net/host/adler32-simd.ts";
import { sized } from "../../support/size.ts";

const SIZE = 300_000;
const INPUTS = [new Prng(1).bytes(SIZE), new Uint8Array(SIZE).fill(255), new Uint8Array(SIZE)];
const simd = compileAdler32();
const half = fc.nat(ADLER_BASE - 1);
const nearEdge = fc.tuple(fc.constantFrom(512, 16_384, 32_768), fc.nat(80)).map(([edge, by]) => edge - 40 + by);

afterEach(() => setChecksums(undefined, undefined));

test("the host's checksums agree with core's for any length, offset and running value", async () => {
  const inputs = fc.record({
    input: fc.nat(INPUTS.length - 1),
    offset: fc.nat(100),
    start: fc.nat(100),
    length: fc.oneof(fc.nat(2000), nearEdge, fc.nat(SIZE - 200)),
    running: fc.tuple(half, half).map(([high, low]) => (high << 16) | low),
    state: fc.integer({ min: -(2 ** 31), max: 2 ** 32 - 1 }),
  });
  const agree = fc.property(inputs, ({ input, offset, start, length, running, state }) => {
    const [bytes, end] = [INPUTS[input].subarray(offset), start + length];
    const view = new DataView(bytes.buffer, offset);
    const sums = () => [
      adler32(bytes, start, end, running),
      crc32(bytes, start, end, state),
      crc32Words(view, start, end, state),
    ];
    setChecksums(undefined, undefined);
    const own = sums();
    setChecksums(simd, zlib.crc32);
    expect(sums()).toEqual(own);
    expect(simd(bytes.subarray(start, end), running)).toBe(own[0]);
  });
  await fc.assert(agree, { numRuns: sized(500, 50_000) });
}, 300_000);

test("core uses the host's checksums for long inputs only", () => {
  setChecksums(
    () => 7,
    () => 8,
  );
  const zeros = INPUTS[2];
  expect([adler32(zeros), crc32(zeros), crc32Words(new DataView(zeros.buffer), 0, SIZE, 0)]).toEqual([7, 8, 8]);
  expect([adler32(zeros, 0, 0), crc32(zeros, 0, 0)]).toEqual([1, 0]);
});
