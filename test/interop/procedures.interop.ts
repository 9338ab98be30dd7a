/**
 * The procedures of the runbooks on real processes, with their own commands. With INTEROP_SERVER=apache the members
 * are Apache's, and the tests assert what those do where it differs.
 */
import { once } from "node:events";
import fs from "node:fs";
import { createServer } from "node:net";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { COMMAND } from "../support/project.ts";
import { until } from "../support/until.ts";
import type { Backup } from "./support/deployment.ts";
import {
  awaitReason,
  Deployment,
  filesOf,
  logsOf,
  onlyDirectory,
  RECONFIG,
  stop,
  stored,
  TIMEOUT,
  withClient,
  write,
} from "./support/deployment.ts";
import { Ensemble, type Member, NO_WAIT } from "./support/ensemble.ts";
import { serverUnderTest, type Settings } from "./support/servers.ts";
import { freePort, run, temporaryDirectory } from "./support/processes.ts";
import { fullOnly, fullTest } from "../support/size.ts";
import { expectLastingInEnsemble } from "../support/restarts.ts";

const KIND = serverUnderTest();
const IS_OURS = KIND === "vivarium";
const ACCEPT_LOSS = /vivarium data accept-loss/;

function prepare(size: number, settings?: Settings): Promise<Deployment> {
  return Deployment.prepare(
    Array.from({ length: size }, () => KIND),
    settings,
  );
}

/** Three members that serve 20 nodes with the label `kept`. */
async function running(settings?: Settings): Promise<Deployment> {
  const site = await prepare(3, settings);
  await site.serve(...site.members);
  await write(site.members[0], "kept", 20);
  await site.expectServed(site.members, { kept: 20 });
  return site;
}

function copyFiles(from: Backup, to: Backup): Backup {
  fs.cpSync(from.FROM_DATA, to.FROM_DATA, { recursive: true });
  fs.cpSync(from.FROM_LOGS, to.FROM_LOGS, { recursive: true });
  return to;
}

const BACKUPS = {
  /** Needs a low snapCount. Of three new snapshots, the second began after all earlier writes and is finished. */
  async snapshot(_site: Deployment, member: Member): Promise<Backup> {
    const { FROM_DATA } = filesOf(member);
    const list = (): string[] => fs.readdirSync(FROM_DATA).filter((name) => /^snapshot\.[0-9a-f]+$/.test(name));
    const before = list();
    const added = (): string[] =>
      list()
        .filter((name) => !before.includes(name))
        .toSorted();
    await withClient(member, (zk) => until("snapshots", () => zk.setData("/", null).then(() => added().length >= 3)));
    const [directory, name] = [temporaryDirectory("backup"), added()[1]!];
    fs.copyFileSync(path.join(FROM_DATA, name), path.join(directory, name));
    return { FROM_DATA: directory, FROM_LOGS: directory };
  },
  /** With the epoch files and all others. */
  async directory(site: Deployment, member: Member): Promise<Backup> {
    const serving = site.members.filter((each) => each.running);
    await member.stop();
    const backup = copyFiles(filesOf(member), {
      FROM_DATA: temporaryDirectory("backup"),
      FROM_LOGS: temporaryDirectory("backup"),
    });
    await site.serve(...serving);
    return backup;
  },
};

function expectNothingSetAside(members: readonly Member[]): void {
  for (const member of members) expect(Object.keys(stored(member)), `member ${member.id}`).not.toContain("set-aside");
}

