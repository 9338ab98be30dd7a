/** Secret session passwords on real processes with default settings, through the procedures of the manual. */
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, onTestFinished, test } from "vitest";
import { ASK_WHY, FOUR_LETTER_WORDS } from "../../core/protocol/words.ts";
import { connect } from "../../net/client/client.ts";
import { Deployment, RECONFIG, stop, withClient, write } from "../interop/support/deployment.ts";
import type { Member } from "../interop/support/ensemble.ts";
import { awaitSecretPasswords, awaitStatus, canTakeOver } from "../interop/support/passwords.ts";
import { freePort, Process, removeDirectory, run } from "../interop/support/processes.ts";
import { RawClient } from "../interop/support/raw-client.ts";
import type { Settings } from "../interop/support/servers.ts";
import { has, testWith } from "../support/features.ts";
import { runVivarium } from "../support/launch.ts";
import { COMMAND } from "../support/project.ts";
import { fullOnly } from "../support/size.ts";
import { until } from "../support/until.ts";
import { COMPLETE, remove } from "./changed-files.ts";
import { Site } from "./site.ts";

/** The runbooks' commands need it. */
const posix = testWith("a POSIX shell");
const SIZES = [
  { name: "a standalone server", size: 1 },
  { name: "an ensemble", size: 3 },
];
const LOCK = "/locks/held";

async function prepare(size: number, settings: Settings = {}): Promise<Deployment> {
  const kinds = Array.from({ length: size }, () => "vivarium" as const);
  // Hooks run in reverse order, so this one follows the end of the servers.
  onTestFinished(() => removeDirectory(site.ensemble.directory));
  // A busy machine must not cause an election.
  const site = await Deployment.prepare(kinds, { syncLimit: 20, ...settings });
  if (size === 1) site.configure(site.members[0], []);
  return site;
}

async function running(size: number, settings?: Settings): Promise<Deployment> {
  const site = await prepare(size, settings);
  await site.serve(...site.members);
  return site;
}

const keyFileOf = ({ dataDir }: Member): string => path.join(dataDir, "sessionKey");
const keyOf = (member: Member): string => /^key ([0-9a-f]{64})$/m.exec(fs.readFileSync(keyFileOf(member), "utf8"))![1]!;

async function vivarium(...args: string[]): Promise<string> {
  const { code, output } = await run(process.execPath, [COMMAND, ...args], { env: { VIVARIUM_AUTH: "super:adm" } });
  expect(code, output).toBe(0);
  return output;
}

/** Gives each member an AdminServer, and returns their addresses. */
async function addAdminServers({ members }: Deployment): Promise<string[]> {
  const addresses: string[] = [];
  for (const { configFile } of members) {
    const port = await freePort();
    fs.appendFileSync(configFile, `admin.enableServer=true\nadmin.serverAddress=127.0.0.1\nadmin.serverPort=${port}\n`);
    addresses.push(`127.0.0.1:${port}`);
  }
  return addresses;
}

/** A client with an ephemeral node that others may only read. It begins at `first`, and may move to any member. */
async function openOwner(site: Deployment, first: Member = site.members[0]) {
  const auth = [{ scheme: "digest", auth: "app:secret" }];
  const zk = await connect(`127.0.0.1:${first.clientPort}`, { auth, retry: true, sessionTimeout: 60_000 });
  onTestFinished(() => zk.close().catch(() => {}));
  await zk.updateServerList(site.ensemble.connectString);
  const acl = [
    { perms: 31, scheme: "auth", id: "" },
    { perms: 1, scheme: "world", id: "anyone" },
  ];
  await zk.create("/locks", "", { acl });
  await zk.create(LOCK, "", { mode: "ephemeral", acl });
  const { id } = zk.session!;

  /** The session can move to each of `members`, and none of them gives it to another client. */
  const expectKept = async (members: readonly Member[] = site.members): Promise<void> => {
    for (const { clientPort } of members) {
      await zk.updateServerList(`127.0.0.1:${clientPort}`);
      expect(await canTakeOver(clientPort, id)).toBe(false);
      await zk.sync("/");
      expect((await zk.exists(LOCK))?.ephemeralOwner).toBe(id);
    }
    await zk.updateServerList(site.ensemble.connectString);
    expect(site.ensemble.alarms()).toEqual([]);
  };
  return { zk, id, expectKept };
}

