/** Connections share the buffers of large frames. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { FrameBuffer } from "../../../core/jute/frames.ts";

function frameOf(length, fill) {
  const frame = Buffer.alloc(4 + length, fill);
  frame.writeInt32BE(length);
  return frame;
}

/** Returns copies of the frames that `chunk` completes. */
function feed(frames, chunk) {
  const whole = [];
  frames.accept(chunk);
  while (frames.next() === "frame") whole.push(Buffer.from(frames.bytes.subarray(frames.start - 4, frames.end)));
  frames.keep();
  return whole;
}

test("interleaved connections each get their own frames, however these are split", async () => {
  const connection = fc.tuple(fc.array(fc.nat(150_000), { maxLength: 4 }), fc.integer({ min: 3000, max: 100_000 }));
  const intact = fc.property(fc.array(connection, { maxLength: 5 }), (drawn) => {
    const links = drawn.map(([lengths, step], i) => {
      const sent = Buffer.concat(lengths.map((length, k) => frameOf(length, `${i} ${k}`)));
      return { sent, step, frames: new FrameBuffer(1e6), got: [] };
    });
    for (let nth = 0; links.some(({ sent, step }) => nth * step < sent.length); nth++)
      for (const { sent, step, frames, got } of links)
        got.push(...feed(frames, sent.subarray(nth * step, (nth + 1) * step)));
    return links.every(({ sent, got }) => sent.equals(Buffer.concat(got)));
  });
  await fc.assert(intact, { numRuns: 50 });
});

test("a large buffer is reused, but not for a connection that has sent little", () => {
  const frame = frameOf(1e6, 1);
  const [first, slow, second] = [1, 2, 3].map(() => new FrameBuffer(1e6));
  feed(first, frame.subarray(0, -1));
  const { bytes } = first;
  feed(first, frame.subarray(-1));
  feed(slow, frame.subarray(0, 10_000));
  feed(second, frame.subarray(0, -1));
  expect(slow.bytes.length).toBeLessThan(50_000);
  expect(second.bytes === bytes).toBe(true);
});
