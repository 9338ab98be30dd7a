/** A migration from Apache's servers whose JVM does not have UTF-8 as its default charset. */
import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { SMALL_JVM } from "../../real/servers/apache.ts";
import { COMMAND } from "../support/project.ts";
import { fullTest } from "../support/size.ts";
import { metric, served, stop, TIMEOUT, withClient, write } from "./support/deployment.ts";
import { Ensemble, type Member, QUICK } from "./support/ensemble.ts";
import { run } from "./support/processes.ts";

const MISMATCHES = "digest_mismatches_count";
const LOGIN = "ann:pässword";

/** Two of Apache's members, which have written paths that are not ASCII in two epochs. The third has not started. */
async function apacheIn(charset: string): Promise<{ ensemble: Ensemble; members: [Member, Member, Member] }> {
  // Up to Java 17, the locale sets this property. CI's locale is UTF-8.
  const javaFlags = [...SMALL_JVM, `-Dfile.encoding=${charset}`];
  const kinds = ["vivarium", "apache", "apache"] as const;
  const ensemble = await Ensemble.start({ kinds, absent: [1], javaFlags, config: QUICK, proxied: false });
  onTestFinished(() => ensemble.close());
  const members = [...ensemble.members] as [Member, Member, Member];
  const [, two, three] = members;
  await withClient(two, async (zk) => {
    for (const path of ["/café", "/café/日本語"]) await zk.create(path, "crème");
    await zk.addAuth("digest", LOGIN);
    await zk.create("/private", "x", { acl: [{ scheme: "auth", id: "", perms: 31 }] });
  });
  await stop(two, three);
  for (const member of [two, three]) member.launch();
  await ensemble.awaitServing(TIMEOUT, [two, three]);
  await write(two, "old", 3);
  return { ensemble, members };
}

async function doctor({ configFile }: Pick<Member, "configFile">): Promise<string> {
  return (await run(process.execPath, [COMMAND, "doctor", configFile])).output;
}

test("Apache in ASCII: only its own members count mismatches, and a password that is not ASCII gives another id", async () => {
  const { ensemble, members } = await apacheIn("US-ASCII");
  const [one, two, three] = members;
  const leader = await ensemble.awaitLeader(TIMEOUT);
  const follower = leader === two ? three : two;
  for (const member of [two, three]) expect(await doctor(member)).not.toMatch(/^error|digest/m);

  await ensemble.restart(one);
  await ensemble.restart(follower, "vivarium");
  await withClient(follower, (zk) => zk.setData("/café/日本語", "brûlée"));
  await write(follower, "mixed", 3);
  for (const member of [one, follower]) {
    expect(await served(member)).toEqual({ old: 3, mixed: 3 });
    expect(await metric(member, MISMATCHES)).toBe(0);
    expect(member.log()).not.toMatch(/lacks the leader's digest|a digest does not match/);
  }

  await leader.stop();
  await ensemble.awaitLeader(TIMEOUT, leader);
  await ensemble.restart(leader);
  await write(leader, "new", 3);
  expect(await served(leader)).toEqual({ old: 3, mixed: 3, new: 3 });
  expect(await metric(leader, MISMATCHES)).toBeGreaterThan(0);
  for (const member of members) expect(await doctor(member)).not.toMatch(/^error|digest/m);

  const readPrivate = (member: Member): Promise<unknown> =>
    withClient(member, async (zk) => {
      await zk.addAuth("digest", LOGIN);
      return zk.getData("/private");
    });
  await expect(readPrivate(leader)).resolves.toBeDefined();
  await expect(readPrivate(one)).rejects.toMatchObject({ code: "NOAUTH" });
});

fullTest("Apache in ISO-8859-1: doctor names the charset, and the members migrate without digests", async () => {
  const { ensemble, members } = await apacheIn("ISO-8859-1");
  const [one, two, three] = members;
  expect(await doctor(two)).toMatch(/^warning .*default charset/m);
  const configs = members.map(({ configFile }) => fs.readFileSync(configFile, "utf8"));
  for (const member of members) {
    fs.appendFileSync(member.configFile, "digest.enabled=false\nsnapCount=10\n");
    expect(await doctor(member)).not.toMatch(/^error|digest does not match/m);
    await ensemble.restart(member, "vivarium");
    await ensemble.awaitServing(TIMEOUT);
  }
  await write(one, "new", 40);

  for (const [i, member] of members.entries()) {
    fs.writeFileSync(member.configFile, configs[i]!);
    expect(await doctor(member)).not.toMatch(/^error|digest/m);
    await ensemble.restart(member);
    await ensemble.awaitServing(TIMEOUT);
  }
  await write(three, "last", 3);
  for (const member of members) {
    expect(await served(member)).toEqual({ old: 3, new: 40, last: 3 });
    expect(await metric(member, MISMATCHES)).toBe(0);
  }
});
