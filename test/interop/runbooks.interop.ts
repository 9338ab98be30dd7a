/**
 * Runs every command of the runbooks as it is printed, in the state that its step describes. A test fails if one of its
 * sections has a command that it did not run, or shows output that the command did not print. The last test fails if a
 * section with commands has no test.
 */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { linkTo, type Topic } from "../../core/base/manual.ts";
import { EPOCH_MAX } from "../../core/base/zxid.ts";
import { testWith } from "../support/features.ts";
import { leakSession } from "../support/leak-session.ts";
import { fullTest, sized } from "../support/size.ts";
import { expectLastingInEnsemble } from "../support/restarts.ts";
import { until } from "../support/until.ts";
import {
  Deployment,
  filesOf,
  logsOf,
  onlyDirectory,
  RECONFIG,
  served,
  stop,
  TIMEOUT,
  withClient,
  write,
} from "./support/deployment.ts";
import { Ensemble, type Member, NO_WAIT } from "./support/ensemble.ts";
import { fourLetterWord, freePort, Process, run, temporaryDirectory } from "./support/processes.ts";
import { commandsOf, isExcerpt, Section, SECTIONS } from "./support/runbooks.ts";
import { KUBERNETES, LATER, PRODUCTION } from "./support/samples.ts";
import { repositoryPath, type Settings } from "./support/servers.ts";

const STATUS = "vivarium status zoo.cfg";
const YES = { input: "yes\n" };
const tested = new Set<string>();

function runbookTest<Key extends string>(
  declare: typeof fullTest,
  title: string,
  names: Readonly<Record<Key, Topic>>,
  body: (sections: Record<Key, Section>) => Promise<void>,
): void {
  for (const name of Object.values<Topic>(names)) tested.add(linkTo(name));
  declare(title, async () => {
    const sections = Object.entries<Topic>(names).map(([key, name]) => [key, new Section(name)] as const);
    await body(Object.fromEntries(sections) as Record<Key, Section>);
    expect(
      sections.flatMap(([, section]) => section.notRun),
      "commands that no test runs",
    ).toEqual([]);
    expect(
      sections.flatMap(([, section]) => section.notPrinted),
      "output that no command printed",
    ).toEqual([]);
  });
}

const prepare = (size: number, settings?: Settings): Promise<Deployment> =>
  Deployment.prepare(
    Array.from({ length: size }, () => "vivarium"),
    settings,
  );

/** Members that serve 20 nodes with the label `kept`. One member is a single server. */
async function running(size: number, settings?: Settings): Promise<Deployment> {
  const site = await prepare(size, settings);
  if (size === 1) site.configure(site.members[0], []);
  await site.serve(...site.members);
  await write(site.members[0], "kept", 20);
  await site.expectServed(site.members, { kept: 20 });
  return site;
}

/** Changes a byte of the write of the node `kept-node-010`. */
function damageLog(directory: string): void {
  for (const name of fs.readdirSync(directory).filter((each) => each.startsWith("log."))) {
    const bytes = fs.readFileSync(path.join(directory, name));
    const at = bytes.indexOf("/kept-node-010");
    if (at >= 0) return fs.writeFileSync(path.join(directory, name), bytes.fill("X", at, at + 1));
  }
  expect.fail(`no log in ${directory} has the node`);
}

async function expectExit(member: Member, code: number, message: string): Promise<void> {
  member.launch();
  await until(`member ${member.id} exits`, () => !member.running, TIMEOUT);
  expect([member.exitCode, member.log(1000)]).toEqual([code, expect.stringContaining(message)]);
}

const awaitWait = (member: Member, reason: RegExp): Promise<unknown> =>
  until(`${reason}`, async () => reason.test((await member.word("srvr why")) ?? ""), TIMEOUT);

const awaitServer = (server: Process, port: number): Promise<unknown> =>
  until(
    "the server serves",
    async () => {
      expect(server.code, server.output).toBeUndefined();
      return (await fourLetterWord(port, "srvr"))?.includes("Mode: ");
    },
    TIMEOUT,
  );

