/** Real servers that restart after losing data. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { REPAIR_FINISHED, REPAIR_OF_EMPTY, REPAIR_STARTED } from "../../core/server/repair.ts";
import { runVivarium } from "../support/launch.ts";
import { ADMIN, eventually, leaderFirst, Site, startThree, threeSites } from "./site.ts";
import { sample } from "../support/size.ts";

const remove = (site: Site, ...names: string[]) =>
  names.forEach((name) => fs.rmSync(site.path(name), { recursive: true }));
const wipe = (site: Site) => remove(site, "data/version-2", "log");
const data = (site: Site, ...args: string[]) => runVivarium(["data", ...args, site.file], { input: "" });

async function create(site: Site, name: string) {
  const zk = await site.connect();
  await zk.create(`/${name}`, "");
  await zk.close();
}
async function namesAt(site: Site) {
  const zk = await site.connect();
  await zk.sync("/");
  const names = (await zk.getChildren("/")).filter((name) => name !== "zookeeper").sort();
  await zk.close();
  return names;
}

/** Only `leader` and `victim` have /acked, and all three are stopped. */
async function withLaggingMember() {
  const [leader, victim, lagging] = (await startThree("dataLogDir=./log")) as [Site, Site, Site];
  await create(lagging, "early");
  await eventually(() => expect(fs.readFileSync(lagging.path("data/version-2/joinedMembers"), "utf8")).toBe("1 2 3\n"));
  await lagging.server.stop();
  await create(leader, "acked");
  await Promise.all([leader.server.kill(), victim.server.kill()]);
  lagging.log = "";
  return { leader, victim, lagging };
}

function removeHistory(site: Site) {
  remove(site, "log");
  for (const name of fs.readdirSync(site.path("data/version-2")))
    if (!name.endsWith("Epoch")) remove(site, `data/version-2/${name}`);
}

const LOSSES: [string, (site: Site) => unknown, string][] = [
  ["its volumes", wipe, REPAIR_OF_EMPTY],
  ["its log directory", (site) => remove(site, "log"), REPAIR_STARTED],
  ["its dataLogDir setting", (site) => site.add("dataLogDir=./elsewhere"), REPAIR_STARTED],
  ["its data directory", (site) => remove(site, "data/version-2"), REPAIR_STARTED],
  ["all but its epoch files", removeHistory, REPAIR_STARTED],
  [
    "its history, beside a file `initialize`,",
    (site) => (removeHistory(site), site.write("data/initialize", "")),
    REPAIR_STARTED,
  ],
];

test.each(sample(LOSSES, 2))(
  "a member that lost %s waits for the other member that has a write",
  async (_, lose, message) => {
    const { leader, victim, lagging } = await withLaggingMember();
    lose(victim);
    await Promise.all([victim.start(), lagging.start()]);
    await eventually(() =>
      expect([victim.log, lagging.log]).toEqual([
        expect.stringContaining(message),
        expect.stringContaining("a server does not vote"),
      ]),
    );
    await leader.start();
    for (const site of await leaderFirst([leader, victim, lagging]))
      expect(await namesAt(site)).toEqual(["acked", "early"]);
    expect(victim.log).toContain(REPAIR_FINISHED);
  },
);

test("with snapshot.trust.empty, a member that lost the snapshot of its SNAP does not vote", async () => {
  const [leader, victim, other] = (await startThree("snapshot.trust.empty=true")) as [Site, Site, Site];
  await victim.server.stop();
  await create(leader, "acked");
  remove(victim, "data/version-2");
  await leaderFirst([leader, await victim.start(), other]);
  await Promise.all([leader, victim, other].map(({ server }) => server.kill()));
  const names = fs.readdirSync(victim.path("data/version-2"));
  expect(names.filter((name) => /^(log|reached)\./.test(name))).toEqual([expect.stringContaining("reached.")]);
  for (const name of names) if (name.startsWith("snapshot.")) remove(victim, `data/version-2/${name}`);
  victim.log = other.log = "";
  await Promise.all([victim.start(), other.start()]);
  await eventually(() =>
    expect([victim.log, other.log]).toEqual([
      expect.stringContaining(REPAIR_STARTED),
      expect.stringContaining("a server does not vote"),
    ]),
  );
  for (const site of await leaderFirst([await leader.start(), victim, other]))
    expect(await namesAt(site)).toEqual(["acked"]);
});