describe("starting an ensemble from a backup", () => {
  test.each([["snapshot", 1], ...fullOnly(["snapshot", 3], ["directory", 1], ["directory", 3])] as const)(
    "a %s on %i of 3 members is served; the replaced files are kept",
    async (from, seeded) => {
      const site = await running({ ...(seeded === 1 && NO_WAIT), snapCount: 10 });
      const { members } = site;
      const backup = await BACKUPS[from](site, members[1]);
      await write(members[0], "later", 5);
      await site.empty(...members);
      await site.seed(backup, members.slice(0, seeded), members.slice(seeded));
      await site.expectServed(members, { kept: 20 });
      expect(members.map((member) => stored(member)["old"])).toContainEqual({ kept: 20, later: 5 });
      expectNothingSetAside(members);
      await expectLastingInEnsemble(site.ensemble);
    },
  );

  fullTest("a snapshot that was downloaded without its headers starts an ensemble with its data", async () => {
    const port = await freePort();
    const admin = { "admin.enableServer": true, "admin.serverAddress": "127.0.0.1", "admin.serverPort": port };
    const source = await Deployment.prepare(["vivarium"], admin);
    await source.serve(...source.members);
    await write(source.members[0], "kept", 20);
    const headers = { authorization: "digest super:adm" };
    const response = await fetch(`http://127.0.0.1:${port}/commands/snapshot`, { headers });
    const BACKUP = path.join(temporaryDirectory("backup"), "backup");
    fs.writeFileSync(BACKUP, Buffer.from(await response.arrayBuffer()));

    const site = await prepare(3, NO_WAIT);
    const [one, two, three] = site.members;
    await site.seed({ BACKUP }, [one], [two, three]);
    await site.expectServed(site.members, { kept: 20 });
    await expectLastingInEnsemble(site.ensemble);
  });

  fullTest(
    "a backup older than the last reconfig is served by the current members, and reconfig still works",
    async () => {
      const site = await prepare(3, { ...RECONFIG, ...NO_WAIT });
      const [one, two, three] = site.members;
      for (const member of [one, two]) site.configure(member, [one, two]);
      await site.serve(one, two);
      await write(one, "kept", 20);
      const backup = await BACKUPS.directory(site, one);
      // The reconfig gets a later epoch than the first one that follows the backup.
      await site.ensemble.restart(one);
      await site.reconfig("add", three, site.members);
      await site.empty(one, two, three);
      await site.seed(backup, [one], [two, three]);
      await site.expectServed(site.members, { kept: 20 });
      await site.reconfig("remove", two, [one, three]);
      await site.ensemble.restart(one);
      await site.expectServed([one, three], { kept: 20 });
      await expectLastingInEnsemble(site.ensemble, [one, three]);
    },
  );

  test("without a confirmation, the step that seeds refuses a member that is not empty", async () => {
    const site = await prepare(1);
    const [only] = site.members;
    await site.serve(only);
    const backup = await BACKUPS.directory(site, only);
    await write(only, "later", 5);
    await only.stop();
    expect((await site.attempt("copy", only, backup)).code).not.toBe(0);
    await site.serve(only);
    await site.expectServed([only], { later: 5 });
  });

  fullTest("copying a backup to one member of a running ensemble does not change the ensemble's data", async () => {
    const site = await running();
    const [one, two] = site.members;
    const backup = await BACKUPS.directory(site, one);
    await write(two, "later", 5);
    await site.empty(one);
    await site.run("copy", one, backup);
    await site.serve(...site.members);
    await site.expectServed(site.members, { kept: 20, later: 5 });
  });

  fullTest(
    "a data directory copied to just one member of an empty ensemble is served only after accept-loss",
    async () => {
      const site = await running();
      const [one, two, three] = site.members;
      const backup = await BACKUPS.directory(site, one);
      await site.replaceVolumes(one, two, three);
      copyFiles(backup, filesOf(one));
      await site.start(one);
      await site.start(two);
      if (IS_OURS) {
        await awaitReason(one, ACCEPT_LOSS);
        await site.acceptLoss(one);
      }
      await site.serve(one, two);
      await site.serve(three);
      await site.expectServed(site.members, { kept: 20 });
    },
  );
});

describe("cloning an ensemble", () => {
  fullTest.each([...fullOnly("snapshot"), "directory"] as const)(
    "an ensemble cloned from a %s serves, and never contacts the original",
    async (from) => {
      const source = await running({ ...RECONFIG, snapCount: 10 });
      const backup = await BACKUPS[from](source, source.members[0]);
      await write(source.members[0], "later", 5);
      const epochs = (): string[] =>
        source.members.map((member) => fs.readFileSync(path.join(filesOf(member).FROM_DATA, "acceptedEpoch"), "utf8"));
      const before = epochs();

      const clone = await prepare(3, { ...RECONFIG, ...(from === "directory" && NO_WAIT) });
      const [one, two, three] = clone.members;
      if (from === "snapshot") await clone.seed(backup, clone.members, []);
      else {
        // The documented procedure copies fewer files, but a volume copy has whole directories.
        copyFiles(backup, filesOf(one));
        await clone.start(one);
        await clone.serve(one, two);
        await clone.serve(three);
      }
      await write(one, "cloned", 3);
      await expectLastingInEnsemble(clone.ensemble);
      await clone.expectServed(clone.members, { kept: 20, cloned: 3 });
      await source.expectServed(source.members, { kept: 20, later: 5 });
      expect(epochs()).toEqual(before);

      // After a restart too, with listeners in the place of the source.
      await stop(...source.members, ...clone.members);
      const dialled: number[] = [];
      for (const port of source.members.flatMap(({ quorumPort, electionPort }) => [quorumPort, electionPort])) {
        const listener = createServer((socket) => {
          dialled.push(port);
          socket.destroy();
        });
        onTestFinished(() => void listener.close());
        await once(listener.listen(port, "127.0.0.1"), "listening");
      }
      await clone.serve(...clone.members);
      await clone.expectServed(clone.members, { kept: 20, cloned: 3 });
      expect(dialled).toEqual([]);
    },
  );
});