runbookTest(
  test,
  "runbooks: restart, grow, shrink and replace",
  {
    intro: "runbooks",
    restart: "membership",
    reconfig: "reconfig",
    empty: "emptyMember",
    replace: "replaceMember",
  },
  async ({ intro, restart, reconfig, empty, replace }) => {
    const site = await prepare(3, RECONFIG);
    const [one, two, joiner] = site.members;
    for (const member of [one, two]) site.configure(member, [one, two]);
    await site.serve(one, two);
    await write(one, "kept", 20);
    expect(await restart.run(site, one, STATUS)).toMatch(/Mode: (leader|follower)/);

    expect(await reconfig.run(site, joiner, "vivarium doctor zoo.cfg")).toMatch(/no line server\.3[^]*Check passed/);
    const server = reconfig.start(site, joiner, "vivarium serve zoo.cfg");
    const isRewritten = (): boolean => fs.readFileSync(joiner.configFile, "utf8").includes("dynamicConfigFile");
    await until("the new member has the leader's list", isRewritten, TIMEOUT);
    const isRefused = async () => (await fourLetterWord(joiner.clientPort, "srvr why"))?.includes("notListed");
    await until("the new member is not listed", isRefused, TIMEOUT);
    expect(await restart.run(site, joiner, STATUS, { code: 1 })).toContain("Name: notListed");
    const variables = { SERVERS: `127.0.0.1:${one.clientPort}` };
    await reconfig.run(site, joiner, 0, { variables });
    await awaitServer(server, joiner.clientPort);
    expect(await restart.run(site, joiner, STATUS)).toContain("Mode: follower");
    expect(await reconfig.run(site, joiner, 2, { variables })).toContain(Ensemble.lineOf(joiner));

    await server.stop();
    for (const volume of [joiner.dataDir, logsOf(joiner)]) fs.rmSync(volume, { recursive: true });
    await replace.run(site, joiner, 0);
    site.configure(joiner, site.members);
    await site.serve(...site.members);
    expect(await intro.run(site, joiner, STATUS)).toContain("Mode: follower");
    expect(await served(joiner)).toEqual({ kept: 20 });
    const leader = await site.ensemble.awaitLeader(TIMEOUT);
    const leaderFirst = [leader, ...site.members.filter((member) => member !== leader)];
    const all = { SERVERS: leaderFirst.map(({ clientPort }) => `127.0.0.1:${clientPort}`).join() };
    await restart.run(site, one, 0, { variables: all });

    await reconfig.run(site, joiner, 1, { variables });
    await joiner.stop();
    expect(await restart.run(site, one, 0, { variables: all, code: 1 })).toContain("ECONNREFUSED");
    await empty.run(site, joiner, 0);
    expect(fs.existsSync(filesOf(joiner).FROM_DATA)).toBe(false);
    await site.expectServed([one, two], { kept: 20 });
  },
);

runbookTest(fullTest, "runbooks: turn on TLS between members", { tls: "quorumTls" }, async ({ tls }) => {
  const site = await running(3);
  const [KEYS, CA] = ["server.pem", "ca.pem"].map((name) => repositoryPath("test/net/certificates", name));
  const written = { kept: 20 };
  for (const step of [0, 1, 2]) {
    for (const member of site.members) {
      const others = site.members.filter((each) => each !== member);
      await member.stop();
      await site.serve(...others);
      const label = `during${"abc"[step]}${"xyz"[member.id - 1]}`;
      await write(others[0], label, (written[label] = 1));
      await tls.run(site, member, step, { variables: { KEYS, CA } });
      await site.serve(...site.members);
    }
  }
  await site.expectServed(site.members, written);

  const [plain, other] = site.members;
  await plain.stop();
  site.configure(plain, site.members);
  plain.launch();
  await awaitWait(other, /it does not use TLS/);
  await awaitWait(plain, /^Waiting: .*sslQuorum/m);
});

runbookTest(
  fullTest,
  "runbooks: repair a member's log and its epoch file",
  {
    repair: "repairFromLeader",
    epoch: "repairEpochFile",
  },
  async ({ repair, epoch }) => {
    const site = await running(3, { autoRepair: false });
    const [one, two, three] = site.members;
    await one.stop();
    damageLog(filesOf(one).FROM_LOGS);
    await expectExit(one, 3, "vivarium data repair");
    await repair.run(site, one, "vivarium data repair zoo.cfg", YES);
    await site.serve(...site.members);
    expect(await repair.run(site, one, "vivarium status zoo.cfg")).toContain("Mode: follower");
    expect(await new Section("keptFiles").run(site, one, "vivarium data kept zoo.cfg")).toContain("damaged-");

    await one.stop();
    fs.writeFileSync(path.join(filesOf(one).FROM_DATA, "acceptedEpoch"), "?");
    await expectExit(one, 3, "acceptedEpoch is unusable");
    expect(await epoch.run(site, two, "vivarium status zoo.cfg")).toContain("Mode: ");
    await three.stop();
    await epoch.run(site, one, "echo 9 > version-2/acceptedEpoch", { cwd: one.dataDir });
    await site.serve(one, two);
    await site.expectServed([one, two], { kept: 20 });
  },
);

