/** `vivarium data accept-loss` and `vivarium status` as they are built, beside members in this process. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import { expect, test } from "vitest";
import { ADMIN, eventually, leaderFirst, NO_WAIT, Site, startAll, startThree, threeSites } from "../../net/site.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest, sample } from "../../support/size.ts";

/** `line` is what an operator would paste into a shell. */
function run(line: string): Promise<{ code: unknown; output: string }> {
  const script = `vivarium() { "$NODE" "$COMMAND" "$@"; }; ${line}`;
  return new Promise((resolve) =>
    execFile("sh", ["-c", script], { env: { ...process.env, NODE: process.execPath, COMMAND } }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, output: out + err }),
    ),
  );
}

const waitOf = (site: Site, kind = "data") =>
  eventually(async () => {
    const { waiting } = await (await site.http("status")).json();
    expect(waiting?.kind).toBe(kind);
    return waiting;
  });

test("three empty members say why they wait, ignore a stale request, and serve after data accept-loss", async () => {
  const sites = await threeSites([...ADMIN, "db.autocreate=false", "recoverFromBestCopy=true"]);
  sites[0]!.write("data/accept-loss", `${Date.now() - 3_600_000}`);
  await Promise.all(sites.map((site) => site.start()));
  await eventually(() => expect(sites[0]!.log).toContain("refusing a request to accept a loss"));
  const { reason, command } = await waitOf(sites[0]!);
  expect(reason).toContain("Every member runs, and none has any data");
  expect(command).toBe("vivarium serve zoo.cfg");
  expect(sites[0]!.log).toContain(JSON.stringify({ reason, command }));
  expect(await sites[0]!.word("srvr")).toBe("This ZooKeeper instance is not currently serving requests\n");
  expect(await sites[0]!.word("srvr why")).toBe(`Waiting: ${reason}\nCommand: ${command}\nName: noData\n`);

  const [, emptyStart] = /run "(vivarium data accept-loss .* --empty.*)" on a voter/.exec(reason)!;
  expect(await run(emptyStart)).toEqual({
    code: 0,
    output: expect.stringMatching(/has taken the request.*\n.*has started empty/),
  });
  await leaderFirst(sites);
  expect(await (await sites[1]!.connect()).create("/first")).toBe("/first");
});

test("with recoverFromBestCopy, two empty members that start first wait for the third, and serve its data", async () => {
  const sites = await startThree(...ADMIN, "recoverFromBestCopy=true");
  const [survivor, ...emptied] = sites;
  await (await survivor!.connect()).create("/kept");
  for (const site of sites) await site.server.stop();
  for (const site of emptied) fs.rmSync(site.path("data/version-2"), { recursive: true });
  await Promise.all(emptied.map((site) => site.start()));
  expect((await waitOf(emptied[0]!)).reason).toContain("start it first");
  await survivor!.start();
  await leaderFirst(sites);
  expect(await (await emptied[0]!.connect()).exists("/kept")).toBeTruthy();
});

/** Three members with the node /kept. The last two have lost their volumes, and all are down. */
async function withOneSurvivor(...lines: string[]): Promise<Site[]> {
  const sites = await startThree(...ADMIN, "tickTime=200", "initLimit=100", ...lines);
  await (await sites[0]!.connect()).create("/kept");
  for (const site of sites) await site.server.stop();
  for (const site of sites.slice(1)) fs.rmSync(site.path("data/version-2"), { recursive: true });
  return sites;
}
const onSite = (site: Site, rest: string) => run(`cd ${JSON.stringify(site.root)} && vivarium ${rest}`);

fullTest("the command names the member that is absent, whether it is refused or taken", async () => {
  const [survivor, emptied, absent] = (await withOneSurvivor()) as [Site, Site, Site];
  for (const site of [survivor, emptied]) await site.start();
  const { command } = await waitOf(survivor);
  const output = expect.stringContaining(`not heard from server ${fs.readFileSync(absent.path("data/myid"), "utf8")},`);
  expect(await onSite(survivor, "data accept-loss zoo.cfg --empty")).toEqual({ code: 1, output });
  expect(await run(command)).toEqual({ code: 0, output });
});

fullTest("a restart of an empty ensemble makes no choice, and the command says only what it knows", async () => {
  const sites = await withOneSurvivor(NO_WAIT);
  const [survivor, ...emptied] = sites as [Site, Site, Site];
  await leaderFirst(await startAll(emptied));
  await waitOf(await survivor.start(), "ensemble");
  for (const site of emptied) await site.server.stop();
  await leaderFirst(await startAll(emptied));
  const offers = [...(await waitOf(emptied[0], "ensemble")).reason.matchAll(/run "(.*?)"/g)];
  await waitOf(survivor, "ensemble");
  const { code, output } = await run(offers[0][1]);
  expect([code, output]).toEqual([
    0,
    expect.stringContaining("The member serves, and its ensemble continues from that copy"),
  ]);
  expect(await (await emptied[0].connect()).exists("/kept")).toBeTruthy();
});

