/** Logs that were written with forceSync=no: large tails, and generated losses of sectors. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { TxnLog } from "../../../core/storage/log/txn-log.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { HistoryWriter, recovered, zxidsIn } from "../../support/storage-history.ts";
import { AFTER_POWER_LOSS, SAME_BOOT, LOG_1, upTo, zero, zxidsOn } from "./unsynced-logs-setup.ts";

test("forceSync=no: the tail behind a hole is kept whole, even beyond 16 MiB", () => {
  const writer = new HistoryWriter(SAME_BOOT);
  for (let i = 0; i < 20; i++) writer.write(1_000_000);
  writer.commit();
  zero(writer.disk, LOG_1, 1024 * 1024, 1028 * 1024);
  expect(recovered(writer.disk, AFTER_POWER_LOSS).lastZxid).toBe(1);
  expect(zxidsOn(writer.disk)).toEqual(upTo(20).filter((zxid) => zxid !== 2));
});

test("forceSync=no: whichever sectors are lost, a start serves a prefix that a new epoch can continue", async () => {
  const step = fc.oneof({ weight: 6, arbitrary: fc.nat(900) }, fc.constantFrom("roll", "epoch", "snapshot"));
  const steps = fc.array(step, { minLength: 5, maxLength: 40 });
  const property = fc.property(steps, fc.iterator(fc.nat(5), { minLength: Infinity }), (program, draws) => {
    const writer = new HistoryWriter({ ...SAME_BOOT, preAllocSize: 1024 });
    writer.nextEpoch();
    for (const each of program) {
      if (typeof each === "number") writer.write(each);
      else if (each === "snapshot") writer.snapshot();
      else writer.roll();
      if (each === "epoch") writer.nextEpoch();
    }
    const disk = new MemoryDisk();
    for (const [name, bytes] of writer.files()) {
      for (let at = 0; name.includes("/log.") && at < bytes.length; at += 512)
        if (draws.next().value === 0) bytes.fill(0, at, at + 512);
      disk.write(name, bytes);
    }
    const intact = zxidsOn(disk);
    const { tree, lastZxid } = recovered(disk, AFTER_POWER_LOSS);
    const served = zxidsIn(tree);
    expect(served).toEqual(writer.zxids.slice(0, served.length));
    expect(lastZxid).toBeGreaterThanOrEqual(writer.snapshots.at(-1) ?? 0);
    expect(zxidsOn(disk)).toEqual(intact);

    const next = Object.assign(new HistoryWriter(), {
      disk,
      tree,
      log: new TxnLog(SAME_BOOT, lastZxid),
      last: writer.last,
    });
    next.nextEpoch();
    served.push(next.write());
    next.commit();
    expect(zxidsIn(recovered(disk, SAME_BOOT).tree)).toEqual(served);
  });
  await fc.assert(property, { seed: 60, numRuns: 200 });
});