describe("replacing members' disks", () => {
  test("wiping each member's volumes in turn loses no data", async () => {
    const site = await running();
    for (const member of site.members) {
      await site.replaceVolumes(member);
      await site.serve(...site.members);
      await site.expectServed(site.members, { kept: 20 });
    }
    expectNothingSetAside(site.members);
  });

  fullTest("a wiped member waits for a voter that is down, and serves when that voter returns", async () => {
    const site = await prepare(5, { initLimit: 200 });
    const [one, two, , , five] = site.members;
    await site.serve(...site.members);
    await write(one, "kept", 20);
    await five.stop();
    await site.replaceVolumes(two);
    await site.serve(...site.members.filter((member) => member.running));
    await site.start(two);
    await (IS_OURS ? awaitReason(two, /lost its epochs, and has no answer from server 5/) : site.serve(two));
    await site.serve(...site.members);
    await site.expectServed(site.members, { kept: 20 });
  });

  fullTest("wiping each member in turn loses no data, even with a zoo.cfg older than the last reconfig", async () => {
    const site = await prepare(4, RECONFIG);
    const [one, two, three, four] = site.members;
    for (const member of [one, two, three]) site.configure(member, [one, two, three]);
    await site.serve(one, two, three);
    await write(one, "kept", 20);
    const current = [one, two, four];
    await site.reconfig("add", four, site.members);
    await site.reconfig("remove", three, current);
    for (const member of current) {
      await site.replaceVolumes(member);
      site.configure(member, member === four ? site.members : [one, two, three]);
      await site.serve(...current);
      await site.expectServed(current, { kept: 20 });
    }
    // Two members are a quorum of the current configuration, but of neither old one.
    await one.stop();
    await site.serve(two, four);
    await until(
      "a write is committed",
      () =>
        write(four, "later", 1).then(
          () => true,
          () => false,
        ),
      TIMEOUT,
    );
    expectNothingSetAside(current);
  });
});

describe("resizing an ensemble", () => {
  /** The last step brings back a member that was removed. */
  const SIZES = [2, 3, 4, 5, 4, 3, 2, 1, 2];

  async function resize(
    site: Deployment,
    change: (step: "add" | "remove", member: Member, after: Member[]) => Promise<void>,
  ): Promise<void> {
    const { members } = site;
    await site.serve(members[0]);
    await write(members[0], "a", 20);
    const counts: Record<string, number> = { a: 20 };
    for (const [index, size] of SIZES.entries()) {
      const after = members.slice(0, size);
      if (size > (SIZES[index - 1] ?? 1)) await change("add", members[size - 1]!, after);
      else await change("remove", members[size]!, after);
      await site.serve(...after);
      const label = "bcdefghij"[index]!;
      await write(after.at(-1)!, label, 2);
      counts[label] = 2;
      await site.expectServed(after, counts);
    }
    expectNothingSetAside(members);
  }

  fullTest("resizing to 1, 3, 5, 3 and 1 members by editing zoo.cfg loses no write", { timeout: 480_000 }, async () => {
    const site = await prepare(5);
    site.configure(site.members[0], []);
    await resize(site, async (step, member, after) => {
      if (step === "add" && after.length > 2) return site.addByRestarts(member, after);
      if (step === "remove") await site.empty(member);
      else {
        site.configure(member, after);
        await site.start(member);
      }
      const others = after.filter((each) => each !== member);
      // One of two has no quorum.
      if (others.length > 1) await site.serve(...others);
      await site.relist(others, after);
    });
  });

  fullTest("resizing to 1, 3, 5, 3 and 1 members by reconfig loses no write", { timeout: 480_000 }, async () => {
    const site = await prepare(5, RECONFIG);
    site.configure(site.members[0], [site.members[0]]);
    await resize(site, (step, member, after) => site.reconfig(step, member, after));
  });
});

