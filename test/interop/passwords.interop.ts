/**
 * Sessions of the Java, kazoo and Node clients through the procedures that change their passwords, as upgrading.md and
 * migration.md describe them.
 */
import fs from "node:fs";
import path from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { LAST_RELEASE } from "../compat/release.ts";
import { COMMAND } from "../support/project.ts";
import { fullOnly, sized } from "../support/size.ts";
import { stop, TIMEOUT, withClient } from "./support/deployment.ts";
import { Ensemble, type Member, QUICK } from "./support/ensemble.ts";
import { awaitSecretPasswords, awaitStatus, canTakeOver, prepareDowngrade } from "./support/passwords.ts";
import { run } from "./support/processes.ts";
import { RawClient } from "./support/raw-client.ts";
import { buildRelease } from "./support/release.ts";
import { openSessions } from "./support/sessions.ts";

const PER_MEMBER = sized(2, 10);
const EACH = 3 * PER_MEMBER;
/** Each change of the passwords takes this long. */
const SESSION_TIMEOUT = sized(10_000, 20_000);

let released: string;
beforeAll(() => void (released = buildRelease(LAST_RELEASE.commit)), 400_000);

type Launch = (member: Member) => void;
const thisRelease: Launch = (member) => member.launch("vivarium", COMMAND);
const lastRelease: Launch = (member) => member.launch("vivarium", released);
const apache: Launch = (member) => member.launch("apache");

async function start(launch: Launch, apache38 = false): Promise<Ensemble> {
  // The epochs count the elections, so a busy machine must not cause one.
  const config = { ...QUICK, syncLimit: 20 };
  const kinds = ["vivarium", "vivarium", "vivarium"] as const;
  const ensemble = await Ensemble.prepare({ kinds, config, proxied: false, apache38 });
  onTestFinished(() => ensemble.close());
  ensemble.members.forEach(launch);
  await ensemble.awaitServing(TIMEOUT);
  return ensemble;
}

/** "Restart an ensemble" in membership.md. `beforeLeader` runs when only the leader is left. */
async function restartInTurn(
  ensemble: Ensemble,
  launch: Launch,
  beforeLeader?: (leader: Member, others: Member[]) => Promise<void>,
): Promise<void> {
  await ensemble.awaitServing(TIMEOUT);
  const leader = await ensemble.awaitLeader(TIMEOUT);
  const others = ensemble.members.filter((member) => member !== leader);
  for (const member of [...others, leader]) {
    if (member === leader) await beforeLeader?.(leader, others);
    await member.stop();
    launch(member);
    await awaitStatus(member, /^Mode: /m);
  }
}

function epochOf({ members }: Ensemble): number {
  const read = ({ dataDir }: Member) => Number(fs.readFileSync(path.join(dataDir, "version-2/currentEpoch"), "utf8"));
  return Math.max(...members.map(read));
}

/** The owners of the ephemeral nodes, which any client can read. */
function ownersAt(member: Member): Promise<bigint[]> {
  return withClient(member, async (zk) => {
    await zk.sync("/");
    const stats = await Promise.all((await zk.getChildren("/")).map((name) => zk.exists(`/${name}`)));
    return stats.map((stat) => stat!.ephemeralOwner).filter((id) => id !== 0n);
  });
}

/** For each member: how many of the sessions it gives to a client that knows only their ids. */
async function takeovers({ members }: Ensemble, ids: readonly bigint[]): Promise<number[]> {
  const at = async ({ clientPort }: Member) =>
    (await Promise.all(ids.map((id) => canTakeOver(clientPort, id)))).filter(Boolean).length;
  const counts: number[] = [];
  for (const member of members) counts.push(await at(member));
  return counts;
}

/** The same for a new session. */
async function takeoversOfNewSession(ensemble: Ensemble): Promise<number[]> {
  const client = await RawClient.connect(ensemble.member(1).clientPort, SESSION_TIMEOUT);
  client.drop();
  const counts = await takeovers(ensemble, [client.session.id]);
  await (await RawClient.connect(ensemble.member(1).clientPort, SESSION_TIMEOUT, client.session)).closeSession();
  return counts;
}

test(`every session survives a change from ${LAST_RELEASE.version} and back, and can never be taken over`, async () => {
  const ensemble = await start(lastRelease);
  const count = await openSessions(ensemble.connectString, PER_MEMBER, SESSION_TIMEOUT);
  const all = { java: EACH, kazoo: EACH, node: EACH };
  expect(await count()).toEqual(all);
  const ids = await ownersAt(ensemble.member(1));
  expect(ids).toHaveLength(3 * EACH);
  const expectSecret = async (): Promise<void> => {
    expect(await takeovers(ensemble, ids)).toEqual([0, 0, 0]);
    expect(await takeoversOfNewSession(ensemble)).toEqual([0, 0, 0]);
    expect(await count()).toEqual(all);
    for (const member of ensemble.members) {
      expect(new Set(await ownersAt(member))).toEqual(new Set(ids));
      expect(await awaitStatus(member, /^Mode: /m)).not.toContain("passwords");
    }
  };
  for (const { configFile } of ensemble.members)
    expect((await run(process.execPath, [COMMAND, "doctor", configFile])).output).toContain("Check passed");
  for (const launch of [thisRelease, lastRelease]) {
    const before = epochOf(ensemble);
    await restartInTurn(ensemble, launch, expectSecret);
    // The stop of the leader causes one election in any rolling restart.
    expect(epochOf(ensemble) - before).toBe(1);
  }
  await expectSecret();
  expect(ensemble.alarms()).toEqual([]);
});

