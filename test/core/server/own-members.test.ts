import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { QuorumConfig } from "../../../core/quorum/config.ts";
import { DynamicConfigFiles } from "../../../core/server/dynamic-config.ts";
import { OwnMembers } from "../../../core/server/own-members.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";

const members = (hosts: string, version = 0) =>
  QuorumConfig.parse(
    [...hosts.split(" ").map((host, i) => `server.${i + 1}=${host}:2888:3888`), `version=${version.toString(16)}`].join(
      "\n",
    ),
  ) as QuorumConfig;
const LOGGED = members("a b c d e", z(1, 9));

/** Starts a server on `disk`. `counts`: it takes {@link LOGGED} for proposed. */
function start(disk: MemoryDisk, own: QuorumConfig, found = {}) {
  const runner = new DiskRunner();
  const files = new DynamicConfigFiles({ ensemble: { configFile: "zoo.cfg" } }, runner);
  const record = new OwnMembers(runner, (...search) => files.hasEarlier(...search));
  runJob(disk, (io) => record.load(io, own, { isEmpty: false, logged: LOGGED, wasMember: false, ...found }));
  const serve = (epoch: number) => (disk.event((cx) => record.onServing(cx, z(epoch, 0))), disk.settle(runner));
  const wrote = (config: QuorumConfig) => (disk.event((cx) => record.onWritten(cx, config)), disk.settle(runner));
  return { record, serve, wrote, counts: record.counts(LOGGED.version) };
}

function founded(): MemoryDisk {
  const disk = new MemoryDisk();
  start(disk, members("a b c"), { isEmpty: true, logged: undefined });
  return disk;
}

test.each([
  ["its first zoo.cfg", members("a b c"), true],
  ["a dynamic file that the record lags behind", members("a b c d", z(1, 4)), true],
  ["static files with other members", members("a b"), false],
  ["static files at other addresses", members("x y z"), false],
  ["an older dynamic file at other addresses", members("x y z", z(1, 0)), false],
])("a logged reconfig applies only if it is this ensemble's own; started with %s", (_, own, counts) => {
  expect(start(founded(), own).counts).toBe(counts);
});

test.each([
  ["the members that it wrote last", members("a b c d", z(1, 6)), true],
  ["its first zoo.cfg", members("a b c"), false],
  ["an earlier dynamic file", members("a b c", z(1, 0)), false],
  ["an earlier dynamic file with the same members", members("a b c d", z(1, 2)), false],
])("a list that was used before wins over the data; started with %s", (_, own, counts) => {
  const disk = founded();
  const { wrote } = start(disk, members("a b c"));
  for (const each of [members("a b c", z(1, 0)), members("a b c d", z(1, 6))]) wrote(each);
  expect(start(disk, own).counts).toBe(counts);
});

test.each([undefined, QuorumConfig.EMPTY])(
  "beside data without a configuration, a record that lags stays valid, and edited files or a first start end it (%#)",
  (logged) => {
    const dynamic = members("a b c d", z(1, 4));
    expect(start(founded(), dynamic, { logged }).counts).toBe(true);
    expect(start(founded(), dynamic, { logged, isDamaged: true }).counts).toBe(false);
    expect(start(founded(), members("a b"), { logged }).counts).toBe(false);
    expect(start(new MemoryDisk(), dynamic, { logged }).counts).toBe(false);
  },
);

test("beside a record that lags, a reconfig of all members counts only if it replaced the files' configuration", () => {
  const dynamic = members("x y z", z(1, 4));
  expect(start(founded(), dynamic, { replaced: dynamic }).counts).toBe(true);
  expect(start(founded(), dynamic, { replaced: members("x y z", z(1, 5)) }).counts).toBe(false);
  expect(start(founded(), dynamic, { replaced: members("a b c", z(1, 4)) }).counts).toBe(false);
  expect(start(new MemoryDisk(), dynamic, { replaced: dynamic }).counts).toBe(false);
});

const linesOf = (hosts: string) => members(hosts).linesForFile().join("\n");
const BY_HAND =
  "tickTime=2000\r\n# server.4=d:2888:3888\r\nserver.1: a:2888:\\\r\n  3888\r\nserver.2 b\\:2888:3888 \r\nserver.3=c:2888:3888";

test.each([
  ["zoo.cfg.bak", linesOf("a b c"), true],
  ["zoo.cfg.bak", BY_HAND, true],
  ["zoo.cfg.bak", `groupName=zk\n${linesOf("a b c")}`, true],
  ["zoo.cfg.dynamic.0", linesOf("a b c"), true],
  ["zoo.cfg.dynamic", linesOf("a b c"), true],
  ["zoo.cfg.dynamic.100000000", linesOf("a b c"), true],
  ["zoo.cfg.bak", linesOf("a b"), false],
  ["zoo.cfg.dynamic.100000002", linesOf("a b c"), false],
])("beside a first record that lags, a reconfig of all members counts by %s with %j: %s", (name, text, counts) => {
  const disk = founded();
  disk.write(`conf/${name}`, Buffer.from(text));
  expect(start(disk, members("x y z", z(1, 4))).counts).toBe(counts);
});

test.each([
  ["100000002", members("x y z", z(1, 4)), true],
  ["100000000", members("x y z", z(1, 4)), false],
  ["100000002", members("x y z", z(1, 2)), false],
  ["100000002", members("x y z"), false],
])(
  "a later record is recognized only by the file of its version, and not after an edit: case %#",
  (version, own, counts) => {
    const disk = founded();
    start(disk, members("a b c")).wrote(members("a b", z(1, 2)));
    disk.write(`conf/zoo.cfg.dynamic.${version}`, Buffer.from(linesOf("a b")));
    expect(start(disk, own).counts).toBe(counts);
  },
);

test("a start with damaged data does not disown it beside a record that lags", () => {
  const disk = founded();
  disk.write("conf/zoo.cfg.bak", Buffer.from(linesOf("a b c")));
  start(disk, members("a b c d", z(1, 4)), { logged: undefined, isDamaged: true });
  expect(start(disk, members("a b c d", z(1, 4))).counts).toBe(true);
});

test("a reconfig in data copied from another ensemble is ignored, and this ensemble's later ones apply", () => {
  const disk = new MemoryDisk();
  expect(start(disk, members("x y z")).counts).toBe(false);
  const second = start(disk, members("x y z"));
  expect(second.counts).toBe(false);
  for (const epoch of [2, 3]) second.serve(epoch);
  const third = start(disk, members("x y z"));
  expect([third.counts, third.record.counts(z(2, 7))]).toEqual([false, true]);
});

test.each([
  ["a b c", true],
  ["x y z", false],
  ["0.0.0.0 y z", false],
])("without ownMembers, a logged reconfig applies only if zoo.cfg shares a host with it (%s: %s)", (hosts, counts) => {
  const logged = members("0.0.0.0 b c d e", LOGGED.version);
  expect(start(new MemoryDisk(), members(hosts), { wasMember: true, logged }).counts).toBe(counts);
  expect(start(new MemoryDisk(), members(hosts), { wasMember: false, logged }).counts).toBe(false);
});
