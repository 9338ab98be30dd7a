/** Only members join an ensemble: stray servers, joiners, wildcard lines, and the settings that replace the check. */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { diagnose } from "../../net/doctor/doctor.ts";
import { modeOf } from "../../real/servers/four-letter-word.ts";
import { fullOnly } from "../support/size.ts";
import { expectServed, Member, RECONFIG, reconfig, startWithData, SUPER_USER } from "./member.ts";
import { certificate, eventually, JAAS, leaderFirst, QUORUM_SASL, startAll } from "./site.ts";

const REFUSES = "warn refused a server that is not confirmed as a member";
const IS_REFUSED = "warn a member does not admit this server";

const create = (id: number, settings: readonly string[] = []) => new Member(id, settings).takeNewAddress();
const logs = (member: Member, pattern: string) => eventually(() => expect(member.log).toMatch(new RegExp(pattern)));
const electionAddressOf = ({ line }: Member) => line.replace(/.*=(.*?):\d+(:\d+).*/, "$1$2");

function filesWith(member: Member, text: string): string[] {
  return fs
    .readdirSync(member.root, { recursive: true, encoding: "utf8" })
    .filter((name) => fs.statSync(member.path(name)).isFile() && fs.readFileSync(member.path(name)).includes(text));
}

async function expectNoData(stray: Member): Promise<void> {
  expect(modeOf(await stray.word("srvr"))).toBeUndefined();
  await stray.server.stop();
  expect(filesWith(stray, "/kept")).toEqual([]);
}

describe("a stray server", () => {
  test("that no member lists gets neither the tree nor the session key, and a replaced member gets both", async () => {
    const members = await startWithData([]);
    const [leader, follower] = await leaderFirst(members);
    const key = await eventually(() => /^key (\w+)/m.exec(fs.readFileSync(leader.path("data/sessionKey"), "utf8"))[1]);
    const stray = Object.assign(await create(4), { role: "observer" });
    expect(await stray.wait([...members, stray], "notListed")).toMatch(/there is no line server\.4.*"reconfig -add"/);
    await logs(stray, `${IS_REFUSED} .*there is no line server.4`);
    for (const member of members) await logs(member, `${REFUSES} .*there is no line server.4`);
    await leader.expectStatus(/^Warning: .*there is no line server\.4/m);
    await expectNoData(stray);
    expect(filesWith(stray, key)).toEqual([]);

    await follower.server.stop();
    fs.rmSync(follower.path("data/version-2"), { recursive: true });
    await follower.serve(members);
    await expectServed(members);
    await eventually(() => expect(filesWith(follower, key)).not.toEqual([]));
  });

  test("with the id of a follower neither replaces it, nor counts in a quorum while it is stopped", async () => {
    const members = await startWithData(["syncLimit=2"]);
    // The highest id opens the links for elections, so a stray server with that id reaches both ports of the leader.
    const second = members[2];
    await second.server.stop();
    const [leader, first] = await leaderFirst(members.slice(0, 2));
    await second.serve(members);
    const reasonFor = (member) => `the line server.${member.id} has ${electionAddressOf(member)}, and`;

    // It sends no key, as Apache's servers and earlier releases do.
    const keyless = await create(second.id, ["verifyMembers=false"]);
    await keyless.configure([leader, first, keyless]).start();
    await logs(leader, `${REFUSES} .*${reasonFor(second)} another server answers there`);
    await logs(keyless, "leaving the role");
    await expectServed(members);
    await second.server.stop();
    await logs(leader, `${REFUSES} .*${reasonFor(second)} no server answers there`);
    await expectNoData(keyless);
    await second.serve(members);

    await first.server.stop();
    const [stray, reason] = [await create(first.id), reasonFor(first)];
    const status = await stray.wait([leader, second, stray], "notConfirmed");
    expect(status).toContain(`${reason} no server answers there`);
    expect(status).toContain("has the right myid");
    await logs(stray, `${IS_REFUSED} .*${reason}`);
    await logs(leader, `${REFUSES} .*${reason}`);
    const zk = await leader.connect();
    await second.server.stop();
    await expect(zk.create("/lost", null)).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
    await leader.expectStatus(/^Name: noQuorum$/m);
    await expectNoData(stray);
    await leader.server.kill();
    await startAll([first, second]);
    expect(await (await first.connect()).exists("/kept")).not.toBeNull();
  });

  test("with a newer list does not replace the list of a member that waits", async () => {
    const members = await startWithData(RECONFIG);
    const [one, ...others] = members;
    await expectServed(members);
    await Promise.all(members.map(({ server }) => server.stop()));
    await one.start();
    const [stray, absent] = [await create(8, RECONFIG), await create(9)];
    stray.write("zoo.cfg.dynamic.900000000", [one, stray, absent].map(({ line }) => `${line}\n`).join(""));
    await stray.add("dynamicConfigFile=./zoo.cfg.dynamic.900000000").start();
    await logs(one, "ignoring the configuration of a server that is no member");
    await stray.server.stop();
    await Promise.all(others.map((member) => member.start()));
    await expectServed(members);
    expect(filesWith(one, "server.8")).toEqual([]);
  });
});