test.each([{ from: "Apache 3.9" }, ...fullOnly({ from: "Apache 3.8" })])(
  "every session survives a change from $from and back, and cannot be taken over in between",
  async (row) => {
    const ensemble = await start(apache, row.from === "Apache 3.8");
    const { members } = ensemble;
    const count = await openSessions(ensemble.connectString, PER_MEMBER, SESSION_TIMEOUT);
    const all = { java: EACH, kazoo: EACH, node: EACH };
    expect(await count()).toEqual(all);
    const ids = await ownersAt(ensemble.member(1));
    // A session's id begins with that of the member that opened it.
    expect(members.map(({ id }) => ids.filter((each) => each >> 56n === BigInt(id)).length)).toEqual([
      EACH,
      EACH,
      EACH,
    ]);
    const expectKept = async (step: string): Promise<void> => {
      expect(await count(), step).toEqual(all);
      for (const member of members) expect(new Set(await ownersAt(member)), step).toEqual(new Set(ids));
      console.log(`${row.from}, ${step}: ${JSON.stringify(all)} in epoch ${epochOf(ensemble)}`);
    };
    const expectSecret = async (step: string): Promise<void> => {
      expect(await takeovers(ensemble, ids), step).toEqual([0, 0, 0]);
      expect(await takeoversOfNewSession(ensemble), step).toEqual([0, 0, 0]);
      await expectKept(step);
    };
    expect(await takeoversOfNewSession(ensemble)).toEqual([1, 1, 1]);
    await expectKept("at first");

    const upgrade = async (step: string): Promise<void> => {
      for (const { configFile } of members)
        expect((await run(process.execPath, [COMMAND, "doctor", configFile])).output).toContain("Check passed");
      const before = epochOf(ensemble);
      await restartInTurn(ensemble, thisRelease, async (leader, others) => {
        expect(epochOf(ensemble)).toBe(before);
        const named = new RegExp(
          `passwords are public.*: server ${leader.id} runs Apache ZooKeeper or an earlier release\\.$`,
          "m",
        );
        for (const member of others) await awaitStatus(member, named);
      });
      await awaitSecretPasswords(members);
      // The stop of the leader causes one election in any rolling restart.
      expect(epochOf(ensemble) - before).toBeLessThanOrEqual(2);
      await expectSecret(step);
    };
    await upgrade("after the upgrade");

    const before = epochOf(ensemble);
    await stop(...members);
    members.forEach(thisRelease);
    // No member has to wait for the clients again.
    for (const member of members) expect(await awaitStatus(member, /^Mode: /m)).not.toContain("passwords");
    expect(epochOf(ensemble) - before).toBe(1);
    await expectSecret("after a restart of all");

    const leader = await ensemble.awaitLeader(TIMEOUT);
    const removeSetting = await prepareDowngrade(
      ensemble,
      members.find((member) => member !== leader)!,
    );
    await expectKept("with the setting");
    await restartInTurn(ensemble, apache);
    removeSetting();
    await expectKept("after the downgrade");
    expect(await takeoversOfNewSession(ensemble)).toEqual([1, 1, 1]);

    // The members still have their files of the first upgrade.
    if (sized(false, true)) await upgrade("after the second upgrade");
    expect(ensemble.alarms()).toEqual([]);
  },
  480_000,
);

test("status names a member that is absent during a migration, and passwords stay public until it has joined", async () => {
  const ensemble = await start(apache);
  const [absent, ...present] = ensemble.members as [Member, Member, Member];
  await stop(...ensemble.members);
  present.forEach(thisRelease);
  for (const member of present)
    await awaitStatus(member, /are public.*: server 1 has not connected since the upgrade\.$/m);

  // The others remember what they have heard of it, also over their restart.
  apache(absent);
  await awaitStatus(absent, /^Mode: follower/m);
  const named = /are public.*: server 1 runs Apache ZooKeeper or an earlier release\.$/m;
  for (const member of present) await awaitStatus(member, named);
  await stop(...ensemble.members);
  present.forEach(thisRelease);
  for (const member of present) await awaitStatus(member, named);

  const before = epochOf(ensemble);
  thisRelease(absent);
  await awaitSecretPasswords(ensemble.members);
  expect(epochOf(ensemble) - before).toBe(1);
  expect(await takeoversOfNewSession(ensemble)).toEqual([0, 0, 0]);
  expect(ensemble.alarms()).toEqual([]);
});
