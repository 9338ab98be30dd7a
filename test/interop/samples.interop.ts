/** The manual's procedures on real processes that have the settings of its samples. */
import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { ASK_WHY } from "../../core/protocol/words.ts";
import { connect } from "../../net/client/client.ts";
import { readPage } from "../docs/pages.ts";
import { COMMAND, projectFiles } from "../support/project.ts";
import { expectLastingInEnsemble } from "../support/restarts.ts";
import { fullOnly, fullTest, sample } from "../support/size.ts";
import { until } from "../support/until.ts";
import type { Backup, Counts } from "./support/deployment.ts";
import { Deployment, filesOf, logsOf, onlyDirectory, RECONFIG, stop, TIMEOUT, write } from "./support/deployment.ts";
import { Ensemble, type Member } from "./support/ensemble.ts";
import { run } from "./support/processes.ts";
import { Section } from "./support/runbooks.ts";
import { COMPOSE, KUBERNETES, LATER, needsInitialize, PRODUCTION } from "./support/samples.ts";
import type { ServerKind, Settings } from "./support/servers.ts";

interface Sample {
  readonly name: string;
  readonly settings: Settings;
  /** The settings of the first startup, if they differ. */
  readonly first?: Settings;
}

const PRODUCTION_SAMPLE: Sample = { name: "production", settings: PRODUCTION };
const COMPOSE_SAMPLE: Sample = { name: "Compose", settings: COMPOSE };
const AS_SHIPPED = [PRODUCTION_SAMPLE, COMPOSE_SAMPLE, { name: "Kubernetes", settings: KUBERNETES }];
const SAMPLES: readonly Sample[] = [
  ...AS_SHIPPED,
  { name: "later Compose", settings: LATER, first: COMPOSE },
  { name: "later Kubernetes", settings: { ...KUBERNETES, ...LATER }, first: KUBERNETES },
];
const ORDERS = ["312", "123", "132", "213", "231", "321"];
const KEPT: Counts = { kept: 20 };
const LOSS_ACCEPTED = "a loss of data is accepted";
const APACHE_FILES = ["myid", "version-2", "acceptedEpoch", "currentEpoch", "log.*", "snapshot.*"];
const DEFAULT_SETTINGS: Settings = { "db.autocreate": true };

function prepare(size: number, settings: Settings, kind: ServerKind = "vivarium"): Promise<Deployment> {
  return Deployment.prepare(
    Array.from({ length: size }, () => kind),
    settings,
  );
}

/** Starts `members` for the first time, and writes {@link KEPT}. Without `listed` members, it is a standalone server. */
async function found(site: Deployment, { settings, first }: Sample, members: Member[], listed = members) {
  if (needsInitialize(first ?? settings)) await site.initialize(...members);
  for (const member of members) site.configure(member, listed, first && { ...DEFAULT_SETTINGS, ...first });
  await site.serve(...members);
  await write(members[0]!, "kept", 20);
  if (first !== undefined) await site.relist(members, listed);
  await site.expectServed(members, KEPT);
}

async function running(chosen: Sample, size = 3): Promise<Deployment> {
  const site = await prepare(size, chosen.settings);
  await found(site, chosen, site.members);
  return site;
}

async function expectServedWithoutLoss(site: Deployment, counts = KEPT): Promise<void> {
  await site.expectServed(site.members, counts);
  for (const member of site.members) expect(member.log(), `member ${member.id}`).not.toContain(LOSS_ACCEPTED);
}

/** Waits until each member gives the reason `name`, and fails if one of them serves meanwhile. */
async function expectWait(members: readonly Member[], name: string): Promise<void> {
  let answers: (string | undefined)[] = [];
  const isSettled = async (): Promise<boolean> => {
    answers = await Promise.all(members.map((member) => member.word(`srvr${ASK_WHY}`)));
    expect(answers.join("\n")).not.toContain("Mode: ");
    return answers.every((answer) => answer?.includes(`\nName: ${name}\n`));
  };
  await until(`the members wait with ${name}`, isSettled, TIMEOUT).catch((cause) => {
    throw new Error(answers.join("\n"), { cause });
  });
}

async function startAll(site: Deployment, members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => site.start(member)));
}

/** Empties all members, and returns the files that the first one had. */
async function emptyAll(site: Deployment): Promise<Backup> {
  await site.empty(...site.members);
  return filesOf(site.members[0], onlyDirectory(site.members[0], "old"));
}