describe.each(SIZES)("on $name", ({ size }) => {
  posix("a client cannot resume another's session with its id, and so delete a protected node", async () => {
    const site = await running(size);
    const owner = await openOwner(site);
    for (const member of site.members) {
      await withClient(member, async (other) => {
        await other.sync("/");
        await expect(other.delete(LOCK)).rejects.toMatchObject({ code: "NOAUTH" });
        expect(await canTakeOver(member.clientPort, (await other.exists(LOCK))!.ephemeralOwner)).toBe(false);
      });
      expect(await vivarium("status", member.configFile)).not.toContain("passwords");
    }
    await owner.expectKept();
    // The passwords were secret without a second election.
    expect((await owner.zk.exists(LOCK))!.czxid / 2 ** 32).toBeLessThan(2);
  });

  posix("a wrong password is refused, and leaves the owner's connection open", async () => {
    const site = await running(size);
    for (const home of site.members) {
      // It never reconnects, so each answer comes on its first connection.
      const owner = await RawClient.connect(home.clientPort);
      onTestFinished(() => owner.drop());
      for (const { clientPort } of site.members) {
        for (const password of [Buffer.alloc(16, 7), Buffer.alloc(0), owner.session.password.subarray(0, 15)]) {
          const wrong = { id: owner.session.id, password };
          await expect(RawClient.connect(clientPort, 30_000, wrong)).rejects.toThrow("the session has expired");
          await owner.ask({ type: 5, path: "/", data: "written", version: -1 });
        }
      }
      await owner.closeSession();
    }
  });

  posix("a session survives `backup seed` in place", async () => {
    const site = await prepare(size);
    const [admin] = await addAdminServers(site);
    await site.serve(...site.members);
    const owner = await openOwner(site);
    const BACKUP = path.join(site.ensemble.directory, "backup");
    await vivarium("backup", "save", admin!, BACKUP);
    await site.empty(...site.members);
    for (const member of site.members) await site.run("seedFile", member, { BACKUP });
    await site.serve(...site.members);
    await owner.expectKept();
  });

  posix("the key is in no log, backup, export, report or page", async () => {
    const site = await prepare(size, { "audit.enable": true });
    const { members } = site;
    const admins = await addAdminServers(site);
    const servers: Process[] = [];
    onTestFinished(async () => void (await Promise.all(servers.map((server) => server.stop("SIGKILL")))));
    const texts = new Map<string, string>();
    // The first start creates and shares the key, and the second one reads it.
    for (const start of ["first", "second"]) {
      await Promise.all(servers.map((server) => server.stop()));
      for (const { configFile, directory } of members) {
        const outputFile = path.join(directory, "debug.log");
        servers.push(
          new Process(process.execPath, [COMMAND, "serve", "--log-level", "debug", configFile], { outputFile }),
        );
      }
      for (const member of members) texts.set(`${start} status ${member.id}`, await awaitStatus(member, /^Mode: /m));
    }
    const owner = await openOwner(site);
    await owner.expectKept();
    const key = keyOf(members[0]);
    expect(members.map(keyOf)).toEqual(members.map(() => key));

    for (const [i, { id, clientPort, directory }] of members.entries()) {
      const words = FOUR_LETTER_WORDS.filter((word) => word.length === 4 && word !== "stmk");
      for (const word of [...words, `srvr${ASK_WHY}`])
        texts.set(`${word} ${id}`, await text(net.connect(clientPort, "127.0.0.1").end(word)));
      const get = async (page: string): Promise<string> => {
        const response = await fetch(`http://${admins[i]}${page}`, { headers: { authorization: "digest super:adm" } });
        return Buffer.from(await response.arrayBuffer()).toString("latin1");
      };
      const pages = (await get("/commands")).match(/\/commands\/\w+/g)!;
      expect(pages).toContain("/commands/configuration");
      // `backup save` takes the snapshot, which has a rate limit.
      for (const page of ["/", "/ready", ...pages.filter((each) => !each.endsWith("snapshot"))])
        texts.set(`${page} ${id}`, await get(page));
      await vivarium("backup", "save", admins[i]!, path.join(directory, "backup"));
    }

    const { configFile, directory } = members[0];
    const filesBelow = (root: string): string[] =>
      fs
        .readdirSync(root, { recursive: true, encoding: "utf8" })
        .map((name) => path.join(root, name))
        .filter((file) => fs.statSync(file, { throwIfNoEntry: false })?.isFile());
    const commands = [
      ["doctor", configFile],
      ["backup", "status", path.join(directory, "backup")],
      ["data", "verify", configFile],
      ["data", "kept", configFile],
      ["data", "history", configFile, "/"],
      ["data", "export", configFile, "/"],
    ];
    for (const args of commands) texts.set(args.join(" "), await vivarium(...args));
    await owner.zk.close();
    await Promise.all(servers.map((server) => server.stop()));
    // A user may take the file for a log or a snapshot.
    const printed = ["sessionKey", "log.", "snapshot."].map((prefix) =>
      filesBelow(directory).findLast((file) => path.basename(file).startsWith(prefix))!,
    );
    for (const file of printed)
      texts.set(`print ${file}`, (await run(process.execPath, [COMMAND, "data", "print", file])).output);
    for (const file of filesBelow(site.ensemble.directory)) texts.set(file, fs.readFileSync(file, "latin1"));

    expect(texts.get(path.join(directory, "debug.log"))).toContain(size === 1 ? "are secret" : "election message");
    expect(texts.get("conf 1")).toContain("dataDir=");
    const bytes = Buffer.from(key, "hex");
    const forms = [key.slice(0, 16), key.slice(-16), bytes.toString("latin1"), bytes.toString("base64")];
    const holders = [...texts].filter(([, each]) => forms.some((form) => each.includes(form))).map(([name]) => name);
    expect(holders.toSorted()).toEqual(members.map(keyFileOf));
  });
});