test.each([
  [1, 2],
  [2, 1],
])("the single voter %i adds the voter %i with one reconfig", async (id, joinerId) => {
  const [first] = await startWithData(RECONFIG, [id]);
  const joiner = await create(joinerId, RECONFIG);
  await joiner.wait([first, joiner], "notListed");
  expect(filesWith(joiner, "/kept")).toEqual([]);
  const zk = await first.connect({ auth: [{ scheme: "digest", auth: SUPER_USER }] });
  await zk.reconfig({ joining: [joiner.line] });
  await expectServed([first, joiner].toSorted((a, b) => a.id - b.id));
  for (const member of [first, joiner]) expect(await member.word("srvr why")).not.toMatch(/no line|unprotected/);
});

test("a member that has missed the replacement of all others serves after the runbook's edit", async () => {
  const [missing, ...old] = await startWithData(RECONFIG);
  await missing.server.stop();
  let members = [missing, ...old];
  for (const id of [4, 5]) {
    const joiner = await create(id, RECONFIG);
    members = [...members, joiner];
    await joiner.configure(members).start();
    await reconfig(members.slice(1), joiner);
    await leaderFirst(members.slice(1));
  }
  for (const removed of old) {
    members = members.filter((member) => member !== removed);
    await reconfig(members.slice(1), removed);
    await removed.server.stop();
  }
  await leaderFirst(members.slice(1));
  await missing.start();
  await missing.expectStatus(/^Name: noQuorum$/m);

  await missing.server.stop();
  const lines = members.map(({ line }) => line).join("\n");
  missing.write("zoo.cfg", fs.readFileSync(missing.file, "utf8").replace(/^dynamicConfigFile=.*/m, lines));
  await missing.start();
  await expectServed(members);
});

describe("with 0.0.0.0 in each member's own line", () => {
  async function startWithWildcards(settings: readonly string[]): Promise<Member[]> {
    const members = [await create(1, settings), await create(2, settings), await create(3, settings)];
    for (const member of members) {
      const own = { line: member.line.replace("127.0.0.1", "0.0.0.0") };
      member.configure(members.map((each) => (each === member ? own : each)));
    }
    return startAll(members);
  }

  test("the leader returns as a follower, and every id is protected", async () => {
    const members = await startWithWildcards([]);
    const [leader, ...others] = members;
    await leader.server.stop();
    await leaderFirst(others);
    await leader.start();
    await leaderFirst(members);
    for (const member of members) expect(await member.word("srvr why")).not.toContain("unprotected");
  });

  test("a leader whose line reconfigEnabled has stored returns as a follower, and its id is unprotected", async () => {
    const members = await startWithWildcards(RECONFIG);
    const [leader, ...others] = members;
    for (const member of others)
      await eventually(() => expect(filesWith(member, `server.${leader.id}=0.0.0.0`).join()).toContain("dynamic"));
    await leader.server.stop();
    await leaderFirst(others);
    await leader.start();
    await leaderFirst(members);
    for (const member of members)
      await member.expectStatus(new RegExp(`^Warning: the id of server ${leader.id} is unprotected.*wildcard`, "m"));
  });
});

describe("an unlisted observer with the members' credentials", () => {
  const TLS = [
    "sslQuorum=true",
    `ssl.quorum.keyStore.location=${certificate("server.pem")}`,
    `ssl.quorum.trustStore.location=${certificate("ca.pem")}`,
  ];
  const SASL = [...QUORUM_SASL, "java.security.auth.login.config=./jaas.conf"];
  const NO_LOGIN = ["quorum.auth.serverRequireSasl=false", "quorum.auth.learnerRequireSasl=false"];

  /** A voter that serves, an observer that it lists, and one that it does not list. */
  async function start(settings: readonly string[]): Promise<{ voter: Member; stray: Member; warnings: unknown[] }> {
    const all = [];
    for (const id of [2, 1, 3]) all.push(await create(id, ["standaloneEnabled=false", ...settings]));
    const [voter, listed, stray] = all;
    listed.role = stray.role = "observer";
    for (const member of all) member.write("jaas.conf", JAAS);
    await startAll([voter, listed].map((member) => member.configure([voter, listed])));
    const { findings } = await diagnose(stray.configure(all).file, {});
    return { voter, stray, warnings: findings.filter(({ check }) => check === "members") };
  }

  test.each([
    ["required SASL", SASL, false],
    ["TLS with clientAuth=need", TLS, false],
    ["verifyMembers=false", ["verifyMembers=false"], true],
  ])("joins with %s", async (_, settings, isWarned) => {
    const { voter, stray, warnings } = await start(settings);
    await stray.serve([voter, stray]);
    expect(warnings).toEqual([]);
    expect((await voter.word("srvr why")).includes("unprotected")).toBe(isWarned);
  });

  test("is refused with required SASL and verifyMembers=true", async () => {
    const { voter, stray } = await start([...SASL, "verifyMembers=true"]);
    expect(await stray.wait([voter, stray], "notListed")).toContain("there is no line server.3");
  });

  test.each([
    ["portUnification", [...TLS, "portUnification=true"]],
    ["clientAuth=want", [...TLS, "ssl.quorum.clientAuth=want"]],
    ["SASL that only the caller requires", [...SASL, NO_LOGIN[0]]],
    ...fullOnly(["SASL that neither end requires", [...SASL, ...NO_LOGIN]]),
  ])("is refused with %s, as doctor has warned", async (_, settings) => {
    const { voter, stray, warnings } = await start(settings);
    await stray.wait([voter, stray], "notListed");
    expect(warnings).toMatchObject([{ message: expect.stringContaining("has no line server.3") }]);
  });
});
