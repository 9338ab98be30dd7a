import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hashBytes, hashPrefixes } from "../../../core/base/keyed-hash.ts";
import { KeyedMap } from "../../../core/base/keyed-map.ts";

/** HalfSipHash with 32 bits of output, step by step. */
function halfSipHash(compressions: number, finalizations: number, key: Buffer, input: Uint8Array): number {
  const [low, high] = [key.readInt32LE(0), key.readInt32LE(4)];
  const v = Int32Array.of(low, high, low ^ 0x6c796765, high ^ 0x74656462);
  const rotate = (at: number, by: number): void => void (v[at] = (v[at]! << by) | (v[at]! >>> (32 - by)));
  const mix = (sum: number, other: number, by: number): void => {
    v[sum]! += v[other]!;
    rotate(other, by);
    v[other]! ^= v[sum]!;
  };
  const rounds = (count: number): void => {
    for (let i = 0; i < count; i++) {
      mix(0, 1, 5);
      rotate(0, 16);
      mix(2, 3, 8);
      mix(0, 3, 7);
      mix(2, 1, 13);
      rotate(2, 16);
    }
  };
  const padded = Buffer.alloc((input.length & ~3) + 4);
  padded.set(input);
  padded[padded.length - 1] = input.length;
  for (let at = 0; at < padded.length; at += 4) {
    v[3]! ^= padded.readInt32LE(at);
    rounds(compressions);
    v[0]! ^= padded.readInt32LE(at);
  }
  v[2]! ^= 0xff;
  rounds(finalizations);
  return v[1]! ^ v[3]!;
}

test("keyed hash: the model gives the first published vectors of HalfSipHash-2-4", () => {
  const key = Buffer.from([0, 1, 2, 3, 4, 5, 6, 7]);
  const hashes = [0, 1, 2].map((length) => halfSipHash(2, 4, key, key.subarray(0, length)) >>> 0);
  expect(hashes).toEqual([0x5b9f35a9, 0xb85a4727, 0x03a662fa]);
});

test("keyed hash: is the model's HalfSipHash-1-3, for one input and for its prefixes", async () => {
  const keys = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((bytes) => Buffer.from(bytes));
  await fc.assert(
    fc.property(keys, fc.uint8Array({ maxLength: 300, size: "max" }), fc.array(fc.nat(300)), (bytes, input, cuts) => {
      const key = { low: bytes.readInt32LE(0), high: bytes.readInt32LE(4) };
      const lengths = cuts.map((cut) => Math.min(cut, input.length)).sort((a, b) => a - b);
      const expected = lengths.map((length) => halfSipHash(1, 3, bytes, input.subarray(0, length)));
      expect(lengths.map((length) => hashBytes(key, input, length))).toEqual(expected);
      expect(hashPrefixes(key, input, lengths)).toEqual(expected);
    }),
    { seed: 1 },
  );
});

test("KeyedMap: has the entries and the order of a Map after any changes", async () => {
  const long = "x".repeat(5000);
  const keys = fc.nat(11).chain((i) => fc.constantFrom(i, BigInt(i), -BigInt(i) << 40n, `${i}`, `/${i}`, long + i));
  const steps = fc.array(fc.tuple(fc.nat(99), keys), { maxLength: 300, size: "max" });
  await fc.assert(
    fc.property(steps, (changes) => {
      const [map, model] = [new KeyedMap<string | number | bigint, number>(), new Map<unknown, number>()];
      for (const [at, [choice, key]] of changes.entries()) {
        expect([map.has(key), map.get(key), map.size]).toEqual([model.has(key), model.get(key), model.size]);
        if (choice === 0) for (const each of [map, model]) each.clear();
        else if (choice === 1) map.renew();
        else if (choice < (at < 150 ? 20 : 95)) expect(map.delete(key)).toBe(model.delete(key));
        else if (choice % 3 === 0) expect(map.getOrInsert(key, at)).toBe(model.getOrInsert(key, at));
        else if (choice % 3 === 1)
          expect(map.getOrInsertComputed(key, String)).toBe(model.getOrInsertComputed(key, String));
        else for (const each of [map, model]) each.set(key, at);
      }
      expect([[...map], [...map.keys()], [...map.values()]]).toEqual([
        [...model],
        [...model.keys()],
        [...model.values()],
      ]);
    }),
    { seed: 1, numRuns: 30 },
  );
});