describe("a session survives", () => {
  posix("a move from a standalone server to an ensemble, and to another standalone server", async () => {
    const site = await prepare(3);
    const [one, two, three] = site.members;
    site.configure(one, []);
    await site.serve(one);
    const owner = await openOwner(site);

    site.configure(two, [one, two]);
    await site.start(two);
    await site.relist([one], [one, two]);
    await site.serve(one, two);
    await owner.expectKept([one, two]);
    await site.addByRestarts(three, site.members);
    await site.serve(...site.members);
    await owner.expectKept();

    await site.empty(one);
    await site.serve(two, three);
    await site.relist([two, three], [two, three]);
    await site.serve(two, three);
    // A standalone server continues at the last txn, and refuses a client that has seen a later epoch.
    await write(three, "last", 1);
    await site.empty(two);
    await site.relist([three], []);
    expect(await three.mode()).toBe("standalone");
    await owner.expectKept([three]);
  });

  posix("a reconfig that adds a member, and one that removes the leader", async () => {
    const site = await prepare(3, RECONFIG);
    const [one, two, three] = site.members;
    for (const member of [one, two]) site.configure(member, [one, two]);
    await site.serve(one, two);
    const owner = await openOwner(site);
    await site.reconfig("add", three, site.members);
    await owner.expectKept();
    const leader = (await site.ensemble.leader())!;
    const rest = site.members.filter((member) => member !== leader);
    await site.reconfig("remove", leader, rest);
    await owner.expectKept(rest);
  });

  posix("the replacement of each member's volumes in turn", async () => {
    const site = await running(3);
    const owner = await openOwner(site);
    const key = keyOf(site.members[0]);
    for (const member of site.members) {
      await site.replaceVolumes(member);
      await site.serve(...site.members);
      await owner.expectKept();
      expect(keyOf(member)).toBe(key);
    }
  });

  posix("the removal of the files in a standalone server's dataDir, and a later kill", async () => {
    const site = await running(1);
    const [only] = site.members;
    await until("the first snapshot is complete", () => only.log().includes("took a snapshot"));
    const owner = await openOwner(site);
    for (const name of fs.readdirSync(only.dataDir)) remove(path.join(only.dataDir, name));
    await until("the files are back", () => only.log().includes(COMPLETE) && fs.existsSync(keyFileOf(only)));
    await only.kill();
    await site.serve(only);
    await owner.expectKept();
  });

  posix("the removal of the files in a standalone server's dataDir, and an immediate stop", async () => {
    const site = await running(1);
    const [only] = site.members;
    await until("the first snapshot is complete", () => only.log().includes("took a snapshot"));
    const owner = await openOwner(site);
    for (const name of fs.readdirSync(only.dataDir)) remove(path.join(only.dataDir, name));
    expect(await only.stop()).toBe(0);
    await site.serve(only);
    await owner.expectKept();
  });

  posix("the removal of only the file sessionKey under a standalone server, and a restart", async () => {
    const site = await running(1);
    const [only] = site.members;
    const owner = await openOwner(site);
    remove(keyFileOf(only));
    await site.ensemble.restart(only);
    await owner.expectKept();
  });

  posix("a move to a standalone server, if nothing was written in the ensemble's last epoch", async () => {
    const site = await running(2);
    const [one, two] = site.members;
    const owner = await openOwner(site);
    await stop(one, two);
    await site.serve(one, two);
    await owner.expectKept();
    await site.empty(two);
    await site.relist([one], []);
    await owner.expectKept([one]);
  });
});

