/** Starts, seeds and restores from a snapshot that was written under load, without its log. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { readBackupFile } from "../../../net/backup/file.ts";
import { encodeImage } from "../../../net/backup/image.ts";
import { ADMIN, Site } from "../../net/site.ts";
import { COMMAND, ROOT } from "../../support/project.ts";
import { sample } from "../../support/size.ts";

const SNAPSHOT = "copy/snapshot.16";
const headers = { authorization: "ip" };
const SET_ACL = { type: OpCode.setACL, path: "/app", acl: [{ scheme: "ip", id: "127.0.0.9", perms: 31 }], version: 1 };
const SET_DATA = { type: OpCode.setData, path: "/app", data: Uint8Array.of(1), version: 9 };

const vivarium = (site: Site, ...args: string[]) =>
  promisify(execFile)(process.execPath, [COMMAND, ...args], { cwd: site.root }).then(
    (output) => ({ code: 0, ...output }),
    (error) => error,
  );

/** The snapshot begins at 0x16, and has the txn 0x17. With `lacksWrite`, its digest is that of another tree. */
async function writeSnapshot(site: Site, txn, { lacksWrite = false, digestEnabled = true } = {}) {
  const { image } = readBackupFile(`${ROOT}/test/compat/fixtures/0.3.0/backup`, DEFAULT_SERVER_CONFIG);
  const table = image.tree.aclEntries();
  image.tree.apply({ clientId: 1n, cxid: 1, zxid: 0x17, time: 1, type: txn.type }, txn, NO_LISTENER);
  image.tree.aclEntries = () => table;
  image.tree.treeDigest.high += Number(lacksWrite);
  fs.mkdirSync(site.path("copy"));
  await fs.promises.writeFile(site.path(SNAPSHOT), encodeImage(image, { ...DEFAULT_SERVER_CONFIG, digestEnabled }));
}

const NAMED = { code: 0, stdout: expect.stringContaining("lacks the ACL of /app,") };
const seed = (site: Site, ...source: string[]) => vivarium(site, "backup", "seed", "zoo.cfg", ...source, "--yes");
const WAYS = {
  "a start from the file alone": async (site) => {
    fs.cpSync(site.path("copy"), site.path("data/version-2"), { recursive: true });
    await site.start();
  },
  "a seed from the file": async (site) => {
    expect(await seed(site, SNAPSHOT)).toMatchObject(NAMED);
    await site.start();
  },
  "a seed from its directory": async (site) => {
    expect(await seed(site, "copy", "--log-dir", "copy")).toMatchObject(NAMED);
    await site.start();
  },
  "a restore": async (site) => {
    const address = `127.0.0.1:${(await site.start()).server.adminPort}`;
    expect(await vivarium(site, "backup", "restore", address, SNAPSHOT, "--yes")).toMatchObject(NAMED);
  },
  "an upload by another tool": async (site) => {
    const body = fs.readFileSync(site.path(SNAPSHOT));
    expect((await (await site.start()).http("restore", { method: "POST", headers, body })).status).toBe(200);
  },
};

test.each(Object.keys(WAYS))("%s does not open a node whose ACL was set during the snapshot", async (way) => {
  const site = new Site(...ADMIN);
  await writeSnapshot(site, SET_ACL);
  await WAYS[way](site);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await site.server.stop().then(() => site.start());
    const zk = await site.connect();
    await expect(zk.getData("/app")).rejects.toMatchObject({ code: "NOAUTH" });
    expect(await zk.getChildren("/")).toContain("app");
    await zk.close();
  }
});

test.each(
  sample([
    ["a file", [SNAPSHOT], {}, []],
    ["a file without a digest", [SNAPSHOT], { digestEnabled: false }, []],
    ["a file, for a server without digests", [SNAPSHOT], {}, ["digest.enabled=false"]],
    ["a directory", ["copy", "--log-dir", "copy"], {}, []],
  ]),
)("fuzzy data that is seeded from %s never passes for the state at its zxid", async (_, source, options, lines) => {
  const site = new Site(...ADMIN, ...lines);
  await writeSnapshot(site, SET_DATA, { lacksWrite: true, ...options });
  const exported = async (...args) => (await vivarium(site, "data", "export", "zoo.cfg", "/app", ...args)).code;
  expect((await seed(site, ...source)).code).toBe(0);
  expect(await exported(), "before the start").toBe(1);
  await site.start();
  expect((await site.http("snapshot?streaming=false", { headers })).status).toBe(200);
  expect(await exported("--at", "0x17"), "after the server's own snapshot").toBe(1);
});
