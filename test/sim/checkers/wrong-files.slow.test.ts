/** A wrong byte or a missing fsync is reported where it is written, without a crash or a read. */
import { afterEach, expect, test, vi } from "vitest";
import { JoinedMembers } from "../../../core/server/joined-members.ts";
import { Lineage } from "../../../core/storage/member/lineage-file.ts";
import { SnapshotWriter } from "../../../core/storage/snapshot/snapshot-writer.ts";
import { SessionTracker } from "../../../core/session/tracker.ts";
import { DataTree } from "../../../core/tree/data-tree.ts";
import { RecoveryCheck } from "../../../sim/checkers/recovery-check/recovery-check.ts";
import { WholeState } from "../../../sim/checkers/whole-state.ts";
import { runScenario } from "../../../sim/index.ts";
import { Disk } from "../../../sim/world/disk/disk.ts";
import { WRITES_ALL_FILES } from "../../support/all-files.ts";
import { around, returning } from "../../support/planted-bugs.ts";

afterEach(() => vi.restoreAllMocks());

const changing = (step: RegExp, change) =>
  around(Disk, "submit", (submit, _, request) =>
    submit(step.test(`${request.verb} ${request.name}`) ? { ...request, ...change(request) } : request),
  );
const flipping = (file: string, at: number, least = 0) =>
  changing(
    new RegExp(`^append .*${file}`),
    ({ bytes }) => bytes.length > least && { bytes: bytes.with(at, bytes.at(at) ^ 64) },
  );
const renaming = (from: RegExp, to: string) => changing(from, ({ name }) => ({ name: name.replace(from, to) }));

/** The first sync of a directory after each `step` goes to another directory. */
function unsynced(step: RegExp) {
  const due = new Set<Disk>();
  return around(Disk, "submit", (submit, disk, request) => {
    if (step.test(`${request.verb} ${request.name}`)) due.add(disk);
    submit(request.verb === "syncDirectory" && due.delete(disk) ? { ...request, name: "other" } : request);
  });
}

test.each([
  ["F6 .*its header is wrong", flipping("/log\\.", 15)],
  ["F6 .*frame is wrong", flipping("/log\\.", -1, 16)],
  ["F6 .*it begins with", renaming(/log\.100000001/, "log.100000000")],
  ["F6 .*a seal", flipping("/snapshot", -6)],
  [
    "F6 .*its digest",
    around(SnapshotWriter, "write", (write, writer, ...args) => {
      writer.fuzzyEnd = { zxid: writer.zxid, high: 1, low: 1 };
      return write(...args);
    }),
  ],
  ["F6 .*session .* should not exist", around(SessionTracker, "committed", (committed) => [...committed(), [7n, 1]])],
  [
    "F6 .*the acl of",
    around(DataTree, "aclEntries", (entries) => entries().map(([id, acl]) => [id, [...acl, ...acl]])),
  ],
  ["F6 .*decimal", flipping("acceptedEpoch", 0)],
  ["F6 .*its checksum", flipping("lineage", -2)],
  ["F6 .*lineage lacks", around(Lineage, "begin", (begin, _, last, from, ...rest) => begin(last, from + 1, ...rest))],
  ["F6 .*different lineage", around(Lineage, "adopt", (adopt, _, theirs) => adopt({ ...theirs, identity: undefined }))],
  ["F6 .*never adopted", around(JoinedMembers, "load", (load, _, io) => load(io, [2], false))],
  ["F6 .*other members", flipping("dynamic\\.1000000[1-9]", 0)],
  ["F5 .*its content", changing(/^sync .*lineage/, () => ({ verb: "readAt" }))],
  ["F5 .*a temporary file", renaming(/lineage\.tmp/, "lineage")],
  ["F5 .*that txn", renaming(/newestLog\.1/, "newestLog.2")],
  ['F5 .*before "rename .*rewriting', unsynced(/^rename .*rewriting/)],
  ['F5 .*remove .*log.* before "remove', unsynced(/^remove .*\/log\./)],
  ['F5 .*before "create .*before-restore', changing(/^syncDirectory .*before-restore/, () => ({ name: "other" }))],
  ['F5 .*before "rename .*dynamic', unsynced(/^rename .*dynamic\.1/)],
  ['F5 .*next" before', unsynced(/^rename .*zoo\.cfg\.tmp/)],
  ['F5 .*"start', changing(/^syncDirectory data/, () => ({ name: "other" }))],
])("files: %s", (expected, plant) => {
  returning(RecoveryCheck, "onDiskOp")();
  returning(WholeState, "compare")();
  plant();
  const { violation } = runScenario(WRITES_ALL_FILES);
  expect(`${violation?.invariant} ${violation?.what}`).toMatch(new RegExp(expected));
});
