import { describe, expect, test } from "vitest";
import { BufferPool } from "../../../core/base/buffer-pool.ts";
import { Prng } from "../../../core/base/prng.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { committedLimitsOf } from "../../../core/limits.ts";
import { CommittedLog } from "../../../core/zab/committed-log.ts";
import { show, stretch, z } from "./leader-bench.ts";

const LIMITS = committedLimitsOf(DEFAULT_SERVER_CONFIG);

function entry(zxid: Zxid): { readonly zxid: Zxid; readonly payload: Uint8Array } {
  return { zxid, payload: Uint8Array.of(zxid & 0xff) };
}
function all(log: CommittedLog): string[] {
  return Array.from({ length: log.length }, (_, i) => `${show(log.zxidAt(i))}=${log.payloadAt(i)[0]}`);
}

describe("the committed log", () => {
  test("the committed log keeps the newest txns in order, and the zxid that precedes them", () => {
    const log = new CommittedLog(LIMITS, [], z("1:0"));
    for (const { zxid, payload } of stretch(1, 1, 1234).map(entry)) log.add(zxid, payload);
    expect([log.length, show(log.min), show(log.max), show(log.base!)]).toEqual([500, "1:735", "1:1234", "1:734"]);
    expect(all(log).slice(0, 2)).toEqual([`1:735=${735 & 0xff}`, `1:736=${736 & 0xff}`]);
    expect(all(log).at(-1)).toBe(`1:1234=${1234 & 0xff}`);
    expect([log.indexAfter(z("1:734")), log.indexAfter(z("1:735")), log.indexAfter(z("1:1234"))]).toEqual([0, 1, 500]);
    expect([log.has(z("1:734")), log.has(z("1:733")), log.has(z("1:900")), log.has(z("2:1"))]).toEqual([
      true,
      false,
      true,
      false,
    ]);
    expect([log.reaches(z("1:734")), log.reaches(z("1:733"))]).toEqual([true, false]);
  });

  test("an empty committed log ends at the last zxid of the history", () => {
    const log = new CommittedLog(LIMITS, [], z("3:7"));
    expect([log.min, log.max, log.base].map((zxid) => show(zxid!))).toEqual(["3:7", "3:7", "3:7"]);
    expect([log.has(z("3:7")), log.reaches(z("3:6")), log.indexAfter(z("0:0"))]).toEqual([true, false, 0]);
  });

  test("after recovery, the committed log keeps only the txns after the last gap", () => {
    const recovered = [...stretch(1, 1, 3), ...stretch(1, 5, 6), ...stretch(2, 1, 2)].map(entry);
    const log = new CommittedLog(LIMITS, recovered, z("2:2"));
    expect(all(log)).toEqual(["1:5=5", "1:6=6", "2:1=1", "2:2=2"]);
    expect(log.base).toBe(undefined);
    expect(all(new CommittedLog(LIMITS, [z("2:1"), z("1:7")].map(entry), z("1:7")))).toEqual(["1:7=7"]);
    log.add(z("2:3"), Uint8Array.of(9));
    expect(all(log).at(-1)).toBe("2:3=9");
  });

  test("the committed log's size limit also applies to recovered txns", () => {
    const log = new CommittedLog(LIMITS, stretch(1, 1, 700).map(entry), z("1:700"));
    expect([log.length, show(log.min), log.base]).toEqual([500, "1:201", undefined]);
    log.add(z("1:701"), Uint8Array.of(0));
    expect([log.length, show(log.min), show(log.base!)]).toEqual([500, "1:202", "1:201"]);
  });

  test.each([
    [10, undefined, 64 * 2 ** 20],
    [500, 1000, 1000],
    [750, 1000, 1500],
    [5000, undefined, 640 * 2 ** 20],
  ])("with commitLogCount=%i and learnerQueueBytes=%s it holds %i bytes", (commitLogCount, queue, bytes) => {
    const ensemble = queue && { learnerQueueBytes: queue };
    expect(committedLimitsOf({ commitLogCount, ensemble }).committedBytes).toBe(bytes);
  });

  test("the committed log keeps the newest txns that fit both limits, and at least one", () => {
    const prng = new Prng(1);
    const log = new CommittedLog({ committedTxns: 7, committedBytes: 100 }, [], z("1:0"));
    const kept = [];
    for (const zxid of stretch(1, 1, 500)) {
      const payload = new Uint8Array(1 + prng.below(prng.chance(1, 8) ? 150 : 10));
      log.add(zxid, payload);
      kept.push([zxid, payload.length]);
      while (kept.length > 7 || (kept.length > 1 && kept.reduce((sum, [, bytes]) => sum + bytes, 0) > 100))
        kept.shift();
      expect(Array.from({ length: log.length }, (_, i) => [log.zxidAt(i), log.payloadAt(i).length])).toEqual(kept);
      expect([log.base, log.min, log.max]).toEqual([kept[0][0] - 1, kept[0][0], zxid]);
    }
  });

  test("every txn that a large one displaces goes back to the pool", () => {
    const pool = new BufferPool(1);
    const log = new CommittedLog({ committedTxns: 500, committedBytes: 100 }, [], z("1:0"));
    const payloads = [30, 30, 30, 70].map((length) => pool.keep(new Uint8Array(length)));
    for (const [i, zxid] of stretch(1, 1, 4).entries()) log.add(zxid, payloads[i], pool);
    expect(payloads.map((payload) => pool.has(payload))).toEqual([false, false, true, true]);
  });

  test("the limit in bytes also applies to recovered txns", () => {
    const log = new CommittedLog({ committedTxns: 500, committedBytes: 3 }, stretch(1, 1, 9).map(entry), z("1:9"));
    expect([all(log), log.base]).toEqual([["1:7=7", "1:8=8", "1:9=9"], undefined]);
  });
});
