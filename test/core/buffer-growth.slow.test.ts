/** Every size near the points at which buffers grow. A typed array drops a write past its end without an error. */
import { expect, test } from "vitest";
import { ByteArena } from "../../core/base/arena.ts";
import { FrameReader } from "../../core/client/frames.ts";
import { Writer } from "../../core/jute/writer.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { existWatchesBody, frame } from "../support/raw-client.ts";
import { serverWithClient } from "../support/server-bench.ts";

const range = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => from + i);
/** `below` leaves room for the headers around a value. */
const near = (points, below = 4) => points.flatMap((point) => range(point - below, point + 4));
const bytesOf = (length) => Uint8Array.from({ length }, (_, i) => 1 + (i % 251));
const isSame = (one, other) => Buffer.compare(one, other) === 0;

test.each([
  ["byte", 7],
  ["int", -2],
  ["long", -2],
  ["int64", -2n],
  ["string", "ascii"],
  ["string", "é€😀"],
  ["buffer", bytesOf(40)],
  ["raw", bytesOf(40)],
])("a writer of any capacity encodes a %s alike", (method, value) => {
  const encode = (capacity) => {
    const w = new Writer(capacity);
    for (let i = 0; i < 3; i++) w[method](value);
    return w.take();
  };
  expect(range(0, 140).filter((capacity) => !isSame(encode(capacity), encode(1000)))).toEqual([]);
});

test("an arena keeps values that end near the end of a chunk", () => {
  for (const length of range(1, 40)) {
    const [arena, value] = [new ByteArena(), bytesOf(length)];
    const kept = range(0, Math.ceil(40_000 / length)).map(() => arena.keep(value));
    expect(
      kept.every((one) => isSame(one, value)),
      `length ${length}`,
    ).toBe(true);
  }
});

test("a client reads a frame whose pieces end near a power of two", () => {
  const body = bytesOf(140_000);
  const bytes = frame((w) => w.raw(body));
  for (const cut of near([1024, 4096, 16_384, 65_536, 131_072])) {
    const [reader, read] = [new FrameReader(1e6), []];
    for (const piece of [bytes.subarray(0, 5), bytes.subarray(5, 4 + cut), bytes.subarray(4 + cut)])
      reader.push(piece, (whole, start, end) => read.push(isSame(whole.subarray(start, end), body)) > 0);
    expect(read, `cut at ${cut}`).toEqual([true]);
  }
});

test("a new server stores, returns and recovers data of each size near a power of two", () => {
  for (const size of near([256, 1024, 4096, 16_384, 65_536], 120)) {
    const { bench, client } = serverWithClient({ preAllocSize: 4096 });
    const data = "abcdefg".repeat(size).slice(0, size);
    client.created("/a", data);
    const served = client.dataOf("/a");
    bench.crashAndRestart();
    expect([served === data, client.resume().dataOf("/a") === data], `size ${size}`).toEqual([true, true]);
  }
});

test.each(["a", "€"])("a server watches and reloads paths of each length, made of %s", (character) => {
  const { bench, client } = serverWithClient();
  const paths = range(1, 1100).map((length) => `/${character.repeat(length)}`);
  for (const path of paths) client.call(OpCode.setWatches, existWatchesBody([path]), -8);
  for (const path of paths) client.created(path);
  expect(client.takeEvents().map(({ path }) => path)).toEqual(paths);
  // The second start loads the snapshot that the first has written.
  for (let i = 0; i < 2; i++) bench.restart();
  const again = client.resume();
  expect(paths.filter((path) => again.stat(path) === undefined)).toEqual([]);
});
