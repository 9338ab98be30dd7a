/** What users stored with release 0.12.0 opens whole. Its commit 5913fdc2 wrote fixtures/0.12.0; never regenerate it. */
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { packZxid, ZXID_ZERO } from "../../core/base/zxid.ts";
import { ASK_WHY } from "../../core/protocol/words.ts";
import { Lineage } from "../../core/storage/member/lineage-file.ts";
import { Partitioner, Sessions } from "../../recipes/index.ts";
import { readFailure } from "../../sim/explore/failure-file.ts";
import { writeScenario } from "../../sim/index.ts";
import { entryOffsets } from "../core/storage/disks.ts";
import { canTakeOver } from "../interop/support/passwords.ts";
import { RawClient } from "../interop/support/raw-client.ts";
import { eventually, leaderFirst, Site, startAll } from "../net/site.ts";
import { runJob } from "../support/disk-jobs.ts";
import { runVivarium } from "../support/launch.ts";
import { sample } from "../support/size.ts";
import { Release } from "./release.ts";

const release = new Release("0.12.0");

/** The session of a client that was killed before its servers stopped. */
function sessionOf(name) {
  const { id, password } = JSON.parse(release.read("sessions.json"))[name];
  return { id: BigInt(id), password: Buffer.from(password, "hex") };
}

function lineageOf(name, lastZxid) {
  const lineage = new Lineage();
  runJob(release.diskOf(name), (io) => lineage.load(io, { lastZxid }));
  return lineage;
}