runbookTest(
  test,
  "runbooks: recover from a lost quorum",
  {
    gone: "lostAddresses",
    waits: "notServing",
    recover: "lostQuorum",
    automatic: "automaticRecovery",
  },
  async ({ gone, waits, recover, automatic }) => {
    const site = await running(3);
    const [one, two, three] = site.members;
    await one.stop();
    await site.replaceVolumes(two, three);
    expect(await gone.run(site, one, "vivarium data verify zoo.cfg")).toContain("Recovery succeeds: 24 nodes");
    await site.start(one);
    await awaitWait(one, /not a quorum/);
    expect(await waits.run(site, one, STATUS, { code: 1 })).toContain("The remaining voters are not a quorum");
    await site.start(two);
    await awaitWait(two, /^Command: .* --copy/m);
    const COPY = /^Command: .* --copy (\S+)/m.exec(await recover.run(site, two, STATUS, { code: 1 }))![1]!;
    expect(await recover.run(site, one, 1, { variables: { COPY } })).toContain("this is a dry run");
    expect(await recover.run(site, two, 2, { variables: { COPY } })).toContain("The member has taken the request");
    await site.expectServed([one, two], { kept: 20 });

    await one.stop();
    await site.replaceVolumes(two);
    for (const member of site.members) site.configure(member, site.members, { recoverFromBestCopy: true });
    await Promise.all([site.start(one), site.start(two)]);
    await awaitWait(two, /accept-loss/);
    expect(await automatic.run(site, two, STATUS, { code: 1 })).toContain("accept-loss");
    await site.serve(...site.members);
    await site.expectServed(site.members, { kept: 20 });
  },
);

runbookTest(test, "runbooks: save the writes at stake in a lost quorum", { save: "saveWrites" }, async ({ save }) => {
  const site = await running(3);
  const [one, two, three] = site.members;
  await one.stop();
  await site.expectServed([two, three], { kept: 20 });
  await write(two, "late", 7);
  await Promise.all([two.kill(), three.kill()]);
  for (const member of [two, three]) {
    fs.rmSync(member.dataDir, { recursive: true });
    await site.run("writeId", member);
  }
  await Promise.all([site.start(one), site.start(two)]);
  await awaitWait(one, /^Command: .* --copy/m);
  const { output } = await run("sh", ["-c", STATUS], site.shellOf(one, {}));
  const COPY = /^Command: .* --copy (\S+)/m.exec(output)![1]!;
  // The third member has not started on its new dataDir.
  for (const member of [two, three])
    expect(await site.run("previewLoss", member, { COPY })).toMatch(/writes after .*path=\/late-node-000 /s);

  const cwd = temporaryDirectory("rescue");
  const variables = { FROM_DATA: path.join(cwd, "data"), FROM_LOGS: path.join(cwd, "logs") };
  fs.cpSync(filesOf(one).FROM_DATA, variables.FROM_DATA, { recursive: true });
  fs.cpSync(filesOf(two).FROM_LOGS, variables.FROM_LOGS, { recursive: true });
  await save.run(site, one, 0, { cwd });
  expect(await save.run(site, one, 1, { cwd, variables })).not.toContain("Warning");
  await site.empty(one, two, three);
  await site.seed(variables, [one, two, three], []);
  await site.expectServed(site.members, { kept: 20, late: 7 });
});