fullTest.each(
  sample([
    ["pending: server 3 still has the other side's data", "The outcome is not known yet: server 3 still has"],
    ["not done: the member has restarted", "The request has not taken effect: the member has restarted"],
  ]),
)("after the answer %j, the command says what remains to be done", async (answer, printed) => {
  const [site] = (await withOneSurvivor()) as [Site];
  const member = setInterval(() => {
    if (!fs.existsSync(site.path("data/accept-loss"))) return;
    const isQuestion = fs.readFileSync(site.path("data/accept-loss"), "utf8").endsWith("outcome");
    site.write("data/accept-loss.answer", isQuestion ? answer : "taken");
    fs.rmSync(site.path("data/accept-loss"), { force: true });
  }, 20);
  const { code, output } = await onSite(site, "data accept-loss zoo.cfg --copy a:0x1").finally(() =>
    clearInterval(member),
  );
  expect([code, output.includes("continues from")]).toEqual([0, false]);
  expect(output).toContain(printed);
});

fullTest("a command is refused, with the cause, while the copy that it means is gone", async () => {
  const sites = await withOneSurvivor();
  const [survivor, emptied] = sites as [Site, Site];
  for (const site of sites) await site.start();
  const { command } = await eventually(async () => {
    const waiting = await waitOf(emptied);
    expect(waiting.command).toContain("--copy");
    return waiting;
  });
  const refused = (cause: string) => ({ code: 1, output: expect.stringContaining(cause) });
  expect(await onSite(emptied, "data accept-loss zoo.cfg --empty")).toEqual(refused("would not be empty"));
  await survivor.server.stop();
  expect(await run(command)).toEqual(refused("no voter that is present has the copy"));
  expect(await onSite(emptied, "data accept-loss zoo.cfg")).toEqual(refused("no longer answers"));
  expect((await onSite(emptied, "data accept-loss zoo.cfg --copy 1")).code).toBe(2);

  await survivor.start();
  await eventually(async () => expect((await waitOf(emptied)).command).toBe(command));
  expect((await onSite(emptied, "data accept-loss zoo.cfg")).code).toBe(0);
  await leaderFirst(sites);
  expect(await (await emptied.connect()).exists("/kept")).toBeTruthy();
});

test("both sides of two ensembles say so, a command keeps the older, and data kept lists the other", async () => {
  const sites = await withOneSurvivor(NO_WAIT);
  const [survivor, emptied, third] = sites as [Site, Site, Site];
  await leaderFirst([await emptied.start(), await third.start()]);
  await (await emptied.connect()).create("/new");
  await survivor.start();
  const { reason, command } = await waitOf(emptied, "ensemble");
  await waitOf(survivor, "ensemble");
  expect(await emptied.word("mntr")).toContain("zk_two_ensembles\t1\n");
  expect(await run(`vivarium status 127.0.0.1:${emptied.server.clientPort}`)).toEqual({
    code: 0,
    output: expect.stringContaining(`Command: ${command}\n`),
  });

  const keepOlder = /run "(vivarium .*? --copy [\w:]+)"/.exec(reason)![1]!;
  const shown = { code: 0, output: expect.stringMatching(/Readable writes: 1, .*\n  create.* path=\/new /) };
  expect(await run(`${keepOlder} --dry-run`)).toEqual(shown);
  await waitOf(emptied, "ensemble");
  expect(await run(`${keepOlder} 2>&1 >/dev/null`)).toEqual(shown);
  await leaderFirst(sites);
  expect(await (await third.connect()).getChildren("/")).toEqual(expect.arrayContaining(["kept"]));
  const { kept } = JSON.parse((await onSite(emptied, "data kept zoo.cfg --json")).output);
  expect(kept).toMatchObject([{ type: "set-aside", purged: "never", writes: 1 }]);
  await eventually(async () => expect(await emptied.word("mntr")).toContain(`zk_kept_files_bytes\t${kept[0].bytes}\n`));
  expect(await emptied.word("mntr")).toContain(`zk_set_aside_files_bytes\t${kept[0].bytes}\n`);
  expect(await emptied.word("mntr")).toContain("zk_two_ensembles\t0\n");
});

fullTest(
  "repeated repairs do not fill the disk: data purge bounds the kept files, if it is given the zoo.cfg",
  async () => {
    const sites = await startThree("dataLogDir=./logs", "preAllocSize=1", "autopurge.keptSizeLimitInKb=0");
    const member = sites[2]!;
    for (let i = 0; i < 3; i++) {
      await (await member.connect()).create(`/n${i}`);
      await member.server.stop();
      fs.rmSync(member.path("logs/version-2"), { recursive: true });
      await member.start();
      await leaderFirst(sites);
    }
    const count = async () => JSON.parse((await onSite(member, "data kept zoo.cfg --json")).output).kept.length;
    await onSite(member, "data purge logs data -n 3");
    expect(await count()).toBe(3);
    await onSite(member, "data purge zoo.cfg");
    expect(await count()).toBeLessThan(3);
  },
);

