/** A member with damaged files: what it takes them for, what it tells a leader, and how its repair ends. */
import { expect, test } from "vitest";
import { packZxid as z } from "../../../../core/base/zxid.ts";
import { lineageWith } from "../../../support/lineages.ts";
import { REPAIR_REQUESTED } from "../../../../core/storage/rewrite/repair-files.ts";
import { DiskFile } from "../../../../sim/world/disk/file-image.ts";
import { runJob } from "../../../support/disk-jobs.ts";
import { MemoryDisk } from "../../../support/memory-disk.ts";
import { History } from "../../zab/scripted-leader.ts";
import { bytesOf } from "../../../support/raw-client.ts";
import {
  AHEAD,
  damaged,
  EMPTIED,
  emptied,
  following,
  intact,
  LAST,
  leading,
  MemberBench,
  OURS,
  packet,
  withDamage,
  withData,
} from "../member-bench.ts";
import { SEEDED } from "./situations.ts";

const [LINEAGE, NOTE] = ["lineage", "rewriting"].map((name) => `data/version-2/${name}`);
const led = (more = {}) => [
  intact(AHEAD, { state: following, leader: 3, ...more }),
  intact(AHEAD, { state: leading, ...more }),
];
const named = (bench, pattern: RegExp): string[] => bench.names().filter((name) => pattern.test(name));

const choosing = (acceptsLossAfter, acceptedId) =>
  intact(AHEAD, { acceptsLossAfter, ensemble: { ...OURS, acceptedId } });

function afterAcceptedLoss(bench) {
  bench.meet(EMPTIED, intact(AHEAD)).acceptLoss();
  return bench;
}

test.each([
  ["an intact member reports its history", withData, [LAST, 1]],
  ["a damaged member reports that it does not count", withDamage, [-1, 1]],
  [
    "a member that has given its history up reports the same",
    () => withData().meet(SEEDED, choosing(z(5, 1), 0)),
    [-1, 1],
  ],
  [
    "a member with intact files counts as empty once another's are chosen",
    () => withData().meet(SEEDED, damaged(AHEAD)).meet(SEEDED, choosing(AHEAD, OURS.id)),
    [0, 0],
  ],
  ["a member counts as empty after an accepted loss", () => afterAcceptedLoss(withDamage()), [0, 0]],
  [
    "so does one that is empty without db.autocreate",
    () => afterAcceptedLoss(emptied("1 2 3", {}, { dbAutocreate: false })),
    [0, 0],
  ],
])("in the quorum for a new epoch, %s", (_, start, answer) => {
  expect(
    start()
      .meet(...led({ currentEpoch: 2000, hasReport: false }))
      .offerEpoch(2000),
  ).toEqual(answer);
});

/** Damages the member's files further, and keeps only these parts of its lineage. */
function damagedWith(parts: string[], unreadable: RegExp, missing: RegExp) {
  const bench = withDamage();
  const lineage = Object.fromEntries(parts.map((part) => [part, bench.member.roleHost.lineage[part]]));
  const disk = new MemoryDisk();
  runJob(disk, (io) => lineageWith(lineage).write(io));
  bench.write(LINEAGE, disk.read(LINEAGE));
  for (const name of named(bench, unreadable)) bench.write(name, bytesOf("unreadable".repeat(9)));
  for (const name of named(bench, missing)) bench.delete(name);
  return bench.boot();
}

const [NONE, HISTORY] = [/^$/, /\/(log|snapshot)\./];
const BEGAN_EMPTY = { ensemble: { ...OURS, id: 0xb, since: 2 ** 47, spanIds: [7] } };
test.each([
  ["readable nodes, and no lineage", [], NONE, NONE, true],
  ["only its ensemble's identity", ["identity"], NONE, HISTORY, true],
  ["only its spans", ["spans"], NONE, HISTORY, true],
  ["unreadable files, and no currentEpoch", ["identity"], HISTORY, /currentEpoch|joinedMembers/, true],
  ["only epoch files", [], NONE, HISTORY, false],
])(
  "a damaged member waits beside a new, empty ensemble if it may have data: with %s",
  (_, parts, unreadable, missing, waits) => {
    const bench = damagedWith(parts, unreadable, missing)
      .meet(...led(BEGAN_EMPTY))
      .meet(...led(BEGAN_EMPTY));
    expect([bench.followed, bench.member.waiting?.kind]).toEqual(waits ? [[], "ensemble"] : [["h3"], undefined]);
  },
);

test("with autoRepair=false a damaged member exits, unless an operator has asked for the repair", () => {
  const bench = withDamage("1 2 3", { autoRepair: false });
  expect(bench.halted).toMatch(/^3 .*vivarium data repair/);
  bench.put("rewriting", REPAIR_REQUESTED).boot("1 2 3", { autoRepair: false });
  expect(bench.meet(...led()).followed).toEqual(["h3"]);
});

test("a disk that fails once at a start does not make a member set intact files aside", () => {
  const bench = new MemberBench().withData();
  const list = bench.list.bind(bench);
  bench.list = (op, directory) => {
    if (directory !== "log/version-2") return list(op, directory);
    delete bench.list;
    bench.fail(op);
  };
  expect(bench.boot().halted).toMatch(/^3 /);
});

test("a member whose log cannot be read during a repair offers no copy", () => {
  const bench = withData().put("rewriting", REPAIR_REQUESTED);
  [bench.unreadable] = named(bench, /\/log\./);
  expect(bench.boot().meet(EMPTIED).says).toMatchObject({ zxid: -1, lastZxid: 0 });
  expect(bench.member.waiting!.reason).toContain("The data of server 1 cannot be loaded");
});

test("a damaged member keeps, through a power loss, a promise whose file a killed process has just renamed", () => {
  const [bench, file] = [withDamage(), new DiskFile()];
  file.append(bytesOf("7"));
  file.sync();
  bench.files.set("data/version-2/acceptedEpoch", file);
  expect(bench.boot().meet(EMPTIED).says.acceptedEpoch).toBe(7);
  bench.crash();
  expect(bench.boot().meet(EMPTIED).says.acceptedEpoch).toBe(7);
});

/** Apache's leader sends a damaged member its snapshot, and NEWLEADER. */
function repaired(bench) {
  const leader = new History().fill(9);
  bench.meet(...led({ hasReport: false })).offerEpoch(2);
  return bench.fromLeader(leader.snap(), packet("newLeader", z(2, 0)));
}

test("a repaired member votes again, also after a restart", () => {
  expect(repaired(withDamage()).boot().meet(EMPTIED).says).toMatchObject({ zxid: AHEAD, peerEpoch: 2 });
});

test("a member that cannot remove the note of its repair stops", () => {
  const bench = withDamage();
  const remove = bench.remove.bind(bench);
  bench.remove = (op, name) => (name === NOTE ? bench.fail(op) : remove(op, name));
  expect(repaired(bench).halted).toMatch(/^3 the repair cannot be finished/);
});

test("after a repair by Apache, a member protects the data that it has now from an ensemble that began empty later", () => {
  const { member } = repaired(damagedWith([], NONE, NONE));
  const theirs = { identity: { ...BEGAN_EMPTY.ensemble, since: 2000 }, spans: [] };
  expect(member.roleHost.objectionTo(9, theirs)).toEqual({ does: "refuseLeader" });
});