/** Expects that each file is Apache's, or is in the manual's table. A `.tmp` file is about to get its name. */
function expectOnlyDocumentedFiles(member: Member): void {
  const [section] = /^### Files that Apache does not have$[^]*?^#/m.exec(readPage("docs/operate/production.md"))!;
  const cells = section.match(/^\|[^|]+/gm)!.join();
  const ours = Array.from(cells.matchAll(/`(.+?)`/g), ([, name]) => name);
  const patterns = [...APACHE_FILES, ...ours].map((name) => name.replaceAll(".", "\\.").replaceAll("*", ".+"));
  const known = new RegExp(`^(${patterns.join("|")})(\\.tmp)?$`);
  const files = volumesOf(member).flatMap((volume) => fs.readdirSync(volume, { recursive: true }));
  expect(files).toContain("version-2/currentEpoch");
  expect(files.filter((file) => !known.test(path.basename(file)))).toEqual([]);
}

test("no sample accepts a loss by itself, and nothing in deploy/ creates the file initialize", () => {
  for (const { name, settings } of SAMPLES) {
    expect(settings, name).not.toHaveProperty("emptyStartNeedsAllVoters");
    expect(settings, name).not.toHaveProperty("recoverFromBestCopy");
  }
  expect(SAMPLES.map(({ settings }) => needsInitialize(settings))).toEqual([true, false, false, true, true]);
  const deployed = projectFiles().filter((file) => file.startsWith("deploy/"));
  expect(deployed.filter((file) => /\binitialize\b/.test(readPage(file)))).toEqual([]);
});

describe.each(sample(AS_SHIPPED))("a new ensemble with the $name settings", ({ settings }) => {
  test.each(sample(ORDERS))("started in the order %s serves once its last voter runs", async (order) => {
    const site = await prepare(3, settings);
    const [first, second, last] = Array.from(order, (id) => site.ensemble.member(Number(id)));
    if (needsInitialize(settings)) await site.initialize(...site.members);
    await site.start(first);
    await site.start(second);
    await expectWait([first, second], "noDataYet");
    await site.serve(first, second, last);
    await expectServedWithoutLoss(site, {});
    for (const { dataDir } of site.members) expect(fs.readdirSync(dataDir)).not.toContain("initialize");
    for (const member of site.members) expectOnlyDocumentedFiles(member);
  });
});

describe.each(sample(SAMPLES))("with the $name settings", (chosen) => {
  const { settings } = chosen;

  fullTest("each member in turn is replaced", async () => {
    const site = await running(chosen);
    for (const member of site.members) {
      await (member.id === 2 ? site.empty(member) : site.replaceVolumes(member));
      await site.serve(...site.members);
      await expectServedWithoutLoss(site);
      const isRepaired = (): boolean => member.log().includes("repaired from the leader: this server votes again");
      await until(`member ${member.id} logs its repair`, isRepaired, TIMEOUT);
    }
  });

  test("a standalone server grows to three voters", async () => {
    const site = await prepare(3, settings);
    const [one, two, three] = site.members;
    await found(site, chosen, [one], []);
    site.configure(two, [one, two], chosen.first && { ...DEFAULT_SETTINGS, ...chosen.first });
    if (needsInitialize(chosen.first ?? settings))
      await new Section("addMember").run(site, two, 'touch "$DATA/initialize"');
    await site.start(two);
    await site.relist([one], [one, two]);
    await site.serve(one, two);
    await site.addByRestarts(three, site.members);
    await expectServedWithoutLoss(site);
  });

  fullTest("one voter grows to three by reconfig", async () => {
    const site = await prepare(3, { ...settings, ...RECONFIG });
    const [one, two, three] = site.members;
    await found(site, chosen, [one]);
    await site.reconfig("add", two, [one, two]);
    await site.reconfig("add", three, site.members);
    await expectLastingInEnsemble(site.ensemble);
    await expectServedWithoutLoss(site);
  });

  fullTest("a backup is restored offline on every voter, and cloned", async () => {
    const site = await running(chosen);
    const backup = await emptyAll(site);
    await site.seed(backup, site.members, []);
    await expectServedWithoutLoss(site);

    const clone = await prepare(3, settings);
    await clone.seed(backup, clone.members, []);
    await expectLastingInEnsemble(clone.ensemble);
    await expectServedWithoutLoss(clone);
  });

  fullTest("a backup is restored offline on a quorum, and the last voter joins empty", async () => {
    const site = await running(chosen);
    const [one, two, three] = site.members;
    await site.seed(await emptyAll(site), [one, two], [three]);
    await expectServedWithoutLoss(site);
  });

  fullTest("a backup on one voter is served only once all run, and never with db.autocreate=false", async () => {
    const site = await running(chosen);
    const [one, two, three] = site.members;
    await site.run("copy", one, await emptyAll(site));
    await startAll(site, [one, two]);
    await expectWait([one, two], "bestCopy");
    await site.start(three);
    if (needsInitialize(settings)) await expectWait(site.members, "bestCopy");
    else await expectServedWithoutLoss(site);
  });

  fullTest("Apache's members are replaced in turn, one with empty volumes, and one goes back", async () => {
    const site = await prepare(3, settings, "apache");
    const [one, two] = site.members;
    for (const member of site.members) site.configure(member, site.members, DEFAULT_SETTINGS);
    await site.serve(...site.members);
    await write(one, "kept", 20);
    for (const member of site.members) {
      await (member === two ? site.replaceVolumes(member) : member.stop());
      site.configure(member, site.members);
      member.launch("vivarium");
      await expectServedWithoutLoss(site);
    }
    await site.ensemble.restart(one, "apache");
    await expectServedWithoutLoss(site);
  });

  fullTest.each([
    { voters: 3, started: 1 },
    { voters: 3, started: 2 },
    { voters: 5, started: 1 },
    { voters: 5, started: 3 },
  ])("a lost quorum of $voters voters waits for accept-loss, with $started empty ones", async ({ voters, started }) => {
    const site = await running(chosen, voters);
    const survivors = site.members.slice(0, (voters - 1) / 2);
    const lost = site.members.slice(survivors.length);
    await stop(...survivors);
    await site.replaceVolumes(...lost);
    // The empty voters start first, which only the samples' settings make safe.
    const empty = lost.slice(0, started);
    await startAll(site, empty);
    await expectWait(empty, started === lost.length ? "noDataYet" : "noQuorum");
    await startAll(site, survivors);
    await expectWait([...survivors, ...empty], "bestCopy");
    await site.acceptLoss(survivors[0]!);
    await site.serve(...survivors, ...empty);
    await site.serve(...site.members);
    await site.expectServed(site.members, KEPT);
  });

  fullTest.each([
    { started: "one empty voter", count: 1, wait: "pendingConfig" },
    { started: "all but the new voter", count: 2, wait: "bestCopy" },
    { started: "all voters", count: 3, wait: "bestCopy" },
  ])("a quorum that is lost during a reconfig waits for accept-loss, with $started", async ({ count, wait }) => {
    const site = await prepare(4, { ...settings, ...RECONFIG, syncLimit: 100 });
    const [one, two, three, joiner] = site.members;
    const voters = [one, two, three];
    await found(site, chosen, voters);
    await site.start(joiner);
    const leader = await site.ensemble.awaitLeader(TIMEOUT);
    const others = site.members.filter((member) => member !== leader);
    await crashDuringReconfig(leader, others, Ensemble.lineOf(joiner));
    await site.replaceVolumes(...others);
    site.configure(joiner, site.members);

    const present = [leader, ...others.slice(0, count)];
    await startAll(site, present);
    await expectWait([leader], wait);
    await site.acceptLoss(leader);
    await site.expectServed(present, KEPT);
    await site.serve(...voters);
    await site.expectServed(voters, KEPT);
  });
});

