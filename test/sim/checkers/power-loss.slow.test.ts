import { expect, onTestFinished, test, vi } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import { encodeLog } from "../../../core/storage/log/txn-log.ts";
import { StagedLog } from "../../../core/storage/log/staged-log.ts";
import { TimeRange } from "../../../core/storage/log/unsynced-bounds.ts";
import { ambiguousHoleIn } from "../../../sim/checkers/recovery-check/holes.ts";
import { runScenario, scenario } from "../../../sim/index.ts";
import { Disk, FAST_DISK } from "../../../sim/world/disk/disk.ts";
import { Agenda } from "../../../sim/world/kernel/agenda.ts";
import { returning, violationWith } from "../../support/planted-bugs.ts";
import { HistoryWriter } from "../../support/storage-history.ts";

const config = { tickTime: 2000, maxSessionTimeout: 40_000, commitLogCount: 500, snapCount: 100_000 };
const unboundedWriter = returning(TimeRange, "admits", true);

function writer(times: number, every: number, data = 300) {
  const steps = [
    { at: 1000, op: "create", path: "/a" },
    { at: 5000, op: "setData", path: "/a", data, repeat: { times, every } },
  ];
  return { sessionTimeout: 30_000, pipeline: 100, steps };
}

test("a power loss after a stall does not stop a standalone server, unless its writer ignores the bounds", () => {
  const faults = [
    { when: { at: 4900 }, fault: { kind: "slowDisk", host: "server1", by: 8000, lasts: 30_000 } },
    { when: { at: 17_000 }, fault: { kind: "crash", host: "server1", power: "sectors", seed: 3, down: 30_000 } },
  ];
  const given = scenario({ voters: 1, standalone: true, config, calmAt: 60_000, clients: [writer(20, 500)], faults });
  expect(violationWith(unboundedWriter, given)).toMatchObject({ what: expect.stringContaining("refuse its files") });
});

test("a power loss in a DIFF does not cost the quorum, and R2 reports a writer that ignores the bounds", () => {
  const powerLoss = { kind: "crash", host: "server1", power: "sectors", seed: 2, down: 1000 };
  const faults = [
    { when: { at: 3000 }, fault: { kind: "crash", host: "server1", down: 27_000 } },
    { when: { host: "server1", disk: "append", name: "log.", nth: 6 }, fault: powerLoss },
    { when: { at: 30_500 }, fault: { kind: "crash", host: "server3", down: "forever" } },
  ];
  const clients = [{ ...writer(20, 1000), library: true }];
  const given = scenario({ config, calmAt: 60_000, clients, faults, expect: [{ at: 55_000, leader: "exists" }] });
  expect(runScenario(given).violation).toBeUndefined();
  const withLeader = scenario({ config, calmAt: 60_000, clients, faults: faults.slice(0, 2) });
  expect(violationWith(unboundedWriter, withLeader)).toMatchObject({ invariant: "R2" });
});

/** The host returns after 40 writes that are 6 s apart. */
function longDiff(host: string, more: object[] = [], data?: number) {
  const faults = [{ when: { at: 3000 }, fault: { kind: "crash", host, down: 245_000 } }, ...more];
  const clients = [{ ...writer(40, 6000, data), library: true }];
  return scenario({ observers: 1, config, calmAt: 270_000, clients, faults });
}

function stagedLogsIn(given): number {
  onTestFinished(() => void vi.restoreAllMocks());
  const begin = vi.spyOn(StagedLog.prototype, "begin");
  expect(runScenario(given).violation).toBeUndefined();
  return begin.mock.calls.length;
}

test("a DIFF of old txns that arrives in pieces becomes one staged log", () => {
  expect(stagedLogsIn(longDiff("server1", [], 30_000))).toBe(1);
});

test("a standalone server stages the writes of a long stall, and has them after a power loss", () => {
  const faults = [
    { when: { at: 4900 }, fault: { kind: "slowDisk", host: "server1", by: 50_000, lasts: 1000 } },
    { when: { at: 70_000 }, fault: { kind: "crash", host: "server1", power: "sectors", down: 1000 } },
  ];
  const clients = [{ ...writer(30, 2000), sessionTimeout: 120_000 }];
  const patient = { ...config, maxSessionTimeout: 120_000 };
  const given = scenario({ voters: 1, standalone: true, config: patient, calmAt: 80_000, clients, faults });
  expect(stagedLogsIn(given)).toBe(1);
});

test.each([
  ["follower", "append", "server1"],
  ["observer", "sync", "server4"],
])("the %s that loses power after the %s of a staged log stages it again", (_, disk, host) => {
  const fault = { kind: "crash", host, power: "sectors", down: 1000 };
  expect(stagedLogsIn(longDiff(host, [{ when: { host, disk, name: "txns.tmp", nth: 1 }, fault }]))).toBe(2);
});

const filled = (byte: number, length = 2000) => new Uint8Array(length).fill(byte);
/** The value begins at offset 71 of the log. */
const sparse = (byte: number, count: number) => filled(0).fill(byte, 512 - 71, 512 - 71 + count);

test.each([
  ["a sector of data", filled(7), 512, undefined],
  ["the beginning of an entry", filled(0), 16, undefined],
  ["only the last bytes of an entry", filled(0, 400), 512, undefined],
  ["a sector whose sum wraps, between data", filled(128), 512, undefined],
  ["a sector whose sum wraps, among zeros", sparse(255, 256), 512, "similar checksum"],
  ["a sector of almost only zeros", sparse(3, 2), 512, "few bytes"],
  ["the beginning of a stored log", encodeLog([new HistoryWriter().payload(9, 900)]), 16, "log in a value"],
])("whether R2 excuses the loss of %s", (_, value, from, hole) => {
  const bytes = encodeLog([new HistoryWriter().payload(1, value)]);
  const disk = new Disk(new Agenda(), FAST_DISK, new Prng(1), {});
  disk.put("log/version-2/log.1", bytes.slice().fill(0, from, from < 512 ? 512 : 1024));
  disk.file("log/version-2/log.1").tornWrite = { kind: "write", offset: 0, bytes };
  expect(ambiguousHoleIn(disk)).toBe(hole);
});