describe("the file sessionKey", () => {
  /** File modes would not stop root. */
  const block = (file: string) => fs.mkdirSync(path.join(file, "entry"), { recursive: true });
  const FAULTS: Record<string, (file: string) => void> = {
    "has a changed digit": (file) =>
      fs.writeFileSync(
        file,
        fs.readFileSync(file, "utf8").replace(/(?<=^key )./, (digit) => (digit === "0" ? "1" : "0")),
      ),
    "is empty": (file) => fs.truncateSync(file),
    "is too large": (file) => fs.writeFileSync(file, Buffer.alloc(2 ** 20, 0xff)),
    "is a directory": (file) => {
      remove(file);
      block(file);
    },
    "is missing, and cannot be written": (file) => {
      remove(file);
      block(`${file}.tmp`);
    },
    ...(has("symbolic links") && {
      "cannot be opened": (file) => {
        remove(file);
        fs.symlinkSync("sessionKey", file);
      },
    }),
  };
  const ALL = Object.keys(FAULTS);

  posix.each([
    ...ALL.map((fault) => ({ fault, size: 1 })),
    { fault: "is a directory", size: 3 },
    ...fullOnly(...ALL.filter((fault) => fault !== "is a directory").map((fault) => ({ fault, size: 3 }))),
  ])("blocks no start and costs no write if it $fault on $size of $size servers", async ({ fault, size }) => {
    const site = await running(size);
    const { members } = site;
    await write(members[0], "before", 5);
    await stop(...members);
    for (const member of members) FAULTS[fault]!(keyFileOf(member));
    await site.serve(...members);
    await write(members[0], "after", 5);
    await Promise.all(members.map((member) => member.kill()));
    await site.serve(...members);
    await site.expectServed(members, { before: 5, after: 5 });
    for (const member of members) expect(member.log()).toContain("the file sessionKey");
  });

  posix("is named by status while it can neither be read nor replaced", async () => {
    const site = await prepare(1);
    const [only] = site.members;
    block(keyFileOf(only));
    await site.serve(only);
    expect(await vivarium("status", only.configFile)).toContain("sessionKey");
  });

  posix("costs no session if it is unusable on one member", async () => {
    const site = await running(3);
    const owner = await openOwner(site);
    const key = keyOf(site.members[0]);
    for (const fault of ["has a changed digit", "is a directory"]) {
      // The last member wins an election among equals.
      const [one, , three] = site.members;
      await stop(...site.members);
      FAULTS[fault]!(keyFileOf(three));
      await site.serve(one, three);
      await site.serve(...site.members);
      await owner.expectKept();
      if (fault !== "is a directory") expect(keyOf(three)).toBe(key);
    }
  });

  posix.each(SIZES)(
    "is named by status while $name cannot write it, and is used once that is over",
    async ({ size }) => {
      const site = await prepare(size);
      const { members } = site;
      for (const member of members) block(`${keyFileOf(member)}.tmp`);
      await site.serve(...members);
      for (const member of members)
        await awaitStatus(member, /are public.*: server \d+ cannot write the file sessionKey/);
      for (const member of members) remove(`${keyFileOf(member)}.tmp`);
      await awaitSecretPasswords(members);
      await (await openOwner(site)).expectKept();
    },
  );
});

test.each(["flase", "no"])("secretSessionPasswords=%s is refused", (value) => {
  const { file } = new Site(`secretSessionPasswords=${value}`);
  for (const command of ["serve", "doctor"]) {
    const { status, stdout, stderr } = runVivarium([command, file], { timeout: 30_000 });
    expect(stdout + stderr).toMatch(/secretSessionPasswords.*true.*false/);
    expect(status, stdout + stderr).toBeGreaterThan(0);
  }
});
