import { expect, test } from "vitest";
import { DEFAULT_ENSEMBLE_CONFIG } from "../../../core/config.ts";
import { resolveLeftoverRestore } from "../../../core/storage/startup/leftover-restore.ts";
import { runJob } from "../../support/disk-jobs.ts";
import { configWith, HistoryWriter, recover } from "../../support/storage-history.ts";
import { diskOf } from "./disks.ts";

const RESTORED = 0x5_0000_0001;
const history = Object.assign(new HistoryWriter(), { last: RESTORED - 1 });
history.write();
const LOGGED = Object.fromEntries(history.files());
const EMPTY = LOGGED["data/version-2/snapshot.0"];
const MOVED = { "data/before-restore.500000001/snapshot.0": EMPTY };
const BEGUN = { "data/restore.500000001": EMPTY, "data/restore.tmp": "" };
const DONE = { ...MOVED, "snapshot.500000001": EMPTY };
const refused = (why: string) => ({ fatal: expect.stringContaining(why) });

function member(...ids: (number | string)[]) {
  const members = ids.map((id) => `server.${id}=host${id}:2888:3888`).join("\n");
  return configWith({ serverId: 1, ensemble: { ...DEFAULT_ENSEMBLE_CONFIG, members } });
}

test.each([
  ["a standalone server finishes it", configWith(), { ...BEGUN, "snapshot.0": EMPTY }, { lastZxid: RESTORED }],
  ["the only member finishes it", member(1), BEGUN, { lastZxid: RESTORED }],
  ["the only member ignores old marks", member(1), { ...DONE, "reached.600000001": "" }, { lastZxid: RESTORED }],
  ["a member keeps its own history", member(1, 2, 3), { ...BEGUN, "snapshot.0": EMPTY }, { lastZxid: 0 }],
  ["a server with unreadable members keeps it too", member("x"), { ...BEGUN, "snapshot.0": EMPTY }, { lastZxid: 0 }],
  ["a member without its history needs a repair", member(1, 2, 3), { ...BEGUN, ...MOVED }, refused("a repair from")],
  ["a member may log its zxid later", member(1, 2, 3), { ...MOVED, ...LOGGED }, { lastZxid: RESTORED }],
  ["a member does not vote with it", member(1, 2, 3), DONE, refused("no quorum is known to have adopted it")],
])("a restore that 0.1.0 left: %s", (_, config, files, outcome) => {
  const disk = diskOf(files);
  expect(runJob(disk, (io) => resolveLeftoverRestore(io, config))).toBeUndefined();
  expect(recover(disk, config)).toMatchObject(outcome);
  expect(disk.names().filter((name) => name.startsWith("data/restore."))).toEqual([]);
});
