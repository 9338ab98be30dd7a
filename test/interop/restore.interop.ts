/** Restores among real processes that are killed and paused, and beside Apache's servers. */
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { RESTORE_STORED } from "../../core/storage/rewrite/restore-files.ts";
import { connect } from "../../net/client/client.ts";
import { addAdminServers } from "./support/admin.ts";
import type { EnsembleOptions, Member } from "./support/ensemble.ts";
import { Ensemble, QUICK, NO_WAIT } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import { expectLastingInEnsemble } from "../support/restarts.ts";
import { fullTest, sized } from "../support/size.ts";

/** RESTORE_NODES=1000000 is the full size. */
const NODES = Number(process.env["RESTORE_NODES"] ?? sized(10_000, 100_000));
const OURS = ["vivarium", "vivarium", "vivarium"] as const;

async function start(options: EnsembleOptions, first: readonly number[] = []) {
  const config = { ...(first.length > 0 && NO_WAIT), ...(options.config ?? QUICK) };
  const ensemble = await Ensemble.prepare({ proxied: false, ...options, config });
  onTestFinished(() => ensemble.close());
  const admins = await addAdminServers(ensemble);
  for (const members of [first.map((id) => ensemble.member(id)), ensemble.members]) {
    for (const member of members) if (!member.running) member.launch();
    await ensemble.awaitServing(60_000, members);
  }
  return { ensemble, ...admins };
}

async function at<T>({ clientPort }: Member, use: (zk: ZooKeeper) => Promise<T>): Promise<T> {
  const zk = await connect(`127.0.0.1:${clientPort}`, { sessionTimeout: 60_000 });
  try {
    return await use(zk);
  } finally {
    await zk.close();
  }
}
const create = (member: Member, name: string) => at(member, (zk) => zk.create(`/${name}`, ""));
const namesAt = (member: Member) =>
  at(member, async (zk) => {
    await zk.sync("/");
    return (await zk.getChildren("/")).filter((name) => name !== "zookeeper").sort();
  });

function fill(member: Member, count: number) {
  return at(member, async (zk) => {
    await zk.create("/big", "");
    for (let done = 0; done < count; done += 2000) {
      const multi = zk.transaction();
      for (let i = done; i < done + 2000; i++) multi.create(`/big/${i}`, "value");
      await multi.commit();
    }
  });
}

/** Resolves when a file of that name appears in the member's version-2. */
function appears({ dataDir }: Member, name: RegExp): Promise<void> {
  return new Promise((resolve) => {
    const watcher = fs.watch(path.join(dataDir, "version-2"), (_, found) => void (name.test(found!) && resolve()));
    onTestFinished(() => watcher.close());
  });
}
const WRITING = /^snapshot\.\w+00000001\.tmp$/;
const COMMIT_POINT = /^snapshot\.\w+00000001$/;

fullTest(`a restore of ${NODES} nodes is atomic when servers are killed`, { timeout: 900_000 }, async () => {
  const { ensemble, backup, restore } = await start({ kinds: OURS, config: { ...QUICK, initLimit: 6, syncLimit: 10 } });
  const [one, two, three] = ensemble.members as [Member, Member, Member];
  await fill(three, NODES);
  const image = await backup(three);
  const rounds = [
    { victims: [one], when: () => appears(one, WRITING) },
    { victims: [one], when: () => appears(one, COMMIT_POINT) },
    { victims: [one], when: () => appears(two, COMMIT_POINT) },
    { victims: [two], when: () => appears(two, WRITING) },
    { victims: [one, two, three], when: () => appears(two, WRITING) },
  ];
  for (const [round, { victims, when }] of rounds.entries()) {
    await create(three, `undone${round}`);
    const before = await namesAt(three);
    const killed = when().then(() => Promise.all(victims.map((victim) => victim.kill())));
    const { status, text } = await restore(one, image);
    await killed;
    const survivors = ensemble.members.filter(({ running }) => running);
    if (survivors.length === 0) for (const member of [two, three]) member.launch();
    await ensemble.awaitServing(120_000, survivors.length === 0 ? [two, three] : survivors);
    await create(three, `later${round}`);
    const after = await namesAt(three);
    const isRestored = !after.includes(`undone${round}`);
    expect(after).toEqual([...(isRestored ? ["big"] : before), `later${round}`].sort());
    if (status !== 0) expect([status, isRestored], text).toEqual([200, true]);
    for (const member of ensemble.members) if (!member.running) member.launch();
    await ensemble.awaitServing(120_000);
    for (const member of ensemble.members) {
      expect(await namesAt(member), `round ${round}, ${member.name}`).toEqual(after);
      expect((await at(member, (zk) => zk.exists("/big")))!.numChildren).toBe(NODES);
    }
  }
  // Apache opens a directory that a restore has written, and leads with it.
  expect((await restore(one, image)).status).toBe(200);
  await ensemble.awaitServing(120_000);
  await create(one, "last");
  if (NODES <= 100_000) await ensemble.restart(one, "apache");
  await ensemble.awaitServing(120_000);
  expect(await namesAt(one)).toEqual(["big", "last"]);
  if (NODES <= 100_000) await expectLastingInEnsemble(ensemble);
  expect(ensemble.alarms()).toEqual([]);
});

test("a restore that the other members adopt while its receiving server is paused takes effect once", async () => {
  const { ensemble, backup, restore } = await start({ kinds: OURS, config: { ...QUICK, initLimit: 6 } });
  const [first, ...others] = ensemble.members as [Member, Member, Member];
  const image = await backup(first);
  await create(first, "undone");
  const stored = appears(others[0], COMMIT_POINT);
  const reply = restore(first, image);
  await stored;
  first.pause();
  await ensemble.awaitLeader(60_000, first);
  await ensemble.awaitServing(60_000, others);
  await create(others[0], "later");
  first.resume();
  expect((await reply).status).toBe(200);
  await until("it follows", async () => (await first.mode()) === "follower", 60_000);
  expect(await namesAt(first)).toEqual(["later"]);
  expect(first.log().split(RESTORE_STORED).length - 1).toBe(1);
  await expectLastingInEnsemble(ensemble);
});

fullTest.each([
  ["leads", ["vivarium", "apache", "apache"], [2, 3]],
  ["follows", ["vivarium", "vivarium", "apache"], [1, 2]],
] as const)("a restore is refused if an Apache voter %s, even after it stops", async (_, kinds, first) => {
  const { ensemble, backup, restore } = await start({ kinds }, first);
  const [ours, , apache] = ensemble.members as [Member, Member, Member];
  const image = await backup(ours);
  await create(ours, "kept");
  const refusal = { status: 409, text: expect.stringMatching(/runs Apache ZooKeeper/) };
  expect(await restore(ours, image)).toEqual(refusal);
  await apache.stop();
  await ensemble.awaitLeader(60_000, apache);
  await ensemble.awaitServing(60_000, ensemble.members.slice(0, 2));
  expect(await restore(ours, image)).toEqual(refusal);
  expect(await namesAt(ours)).toEqual(["kept"]);
});