runbookTest(
  fullTest,
  "runbooks: choose between two ensembles, and read the other's data",
  {
    choose: "twoEnsembles",
    look: "browseMember",
    aside: "keptFiles",
    browsing: "browseCopy",
  },
  async ({ choose, look, aside, browsing }) => {
    const site = await running(3, NO_WAIT);
    const [old, two, three] = site.members;
    await old.stop();
    await site.replaceVolumes(two, three);
    await site.serve(two, three);
    await write(two, "new", 5);
    await site.start(old);
    await awaitWait(two, /--copy.*--copy/);

    const PORT = await freePort();
    const [copy, serve] = [path.join(old.directory, "aside"), 'vivarium serve --data aside --port "$PORT"'];
    /** Browses the copy, and then repairs it after damage. */
    const browse = async (section: Section, first: number, variables = {}): Promise<void> => {
      const options = { variables: { PORT, ...variables } };
      let server = section.start(site, old, first, options);
      await awaitServer(server, PORT);
      const shell = 'vivarium shell -server "127.0.0.1:$PORT"';
      expect(await browsing.run(site, old, shell, { ...options, input: "ls /\n" })).toContain("kept-node-019");
      await server.stop();
      // The server has written a snapshot, which would make the damage harmless.
      const files = path.join(copy, "version-2");
      const snapshots = fs.readdirSync(files).filter((name) => name.startsWith("snapshot."));
      for (const name of snapshots.toSorted().slice(1)) fs.rmSync(path.join(files, name));
      damageLog(files);
      expect(await browsing.run(site, old, "vivarium data repair aside", YES)).toContain("Repaired");
      server = browsing.start(site, old, serve, options);
      await awaitServer(server, PORT);
      expect(await served({ clientPort: PORT })).toEqual({ kept: 10 });
      await server.stop();
      fs.rmSync(copy, { recursive: true });
    };
    await browse(look, 0);

    const COPY = /^Waiting: .* --copy ([\w:]+)/m.exec(await choose.run(site, two, STATUS))![1]!;
    const accept = 'vivarium data accept-loss zoo.cfg --copy "$COPY"';
    expect(await choose.run(site, old, `${accept} --dry-run`, { variables: { COPY } })).toContain("kept-node-000");
    expect(await choose.run(site, two, accept, { variables: { COPY } })).toContain("The member has taken the request");
    await site.expectServed(site.members, { new: 5 });

    const ASIDE = onlyDirectory(old, "set-aside");
    expect(await aside.run(site, old, "vivarium data kept zoo.cfg")).toContain(ASIDE);
    const logs = filesOf(old, ASIDE).FROM_LOGS;
    const FILE = path.join(
      logs,
      fs.readdirSync(logs).find((name) => name.startsWith("log."))!,
    );
    expect(await aside.run(site, old, 'vivarium data print --data "$FILE"', { variables: { FILE } })).toContain("kept");
    await browse(aside, 2, { ASIDE });
  },
);

runbookTest(
  fullTest,
  "runbooks: save, restore, copy, seed and repair a single server",
  {
    save: "saveBackup",
    restore: "restoreBackup",
    copy: "copyFiles",
    access: "backupAccess",
    seed: "offlineRestore",
    repair: "repairStandalone",
    tools: "damagedData",
  },
  async ({ save, restore, copy, access, seed, repair, tools }) => {
    const port = await freePort();
    const admin = { "admin.enableServer": true, "admin.serverAddress": "127.0.0.1", "admin.serverPort": port };
    const site = await running(1, admin);
    const [only] = site.members;
    const variables = { SERVER: `127.0.0.1:${port}`, BACKUP: "monday.backup", VIVARIUM_AUTH: "super:adm" };
    expect(await save.run(site, only, 0, { variables })).toContain("Saved monday.backup: 24 nodes");
    expect(await save.run(site, only, 'vivarium backup status "$BACKUP"', { variables })).toContain("is intact");
    expect(await access.run(site, only, "vivarium backup save --help")).toContain("VIVARIUM_AUTH");
    await write(only, "later", 5);
    await copy.run(site, only, 0);

    await only.stop();
    damageLog(filesOf(only).FROM_LOGS);
    await expectExit(only, 3, 'Run "vivarium data repair"');
    expect(await tools.run(site, only, 0, { code: 1 })).toContain("Recovery fails");
    expect(await repair.run(site, only, "vivarium data repair zoo.cfg", YES)).toContain("Repaired");
    await site.serve(only);
    await site.expectServed([only], { kept: 10 });

    expect(await restore.run(site, only, 0, { variables, ...YES })).toContain("Restored");
    await site.expectServed([only], { kept: 20 });
    await expectLastingInEnsemble(site.ensemble);

    const files = { FROM_DATA: "copy/version-2", FROM_LOGS: "copy/version-2" };
    for (const [block, counts] of [{ kept: 20 }, { kept: 20, later: 5 }].entries()) {
      await only.stop();
      expect(await seed.run(site, only, block, { variables: { ...variables, ...files }, ...YES })).toMatch(/^Seeded/m);
      await site.serve(only);
      await site.expectServed([only], counts);
      await expectLastingInEnsemble(site.ensemble);
    }
  },
);

