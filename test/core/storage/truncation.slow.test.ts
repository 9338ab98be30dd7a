/** Truncation at each crash point, and of generated histories. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packZxid } from "../../../core/base/zxid.ts";
import { REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import type { Survival } from "../../../sim/world/disk/file-image.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import type { Files } from "../../support/sim-storage.ts";
import { HistoryWriter, configWith, recovered, zxidsIn } from "../../support/storage-history.ts";
import { SURVIVALS, truncate, failureOf, upTo, ZXIDS, FILES, EARLY } from "./truncation-setup.ts";

test("truncation: a crash after any disk operation leaves either the old or the truncated history", () => {
  const seen = new Set<number>();
  // In the log of the newest snapshot; before that snapshot; before several logs.
  for (const zxid of [ZXIDS.at(-2)!, ZXIDS[12]!, EARLY]) {
    for (let operations = 1; ; operations++) {
      const storage = new SimStorage(FILES, operations);
      const result = truncate(storage, zxid, operations);
      storage.crash(SURVIVALS[operations % SURVIVALS.length], operations);
      const found = zxidsIn(recovered(storage).tree);
      expect([upTo(ZXIDS, zxid), ZXIDS]).toContainEqual(found);
      seen.add(found.length);
      // What the start did about it is durable too.
      storage.crash("nothing", operations);
      expect(zxidsIn(recovered(storage).tree)).toEqual(found);
      expect(storage.files().has(REWRITE_NOTE)).toBe(false);
      if (result === "done") {
        expect(found.at(-1)).toBe(zxid);
        break;
      }
    }
  }
  expect(seen.size).toBe(4);
});

test("truncation: a zxid that the files cannot be cut back to changes nothing, and the reason is reported", () => {
  const without = (...names: string[]): Files => new Map([...FILES].filter(([name]) => !names.includes(name)));
  const ancient = ["data/version-2/snapshot.0", "data/version-2/snapshot.100000005"];
  const cases: readonly (readonly [files: Files, zxid: number, why: RegExp])[] = [
    [FILES, packZxid(2, 9), /untouched: the history cannot be truncated to 0x200000009: there is no 0x200000009 here/],
    [without(...ancient), packZxid(1, 7), /there is no snapshot from before 0x100000007/],
    [without("log/version-2/log.200000005"), packZxid(2, 7), /there is no 0x200000007 here to go back to, 0x200000004/],
    [without("log/version-2/log.100000006"), packZxid(1, 7), /there is no 0x100000007 here/],
  ];
  for (const [files, zxid, why] of cases) {
    const storage = new SimStorage(files);
    expect(failureOf(truncate(storage, zxid))).toMatch(why);
    expect(storage.files()).toEqual(new SimStorage(files).files());
  }
});

type Deed = readonly ["write" | "epoch" | "roll" | "snapshot" | "fuzzy", number];
const deeds = fc.array(
  fc.tuple(
    fc.constantFrom("write", "write", "write", "epoch", "roll", "snapshot", "fuzzy"),
    fc.integer({ min: 1, max: 4 }),
  ),
  { minLength: 3, maxLength: 14 },
);

function historyOf(program: readonly Deed[], preAllocSize: number): HistoryWriter {
  const history = new HistoryWriter(configWith({ preAllocSize }));
  history.nextEpoch();
  // A snapshot that replaces the first one must not hold later effects: there would be nothing to go back to.
  history.write();
  for (const [deed, count] of program) {
    if (deed === "write") history.writeMany(count);
    else if (deed === "epoch") history.nextEpoch();
    else if (deed === "roll") history.roll();
    else history.snapshot(deed === "fuzzy" ? () => history.writeMany(count) : undefined);
  }
  history.write();
  return history;
}

test("truncation: for any history, zxid and crash point, recovery finds the old or the truncated history", async () => {
  const property = fc.property(
    deeds,
    fc.nat(),
    fc.integer({ min: 1, max: 40 }),
    fc.constantFrom<Survival>("nothing", "everything", "prefix", "mixed"),
    fc.constantFrom(0, 512),
    (program, which, operations, survival, preAllocSize) => {
      const history = historyOf(program as Deed[], preAllocSize);
      const all = history.zxids as readonly number[];
      const zxid = all[which % all.length]!;
      const storage = new SimStorage(history.files(), which);
      const result = truncate(storage, zxid, operations);
      expect(result === "unfinished" || result === "done").toBe(true);
      storage.crash(survival, which);
      const found = zxidsIn(recovered(storage).tree);
      if (result === "done" || found.length < all.length) expect(found).toEqual(upTo(all, zxid));
      else expect(found).toEqual(all);
      // Told again, as the leader would tell it.
      expect(truncate(storage, zxid)).toBe("done");
      expect(zxidsIn(recovered(storage).tree)).toEqual(upTo(all, zxid));
    },
  );
  await fc.assert(property, { seed: 7, numRuns: 120 });
});
