import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { packZxid } from "../../../core/base/zxid.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import type { DiskIo } from "../../../core/storage/disk/disk-runner.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { Epochs, raiseAcceptedEpoch, replaceLostEpochs } from "../../../core/storage/member/epochs.ts";
import type { Survival } from "../../../sim/world/disk/file-image.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { SimStorage } from "../../support/sim-storage.ts";
import type { EventHost } from "../../support/disk-jobs.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { configWith } from "../../support/storage-history.ts";
import { diskOf, filesOf } from "./disks.ts";

const ACCEPTED = "data/version-2/acceptedEpoch";
const CURRENT = "data/version-2/currentEpoch";

/** `found`: what the files hold; undefined: there is none. */
const diskWith = (acceptedEpoch?: string, currentEpoch?: string, temporary?: string) =>
  diskOf({ acceptedEpoch, currentEpoch, "currentEpoch.tmp": temporary });
/** Of the server that was started last. */
let runner: DiskRunner;
function load(host: EventHost, lastZxid: number) {
  runner = new DiskRunner();
  const epochs = new Epochs(runner, { ...configWith().description, dataDir: "/zk" });
  function* recovery(io: DiskIo) {
    yield* io.all([]);
    return { lastZxid: lastZxid as Zxid };
  }
  return { epochs, result: runJob(host, (io) => epochs.load(io, recovery(io))) };
}
function start(host: EventHost, lastZxid: number): Epochs {
  const { epochs, result } = load(host, lastZxid);
  expect(result).toEqual({ lastZxid });
  return epochs;
}
function settled(host: EventHost, lastZxid: number): readonly [accepted: number, current: number] {
  const { accepted, current } = start(host, lastZxid);
  return [accepted, current];
}
function failure(disk: MemoryDisk, lastZxid: number): string {
  return (load(disk, lastZxid).result as Error).message;
}

test("epoch files: if both are missing, they are created durably with the epoch of the last txn", () => {
  for (const [lastZxid, epoch] of [
    [0, 0],
    [-1, 0],
    [packZxid(7, 3), 7],
  ] as const) {
    const disk = diskWith();
    expect(settled(disk, lastZxid)).toEqual([epoch, epoch]);
    disk.crash();
    expect([disk.text(ACCEPTED), disk.text(CURRENT)]).toEqual([`${epoch}`, `${epoch}`]);
  }
});

test("epoch files: the format is Java's, a decimal number only", () => {
  expect(settled(diskWith("12", "11"), packZxid(11, 4))).toEqual([12, 11]);
  expect(settled(diskWith("12\n", "11\r\nwhatever"), packZxid(11, 4))).toEqual([12, 11]);
  expect(settled(diskWith("2000000"), packZxid(2_000_000, 4))).toEqual([2_000_000, 2_000_000]);
  expect(settled(diskWith("-1", "-1"), -1)).toEqual([0, 0]);
  const disk = diskWith("12", "11");
  const epochs = start(disk, packZxid(11, 4));
  disk.event((cx) => epochs.setAccepted(cx, 13, () => {}));
  disk.settle(runner);
  expect(disk.read(ACCEPTED)).toEqual(Uint8Array.of(0x31, 0x33));
  expect(disk.names()).toEqual([ACCEPTED, CURRENT]);
});

test("epoch files: files that match the log are not rewritten", () => {
  const disk = diskWith("3", "2");
  start(disk, packZxid(2, 9));
  expect(disk.trace.filter((what) => !what.startsWith("readAt"))).toEqual([]);
});

test("epoch files: a crash between writing the log and the epoch file is repaired (ZOOKEEPER-1653)", () => {
  const disk = diskWith("5", "3");
  expect(settled(disk, packZxid(5, 1))).toEqual([5, 5]);
  disk.crash();
  expect(disk.text(CURRENT)).toBe("5");
  // A history of an epoch between the two: a leader of epoch 4 was followed, and one of 5 promised to.
  expect(settled(diskWith("5", "3"), packZxid(4, 1))).toEqual([5, 4]);
});