fullTest("data accept-loss on a member that is serving changes nothing and leaves no request file", async () => {
  const [leader] = await startThree();
  const { code, output } = await run(`cd ${JSON.stringify(leader!.root)} && vivarium data accept-loss zoo.cfg`);
  expect([code, output]).toEqual([1, expect.stringContaining("Nothing was changed")]);
  expect(fs.readdirSync(leader!.path("data")).filter((name) => name.startsWith("accept"))).toEqual([]);
});

test("data accept-loss on a standalone server fails, and suggests data repair instead", async () => {
  const site = await new Site().start();
  const result = await run(`vivarium data accept-loss ${JSON.stringify(site.path("data"))}`);
  expect(result).toEqual({ code: 2, output: expect.stringContaining('use "vivarium data repair"') });
});

test("a member filled from a backup and restarted before it joins archives that data, and logs no damage", async () => {
  const [first, second, seeded] = await startThree();
  // Data that is older than the ensemble would be another ensemble's, and wait.
  const source = await new Site().start();
  await (await source.connect()).create("/only-copy");
  await source.server.stop();
  for (const site of [seeded!, second!, first!]) await site.server.stop();
  fs.rmSync(seeded!.path("data/version-2"), { recursive: true });
  fs.cpSync(source.path("data/version-2"), seeded!.path("data/version-2"), { recursive: true });
  await Promise.all([first!.start(), seeded!.start()]);
  await eventually(() => expect(seeded!.log).toContain("still waiting"));
  await seeded!.server.stop();
  await leaderFirst([first!, await seeded!.start(), await second!.start()]);
  const names = fs.readdirSync(seeded!.path("data"), { recursive: true, encoding: "utf8" });
  expect(names.filter((name) => /damaged|log\.1$/.test(name))).toEqual([expect.stringMatching(/^set-aside.*log\.1$/)]);
});

fullTest(
  "beside a backup of a later epoch on one member, the command has to name a side, and may name the others'",
  async () => {
    const sites = await startThree(...ADMIN, "tickTime=200", "initLimit=100");
    const [seeded, ...old] = sites as [Site, Site, Site];
    const stopAll = () => Promise.all(sites.map((site) => site.server.stop()));
    await (await seeded.connect()).create("/early");
    await stopAll();
    for (const site of old) fs.cpSync(site.path("data"), site.path("older"), { recursive: true });
    // The stop itself may begin an epoch.
    for (const path of ["/late", "/later"]) {
      await leaderFirst(await Promise.all(sites.map((site) => site.start())));
      await (await seeded.connect()).create(path);
      await stopAll();
    }
    for (const name of fs.readdirSync(seeded.path("data/version-2")))
      if (!/^(snapshot|log)\./.test(name)) fs.rmSync(seeded.path(`data/version-2/${name}`));
    await seeded.start();
    for (const site of old) {
      fs.rmSync(site.path("data"), { recursive: true });
      fs.renameSync(site.path("older"), site.path("data"));
      await site.start();
    }
    const commands = await eventually(async () => {
      const offers = [...(await waitOf(old[0])).reason.matchAll(/run "(.*?)"/g)].map(([, command]) => command);
      expect(offers).toHaveLength(2);
      return offers;
    });
    const unnamed = await onSite(old[0], "data accept-loss zoo.cfg");
    expect(unnamed).toEqual({ code: 1, output: expect.stringContaining("name one with --copy") });
    expect((await run(commands[1])).code).toBe(0);
    await leaderFirst(sites);
    expect((await (await seeded.connect()).getChildren("/")).toSorted()).toEqual(["early", "zookeeper"]);
    expect(fs.readdirSync(seeded.path("data"))).toContainEqual(expect.stringMatching(/^set-aside/));
  },
);

test("a dry run reads the logs of a member whose dataDir is new, and the real command refuses it", async () => {
  const sites = await startThree("dataLogDir=./logs", "preAllocSize=64");
  const site = sites[0]!;
  const zk = await site.connect();
  await zk.create("/late", null);
  await zk.close();
  for (const each of sites) await each.server.stop();
  fs.rmSync(site.path("data/version-2"), { recursive: true });

  const command = "vivarium data accept-loss --copy 1:0x100000001";
  for (const member of [`"${site.file}"`, `"${site.path("data")}" --log-dir "${site.path("logs")}"`]) {
    const shown = /volume is mounted.*Readable writes after 0x100000001: 1,.*path=\/late /s;
    expect(await run(`${command} ${member} --dry-run`)).toEqual({ code: 0, output: expect.stringMatching(shown) });
  }
  const refused = { code: 2, output: expect.stringContaining("it has no version-2") };
  expect(await run(`${command} "${site.file}"`)).toEqual(refused);
  fs.rmSync(site.path("logs/version-2"), { recursive: true });
  expect(await run(`${command} "${site.file}" --dry-run`)).toEqual(refused);
});