test("a standalone server's data directory written by 0.12.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.12.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

test.each([
  ["standalone", async () => [await release.fill("standalone").start()]],
  ["members", async () => startAll(await release.members("member-1", "member-2"))],
])("a session of 0.12.0 resumes with its secret password, and not with the public one: %s", async (name, start) => {
  const session = sessionOf(name);
  for (const site of await start()) {
    expect(await canTakeOver(site.server.clientPort, session.id)).toBe(false);
    (await RawClient.connect(site.server.clientPort, 30_000, session)).drop();
    expect((await (await site.connect()).exists("/held")).ephemeralOwner).toBe(session.id);
  }
});

test.each([
  ["is refused with the mark secretPasswords", ["sessionKey"], false],
  ["is accepted without that mark", ["sessionKey", "version-2/secretPasswords"], true],
])("if the key of 0.12.0 is lost, a public password %s", async (_, removed, isTakenOver) => {
  const site = release.fill("standalone");
  for (const file of removed) fs.rmSync(site.path(`data/${file}`));
  await site.start();
  expect(await canTakeOver(site.server.clientPort, sessionOf("standalone").id)).toBe(isTakenOver);
});

// member-1 and member-2 are copies from before member 3 served /later. They went on as old-quorum-1 and old-quorum-2,
// and member-waiting is member 3 after it met them.
async function startBesideOldQuorum(name, removed) {
  const sites = await release.members("old-quorum-1", "old-quorum-2", name);
  for (const file of removed) fs.rmSync(sites[2].path(`data/version-2/${file}`));
  await startAll(sites.slice(0, 2));
  await sites[2].start();
  return sites;
}

test.each([
  ["lastCommitted", "member-ahead", []],
  ["lineage", "member-waiting", ["lastCommitted"]],
])("the file %s of 0.12.0 keeps a member from giving up a committed write", async (_, name, removed) => {
  const [, , member] = await startBesideOldQuorum(name, removed);
  await eventually(async () => expect(await member.word(`srvr${ASK_WHY}`)).toContain("--copy 83a1ab0a:0x300000003"));
  await member.server.stop();
  expect(runVivarium(["data", "export", member.file, "/later"]).stdout).toContain('"data":"acknowledged"');
});

test("without lastCommitted, that member of 0.12.0 follows the old quorum", async () => {
  const sites = await startBesideOldQuorum("member-ahead", ["lastCommitted"]);
  await leaderFirst(sites);
  expect(await (await sites[2].connect()).exists("/later")).toBeNull();
});

test("the file lastCommitted of 0.12.0 shows that a log has gone back, and a repair gives the rest up", async () => {
  const [, , member] = await release.members("member-1", "member-2", "member-ahead");
  // The member has crashed, so it has left no mark of its last txn.
  fs.rmSync(member.path("data/version-2/reached.300000003"));
  const data = (...args) => runVivarium(["data", ...args, member.file]);
  expect(data("verify").status).toBe(0);
  const log = member.path("log/version-2/log.300000001");
  fs.truncateSync(log, entryOffsets(fs.readFileSync(log))[1]);
  const missing = expect.stringContaining("ends with 0x300000001, but this server had committed 0x300000003");
  expect(data("verify")).toMatchObject({ status: 1, stdout: missing });
  await member.start();
  await member.server.stop();
  expect(member.log).toEqual(missing);
  expect(data("accept-loss", "--dry-run").stdout).toContain("had committed writes up to 0x300000003");
  const seeding = ["backup", "seed", new Site().file, member.path("data"), "--log-dir", member.path("log")];
  expect(runVivarium(seeding)).toMatchObject({ status: 0, stdout: expect.stringMatching(/Warning: .* 0x300000003/) });
  expect([data("repair", "--local", "--yes").status, data("verify").status]).toEqual([0, 0]);
});

test("a waiting member of 0.12.0 still knows the last transaction that it shares with the others", () => {
  expect(lineageOf("member-waiting", packZxid(3, 3)).openChoice).toEqual({
    kind: "fork",
    id: 0x83a1ab0a,
    spanIds: [0x420f505c],
    sharedUpTo: packZxid(2, 4),
  });
});

// It had no transaction, and was killed after it stored the span of epoch 2, before it stored currentEpoch.
test("the line `continues own` of 0.12.0 still shows that a later span continues a member's own", () => {
  expect(release.read("empty-member-in-sync/data/version-2/currentEpoch")).toBe("1");
  const lineage = lineageOf("empty-member-in-sync", ZXID_ZERO);
  expect(lineage.spans.map(({ from }) => from)).toEqual([packZxid(1, 0), packZxid(2, 0)]);
  expect(lineage.beginsNewEnsemble(1, ZXID_ZERO)).toBe(false);
});

test("a Partitioner shares the items with the nodes of a member of 0.12.0, and respects its locks", async () => {
  const items = ["a", "b/c", ".d", "é 100%"];
  const site = await release.fill("standalone-with-partitioner").start();
  const earlier = await site.connect({ session: sessionOf("standalone-with-partitioner") });
  const onlyChildOf = async (path) => `${path}/${(await earlier.getChildren(path))[0]}`;
  const member = await onlyChildOf("/shards/members");
  const share = async () => (await earlier.getData(member, { encoding: "utf8" })).data.split("\n");
  const names = await share();
  expect(names.map(decodeURIComponent).toSorted()).toEqual(items.toSorted());
  await earlier.delete(await onlyChildOf("/shards/planner"));

  const errors = [];
  const onError = (error) => errors.push(error);
  const sessions = new Sessions((carried) => site.connect(carried), { onError });
  const partitioner = new Partitioner(sessions, "/shards", items, async () => {}, { onError });
  onTestFinished(() => partitioner.close().then(() => sessions.close()));
  await eventually(async () => expect(await share()).toHaveLength(2));
  const kept = await share();
  expect(names).toEqual(expect.arrayContaining(kept));
  for (const name of names.filter((each) => !kept.includes(each)))
    await eventually(async () => expect(await earlier.getChildren(`/shards/items/${name}`)).toHaveLength(2));
  expect(partitioner.owned).toEqual([]);

  await earlier.close();
  await eventually(() => expect(partitioner.owned.toSorted()).toEqual(items.toSorted()));
  expect(errors).toEqual([]);
});

test.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.12.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.12.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

test("an export of 0.12.0 is imported with its data, ACLs, modes, counters and versions", () =>
  release.expectImports("export.jsonl"));

test("a chaos schedule of 0.12.0 with a target is read with every field", () => {
  release.expectScheduleReads();
});

test("a scenario of 0.12.0 with a planted bug and lost keys is read with every field, and passes with that bug", () => {
  const { mutants: stored, ...fields } = JSON.parse(release.read("scenario.json"));
  const { scenario, mutants } = readFailure(release.read("scenario.json"));
  expect(JSON.parse(writeScenario(scenario))).toMatchObject(fields);
  expect(mutants).toEqual(stored);
  const { status, stdout } = runVivarium(["replay", release.path("scenario.json")]);
  expect([status, stdout]).toEqual([0, expect.stringMatching(/diff-when-absent[^]*\nPassed/)]);
});

test.each(
  sample([
    ["saved-run.json", 1140],
    ["saved-run-for-vivarium.json", 1132],
  ]),
)("the saved run %s of 0.12.0 still fails the same way", (file, at) => {
  expect(release.replayRun(file, "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(at, -1) },
  });
});

// These have `sessionTimeout`, `tickTime` and `struckAt`. The trigger of the first names a transaction by its write.
test.each(
  sample(
    [4000, 0].flatMap((later) => [
      { file: "saved-transaction.json", program: "transfer.mjs", seed: 2, property: "two entries", at: 518, later },
      {
        file: "saved-late-write.json",
        program: "../0.11.0/late-write.mjs",
        seed: 1,
        property: "two jobs",
        at: 2140,
        later,
      },
    ]),
  ),
)("the saved run $file of 0.12.0 still fails the same way if the call is $later ms later", (row) => {
  vi.stubEnv("STARTS_AFTER", String(row.later));
  onTestFinished(() => vi.unstubAllEnvs());
  expect(release.replayRun(row.file, row.program)).toMatchObject({
    seed: row.seed,
    violation: { property: row.property, at: expect.closeTo(row.at + row.later, -1) },
  });
});

test.each(sample(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"]))(
  "the failure file %s of 0.12.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

test("a simulation campaign's report from 0.12.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
