/**
 * A member joins a leader whose history differs from its own, or is the same. Apache's server must open the resulting
 * files. With INTEROP_SERVER=apache the member is Apache's, and the tests assert Apache's behaviour instead.
 */
import fs from "node:fs";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { HISTORY_SET_ASIDE } from "../../core/storage/rewrite/set-aside.ts";
import { connect } from "../../net/client/client.ts";
import { COMMAND } from "../support/project.ts";
import { until } from "../support/until.ts";
import type { Counts } from "./support/deployment.ts";
import {
  awaitReason,
  Deployment,
  filesOf,
  logsOf,
  metric,
  onlyDirectory,
  served,
  stop,
  stored,
  TIMEOUT,
  withClient,
  write,
} from "./support/deployment.ts";
import { Ensemble, type Member, NO_WAIT, QUICK } from "./support/ensemble.ts";
import { serverUnderTest, startServer, type ServerKind, type Settings } from "./support/servers.ts";
import { run } from "./support/processes.ts";
import { fullOnly, fullTest, sample } from "../support/size.ts";

const KIND = serverUnderTest();
const IS_OURS = KIND === "vivarium";
const LEADERS: readonly ServerKind[] = IS_OURS ? ["vivarium", "apache"] : ["apache"];

/** What a standalone server of Apache's serves from these directories. */
async function servedByApache(dataDir: string, dataLogDir = dataDir): Promise<Counts> {
  const server = await startServer("apache", { dataDir, config: { dataLogDir } });
  try {
    return await served({ clientPort: server.port });
  } finally {
    await server.kill();
  }
}

/**
 * Expects that the member has set these nodes aside and logged it, and that the command in the runbook serves
 * them.
 */
async function expectSetAside(site: Deployment, member: Member, counts: Counts): Promise<void> {
  const name = onlyDirectory(member, "set-aside");
  const lines = member
    .log()
    .split("\n")
    .filter((line) => line.includes(JSON.stringify(HISTORY_SET_ASIDE)));
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { level: 40, dataDir: path.join(member.dataDir, name), dataLogDir: path.join(logsOf(member), name) },
  ]);
  expect(await metric(member, "histories_set_aside")).toBe(1);
  expect(await site.servedAside(member)).toEqual(counts);
}

interface Meeting {
  /** The old member was a standalone server, and the ensemble grows around it. */
  readonly standalone?: boolean;
  /** The old member's history has a second epoch. */
  readonly restarted?: boolean;
  /** Nodes of the new history. The old one has 40. */
  readonly written: number;
  readonly settings?: Settings;
  /** What Apache's server serves as the old member. Undefined: it does not join. */
  readonly apacheServes?: Counts;
}

const SOME = expect.any(Number) as number;
const MEETINGS: readonly (readonly [string, Meeting])[] = [
  ["that grew from it, empty members first", { standalone: true, written: 0, apacheServes: {} }],
  ["with fewer txns", { written: 1, apacheServes: { old: SOME } }],
  ["with more txns under the same zxids", { written: 60, apacheServes: { old: 40, new: SOME } }],
  [
    "with more txns and no digests",
    { written: 60, settings: { "digest.enabled": false }, apacheServes: { old: 40, new: SOME } },
  ],
  ["with a lower epoch", { restarted: true, written: 1 }],
];

/** Members 2 and 3 serve a new history. Member 1 has the only copy of the old one, and is launched. */
async function meet(leader: ServerKind, { standalone, restarted, written, settings }: Meeting): Promise<Deployment> {
  const site = await Deployment.prepare([KIND, KIND, KIND], { ...NO_WAIT, ...settings });
  const [old, two, three] = site.members;
  const first = standalone ? [old] : [old, two];
  site.configure(old, standalone ? [] : site.members, { snapCount: 20 });
  await site.serve(...first);
  if (restarted) {
    await stop(...first);
    await site.serve(...first);
  }
  await write(old, "old", 40);
  await old.stop();
  await site.replaceVolumes(two, three);
  for (const member of [two, three]) member.launch(leader);
  await site.serve(two, three);
  if (written > 0) await write(two, "new", written);
  site.configure(old, site.members);
  old.launch();
  return site;
}