/** Kills all members when only the leader has logged the reconfig that adds `line`. */
async function crashDuringReconfig(leader: Member, others: readonly Member[], line: string): Promise<void> {
  const admin = await connect(`127.0.0.1:${leader.clientPort}`, { auth: [{ scheme: "digest", auth: "super:adm" }] });
  for (const member of others) member.pause();
  const reply = admin.reconfig({ joining: [line] }).then(
    () => "committed",
    () => "lost",
  );
  const logs = filesOf(leader).FROM_LOGS;
  const isLogged = (): boolean =>
    fs
      .readdirSync(logs)
      .some((name) => name.startsWith("log.") && fs.readFileSync(path.join(logs, name)).includes(line));
  await until("the reconfig is logged", isLogged);
  await Promise.all([leader, ...others].map((member) => member.kill()));
  expect(await reply).toBe("lost");
  await admin.close().catch(() => {});
}

/** Leaves an empty directory in place of each volume, and writes `myid`, as a container does at each start. */
async function unmount(site: Deployment, volumes: readonly string[]): Promise<void> {
  for (const volume of volumes) {
    fs.renameSync(volume, `${volume}.disk`);
    fs.mkdirSync(volume);
  }
  for (const member of site.members) await site.run("writeId", member);
}

function mount(volume: string): void {
  fs.renameSync(volume, `${volume}.covered`);
  fs.renameSync(`${volume}.disk`, volume);
}

const volumesOf = (member: Member): string[] => [member.dataDir, logsOf(member)];

