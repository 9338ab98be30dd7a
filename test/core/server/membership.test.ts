import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { DEFAULT_ENSEMBLE_CONFIG, DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { NO_BUGS } from "../../../core/mutants.ts";
import { configIn, Membership } from "../../../core/server/membership.ts";
import { DiskRunner } from "../../../core/storage/disk/disk-runner.ts";
import { emptyTree } from "../../../core/storage/snapshot/empty-tree.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { bytesOf } from "../../support/raw-client.ts";
import { configFrom } from "../election/members.ts";
import { membersOf } from "./member-bench.ts";

/** Configurations are written "123@1:4": the voters, and the version. */
const textOf = (short: string): string =>
  short.replace(
    /(\d+)@(\d):(\d)/,
    (_, ids, e, n) => `${membersOf([...ids].join(" "))}version=${z(+e, +n).toString(16)}`,
  );
const shortOf = ({ voters, version }): string =>
  `${voters.join("")}@${Math.floor(version / 2 ** 32)}:${version % 2 ** 32}`;

/** `files` has the active configuration and any proposed one, and `logged` is the one in the tree. */
function member(files: string, logged?: string, { reconfigEnabled = true, isCopy = false, last = z(1, 9) } = {}) {
  const [members, proposedMembers] = files.split(" ").map(textOf);
  const ensemble = { ...DEFAULT_ENSEMBLE_CONFIG, members, proposedMembers };
  const config = { ...DEFAULT_SERVER_CONFIG, serverId: 1, reconfigEnabled, ensemble };
  const [membership, tree, disk] = [
    new Membership(config, new DiskRunner(), NO_BUGS),
    emptyTree(config),
    new MemoryDisk(),
  ];
  if (reconfigEnabled)
    runJob(disk, (io) => membership.load(io, { isEmpty: !isCopy, logged: undefined, wasMember: false }));
  if (logged) tree.fillConfig(bytesOf(textOf(logged)), 0, 0);
  tree.lastProcessedZxid = last;
  const { view } = membership;
  const state = (): string => [view.current, view.lastSeen, configIn(tree) ?? []].flat().map(shortOf).join(" ");
  return { membership, tree, after: (act) => (disk.event(act), state()) };
}

test.each([
  ["an uncommitted reconfig", "123@1:0", "345@1:4", {}, "123@1:0 345@1:4 345@1:4"],
  [
    "a reconfig, without reconfigEnabled",
    "123@1:0 12@1:2",
    "345@1:4",
    { reconfigEnabled: false },
    "123@1:0 123@1:0 123@1:0",
  ],
  ["another ensemble's reconfig", "123@1:0", "345@1:4", { isCopy: true }, "123@1:0 123@1:0 123@1:0"],
  ["copied data with the proposed reconfig", "123@1:0 345@1:4", "345@1:4", { isCopy: true }, "123@1:0 345@1:4 345@1:4"],
  ["a reconfig before the proposed one", "123@1:0 15@1:6", "345@1:4", {}, "123@1:0 15@1:6 345@1:4"],
  ["an older configuration, beside an older proposal", "123@1:4 12@1:2", "12@1:2", {}, "123@1:4 123@1:4 123@1:4"],
])(
  "the active, the pending and the config node's configuration after a start with %s",
  (_, files, logged, more, state) => {
    const { membership, tree, after } = member(files, logged, more);
    expect(after((cx) => membership.onRecovered(cx, tree))).toBe(state);
  },
);

test.each([
  ["its leader has proposed the next", "123@1:0 15@1:6", {}, "134@1:4"],
  ["a later leader has continued the history", "123@1:0 15@2:1", { last: z(2, 0) }, "134@1:4"],
  ["only a later leader has proposed one", "123@1:0 15@2:1", {}, "124@1:2"],
  ["it is the pending one", "123@1:0 134@1:4", {}, "124@1:2"],
  ["it is the pending one, and the history goes on", "123@1:0 134@1:4", { last: z(2, 0) }, "124@1:2"],
  ["the files have its members, and the history goes on", "134@1:0 134@1:4", { last: z(2, 0) }, "134@1:0"],
  ["the files have its members", "134@1:0 134@1:4", {}, "124@1:2"],
  ["the data is another ensemble's", "123@1:0 15@1:6", { isCopy: true }, "123@1:0"],
  ["the files have none of the two", "123@1:0", {}, "123@1:0"],
])(
  "of two logged reconfigs, a start activates the last that is known to be committed: %s",
  (_, files, more, active) => {
    const { membership, tree, after } = member(files, "134@1:4", more);
    membership.onStarted(tree, bytesOf(textOf("124@1:2")));
    expect(after((cx) => membership.activateReplaced(cx, tree)).split(" ")[0]).toBe(active);
  },
);

test.each([
  ["a later version", "123@1:6", "124@1:4", "123@0:0 124@1:4"],
  ["its version and other members", "123@1:4", "124@1:4", "123@0:0 124@1:4"],
  ["the same configuration", "123@1:4", "123@1:4", "123@1:4 123@1:4"],
  ["an earlier version", "123@1:2 124@1:4", "124@1:4", "123@1:2 124@1:4"],
  ["no version", "123@0:0", "124@0:0", "123@0:0 123@0:0"],
  ["a pending one that the leader lacks", "123@1:2 15@1:6", "124@1:4", "123@1:2 123@1:2"],
  ["a leader without a configuration", "123@1:6", undefined, "123@1:6 123@1:6"],
])("a member that sets its history aside, with %s", (_, files, theirs, state) => {
  const { membership, tree, after } = member(files, theirs);
  expect(after((cx) => membership.dropDiverged(cx, tree)).slice(0, state.length)).toBe(state);
});

test.each([
  ["propose", "15@1:7", true, "123@1:2 15@1:7"],
  ["propose", "15@1:5", true, "123@1:2 124@1:6"],
  ["propose", "15@1:7", false, "123@1:2 123@1:2"],
  ["activate", "15@1:4", true, "15@1:4 124@1:6 15@1:4"],
  ["activate", "15@1:7", true, "15@1:7 15@1:7 15@1:7"],
  ["activate", "15@1:1", true, "123@1:2 124@1:6"],
  ["activate", "15@1:7", false, "123@1:2 123@1:2"],
])("versions only grow: a leader's request to %s %s (reconfigEnabled: %s)", (method, short, reconfigEnabled, state) => {
  const { membership, tree, after } = member("123@1:2 124@1:6", undefined, { reconfigEnabled });
  expect(after((cx) => membership[method](cx, configFrom(textOf(short)), undefined, 2, "following", tree))).toBe(state);
});
