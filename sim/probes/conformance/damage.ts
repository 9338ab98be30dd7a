/**
 * A test that damages a stopped follower's files in known ways. Each has one correct outcome, which the manual
 * states. A seal is the checksum after a snapshot's section.
 */
import type { FileName, ServerMark } from "../../../core/actor.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import { epochOf } from "../../../core/base/zxid.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { baseNameOf, REWRITE_NOTE } from "../../../core/storage/disk/files.ts";
import { COMMIT_FILE } from "../../../core/storage/member/commit-record.ts";
import { pick } from "../../base/random.ts";
import { expectBytes, expectEqual, expectThat } from "../expect.ts";
import { jute } from "../jute.ts";
import type { Testbed } from "./testbed.ts";
import { exitCodeOf, SETTLING } from "./testbed.ts";
import type { ProbeConnection } from "../connection.ts";

/**
 * `tolerated`: it starts from its own files. `refused`: it exits, and leaves them as they are. `seeded`: it starts, and
 * is repaired once it hears that it has been a member.
 */
type Outcome = "tolerated" | "repaired" | "refused" | "seeded";

interface Target {
  readonly bed: Testbed;
  /** The newest log, and where each of its six entries begins. */
  readonly log: string;
  readonly bytes: Uint8Array;
  readonly entry: (index: number) => number;
  readonly epoch: number;
}

/** New contents by name. Undefined removes a file. */
type Changes = Record<string, Uint8Array | string | undefined>;
type Case = readonly [
  name: string,
  outcome: Outcome,
  change: (target: Target) => Changes,
  warning?: ServerMark | "file",
];

const ACCEPTED = "data/version-2/acceptedEpoch";
const CURRENT = "data/version-2/currentEpoch";
const POWER = "after a power loss";
/** In place of a mark: any warning that names the changed file. */
const OF_ITS_FILE = "file";

const flipped = ({ prng }: Testbed, bytes: Uint8Array, from: number, to: number): Uint8Array => {
  const at = from + prng.below(to - from);
  return bytes.with(at, bytes[at]! ^ (1 << prng.below(8)));
};
const inLog =
  (change: (target: Target) => Uint8Array) =>
  (target: Target): Changes => ({ [target.log]: change(target) });
const flipIn = (index: number, from: number, to: number) =>
  inLog(({ bed, bytes, entry }) => flipped(bed, bytes, entry(index) + from, entry(index) + to));
const zeroedEntries = (from: number, to: number, more = 0) =>
  inLog(({ bytes, entry }) => bytes.fill(0, entry(from), entry(to) + more));
const zeroedSector = inLog(({ bytes }) => bytes.fill(0, 512, 1024));
/** The change stands for writes that were never synced, and a member records only a durable txn as committed. */
const unsynced =
  (change: (target: Target) => Changes) =>
  (target: Target): Changes => ({ ...change(target), [COMMIT_FILE]: undefined });
const inSnapshots =
  (change: (bytes: Uint8Array, bed: Testbed) => Uint8Array | undefined, newest = Infinity) =>
  ({ bed }: Target): Changes => {
    const files = bed.files("snapshot").slice(-newest);
    return Object.fromEntries(files.map(({ name }) => [name, change(bed.read(name), bed)]));
  };
const flipInSnapshot = (bytes: Uint8Array, bed: Testbed): Uint8Array =>
  flipped(bed, bytes, 0, bytes[0] === 0x5a ? bytes.length - 60 : 2);
const logAfter = (log: string, txns: number): string =>
  log.replace(/\w+$/, (zxid) => (Number.parseInt(zxid, 16) + txns).toString(16));