test("epoch files: inconsistent files are refused, with advice", () => {
  expect(failure(diskWith("3", "4"), packZxid(3, 1))).toMatch(
    /acceptedEpoch holds 3, but the currentEpoch beside it is 4\. .*every other member.*or 4 if that is larger/,
  );
  expect(failure(diskWith("3", "2"), packZxid(4, 1))).toMatch(
    /acceptedEpoch holds 3, but there are transactions of epoch 4\. .*every other member.*or 4 if that is larger/,
  );
  expect(failure(diskWith(undefined, "4"), packZxid(3, 1))).toMatch(
    /^\/zk\/version-2\/acceptedEpoch is missing, but the currentEpoch beside it is 4\. .*or 4 if that is larger/,
  );
  expect(failure(diskWith("", "4"), packZxid(3, 1))).toMatch(
    /acceptedEpoch is unusable \(it is empty\).*every other member.*Write the largest/,
  );
  expect(failure(diskWith("4x", "4"), packZxid(3, 1))).toMatch(/does not hold a number/);
  expect(failure(diskWith("9999999", "4"), packZxid(3, 1))).toMatch(/epoch 9999999 is beyond/);
  // One wrong number would use up the epochs of the whole ensemble.
  expect(failure(diskWith("2097150", "4"), packZxid(3, 1))).toMatch(
    /holds 2097150, which is too high for data that ends in epoch 4\. .*every other member.*or 4 if that is larger/,
  );
  expect(failure(diskWith("2097150"), packZxid(3, 1))).toMatch(/too high for data that ends in epoch 3/);
  expect(failure(Object.assign(diskWith("4"), { unreadable: ACCEPTED }), 0)).toMatch(/unusable \(the disk said: io/);
  expect(failure(diskWith("7".repeat(300), "4"), packZxid(3, 1))).toMatch(/more than 256 bytes/);
  expect(failure(diskWith("6", ""), packZxid(3, 1))).toMatch(
    /currentEpoch is unusable \(it is empty\).*If all other members serve.*both dataDir and dataLogDir/,
  );
});

test("epoch files: an unreadable currentEpoch is rewritten if the other files leave only one possible value", () => {
  expect(settled(diskWith("5", ""), packZxid(5, 1))).toEqual([5, 5]);
  expect(settled(diskWith("5", "", "5"), packZxid(3, 1))).toEqual([5, 5]);
  // The first digit of 12, perhaps.
  expect(failure(diskWith("14", "", "1"), packZxid(1, 1))).toMatch(/currentEpoch is unusable/);
});

test("epoch files: the value in memory changes only once the file is durable (ZOOKEEPER-2307)", () => {
  const said: string[] = [];
  const facts = {
    ...NO_FACTS,
    promised: (epoch: number) => said.push(`promised ${epoch}`),
    adopted: (epoch: number) => said.push(`adopted ${epoch}`),
  };
  const disk = new MemoryDisk(facts);
  const epochs = start(disk, packZxid(2, 1));
  disk.event((cx) => epochs.setAccepted(cx, 3, (_, ok) => said.push(`accepted ${ok}`)));
  disk.event((cx) => epochs.setCurrent(cx, 3, (_, ok) => said.push(`current ${ok}`)));
  const seen: string[] = [];
  while (disk.pendingCount > 0) {
    seen.push(`${epochs.accepted} ${epochs.current}`);
    disk.completeOne(runner);
  }
  expect(seen).toEqual(["2 2", "2 2", "2 2", "2 2", "3 2", "3 2", "3 2", "3 2"]);
  expect(said).toEqual(["promised 2", "adopted 2", "promised 3", "accepted true", "adopted 3", "current true"]);
  disk.crash();
  expect(settled(disk, packZxid(2, 1))).toEqual([3, 3]);
});

test("epoch files: an unchanged epoch completes at once, and a lower or unaccepted epoch is not written", () => {
  const disk = diskWith("5", "4");
  const epochs = start(disk, packZxid(4, 1));
  const answers: boolean[] = [];
  disk.event((cx) => {
    epochs.setAccepted(cx, 5, (_, ok) => answers.push(ok));
    epochs.setCurrent(cx, 4, (_, ok) => answers.push(ok));
    epochs.setAccepted(cx, 4, (_, ok) => answers.push(ok));
    epochs.setCurrent(cx, 6, (_, ok) => answers.push(ok));
  });
  expect(answers).toEqual([true, true, false, false]);
  expect(epochs.writeFailure).toBe("epoch 6 has not been accepted, 5 has");
  expect(disk.pendingCount).toBe(0);
});

test("epoch files: an epoch is refused while a later one is being written, so the file never decreases", () => {
  const disk = diskWith("5", "4");
  const epochs = start(disk, packZxid(4, 1));
  const answers: string[] = [];
  disk.event((cx) => {
    epochs.setAccepted(cx, 8, (_, ok) => answers.push(`8 ${ok}`));
    epochs.setAccepted(cx, 6, (_, ok) => answers.push(`6 ${ok}`));
  });
  disk.settle(runner);
  expect(answers).toEqual(["8 true", "6 false"]);
  expect(epochs.writeFailure).toBe("epoch 8 has come after epoch 6");
  expect([epochs.accepted, disk.text(ACCEPTED)]).toEqual([8, "8"]);
});

test("epoch files: a failed write is reported and changes nothing, and the next one may succeed", () => {
  for (const verb of ["sync", "rename", "syncDirectory"] as const) {
    const storage = new SimStorage(filesOf({ acceptedEpoch: "2", currentEpoch: "2" }));
    const epochs = start(storage, packZxid(2, 1));
    storage.fail({ verb, name: "version-2", error: verb === "sync" ? "full" : "io", times: 1 });
    const answers: boolean[] = [];
    storage.event((cx) => epochs.setAccepted(cx, 3, (_, ok) => answers.push(ok)));
    storage.settle(runner);
    expect([answers, epochs.accepted]).toEqual([[false], 2]);
    expect(epochs.writeFailure).toContain("acceptedEpoch");
    storage.event((cx) => epochs.setAccepted(cx, 3, (_, ok) => answers.push(ok)));
    storage.settle(runner);
    expect([answers, epochs.accepted]).toEqual([[false, true], 3]);
  }
});

test("epoch files: a crash after any disk operation leaves a valid file with every confirmed epoch", () => {
  const survivals: readonly Survival[] = ["nothing", "everything", "prefix", "sectors", "mixed"];
  for (const survival of survivals) {
    for (let operations = 1; operations < 14; operations++) {
      const storage = new SimStorage(filesOf({ acceptedEpoch: "9", currentEpoch: "9" }), operations);
      const epochs = start(storage, packZxid(9, 1));
      let durable = [9, 9];
      storage.event((cx) => {
        epochs.setAccepted(cx, 10, () => (durable = [10, 9]));
        epochs.setCurrent(cx, 10, () => (durable = [10, 10]));
      });
      storage.settle(runner, operations);
      storage.crash(survival, operations);
      const [accepted, current] = settled(storage, packZxid(9, 1));
      expect(accepted).toBeGreaterThanOrEqual(durable[0]!);
      expect(current).toBeGreaterThanOrEqual(durable[1]!);
      expect(accepted).toBeGreaterThanOrEqual(current);
    }
  }
});

test.each([
  ["0", "0", 0, ["1", "1"]],
  ["5", "4", 2, ["5", "4"]],
  ["5", "0", 3, ["5", "3"]],
])("epoch files: after a repair, %s and %s do not fall behind a txn of epoch %i, or to 0", (a, c, epoch, stored) => {
  const disk = diskWith(a, c);
  const epochs = start(disk, 0);
  runJob(disk, (io) => epochs.resume(io, packZxid(epoch, 1)));
  expect([disk.text(ACCEPTED), disk.text(CURRENT)]).toEqual(stored);
});

test.each([
  ["7", 3, ["10007", "3"]],
  ["x", 3, ["10003", "3"]],
  [undefined, 0, ["10000", "1"]],
])("epoch files: an accepted loss jumps past acceptedEpoch %s and a txn of epoch %i", (accepted, epoch, stored) => {
  const disk = diskWith(accepted);
  runJob(disk, (io) => replaceLostEpochs(io, packZxid(epoch, 1)));
  expect([disk.text(ACCEPTED), disk.text(CURRENT)]).toEqual(stored);
});

test("epoch files: a standalone restore raises a former member's acceptedEpoch, and never lowers or creates it", () => {
  const disks = ["3", "x", "7", undefined].map((accepted) => diskWith(accepted));
  for (const disk of disks) runJob(disk, (io) => raiseAcceptedEpoch(io, 5));
  expect(disks.map((disk) => disk.text(ACCEPTED))).toEqual(["5", "5", "7", undefined]);
});