runbookTest(
  fullTest,
  "runbooks: a single server keeps the data in its memory after its files were replaced",
  { steps: "unrepairedFiles" },
  async ({ steps }) => {
    const site = await running(1);
    const [only] = site.members;
    const status = () => steps.run(site, only, "vivarium status zoo.cfg");
    fs.writeFileSync(`${filesOf(only).FROM_DATA}/snapshot.ffff`, "another history");
    await expect.poll(status, { timeout: 60_000 }).toContain("snapshot.ffff has appeared");
    await steps.run(site, only, 1);
    await expect.poll(status, { timeout: 60_000 }).not.toContain("Waiting");
    expect(await steps.run(site, only, "vivarium data verify zoo.cfg")).toContain("Recovery succeeds");
    await only.stop();
    await site.serve(only);
    await site.expectServed([only], { kept: 20 });
  },
);

/** Puts a volume of 4 MiB at `directory`. Only .ci/full requires the right to mount. */
function mountSmallVolume(directory: string): boolean {
  const asRoot = (...command: string[]): boolean =>
    (process.getuid?.() === 0 ? spawnSync(command[0]!, command.slice(1)) : spawnSync("sudo", ["-n", ...command]))
      .status === 0;
  const isMounted = asRoot("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", directory);
  if (isMounted) onTestFinished(() => void asRoot("umount", "-l", directory));
  else expect(sized(false, true), "a tmpfs cannot be mounted").toBe(false);
  return isMounted;
}

for (const size of [1, 3]) {
  runbookTest(
    fullTest,
    `runbooks: ${size === 1 ? "a single server" : "a member"} whose only log has filled a volume that cannot grow`,
    { full: "fullDisk", compact: "fixedVolume" },
    async ({ full, compact }) => {
      const site = await prepare(size);
      const [member, two, three] = site.members;
      const isMounted = mountSmallVolume(member.dataDir);
      fs.writeFileSync(path.join(member.dataDir, "myid"), "1");
      site.configure(member, size === 1 ? [] : site.members, { dataLogDir: member.dataDir });
      await site.serve(...site.members);
      await write(member, "kept", 20);
      await withClient(site.members.at(-1)!, async (zk) => {
        const isFull = (): boolean => member.log().includes("no room for the transaction log");
        for (let i = 0; i < 60 && !isFull(); i++) await zk.setData("/", "x".repeat(100_000)).catch(() => {});
      }).catch(() => {});
      if (size === 3 && isMounted) {
        // In a new epoch, the first file that the member cannot write is acceptedEpoch.
        await stop(member, two, three);
        await site.serve(two, three);
        await expectExit(member, 3, "There is no room on the disk");
      }
      await full.run(site, member, "vivarium data kept zoo.cfg");
      expect(await full.run(site, member, "vivarium data purge zoo.cfg")).toContain("Nothing to remove");
      const findings = await full.run(site, member, "vivarium doctor zoo.cfg", { code: Number(isMounted) });
      expect(findings.includes("is full")).toBe(isMounted);

      const variables = { SPARE: temporaryDirectory("spare"), LOGS: member.dataDir };
      if (size === 1) {
        await compact.run(site, member, 0, { variables, code: 1 });
        expect(fs.readdirSync(variables.SPARE)).toEqual([]);
      }
      await member.stop();
      await compact.run(site, member, 0, { variables });
      const seed = 'vivarium backup seed zoo.cfg "$SPARE"';
      // The step is only for a single server.
      if (size === 1) await compact.run(site, member, seed, { variables });
      else compact.take(seed);
      await site.serve(...site.members);
      await compact.run(site, member, "vivarium status zoo.cfg");
      await site.expectServed(site.members, { kept: 20 });
    },
  );
}

test("runbooks: the command that empties a full volume stops for a member that runs but waits", async () => {
  const site = await running(3);
  const [member, two, three] = site.members;
  await stop(two, three);
  await awaitWait(member, /Name: noQuorum/);
  const variables = { SPARE: temporaryDirectory("spare") };
  expect(await new Section("fixedVolume").run(site, member, 0, { variables, code: 1 })).toMatch(/\.lock$/m);
  expect(fs.readdirSync(variables.SPARE)).toEqual([]);
  await site.serve(two, three);
  await site.expectServed(site.members, { kept: 20 });
});