const CASES: readonly Case[] = [
  ["a flipped bit in the magic number", "repaired", flipIn(0, -16, -12)],
  ["a flipped bit in a checksum", "repaired", flipIn(2, 0, 8)],
  ["a flipped bit in a length", "repaired", flipIn(2, 8, 12)],
  ["a flipped bit in an end byte", "repaired", flipIn(3, -1, 0)],
  ["a flipped bit in the last length", "repaired", flipIn(5, 8, 12)],
  ["a flipped bit in the last end byte", "repaired", flipIn(6, -1, 0)],
  [`a flipped bit in the last entry ${POWER}`, "repaired", flipIn(5, 0, 40)],
  ["a zeroed header", "repaired", inLog(({ bytes }) => bytes.fill(0, 0, 16))],
  ["a zeroed entry", "repaired", zeroedEntries(2, 3)],
  ["a zeroed sector", "repaired", zeroedSector],
  ["zeros that reach into the last entry", "repaired", zeroedEntries(3, 5, 50)],
  [`a zeroed entry ${POWER}`, "tolerated", unsynced(zeroedEntries(2, 3)), "tornTailCut"],
  [`a zeroed sector ${POWER}`, "tolerated", unsynced(zeroedSector), "tornTailCut"],
  // A marker file shows that the log's first txn was durable.
  [`a zeroed first sector ${POWER}`, "repaired", inLog(({ bytes }) => bytes.fill(0, 0, 512))],
  [
    "a missing log",
    "repaired",
    ({ log, bytes, entry }) => ({
      [log]: bytes.slice(0, entry(2)),
      [logAfter(log, 4)]: jute(bytes.slice(0, 16), bytes.slice(entry(4))),
    }),
  ],
  [
    "a partial last entry",
    "tolerated",
    unsynced(inLog(({ bed, bytes, entry }) => bytes.slice(0, entry(5) + bed.prng.below(60)))),
  ],
  ["a copy of a log", "tolerated", ({ log, bytes }) => ({ [`${log}.copy`]: bytes }), OF_ITS_FILE],
  ["an empty log", "tolerated", (target) => ({ [logAfter(target.log, 6)]: "" }), OF_ITS_FILE],
  [
    "a partial header",
    "tolerated",
    (target) => ({ [logAfter(target.log, 6)]: jute(target.bytes.slice(0, target.bed.prng.below(16)), 0n) }),
    OF_ITS_FILE,
  ],
  ["an unfinished snapshot", "tolerated", () => ({ "data/version-2/snapshot.1.tmp": "ZKSN" })],
  ["a flipped bit in the newest snapshot", "tolerated", inSnapshots(flipInSnapshot, 1), OF_ITS_FILE],
  ["a flipped bit in every snapshot", "repaired", inSnapshots(flipInSnapshot)],
  ["a cut newest snapshot", "tolerated", inSnapshots((bytes) => bytes.slice(0, -60), 1), OF_ITS_FILE],
  ["cut snapshots", "repaired", inSnapshots((bytes, { prng }) => bytes.slice(0, prng.below(bytes.length >> 1)))],
  [
    "a flipped bit in the last seal of every snapshot",
    "repaired",
    inSnapshots((bytes, bed) =>
      bytes[0] === 0x5a ? flipped(bed, bytes, bytes.length - 13, bytes.length) : bytes.slice(1),
    ),
  ],
  ["no snapshot", "repaired", inSnapshots(() => undefined)],
  ["an unreadable rewriting marker", "repaired", () => ({ [REWRITE_NOTE]: "truncate all" })],
  ["no epoch files", "seeded", () => ({ [ACCEPTED]: undefined, [CURRENT]: undefined }), "repairOfSeeded"],
  ["epochs with line ends", "tolerated", ({ epoch }) => ({ [ACCEPTED]: `${epoch}\r\n`, [CURRENT]: `${epoch}\n` })],
  ["an unusable currentEpoch", "tolerated", ({ bed }) => ({ [CURRENT]: pick(bed.prng, ["", "x", "-1"]) })],
  ["an unknown currentEpoch", "refused", ({ epoch }) => ({ [CURRENT]: "x", [ACCEPTED]: `${epoch + 1}` })],
  [
    "an unusable acceptedEpoch",
    "refused",
    ({ bed, epoch }) => ({
      [ACCEPTED]: pick(bed.prng, ["", `${epoch}x`, ` ${epoch}`, "2000000", `${epoch}`.padEnd(300, "\n")]),
    }),
  ],
  ["a currentEpoch that was never accepted", "refused", ({ epoch }) => ({ [CURRENT]: `${epoch + 1}` })],
  ["epochs behind the log", "refused", ({ epoch }) => ({ [ACCEPTED]: `${epoch - 1}`, [CURRENT]: `${epoch - 1}` })],
];

