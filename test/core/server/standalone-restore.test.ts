import { expect, test } from "vitest";
import { packZxid as z } from "../../../core/base/zxid.ts";
import { RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

function serverWith(path: string): ServerBench {
  const bench = new ServerBench();
  new RawClient(bench).created(path);
  return bench;
}
/** Asks for the restore of a backup with the node /backup. The result gets the outcome. */
function restore(bench: ServerBench, epoch = 0, veto?: string): unknown[] {
  const [{ tree }, outcomes] = [serverWith("/backup").state, []];
  tree.lastProcessedZxid = z(epoch, 2);
  bench.server.requestRestore({
    image: { tree, sessions: new Map() },
    veto: () => veto,
    done: (it) => outcomes.push(it),
  });
  bench.settle();
  return outcomes;
}
const served = (bench: ServerBench) => new RawClient(bench).children("/").filter((name) => name !== "zookeeper");
const refused = (reason: string) => [{ kind: "refused", reason: expect.stringContaining(reason) }];

test("standalone restore: each gets an epoch above the backup's and the server's, and the last survives a crash", () => {
  const bench = serverWith("/old");
  for (const [epoch, zxid] of [
    [5, z(6, 1)],
    [2, z(7, 1)],
    [2 ** 20 + 5, z(2 ** 20 + 6, 1)],
    [1_900_000, z(1_900_001, 1)],
    // Only a server that is this old itself takes such a backup.
    [1_900_001, z(1_900_002, 1)],
  ]) {
    const outcomes = restore(bench, epoch);
    bench.pass(100);
    expect([outcomes, served(bench)]).toEqual([[{ kind: "restored", zxid }], ["backup"]]);
  }
  bench.crashAndRestart();
  expect(served(bench)).toEqual(["backup"]);
});

test("standalone restore: waits for a write that is being logged, takes no client and no other restore meanwhile", () => {
  const bench = serverWith("/old");
  const writer = new RawClient(bench);
  bench.diskHeld = true;
  writer.sendCreate("/pending");
  const outcomes = restore(bench, 0, "the caller has gone");
  expect([outcomes, writer.closed, new RawClient(bench).closed]).toEqual([[], true, true]);
  expect(restore(bench)).toEqual(refused("another restore"));
  bench.releaseDisk();
  expect([outcomes, writer.take(), served(bench)]).toEqual([refused("has gone"), [], ["old", "pending"]]);
});

test.each([
  ["has an epoch that is too high", () => {}, 2_000_000, "refused"],
  ["comes during a recovery", (bench) => ((bench.diskHeld = true), bench.restart()), 0, "refused"],
  ["comes while writes are refused", (bench) => ((bench.capacity = 0), new RawClient(bench)), 0, "refused"],
  ["has no room for the epoch", (bench) => (bench.capacity = 0), 0, "failed"],
  [
    "has no room for the snapshot",
    (bench) => (bench.capacity = [...bench.files.values()].reduce((n, file) => n + file.filled, 100)),
    0,
    "failed",
  ],
])("standalone restore: one that %s leaves the data as it was", (_, prepare, epoch, kind) => {
  const bench = serverWith("/old");
  bench.pass(100);
  prepare(bench);
  const outcomes = restore(bench, epoch);
  bench.pass(100);
  Object.assign(bench, { capacity: Infinity, diskHeld: false }).pass(2000);
  expect([outcomes, served(bench)]).toMatchObject([[{ kind }], ["old"]]);
});

test("standalone restore: a server whose pending write finds the disk full stops", () => {
  const bench = serverWith("/old");
  const writer = new RawClient(bench);
  Object.assign(bench, { capacity: 0, diskHeld: true });
  writer.sendCreate("/pending");
  restore(bench);
  bench.releaseDisk();
  expect(bench.halted).toContain("no room for the transaction log before a restore");
});

test("standalone restore: waits for a purge that has begun, which then removes no file", () => {
  const bench = new ServerBench({ purgeInterval: 1000 });
  bench.pass(100);
  for (const zxid of [1, 2, 3]) bench.write(`data/version-2/snapshot.${zxid}`, bench.read("data/version-2/snapshot.0"));
  Object.assign(bench, { diskHeld: true }).pass(1000);
  const [files, outcomes] = [bench.names(), restore(bench, 0, "the caller has gone")];
  expect(outcomes).toEqual([]);
  while (outcomes.length === 0) bench.completeDisk();
  expect([outcomes, bench.names()]).toEqual([refused("has gone"), files]);
});
