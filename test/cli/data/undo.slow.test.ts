/** `vivarium data history` and `export`, on the data directory of a release. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { NO_LISTENER } from "../../../core/tree/data-tree.ts";
import { readBackupFile } from "../../../net/backup/file.ts";
import { encodeImage } from "../../../net/backup/image.ts";
import { connect, startServer } from "../../../net/index.ts";
import { runVivarium } from "../../support/launch.ts";
import { ROOT } from "../../support/project.ts";
import { fullOnly, fullTest } from "../../support/size.ts";

/** The commands refuse a time in the future, and this machine's clock may be behind that of the fixtures. */
const CLOCK = `globalThis.Date = new Proxy(Date, {
  construct: (Real, args) => (args.length > 0 ? new Real(...args) : new Real(Math.max(Real.now(), Real.UTC(2027)))),
})`;
const FIXTURES = path.join(ROOT, "test/compat/fixtures");

/** snapshot.0, log.1, snapshot.7, and log.8 with the txns 8 to 11. */
function directory() {
  const dataDir = fs.mkdtempSync(path.join(tmpdir(), "vivarium undo "));
  onTestFinished(() => fs.rmSync(dataDir, { recursive: true }));
  fs.cpSync(path.join(FIXTURES, "0.1.0/data"), dataDir, { recursive: true });
  return { dataDir, file: (name: string) => path.join(dataDir, "version-2", name) };
}