runbookTest(
  testWith("/proc"),
  "runbooks: a client has leaked connections until the server is short of file descriptors",
  { shortage: "fileDescriptors" },
  async ({ shortage }) => {
    const site = await prepare(1);
    const [member] = site.members;
    site.configure(member, [], { maxClientCnxns: 0, maxSessionTimeout: 600_000, "4lw.commands.whitelist": "cons" });
    const server = new Process("sh", ["-c", "ulimit -n 256; exec vivarium serve zoo.cfg"], site.shellOf(member, {}));
    onTestFinished(async () => void (await server.stop("SIGKILL")));
    const word = (text: string) => fourLetterWord(member.clientPort, text);
    await until("the server serves", async () => (await word("srvr"))?.includes("Mode: standalone"), TIMEOUT);
    const leaked = [];
    onTestFinished(() => leaked.forEach((socket) => socket.destroy()));
    for (let i = 0; i < 200; i++) leaked.push(leakSession(member.clientPort));
    await until("clients are refused", () => server.output.includes("refusing new connections"), TIMEOUT);
    expect(await shortage.run(site, member, 0)).toContain("Mode: standalone");
    expect((await word("cons")).split("\n").length).toBeGreaterThan(100);
    for (const socket of leaked) socket.destroy();
    await until(
      "the warning is gone",
      async () => !(await shortage.run(site, member, 0)).includes("short of"),
      TIMEOUT,
    );
  },
);

/** Stands in for kubectl: `exec` runs its command here, and the test does what the other verbs would. */
const KUBECTL = `#!/bin/sh
[ "$1" = exec ] || exit 0
while [ "$1" != -- ]; do shift; done
shift
ZOO_DATA_DIR=$DATA ZOO_DATA_LOG_DIR=$LOGS TMPDIR=$PWD exec "$@"
`;

function installKubectl({ ensemble }: Deployment): void {
  fs.writeFileSync(path.join(ensemble.directory, "kubectl"), KUBECTL, { mode: 0o755 });
}

const inPod = (member: Member, more = {}) => ({
  variables: { POD: `zookeeper-${member.id - 1}`, ZOO_CONF_DIR: path.dirname(member.configFile), IMAGE: "x", ...more },
});

runbookTest(
  test,
  "runbooks: empty a member and restore a backup on Kubernetes",
  { empty: "emptyPod", restore: "restorePods" },
  async ({ empty, restore }) => {
    const site = await running(3, NO_WAIT);
    installKubectl(site);
    const [old, two, three] = site.members;
    await old.stop();
    await site.replaceVolumes(two, three);
    await site.serve(two, three);
    await write(two, "new", 5);
    // The manifest's settings would have prevented the second ensemble. They apply from each member's next start.
    for (const member of site.members)
      site.configure(member, site.members, { ...KUBERNETES, ...LATER, emptyStartNeedsAllVoters: true });
    await site.start(old);
    await awaitWait(old, /--copy.*--copy/);
    expect(await empty.run(site, old, 0, { ...inPod(old), code: 1 })).toContain("Name: twoHistories");
    await empty.run(site, old, 1, inPod(old));
    await site.serve(...site.members);
    await site.expectServed(site.members, { new: 5 });

    await empty.run(site, two, 2, inPod(two));
    await site.replaceVolumes(two);
    await site.serve(...site.members);
    await site.expectServed(site.members, { new: 5 });

    // The tree that the emptied member has saved serves as the backup.
    const saved = filesOf(old, onlyDirectory(old, "set-aside")).FROM_DATA;
    const BACKUP = path.join(saved, fs.readdirSync(saved)[0]!);
    await restore.run(site, old, 0);
    await stop(...site.members);
    for (const member of site.members) {
      await restore.run(site, member, 1, inPod(member));
      expect(await restore.run(site, member, 2, inPod(member, { BACKUP }))).toContain("Seeded");
    }
    await restore.run(site, old, 3);
    await site.serve(...site.members);
    await site.expectServed(site.members, { kept: 20 });
  },
);