describe("members that start before their disks are mounted", () => {
  /**
   * Starts all members with empty directories in place of `volumes`, and expects a wait. Then restarts them with
   * their volumes.
   */
  async function startWithout(site: Deployment, volumes: readonly string[], wait: string): Promise<void> {
    await unmount(site, volumes);
    await startAll(site, site.members);
    await expectWait(site.members, wait);
    await stop(...site.members);
    volumes.forEach(mount);
    await site.serve(...site.members);
  }

  async function leaderFirst(site: Deployment): Promise<Member[]> {
    const leader = await site.ensemble.awaitLeader(TIMEOUT);
    return [leader, ...site.members.filter((member) => member !== leader)];
  }

  describe.each([PRODUCTION_SAMPLE, ...fullOnly(COMPOSE_SAMPLE)])("with the $name settings", (chosen) => {
    test("two late log disks after a crash lose no write that the third member lacks", async () => {
      const site = await running(chosen);
      const [leader, follower, stalled] = await leaderFirst(site);
      stalled.pause();
      await write(leader, "late", 10);
      await Promise.all(site.members.map((member) => member.kill()));
      // The leader has not noticed the stall, so the third member's copy passes for the best one.
      await startWithout(site, [logsOf(leader), logsOf(follower)], "bestCopy");
      await expectServedWithoutLoss(site, { ...KEPT, late: 10 });
    });

    test("two late data disks lose no write that the third member lacks", async () => {
      const site = await running(chosen);
      const [leader, follower, stopped] = await leaderFirst(site);
      await stopped.stop();
      await write(leader, "late", 10);
      await stop(leader, follower);
      await startWithout(site, [leader.dataDir, follower.dataDir], "bestCopy");
      await expectServedWithoutLoss(site, { ...KEPT, late: 10 });
    });

    fullTest("no member serves its first snapshot while all log disks are late", async () => {
      const site = await running(chosen);
      await stop(...site.members);
      await startWithout(site, site.members.map(logsOf), "logsMissing");
      await expectServedWithoutLoss(site);
    });
  });

  test("with the production settings, no member serves an empty tree while all disks are late", async () => {
    const site = await running(PRODUCTION_SAMPLE);
    await stop(...site.members);
    await startWithout(site, site.members.flatMap(volumesOf), "noData");
    await expectServedWithoutLoss(site);
  });

  fullTest("a member that has served without its disks is emptied twice, and later waits", async () => {
    const site = await running(PRODUCTION_SAMPLE);
    const [one, two, three] = site.members;
    const volumes = volumesOf(one);
    await one.stop();
    await unmount(site, volumes);
    await site.serve(one, two, three);
    await write(one, "late", 10);

    await site.empty(one);
    volumes.forEach(mount);
    await site.empty(one);
    await site.serve(one, two, three);
    await expectServedWithoutLoss(site, { ...KEPT, late: 10 });

    await stop(one, two, three);
    for (const volume of volumes) {
      fs.renameSync(volume, `${volume}.disk`);
      fs.renameSync(`${volume}.covered`, volume);
    }
    await startAll(site, [one, two]);
    await expectWait([one, two], "bestCopy");
  });
});

describe("the cases in which the manual says that an empty tree is served", () => {
  fullTest(
    "without db.autocreate=false, when all voters are empty at once, and until their disks are back",
    async () => {
      const site = await running(COMPOSE_SAMPLE);
      const volumes = site.members.flatMap(volumesOf);
      await stop(...site.members);
      await unmount(site, volumes);
      await site.serve(...site.members);
      await site.expectServed(site.members, {});

      await stop(...site.members);
      volumes.forEach(mount);
      await site.serve(...site.members);
      await expectServedWithoutLoss(site);
    },
  );

  fullTest("with db.autocreate=false, after accept-loss --empty", async () => {
    const site = await running(PRODUCTION_SAMPLE);
    await site.replaceVolumes(...site.members);
    await startAll(site, site.members);
    await expectWait(site.members, "noData");
    const accept = [COMMAND, "data", "accept-loss", site.members[0].configFile, "--empty"];
    expect(await run(process.execPath, accept)).toMatchObject({ code: 0 });
    await site.expectServed(site.members, {});
  });

  fullTest("when two of three voters are empty and run Apache, which waits for no third", async () => {
    const site = await prepare(3, COMPOSE, "apache");
    const [one, two] = site.members;
    await site.serve(one, two);
    await site.expectServed([one, two], {});
  });
});

fullTest("with db.autocreate=false, a single server's second voter does not vote without initialize", async () => {
  const site = await prepare(2, PRODUCTION);
  await found(site, PRODUCTION_SAMPLE, [site.members[0]], []);
  await stop(...site.members);
  site.configure(site.members[0], site.members);
  await startAll(site, site.members);
  await expectWait(site.members, "bestCopy");
});

fullTest("once the last member has replaced recoverFromBestCopy, a lost quorum waits for accept-loss", async () => {
  const site = await prepare(3, PRODUCTION);
  const [one, two, three] = site.members;
  const earlier = { ...DEFAULT_SETTINGS, recoverFromBestCopy: true };
  await found(site, { ...PRODUCTION_SAMPLE, first: earlier }, site.members);
  await site.replaceVolumes(two, three);
  await startAll(site, [two, three]);
  await expectWait(site.members, "bestCopy");
  expect(one.log()).not.toContain(LOSS_ACCEPTED);
  await site.acceptLoss(one);
  await site.expectServed(site.members, KEPT);
});
