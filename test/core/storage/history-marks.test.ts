import { expect, test } from "vitest";
import { logHeader } from "../../../core/storage/disk/formats.ts";
import { HistoryWriter, recover } from "../../support/storage-history.ts";

const MARKED = "log/version-2/log.3";

/** Txns 3 to 6 are in the newest log, and the snapshot ends with `snapshotAt`. */
function history(snapshotAt: number) {
  const writer = new HistoryWriter();
  writer.writeMany(2);
  writer.roll();
  writer.writeMany(snapshotAt - 2);
  // As on a follower, whose log is ahead of its tree, the snapshot begins inside a log.
  const { log } = writer;
  log.roll = () => {};
  writer.snapshot();
  writer.writeMany(6 - snapshotAt);
  writer.commit();
  expect(writer.disk.names().filter((name) => name.includes("newestLog"))).toEqual([
    "data/version-2/newestLog.1",
    "data/version-2/newestLog.3",
  ]);
  return writer.disk;
}

const REFUSAL = { fatal: expect.stringMatching(/the history ends with 0x4, but this server had written .*log\.3/) };

test("marks: an empty later log does not hide the loss of the marked one", () => {
  const disk = history(4);
  disk.write("log/version-2/log.7", logHeader());
  disk.delete(MARKED);
  expect(recover(disk)).toEqual(REFUSAL);
});

test.each([
  ["cut to its header", logHeader()],
  ["emptied", new Uint8Array(0)],
  ["zeroed", new Uint8Array(1000)],
])("marks: a snapshot inside the marked log does not hide that the log was %s", (_, bytes) => {
  const disk = history(4);
  disk.write(MARKED, bytes);
  expect(recover(disk)).toEqual(REFUSAL);
});

test("marks: the marked log may be purged if the snapshot reaches an empty later log", () => {
  const disk = history(6);
  disk.write("log/version-2/log.7", logHeader());
  disk.delete(MARKED);
  expect(recover(disk)).toMatchObject({ lastZxid: 6 });
});