runbookTest(fullTest, "runbooks: recover from a lost quorum on Kubernetes", { lost: "lostPods" }, async ({ lost }) => {
  const site = await running(3, KUBERNETES);
  installKubectl(site);
  const [one, two, three] = site.members;
  await site.replaceVolumes(two, three);
  await Promise.all([site.start(two), site.start(three)]);
  await awaitWait(one, /^Command: .* --copy/m);
  await lost.run(site, one, 0);
  const COPY = /^Command: .* --copy (\S+)/m.exec(await lost.run(site, one, 1, { ...inPod(one), code: 1 }))![1]!;
  expect(await lost.run(site, one, 2, inPod(one, { COPY }))).toContain("this is a dry run");
  await lost.run(site, one, 3, inPod(one, { COPY }));
  await site.expectServed(site.members, { kept: 20 });
});

runbookTest(fullTest, "runbooks: add a second voter to a single server", { add: "addMember" }, async ({ add }) => {
  const site = await prepare(2, PRODUCTION);
  const [one, two] = site.members;
  site.configure(one, []);
  await site.initialize(one);
  await site.serve(one);
  await write(one, "kept", 20);
  await add.run(site, two, 'touch "$DATA/initialize"');
  await site.start(two);
  await site.relist([one], site.members);
  await site.expectServed(site.members, { kept: 20 });
});

runbookTest(
  test,
  "runbooks: the sample zoo.cfg passes doctor, serves, and can be backed up",
  { checklist: "production", sample: "sampleConfig", first: "newEnsemble" },
  async ({ checklist, sample, first }) => {
    const site = await prepare(3);
    for (const member of site.members) {
      const [admin, metrics] = [await freePort(), await freePort()];
      const text = sample
        .take(0)
        .replace("/var/lib/zookeeper/data", member.dataDir)
        .replace("/var/lib/zookeeper/log", logsOf(member))
        .replace("=2181", `=${member.clientPort}\nclientPortAddress=127.0.0.1`)
        .replace("=8080", `=${admin}`)
        .replace("=7000", `=${metrics}\nmetricsProvider.httpHost=127.0.0.1`)
        .replaceAll(/zk(\d)\.example\.com:2888:3888/g, (_, id: string) => {
          const { quorumPort, electionPort } = site.ensemble.member(Number(id));
          return `127.0.0.1:${quorumPort}:${electionPort}`;
        });
      fs.writeFileSync(member.configFile, text);
    }
    fs.rmSync(site.members[0].dataDir, { recursive: true });
    expect(await checklist.run(site, site.members[0], 0)).toContain("Check passed");
    for (const member of site.members) {
      fs.rmSync(member.dataDir, { recursive: true });
      await first.run(site, member, 0);
      await first.run(site, member, 1);
    }
    await site.serve(...site.members);
    for (const member of site.members) expect(await first.run(site, member, STATUS)).toContain("Mode:");
    const variables = { SERVER: "zoo.cfg", BACKUP: "." };
    expect(await new Section("saveBackup").run(site, site.members[0], 0, { variables })).toContain("Saved");
  },
);

runbookTest(
  fullTest,
  "runbooks: undo a deleteall, a setAcl -R and a set",
  {
    deleted: "undoDelete",
    acl: "undoAcl",
    history: "undoSet",
    login: "undoLogin",
  },
  async ({ deleted, acl, history, login }) => {
    const site = await running(1);
    const [member] = site.members;
    const SERVERS = `127.0.0.1:${member.clientPort}`;
    const enqueue = (job: string) =>
      withClient(member, (zk) => zk.create("/app/n-", job, { mode: "persistent_sequential" }));
    const changes = () => history.run(site, member, "vivarium data history zoo.cfg /app");
    const exported = () =>
      run("vivarium", ["data", "export", "zoo.cfg", "/app"], site.shellOf(member, {})).then(({ output }) => output);
    // Without a terminal, an import only previews. Its advice is to repeat it with -y.
    const confirm = async (block: string) => {
      const command = /vivarium shell.*/.exec(block)![0].replace(" import ", " import -y ");
      expect(await run("sh", ["-uc", command], site.shellOf(member, { SERVERS }))).toMatchObject({ code: 0 });
    };
    // It would take the default port.
    deleted.take("npx vivarium serve --data data");
    await withClient(member, (zk) => zk.create("/app"));
    for (const job of ["first", "second"]) await enqueue(job);
    await withClient(member, (zk) => zk.delete("/app", { recursive: true }));
    await withClient(member, (zk) => zk.create("/app"));
    await enqueue("newer");
    const [, SESSION, FIRST, LAST] = /--deleted-by (\S+) --since (\S+) --until (\S+)/.exec(await changes())!;
    const advice = await deleted.run(site, member, 0, { variables: { SESSION, FIRST, LAST } });
    expect(advice).toContain(deleted.take(1).replace(' -server "$SERVERS"', ""));
    expect(await deleted.run(site, member, 1, { variables: { SERVERS }, code: 1 })).toMatch(
      /1 displaced[^]*queue.*add -skip newer/,
    );
    await confirm(deleted.take(1).replace(" import ", " import -skip newer "));
    expect((await exported()).match(/"(first|second|newer)"/g)).toHaveLength(3);

    await withClient(member, (zk) => zk.setACL("/app", [{ scheme: "world", id: "anyone", perms: 25 }]));
    await withClient(member, (zk) => zk.delete("/app/n-0000000001"));
    const [, zxid, session] = /setAcl path=\/app zxid=(\S+) .*session=(\S+)/.exec(await changes())!;
    const variables = { SERVERS, SESSION: session, FIRST: zxid, LAST: zxid };
    expect(await acl.run(site, member, 0, { variables, code: 1 })).toContain("1 with another ACL");
    await login.run(site, member, 0, { variables: { SERVERS, LOGIN: "app:secret" } });
    expect(await exported()).not.toMatch(/"dra"|"second"/);

    await withClient(member, (zk) => zk.setData("/app/n-0000000000", "wrong"));
    const [, ZXID] = /setData path=\/app\/n-0+ zxid=(\S+)/.exec(await changes())!;
    await history.run(site, member, 0, { variables: { SERVERS, ZXID, NODE: "/app/n-0000000000" }, code: 1 });
    expect(await exported()).not.toContain('"newer"');
    await confirm(history.take(0));
    expect(await exported()).toContain('"newer"');
  },
);