export function probeDamage(bed: Testbed): void {
  bed.server = pick(bed.prng, bed.followers);
  bed.truth.noteDamage(bed.server);
  const writer = bed.session(bed.leader);
  const childrenAt = (client: ProbeConnection): number => client.call({ op: "getAllChildrenNumber", path: "/" }).int();
  for (const [name, outcome, change, warning] of bed.shuffled(CASES)) {
    // A start takes a snapshot and begins a log. The write keeps that snapshot from replacing the last one.
    writer.call({ op: "setData", path: "/" });
    bed.host.wait(SETTLING);
    bed.stop(bed.server);
    bed.ensemble.start(bed.server);
    bed.awaitServing();
    for (let i = 0; i < 6; i++) writer.call({ op: "create", path: "/n", mode: "persistentSequential", data: 150 });
    bed.host.wait(SETTLING);
    bed.stop(bed.server);
    if (name.endsWith(POWER)) bed.ensemble.crash(bed.server, "everything");
    const log = bed.files("log").at(-1)!.name;
    const bytes = bed.read(log);
    const entry = (i: number): number => 16 + (i * (bytes.length - 16)) / 6;
    const undo = apply(bed, change({ bed, log, bytes, entry, epoch: epochOf(writer.zxid as Zxid) }));
    const files = [...bed.files("snapshot"), ...bed.files("log")];
    const damaged = new Map(files.map((file) => [file.name, bed.read(file.name)]));
    if (outcome === "repaired" || outcome === "refused") expectRefusal(bed, name, outcome === "refused");
    if (outcome === "refused") apply(bed, undo);
    bed.ensemble.start(bed.server);
    bed.awaitServing();
    const found = bed.marks.filter((mark) => mark === "repairStarted").length;
    expectEqual(`repairs after ${name}`, found, Number(outcome === "repaired"));
    const repairs = found + Number(outcome === "seeded");
    bed.expectMetrics({ repairs_started: repairs, repairs_finished: repairs });
    const isOfFile = (file: unknown): boolean => String(file).endsWith(baseNameOf(Object.keys(undo)[0] as FileName));
    const hasWarned =
      warning === OF_ITS_FILE
        ? bed.warned("file").some(isOfFile)
        : bed.marks.includes(warning!) && bed.warnings.length > 0;
    if (warning !== undefined) expectThat(`it warns of ${name}`, hasWarned);
    const reader = bed.session();
    expectEqual(`the nodes after ${name}`, childrenAt(reader), childrenAt(writer));
    reader.closeSession();
    // Files that only lack their epochs are intact.
    const prefix = outcome === "seeded" ? /truncated-\d+-/ : /damaged-\d+-/;
    const aside = bed.disk.names().filter((file) => prefix.test(file));
    const keptAs = (file: string): string =>
      aside.findLast((kept) => kept.replace(prefix, "") === file) ?? `a copy of ${file}`;
    if (repairs > 0)
      for (const [file, content] of damaged) expectBytes(`the kept ${file}`, bed.read(keptAs(file)), content);
    const hasTail = aside.some((kept) => kept.includes("-from-"));
    if (warning === "tornTailCut") expectThat("the cut tail is kept", hasTail);
    const unfinished = bed.disk.names().filter((file) => /snapshot.1.tmp$|rewriting$/.test(file));
    expectEqual(`unfinished files after ${name}`, unfinished.join(), "");
    for (const file of [...aside, `${log}.copy`]) bed.disk.put(file, undefined);
  }
}

function expectRefusal(bed: Testbed, name: string, autoRepair: boolean): void {
  const server = bed.ensemble.host(bed.server);
  bed.configure({}, { autoRepair });
  server.start();
  bed.expectWithin(`exit code 3 after ${name}`, 0, 1000, () => exitCodeOf(server) === 3);
  bed.configure();
}

/** Returns the changes that undo these. */
function apply(bed: Testbed, changes: Changes): Changes {
  const undo: Changes = {};
  for (const [name, content] of Object.entries(changes)) {
    undo[name] = bed.disk.file(name) && bed.read(name);
    bed.disk.put(name, typeof content === "string" ? encodeUtf8(content) : content);
  }
  bed.truth.reread(bed.server, true);
  return undo;
}