test.each(sample(LOSSES))("the operator can let a member that lost %s vote", async (_, lose, message) => {
  const { victim, lagging } = await withLaggingMember();
  lose(victim);
  await Promise.all([victim.start(), lagging.start()]);
  await eventually(() => expect(victim.log).toContain(message));
  await eventually(() => expect(data(victim, "verify").status).toBe(1));
  await victim.server.stop();
  const asked = data(victim, "repair", "--local");
  expect([asked.status, asked.stdout]).toEqual([1, expect.stringMatching(/would be lost[^]*Nothing was changed/)]);
  expect(data(victim, "repair", "--local", "--yes").status).toBe(0);
  await victim.start();
  for (const site of await leaderFirst([victim, lagging])) expect(await namesAt(site)).toContain("early");
});

test("a member that returns after a data loss was accepted drops its unique writes, and gets later ones", async () => {
  const { leader, victim, lagging } = await withLaggingMember();
  // Two more epochs that the lagging member misses.
  for (const name of ["old1", "old2"]) {
    await leaderFirst(await Promise.all([leader.start(), victim.start()]));
    await create(leader, name);
    await Promise.all([leader.server.stop(), victim.server.stop()]);
  }
  wipe(victim);
  await Promise.all([victim.start(), lagging.start()]);
  await eventually(() => expect(data(victim, "verify").status).toBe(1));
  await victim.server.stop();
  expect(data(victim, "repair", "--local", "--yes").status).toBe(0);
  await leaderFirst([await victim.start(), lagging]);
  await create(lagging, "new");
  await victim.server.stop();
  for (const site of await leaderFirst([await leader.start(), lagging]))
    expect(await namesAt(site)).toEqual(["early", "new"]);
});

async function plainServer() {
  const site = await new Site(...ADMIN).start();
  await create(site, "kept");
  return site;
}
async function restoredServer() {
  const site = await plainServer();
  const headers = { authorization: "digest a:b" };
  const body = await (await site.http("snapshot", { headers })).arrayBuffer();
  expect((await site.http("restore", { method: "POST", headers, body })).status).toBe(200);
  return site;
}
async function formerMember() {
  const members = await startThree();
  await create(members[0]!, "kept");
  for (const { server } of members) await server.stop();
  const site = new Site();
  fs.cpSync(members[0]!.path("data/version-2"), site.path("data/version-2"), { recursive: true });
  return site.start();
}

test.each([plainServer, restoredServer, formerMember])("%o keeps its data as it grows to 3 members", async (start) => {
  const single = await start();
  await single.server.stop();
  const sites = await threeSites();
  fs.cpSync(single.path("data/version-2"), sites[0]!.path("data/version-2"), { recursive: true });
  // The member with the data starts last.
  for (const site of sites.toReversed()) await site.start();
  for (const site of await leaderFirst(sites)) {
    expect(await namesAt(site)).toEqual(["kept"]);
    expect(site.log).not.toContain("repair");
  }
});

test("a single server without its logs starts only once the loss is confirmed", async () => {
  const site = await new Site("dataLogDir=./log").start();
  await create(site, "in-a-snapshot");
  await site.server.stop();
  await site.start();
  await eventually(() => expect(site.log).toMatch(/took a snapshot.*snapshot\.3/));
  await create(site, "in-the-log");
  await site.server.stop();
  fs.renameSync(site.path("log"), site.path("moved"));
  await expect(site.start()).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringMatching(/had written .*log\.4/),
  });
  expect(data(site, "verify").status).toBe(1);

  site.add("dataLogDir=./moved");
  expect(await namesAt(await site.start())).toEqual(["in-a-snapshot", "in-the-log"]);
  await site.server.stop();
  remove(site, "moved");
  await expect(site.start()).rejects.toMatchObject({ exitCode: 3 });
  expect(data(site, "repair", "--yes").status).toBe(0);
  expect(await namesAt(await site.start())).toContain("in-a-snapshot");
});