test("runbooks: the files that a single server kept before a restore are served", async () => {
  const site = await prepare(1);
  const kept = repositoryPath("test/compat/fixtures/0.3.0/standalone-with-kept");
  const variables = {
    DATA: `${kept}/data`,
    LOGS: `${kept}/log`,
    ASIDE: "before-restore.100000001",
    PORT: await freePort(),
  };
  const server = new Section("keptFiles").start(site, site.members[0], 2, {
    variables,
  });
  await awaitServer(server, variables.PORT);
  expect(await withClient({ clientPort: variables.PORT }, (zk) => zk.getChildren("/"))).toContain("app");
});

test("runbooks: commands are found in blocks and in the text, and names of commands are not", () => {
  const block = "<!-- not run: elsewhere -->\n\n```sh\n# a comment\ntrue\n```";
  const page = `# A\n\nSee \`vivarium data repair\`.\n\n## B\n\nRun \`vivarium status\nzoo.cfg\` or \`stat "$DATA"\`.\n\n${block}\n`;
  expect(commandsOf(page)).toMatchObject({
    blocks: ["# a comment\ntrue"],
    inline: ["vivarium status zoo.cfg", 'stat "$DATA"'],
  });
});

test("runbooks: an excerpt may differ from the output in numbers and paths, but not in words or their order", () => {
  const output = "Saved /tmp/a: 3 nodes at zxid 0x1b\nDone.";
  expect(isExcerpt("Saved /b: 24\nnodes … Done.", output)).toBe(true);
  expect(isExcerpt("Saved /b: 24 sessions", output)).toBe(false);
  expect(isExcerpt("Done. … Saved", output)).toBe(false);
});

runbookTest(fullTest, "runbooks: export the tree when no epoch is left", { epochs: "epochs" }, async ({ epochs }) => {
  const site = await running(3);
  const [one] = site.members;
  await Promise.all(site.members.map((member) => stop(member)));
  for (const { dataDir } of site.members) fs.writeFileSync(`${dataDir}/version-2/acceptedEpoch`, `${EPOCH_MAX}`);
  for (const { dataDir } of site.members) fs.writeFileSync(`${dataDir}/version-2/currentEpoch`, `${EPOCH_MAX}`);
  await Promise.all(site.members.map((member) => site.start(member)));
  await awaitWait(one, /has accepted the last epoch/);
  await epochs.run(site, one, "vivarium data export zoo.cfg / --out tree.jsonl");
  const exported = fs.readFileSync(path.join(site.shellOf(one, {}).cwd, "tree.jsonl"), "utf8");
  expect(exported.match(/"path":"\/kept-node-/g)).toHaveLength(20);
});

test("runbooks: every section with commands has a test", () => {
  expect(SECTIONS.filter((name) => !tested.has(name))).toEqual([]);
});
