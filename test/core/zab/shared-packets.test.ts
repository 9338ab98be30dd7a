import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BufferPool } from "../../../core/base/buffer-pool.ts";
import { Writer } from "../../../core/jute/writer.ts";
import { PacketType, writePacket } from "../../../core/protocol/quorum-packets.ts";
import { SharedPackets } from "../../../core/zab/leader/shared-packets.ts";

test("a learner gets exactly the packets after its place, whichever txns are pooled", async () => {
  const packets = new SharedPackets();
  const pool = new BufferPool(30);
  const isExact = fc.property(fc.array(fc.uint8Array({ size: "medium" })), (txns) => {
    const [expected, sent] = [new Writer(), new Writer()];
    const cx = { pool, send: (_conn, bytes, start, end) => sent.raw(bytes, start, end) };
    packets.clear();
    const places = [0];
    for (const [zxid, txn] of txns.entries()) {
      packets.addTxn(cx, PacketType.proposal, zxid, pool.keep(txn));
      writePacket(expected, PacketType.proposal, zxid, txn);
      places.push(packets.length);
    }
    for (const place of places) {
      sent.clear();
      packets.send(cx, 1, place);
      expect(Buffer.compare(sent.take(), expected.take().subarray(place))).toBe(0);
    }
  });
  await fc.assert(isExact);
});