async function expectOfApache(site: Deployment, { apacheServes, standalone }: Meeting): Promise<void> {
  const [old] = site.members;
  if (apacheServes === undefined) {
    await until("it refuses the leader", () => /Leaders epoch, 1 is less than accepted epoch/.test(old.log()), TIMEOUT);
    expect(await old.mode()).toBeUndefined();
  } else {
    await site.serve(old);
    expect(await served(old)).toEqual(apacheServes);
  }
  expect(stored(old)).toEqual({ "version-2": standalone ? { old: 40 } : (apacheServes ?? { old: 40 }) });
}

describe.each(LEADERS)("under a leader of %s", (leader) => {
  test.each(sample(MEETINGS))("a member with old data keeps it apart from a new ensemble's: %s", async (_, meeting) => {
    const site = await meet(leader, meeting);
    const [old] = site.members;
    if (!IS_OURS) return expectOfApache(site, meeting);
    const counts: Counts = meeting.written > 0 ? { new: meeting.written } : {};
    if (leader === "apache" && meeting.restarted) {
      // Apache's leader does not step down for a learner's later epoch.
      await awaitReason(old, /^Waiting: the leader's epoch 1 is below/m);
      await site.empty(old);
      await site.serve(old);
      await site.expectServed(site.members, counts);
      return expect(stored(old)).toEqual({ "version-2": counts, old: { old: 40 } });
    }
    if (leader === "vivarium") {
      await awaitReason(old, /^Waiting: another ensemble's data is on servers 2, 3/m);
      await site.acceptLoss(old, "Waiting");
    } else {
      // Under a leader without a lineage, only the digest of a txn may show that the histories differ.
      const isFound = () =>
        withClient(site.members[1], async () => old.log().includes(JSON.stringify(HISTORY_SET_ASIDE)));
      await until("the member sets its files aside", isFound, TIMEOUT);
    }
    await site.expectServed(site.members, counts);
    expect(stored(old)).toEqual({ "version-2": counts, "set-aside": { old: 40 } });
    await expectSetAside(site, old, { old: 40 });
  });

  fullTest(
    "a SNAP within one history sets nothing aside, and keeps none of the writes that the leader has",
    async () => {
      const site = await Deployment.prepare([KIND, leader, leader], {
        ...NO_WAIT,
        forceSnapshotSync: true,
        snapCount: 20,
      });
      const [member, two, three] = site.members;
      await site.serve(two, three);
      await site.serve(member);
      await write(member, "kept", 40);
      await member.stop();
      await write(two, "later", 5);
      const leading = await site.ensemble.awaitLeader(TIMEOUT);
      const snaps = await metric(leading, "snap_count");
      await site.serve(member);
      await site.expectServed(site.members, { kept: 40, later: 5 });
      expect(await metric(leading, "snap_count")).toBeGreaterThan(snaps);
      // Nothing in the tree of Apache's leader shows that it has the end of the last session.
      const { truncated = {}, ...others } = stored(member);
      expect([truncated, others]).toEqual([{}, { "version-2": { kept: 40, later: 5 } }]);
    },
  );

  fullTest("a TRUNC within one history keeps its tail, and sets nothing aside", async () => {
    const site = await Deployment.prepare([leader, leader, KIND], { ...NO_WAIT, syncLimit: 100 });
    const [one, two, member] = site.members;
    await site.start(member);
    await site.serve(member, two);
    await site.serve(one);
    expect(await member.mode()).toBe("leader");
    await write(member, "kept", 20);
    const zk = await connect(`127.0.0.1:${member.clientPort}`);
    const isStored = (label: string) => (each: Member) => stored(each)["version-2"]?.[label] !== undefined;
    await zk.create("/last-node-000", null);
    await until("all have logged the last commit", () => site.members.every(isStored("last")));
    for (const follower of [one, two]) follower.pause();
    const reply = zk.create("/uncommitted-node-000", null).then(
      () => "committed",
      () => "lost",
    );
    await until("the leader has logged its proposal", () => isStored("uncommitted")(member));
    for (const each of [member, one, two]) await each.kill();
    expect(await reply).toBe("lost");
    await zk.close().catch(() => {});

    await site.serve(one, two);
    const leading = await site.ensemble.awaitLeader(TIMEOUT);
    const snaps = await metric(leading, "snap_count");
    await site.serve(member);
    await site.expectServed(site.members, { kept: 20, last: 1 });
    expect(await metric(leading, "snap_count")).toBe(snaps);
    const tail = IS_OURS ? { truncated: { uncommitted: 1 } } : {};
    expect(stored(member)).toEqual({ "version-2": { kept: 20, last: 1 }, ...tail });
  });
});

fullTest("a digest that differs under Apache's leader does not stop the ensemble, and loses no file", async () => {
  const site = await Deployment.prepare([KIND, KIND, "apache"], NO_WAIT);
  const [one, two, three] = site.members;
  // The same zxids, with other nodes. Each history has one session.
  await site.serve(two, three);
  await write(three, "theirs", 20);
  await stop(two, three);
  await site.replaceVolumes(two);
  await site.serve(one, two);
  await write(one, "ours", 20);
  await stop(one, two);

  await site.start(three);
  await site.serve(one, two, three);
  expect(await three.mode()).toBe("leader");
  const isWritten = () =>
    write(three, "later", 1).then(
      () => true,
      (error) => error.code === "NODEEXISTS",
    );
  await until("a write is committed", isWritten, TIMEOUT);
  if (IS_OURS)
    for (const member of [one, two])
      await until("a set-aside", () => member.log().includes(JSON.stringify(HISTORY_SET_ASIDE)), TIMEOUT);
  await site.serve(one, two, three);
  for (const member of [one, two]) {
    expect(await served(member)).toEqual(IS_OURS ? { theirs: 20, later: 1 } : { ours: 20, later: 1 });
    if (IS_OURS)
      expect([stored(member)["set-aside"]!["ours"], await metric(member, "repairs_started")]).toEqual([20, 0]);
  }
});

fullTest("a diverged member's archived data opens in Apache's server, and can restore the ensemble", async () => {
  const site = await Deployment.prepare(["vivarium", "vivarium", "vivarium"], { ...NO_WAIT, snapCount: 20 });
  const [old, two, three] = site.members;
  await site.serve(old, two);
  await write(old, "old", 40);
  await old.stop();
  await site.replaceVolumes(two);
  await site.serve(two, three);
  await write(two, "new", 5);
  await site.start(old);
  await site.acceptLoss(two, "Waiting");
  await site.serve(old);
  await stop(...site.members);

  const name = onlyDirectory(old, "set-aside");
  expect(fs.readdirSync(filesOf(old).FROM_DATA)).toContain("lineage");
  expect(await servedByApache(old.dataDir, logsOf(old))).toEqual({ new: 5 });
  expect(await servedByApache(path.join(old.dataDir, name), path.join(logsOf(old), name))).toEqual({ old: 40 });

  await site.empty(...site.members);
  await site.seed(filesOf(old, name), [old], [two, three]);
  await site.expectServed(site.members, { old: 40 });
  expect(stored(two)).toEqual({ "version-2": { old: 40 }, old: { new: 5 } });
});

fullTest(
  "a member that is killed after a SNAP under writes votes again, and Apache's server opens its files",
  async () => {
    const config = { ...QUICK, initLimit: 120, forceSnapshotSync: true };
    const ensemble = await Ensemble.start({ kinds: ["vivarium", "vivarium", "vivarium"], config });
    onTestFinished(() => ensemble.close());
    const proxy = ensemble.proxy!;
    const leader = await ensemble.awaitLeader(TIMEOUT);
    const [other, lagging] = ensemble.members.filter((member) => member !== leader) as [Member, Member];
    await lagging.stop();
    // More than the sockets' buffers hold, so the leader is still reading its tree when the transfer stalls.
    const paths = Array.from({ length: 300 }, (_, i) => `/large-node-${String(i).padStart(3, "0")}`);
    await withClient(leader, (zk) => Promise.all(paths.map((each) => zk.create(each, Buffer.alloc(100_000, 1)))));
    await other.stop();
    await until("the leader steps down", async () => (await leader.mode()) === undefined);

    // The SNAP begins before the next epoch is established, and ends after its first writes.
    let received = 0;
    const stalled = new Promise<void>((resolve) => {
      const end = proxy.onForward((from, to, bytes) => {
        if (from.host.name !== leader.name || to !== lagging.name || (received += bytes.length) < 200_000) return;
        end();
        proxy.block(leader.name, lagging.name);
        resolve();
      });
    });
    lagging.launch();
    await stalled;
    other.launch();
    await ensemble.awaitServing(TIMEOUT, [leader, other]);
    const changed = paths.filter((_, i) => i % 10 === 0);
    await withClient(leader, (zk) => Promise.all(changed.map((each) => zk.setData(each, "changed"))));
    await write(leader, "later", 5);

    // It is killed with the first txns of that epoch in its log, before it can take a snapshot of its own.
    const epoch = Number(fs.readFileSync(path.join(leader.dataDir, "version-2/currentEpoch"), "utf8"));
    const mark = new RegExp(`^newestLog\\.${epoch.toString(16)}[0-9a-f]{8}$`);
    const watcher = fs.watch(
      path.join(lagging.dataDir, "version-2"),
      (_, name) => void (mark.test(name ?? "") && lagging.kill()),
    );
    onTestFinished(() => watcher.close());
    proxy.unblock(leader.name, lagging.name);
    await until("the lagging member logs a txn of the new epoch", () => !lagging.running, TIMEOUT);
    watcher.close();

    const verified = await run(process.execPath, [COMMAND, "data", "verify", lagging.configFile]);
    expect(verified.code, verified.output).toBe(0);
    const copy = path.join(lagging.directory, "copy");
    fs.cpSync(path.join(lagging.dataDir, "version-2"), path.join(copy, "version-2"), { recursive: true });
    expect(await servedByApache(copy)).toMatchObject({ large: 300 });

    await leader.kill();
    lagging.launch();
    await ensemble.awaitServing(TIMEOUT, [other, lagging]);
    expect(await served(lagging)).toEqual({ large: 300, later: 5 });
    expect(Object.keys(stored(lagging))).not.toContain("set-aside");
    expect(ensemble.alarms()).toEqual([]);
  },
);

// Apache's server sets nothing aside, so the member is always ours.
test.each([
  ["damaged", "currentEpoch", "vivarium"],
  ...fullOnly(["intact", "lineage", "vivarium"], ["intact", "lineage", "apache"]),
] as const)(
  "%s snapshots without logs and %s are set aside beside a new ensemble of %s",
  async (state, file, leader) => {
    const site = await Deployment.prepare(["vivarium", "vivarium", "vivarium"], { ...NO_WAIT, snapCount: 20 });
    const [old, two, three] = site.members;
    await site.serve(old, two);
    await write(old, "old", 40);
    const { FROM_DATA, FROM_LOGS } = filesOf(old);
    const snapshots = () =>
      fs
        .readdirSync(FROM_DATA)
        .flatMap((name) => (/^snapshot\.[0-9a-f]+$/.test(name) ? [path.join(FROM_DATA, name)] : []));
    const hasNodes = (each: string) => fs.readFileSync(each).includes("/old-node");
    const first = await until("a snapshot has nodes", () => snapshots().find(hasNodes));
    await write(old, "later", 40);
    await old.stop();
    // The newest could cover all txns, and the history would be intact.
    for (const each of snapshots()) if (each !== first) fs.rmSync(each);
    for (const lost of [FROM_LOGS, path.join(FROM_DATA, file)]) fs.rmSync(lost, { recursive: true });
    if (state === "damaged") for (const each of snapshots()) fs.writeFileSync(each, "?", { flag: "r+" });
    const left = stored(old)["version-2"];
    await site.replaceVolumes(two, three);
    for (const member of [two, three]) member.launch(leader);
    await site.serve(two, three);
    old.launch();
    if (leader === "vivarium") {
      await awaitReason(old, /^Waiting: another ensemble's data is on servers 2, 3/m);
      await site.acceptLoss(old, "Waiting");
    }
    await site.serve(old);
    expect(stored(old)).toEqual({ "version-2": {}, "set-aside": left });
  },
);
