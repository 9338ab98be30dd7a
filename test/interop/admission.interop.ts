/** The admission of members beside Apache ZooKeeper 3.9 and 0.12.0, which send no keys. */
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { diagnose } from "../../net/doctor/doctor.ts";
import { until } from "../support/until.ts";
import { Deployment, RECONFIG, stored, TIMEOUT, write } from "./support/deployment.ts";
import { Ensemble, type Member, NO_WAIT } from "./support/ensemble.ts";
import { buildRelease } from "./support/release.ts";

/** 0.12.0, the last release without the check. */
const KEYLESS_RELEASE = "5913fdc2";

const logs = (member: Member, text: string) => until(`the log has ${text}`, () => member.log().includes(text), TIMEOUT);

test("members that send no keys join and lead, status names their ids, and doctor reads their lists", async () => {
  const released = buildRelease(KEYLESS_RELEASE);
  const site = await Deployment.prepare(["vivarium", "vivarium", "apache", "vivarium"], NO_WAIT);
  const [ours, old, apache, unlisted] = site.members;
  const members = [ours, old, apache];
  for (const member of members) site.configure(member, members);
  old.launch("vivarium", released);
  await site.serve(ours, old);
  expect(await old.mode()).toBe("leader");
  await write(ours, "kept", 3);
  await site.serve(apache);
  await site.expectServed(members, { kept: 3 });
  // In a new epoch without writes, the highest id wins.
  for (let leader = old; leader !== apache; leader = await site.ensemble.awaitLeader(TIMEOUT)) {
    await leader.stop();
    await site.serve(...members.filter((member) => member !== leader));
    leader.launch("vivarium", leader === old ? released : undefined);
    await site.serve(...members);
  }
  await site.expectServed(members, { kept: 3 });
  const unprotected = (await ours.word("srvr why"))!.match(/(?<=^Warning: the id of server )\d(?= is unprotected)/gm);
  expect(unprotected).toEqual(["2", "3"]);

  const warningsOf = async ({ configFile }: Member) =>
    (await diagnose(configFile, {})).findings.filter(({ check }) => check === "members").map(({ message }) => message);
  expect(await warningsOf(ours)).toEqual([]);
  expect(await warningsOf(unlisted)).toEqual([expect.stringContaining("servers 1, 2, 3 has no line server.4")]);
}, 600_000);

test("Apache's server joins a single voter with one reconfig", async () => {
  const site = await Deployment.prepare(["vivarium", "apache"], { ...RECONFIG, initLimit: 120 });
  const [one, joiner] = site.members;
  site.configure(one, [one]);
  await site.serve(one);
  await write(one, "kept", 3);
  await site.start(joiner);
  await logs(one, "there is no line server.2");
  expect(await joiner.mode()).toBeUndefined();
  await using admin = await connect(`127.0.0.1:${one.clientPort}`, { auth: [{ scheme: "digest", auth: "super:adm" }] });
  await admin.reconfig({ joining: [Ensemble.lineOf(joiner)] });
  await site.expectServed(site.members, { kept: 3 });
});

test("Apache's server with the id of one of our members is refused", async () => {
  const site = await Deployment.prepare(["vivarium", "vivarium", "vivarium", "apache"]);
  const members = site.members.slice(0, 3);
  const stray = site.members[3];
  for (const member of members) site.configure(member, members);
  await site.serve(...members);
  await write(members[0], "kept", 3);
  const leader = await site.ensemble.awaitLeader(TIMEOUT);
  // The highest id opens the links for elections.
  const victim = members.findLast((member) => member !== leader)!;
  site.configure(stray, [...members.filter((member) => member !== victim), stray]);
  const config = fs.readFileSync(stray.configFile, "utf8");
  fs.writeFileSync(stray.configFile, config.replace("server.4=", `server.${victim.id}=`));
  fs.writeFileSync(path.join(stray.dataDir, "myid"), String(victim.id));
  await site.start(stray);
  await logs(
    members.find((member) => member !== victim)!,
    `127.0.0.1:${victim.electionPort}, and another server answers`,
  );
  await site.expectServed(members, { kept: 3 });
  expect(await stray.mode()).toBeUndefined();
  await stray.stop();
  expect(Object.values(stored(stray)).flatMap(Object.keys)).toEqual([]);
});