function data(...args: string[]) {
  const { status, stdout, stderr } = runVivarium(["data", ...args], {
    env: { TZ: "Europe/Berlin", NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(CLOCK)}` },
  });
  const lines = stdout.split("\n").filter((line) => line.startsWith("{"));
  return { status, stdout, stderr, records: lines.map((line) => JSON.parse(line)) };
}

test("the history shows data only on request, and an export at its zxid or time has that data", () => {
  const { dataDir } = directory();
  expect(data("history", dataDir, "/app").stdout).not.toContain(" data=");
  const { records, stderr } = data("history", dataDir, "/app", "--data", "--json");
  expect(stderr).toContain("The logs reach from 0x1 at");
  const change = records.find(({ type, path }) => type === "create" && path === "/app/ttl");
  const node = expect.objectContaining({ path: "/app/ttl", data: change.data, mode: "ttl" });
  expect(data("export", dataDir, "/app", "--at", change.zxid).records).toContainEqual(node);
  expect(data("export", dataDir, "/app", "--before", change.zxid).records).not.toContainEqual(node);
  const byTime = data("export", dataDir, "/", "--before", records.at(-1).time);
  expect(byTime.stderr).toMatch(/^--before is 20\S+Z \(\d\d:\d\d:\d\d CES?T, Europe\/Berlin\)/);
  expect(byTime.status).toBe(0);
});

test("an export that the files do not prove is refused with their range, and writes no file", () => {
  const { dataDir, file } = directory();
  for (const name of ["snapshot.0", "log.1"]) fs.rmSync(file(name));
  const out = path.join(dataDir, "out.jsonl");
  for (const at of ["0x3", ...fullOnly("0x99", "2001-01-01 12:00"), "now"]) {
    const { status, stderr } = data("export", dataDir, "/app", "--at", at, "--out", out);
    expect([status, stderr]).toEqual([1, expect.stringMatching(/They cover 0x7 to 0xb at /)]);
  }
  expect(fs.readdirSync(dataDir)).toEqual(["version-2"]);
  expect(data("export", dataDir, "/missing").stderr).toContain("/missing did not exist after 0xb");
  fs.writeFileSync(out, "mine");
  expect([data("export", dataDir, "/app", "--out", out).status, fs.readFileSync(out, "utf8")]).toEqual([2, "mine"]);
});

test("the history of a damaged log names the damage and the missing txns, and fails", () => {
  const { dataDir, file } = directory();
  fs.writeFileSync(file("log.1"), fs.readFileSync(file("log.1")).fill(0x7e, 220, 221));
  const { status, stderr } = data("history", dataDir, "/");
  expect([status, stderr]).toEqual([1, expect.stringMatching(/log.1 is damaged[^]*they LACK transactions/)]);
});

test("deletes are refused if the logs begin after both the session and --since", async () => {
  const { dataDir, file } = directory();
  const session = async (use, resumed?) => {
    const server = await startServer({ clientPort: 0, clientPortAddress: "127.0.0.1", dataDir, preAllocSize: 4 });
    const zk = await connect(`127.0.0.1:${server.clientPort}`, { session: resumed });
    await use(zk);
    await server.stop();
    await zk.close();
    return zk.session;
  };
  const key = await session((zk) => zk.delete("/app/naïve"));
  const logs = fs.readdirSync(file("")).filter((name) => name.startsWith("log."));
  await session((zk) => zk.delete("/app/read-only"), key);
  const id = `0x${BigInt.asUintN(64, key.id).toString(16)}`;
  const paths = (...args) =>
    data("export", dataDir, "/app", "--deleted-by", id, ...args).records.flatMap(({ type, path }) =>
      type === "node" ? path : [],
    );
  expect(paths()).toEqual(["/app", "/app/naïve", "/app/read-only"]);
  for (const name of logs) fs.rmSync(file(name));
  for (const args of [[], ["--since", "0xc"]])
    expect(data("export", dataDir, "/app", "--deleted-by", id, ...args)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining("do not reach back far enough"),
    });
});

test("a backup gives its one state", () => {
  const backup = path.join(FIXTURES, "0.3.0/backup");
  const { status, records } = data("export", backup, "/");
  expect([status, records.at(-1)]).toEqual([0, { type: "end", nodes: records.length - 2 }]);
  expect(data("export", backup, "/", "--at", records[0].zxid).records).toEqual(records);
  expect(data("export", backup, "/", "--at", "0x1").stderr).toContain(`They cover ${records[0].zxid}.`);
});

test("a gzipped backup is exported under any name, and --inexact does not mark an exact one", () => {
  const [backup, packed] = [path.join(FIXTURES, "0.3.0/backup"), directory().file("saved")];
  fs.writeFileSync(packed, gzipSync(fs.readFileSync(backup)));
  expect(data("export", packed, "/", "--inexact")).toMatchObject({
    status: 0,
    stdout: data("export", backup, "/").stdout,
  });
});

fullTest("a fuzzy backup is exported on request and marked, also after a seed", async () => {
  const { dataDir, file } = directory();
  const { image } = readBackupFile(path.join(FIXTURES, "0.3.0/backup"), DEFAULT_SERVER_CONFIG);
  image.tree.treeDigest.high += 1;
  await fs.promises.writeFile(file("saved"), encodeImage(image, DEFAULT_SERVER_CONFIG));
  const seeded = path.join(dataDir, "seeded");
  fs.writeFileSync(file("zoo.cfg"), `clientPort=0\ndataDir=${seeded.replaceAll("\\", "/")}\n`);
  expect(runVivarium(["backup", "seed", file("zoo.cfg"), file("saved")]).status).toBe(0);
  for (const source of [file("saved"), file("zoo.cfg")]) {
    expect(data("export", source, "/app")).toMatchObject({
      status: 1,
      stderr: expect.stringContaining("add --inexact"),
    });
    const { records } = data("export", source, "/app", "--inexact");
    expect(records[0]).toEqual({ type: "export", version: 2, path: "/app", inexact: true });
    expect(records[1]).toMatchObject({ type: "node", path: "/app" });
  }
  expect(data("verify", file("zoo.cfg")).status).toBe(0);
  // The states that the seeded server has served are its own, and its digests prove them.
  const server = await startServer({ clientPort: 0, clientPortAddress: "127.0.0.1", dataDir: seeded, preAllocSize: 4 });
  await (await connect(`127.0.0.1:${server.clientPort}`)).close();
  await server.stop();
  expect(data("export", seeded, "/app").status).toBe(0);
});

test("a kept set is exported by its name, or as a directory without version-2", () => {
  const placeOf = (fixture: string, set = "") => [
    path.join(FIXTURES, fixture, "data", set),
    "/",
    "--log-dir",
    path.join(FIXTURES, fixture, "log", set),
  ];
  const [single, set] = ["0.3.0/standalone-with-kept", "before-restore.100000001"];
  const { records } = data("export", ...placeOf(single), "--kept", set);
  expect(records[0].zxid).toMatch(/^0x..$/);
  expect(data("export", ...placeOf(single, set)).records).toEqual(records);
  expect(data("export", ...placeOf(single), "--kept", "other").stderr).toContain(`keeps only ${set}`);
  expect(data("export", ...placeOf(single), "--kept", "damaged-1798563736150").stderr).toContain("has no snapshot");
  expect(
    data("export", ...placeOf("0.1.0-2026-12-26/member-in-repair"), "--kept", "damaged-1798278407068-*").records[0]
      .zxid,
  ).toMatch(/^0x1/);
});

test("a backup whose table lacks an ACL is inexact, although its digest matches", async () => {
  const saved = directory().file("saved");
  const { image } = readBackupFile(path.join(FIXTURES, "0.3.0/backup"), DEFAULT_SERVER_CONFIG);
  await fs.promises.writeFile(saved, encodeImage(image, DEFAULT_SERVER_CONFIG));
  expect(data("export", saved, "/app").status).toBe(0);
  const { tree } = image;
  const write = tree.writeSnapshotNode.bind(tree);
  tree.writeSnapshotNode = (w, node, acl) => write(w, node, node === tree.find("/app/secret") ? 9999 : acl);
  await fs.promises.writeFile(saved, encodeImage(image, DEFAULT_SERVER_CONFIG));
  expect(data("export", saved, "/app")).toMatchObject({ status: 1, stdout: "" });
  expect(data("export", saved, "/app", "--inexact").stderr).toContain("lacks the ACL of /app/secret,");
});

test("--inexact does not open a node whose ACL was set while the snapshot was written", async () => {
  const saved = directory().file("snapshot.16");
  const { image } = readBackupFile(path.join(FIXTURES, "0.3.0/backup"), DEFAULT_SERVER_CONFIG);
  const table = image.tree.aclEntries();
  const txn = { type: OpCode.setACL, path: "/app", acl: [{ scheme: "ip", id: "127.0.0.9", perms: 31 }], version: 1 };
  image.tree.apply({ clientId: 1n, cxid: 1, zxid: 0x17, time: 1, type: txn.type }, txn, NO_LISTENER);
  image.tree.aclEntries = () => table;
  await fs.promises.writeFile(saved, encodeImage(image, DEFAULT_SERVER_CONFIG));
  const { records, stderr } = data("export", saved, "/app", "--inexact");
  expect(records.slice(1, 3).map(({ acl }) => acl[0].perms)).toEqual(["", "cdrwa"]);
  expect(stderr).toContain("lacks the ACL of /app,");
  const renamed = directory().file("renamed");
  fs.renameSync(saved, renamed);
  expect(data("export", renamed, "/app").status).toBe(1);
  expect(runVivarium(["backup", "status", renamed]).stdout).toContain("lacks the ACL of /app,");
});