describe("recovering after a quorum lost its data", () => {
  /** Member 1 has the only copy, and runs. */
  async function withOneSurvivor(settings?: Settings): Promise<Deployment> {
    const site = await running(settings);
    const [one, two, three] = site.members;
    await one.stop();
    await site.replaceVolumes(two, three);
    await site.start(one);
    return site;
  }

  fullTest("the surviving member's data is served once the operator runs accept-loss", async () => {
    const site = await withOneSurvivor();
    const [one, two, three] = site.members;
    if (IS_OURS) {
      await awaitReason(one, /^Waiting: no answer from servers 2, 3.*\nCommand: vivarium serve/m);
      await site.start(two);
      for (const member of [one, two]) await awaitReason(member, ACCEPT_LOSS);
      await site.acceptLoss(two);
    }
    await site.serve(one, two);
    await site.serve(one, two, three);
    await site.expectServed(site.members, { kept: 20 });
    expectNothingSetAside(site.members);
  });

  fullTest("with recoverFromBestCopy, the surviving member's data is served once every voter is running", async () => {
    const site = await withOneSurvivor({ recoverFromBestCopy: true });
    const [one, two, three] = site.members;
    await site.start(two);
    await (IS_OURS ? awaitReason(two, ACCEPT_LOSS) : site.serve(one, two));
    await site.serve(one, two, three);
    await site.expectServed(site.members, { kept: 20 });
  });

  fullTest("the surviving member's data can start an ensemble with new members at other addresses", async () => {
    const site = await prepare(5, { ...RECONFIG, ...NO_WAIT });
    const [one, two, three, four, five] = site.members;
    for (const member of [one, two, three]) site.configure(member, [one, two, three]);
    await site.serve(one, two, three);
    await write(one, "kept", 20);
    await site.empty(one);
    await stop(two, three);
    for (const member of [one, four, five]) site.configure(member, [one, four, five]);
    await site.seed(filesOf(one, onlyDirectory(one, "old")), [one], [four, five]);
    await site.expectServed([one, four, five], { kept: 20 });
    await expectLastingInEnsemble(site.ensemble, [one, four, five]);
  });

  fullTest("the surviving member serves alone once its configuration lists no other member", async () => {
    const site = await running(RECONFIG);
    const [one] = site.members;
    await stop(...site.members);
    site.configure(one, [one]);
    await site.serve(one);
    await site.expectServed([one], { kept: 20 });
  });

  fullTest("members that were all wiped while they waited serve an empty tree after accept-loss", async () => {
    const site = await withOneSurvivor();
    const [one, two, three] = site.members;
    for (const member of [two, three, one]) {
      if (member === one) await site.replaceVolumes(one);
      await site.start(member);
      await (IS_OURS ? awaitReason(member, ACCEPT_LOSS) : site.serve(member));
    }
    if (IS_OURS) {
      await awaitReason(two, /^Waiting: .* --empty --log-dir .+\nCommand: vivarium serve/m);
      expect((await run(process.execPath, [COMMAND, "data", "accept-loss", two.configFile, "--empty"])).code).toBe(0);
    }
    // Apache's members did not wait, and so had the data before its only copy was emptied.
    await site.expectServed(site.members, IS_OURS ? {} : { kept: 20 });
  });

  fullTest("the ensemble recovers from a reconfig that its new voter never acknowledged", async () => {
    const site = await prepare(4, { ...RECONFIG, syncLimit: 100 });
    const [one, two, ...absent] = site.members;
    site.configure(one, [one]);
    site.configure(two, [one, two]);
    await site.serve(one);
    await write(one, "kept", 20);
    await site.start(two);
    const admin = await connect(`127.0.0.1:${one.clientPort}`, { auth: [{ scheme: "digest", auth: "super:adm" }] });
    // A reconfig that fails for lack of a quorum admits the new voter, so that it has the data before it is paused.
    const joining = [two, ...absent].map((member) => Ensemble.lineOf(member));
    await expect(admin.reconfig({ joining })).rejects.toMatchObject({ code: "NEWCONFIGNOQUORUM" });
    await site.serve(two);
    two.pause();
    const reply = admin.reconfig({ joining: [Ensemble.lineOf(two)] }).then(
      () => "committed",
      () => "lost",
    );
    const logs = path.join(logsOf(one), "version-2");
    const isLogged = (): boolean =>
      fs.readdirSync(logs).some((name) => fs.readFileSync(path.join(logs, name)).includes(Ensemble.lineOf(two)));
    await until("the reconfig is logged", isLogged);
    await one.kill();
    await two.kill();
    expect(await reply).toBe("lost");
    await admin.close().catch(() => {});

    await site.start(one);
    if (IS_OURS) {
      await awaitReason(one, ACCEPT_LOSS);
      await site.acceptLoss(one);
    } else {
      // Its rewritten files no longer list it.
      site.configure(two, [one, two]);
      await site.serve(two);
    }
    await site.expectServed([one], { kept: 20 });
  });
});
