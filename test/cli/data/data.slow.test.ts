import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { connect, startServer } from "../../../net/index.ts";
import { BOOT_FILE } from "../../../net/data/power-loss.ts";
import { runVivarium } from "../../support/launch.ts";
import { COMMAND, ROOT } from "../../support/project.ts";

/** A copy of the released data directory: snapshot.0, log.1, snapshot.7, and log.8 with the txns 8 to 11. */
function directory() {
  const dataDir = fs.mkdtempSync(path.join(tmpdir(), "vivarium data "));
  onTestFinished(() => fs.rmSync(dataDir, { recursive: true }));
  fs.cpSync(path.join(ROOT, "test/compat/fixtures/0.1.0/data"), dataDir, { recursive: true });
  const file = (name: string) => path.join(dataDir, "version-2", name);
  return {
    dataDir,
    file,
    overwrite: (name: string, from: number, to = from + 1, byte = 0x7e) =>
      fs.writeFileSync(file(name), fs.readFileSync(file(name)).fill(byte, from, to)),
    contents: () =>
      Object.fromEntries(fs.readdirSync(file("")).map((name) => [name, fs.readFileSync(file(name), "hex")])),
    serve: () => startServer({ clientPort: 0, clientPortAddress: "127.0.0.1", dataDir, preAllocSize: 4 }),
  };
}

function data(args: string[], input = "") {
  const { status, stdout, stderr } = runVivarium(["data", ...args], { input });
  return { status, text: stdout + stderr };
}

test("the data repair that a failed start suggests drops no txn without confirmation, and keeps a backup", async () => {
  const { dataDir, overwrite, contents, serve } = directory();
  overwrite("log.8", 220);
  const damaged = contents();
  await expect(serve()).rejects.toThrow('Run "vivarium data repair"');
  const verified = data(["verify", dataDir, "--json"]);
  expect([verified.status, JSON.parse(verified.text).files[3].damage]).toEqual([
    1,
    expect.stringContaining("offset 190"),
  ]);
  for (const answer of ["", "y\n"]) {
    expect(data(["repair", dataDir], answer)).toEqual({
      status: 1,
      text: expect.stringMatching(/1 readable.\n {2}multi zxid=0xb[^]*will reuse their zxids/),
    });
  }
  expect(contents()).toEqual(damaged);

  expect(data(["repair", dataDir], "yes\r\n").status).toBe(0);
  const aside = fs.readdirSync(dataDir).find((name) => name.startsWith("set-aside."))!;
  const copy = fs.readFileSync(path.join(dataDir, aside, "version-2/log.8"), "hex");
  expect({ ...contents(), "log.8": copy }).toMatchObject(damaged);
  const server = await serve();
  const zk = await connect(`127.0.0.1:${server.clientPort}`);
  expect((await zk.getChildren("/app")).toSorted()).toEqual(["box", "job-0000000000", "naïve", "read-only", "ttl"]);
  expect(data(["repair", dataDir, "--yes"])).toEqual({ status: 3, text: expect.stringContaining("must be stopped") });
  await zk.close();
  await server.stop();
});

test("data repair keeps the writes behind a lost log that changed no node, and says what may be missing", async () => {
  const { dataDir, file, contents, serve } = directory();
  async function withClient(act) {
    const server = await serve();
    const zk = await connect(`127.0.0.1:${server.clientPort}`);
    const result = await act(zk);
    await zk.close();
    await server.stop();
    return result;
  }
  await withClient((zk) => zk.exists("/"));
  await withClient((zk) => zk.create("/after"));
  for (const name of ["log.c", "snapshot.d"]) fs.rmSync(file(name), { force: true });
  const damaged = contents();
  const { status, text } = data(["repair", dataDir]);
  expect(status).toBe(1);
  expect(text).toMatch(/No log has the zxids 0xc to 0xd[^]*sessions[^]*quotas/);
  expect(text).not.toMatch(/would be lost|reuse/);
  expect(contents()).toEqual(damaged);
  expect(data(["repair", dataDir, "--yes"]).status).toBe(0);
  expect(await withClient((zk) => zk.getChildren("/"))).toContain("after");
});

test("one data repair fixes damage both in a snapshot and in the log before it", () => {
  const { dataDir, overwrite } = directory();
  overwrite("snapshot.7", 300);
  expect(data(["repair", dataDir]).text).toContain("Nothing to repair");
  overwrite("log.1", 120);
  expect(data(["repair", dataDir, "-y"]).text).toMatch(
    /log.1, and cut it at offset 77\n.*log.8 aside\n.*snapshot.7 aside/,
  );
  expect(data(["verify", dataDir])).toEqual({ status: 0, text: expect.stringContaining("4 nodes at zxid 0x1") });
});

test("data repair refuses to leave a standalone server with an empty tree", () => {
  const { dataDir, overwrite, contents } = directory();
  for (const name of ["snapshot.0", "snapshot.7"]) overwrite(name, 300);
  const damaged = contents();
  expect(data(["repair", dataDir, "-y"])).toEqual({ status: 1, text: expect.stringContaining("Restore a backup") });
  expect(contents()).toEqual(damaged);
});

test("data repair marks a member to resync from its leader, and truncates its log only with --local", () => {
  const { dataDir, file, overwrite, contents } = directory();
  for (const name of ["acceptedEpoch", "currentEpoch"]) fs.writeFileSync(file(name), "3");
  overwrite("log.8", 220);
  const damaged = contents();
  expect(data(["verify", dataDir]).text).toMatch(/data repair.*it says what it would do/);
  expect(data(["repair", dataDir, "-y"]).status).toBe(0);
  expect(contents()).toEqual({ ...damaged, rewriting: expect.any(String) });
  expect(data(["repair", dataDir, "-y", "--local"]).text).toContain("at zxid 0x9");
  // The shorter history has the lowest epoch that may vote.
  expect(Object.keys(contents())).not.toContain("rewriting");
  expect(fs.readFileSync(path.join(dataDir, "version-2/currentEpoch"), "utf8")).toBe("1");
});

test("data print continues after damage, and shows node data only on request", () => {
  const { file, overwrite } = directory();
  overwrite("log.8", 120);
  const { status, text } = data(["print", file("log.8"), "--json"]);
  expect([
    status,
    ...text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).type),
  ]).toEqual([1, "createSession", "damage", "create", "multi"]);
  expect(text).not.toContain("in the log");
  expect(data(["print", file("snapshot.7"), "--data"]).text).toMatch(/path="\/app\/naïve".*dataBase64=AP8B/);
});

test("vivarium data with wrong arguments fails, and says what is wrong", () => {
  const { dataDir, file } = directory();
  for (const name of ["log.1", "log.8"]) fs.rmSync(file(name));
  for (const [command, target, cause] of [
    ["verify", file("none"), "does not exist"],
    ["verify", file("snapshot.7"), "is a data file"],
    ["repair", dataDir, "--log-dir"],
    ["print", dataDir, "is not a file"],
    ["print", COMMAND, "neither a transaction log nor a snapshot"],
  ]) {
    expect(data([command!, target!])).toEqual({ status: 2, text: expect.stringContaining(cause!) });
  }
});

test("verify: a directory without logs is refused, and the advice for a lone snapshot works", () => {
  const { dataDir, file } = directory();
  for (const name of fs.readdirSync(path.dirname(file("snapshot.7")))) if (name !== "snapshot.7") fs.rmSync(file(name));
  const advice = expect.stringContaining("give the same directory again as --log-dir");
  expect(data(["verify", dataDir])).toEqual({ status: 2, text: advice });
  expect(data(["verify", dataDir, "--log-dir", dataDir])).toEqual({
    status: 0,
    text: expect.stringContaining("Recovery succeeds"),
  });
});

test("a zeroed sector in the log is truncated as a torn write only if the machine has rebooted", async () => {
  const { dataDir, overwrite, serve, file } = directory();
  const marker = path.join(dataDir, BOOT_FILE);
  overwrite("log.8", 190, 298, 0);
  await expect(serve()).rejects.toThrow("damaged at offset 190");
  fs.writeFileSync(marker, "an earlier boot");
  if (process.platform !== "linux") return expect(serve()).rejects.toThrow("damaged at offset 190");
  // Only a mark shows that the log was synced before its writes were acknowledged.
  expect(data(["verify", dataDir])).toEqual({ status: 1, text: expect.stringContaining("Recovery loses data") });
  fs.writeFileSync(file("newestLog.8"), "");
  const verified = data(["verify", dataDir, "--json"]);
  expect([verified.status, JSON.parse(verified.text).files[3]]).toEqual([
    0,
    expect.objectContaining({ last: "0x9", discarded: expect.stringContaining("offset 190") }),
  ]);
  await (await serve()).kill();
  expect(fs.statSync(file("log.8")).size).toBe(190);
  expect(fs.readFileSync(marker, "utf8")).toBe(fs.readFileSync("/proc/sys/kernel/random/boot_id", "utf8"));
  await (await serve()).stop();
  expect(fs.existsSync(marker)).toBe(false);
});

test.each(["keep snapshot.7", "truncate 9"])(
  "data verify predicts the start of a server that has to finish the interrupted operation %s",
  async (note) => {
    const { dataDir, file, overwrite, contents, serve } = directory();
    overwrite("log.8", 220);
    fs.writeFileSync(file("rewriting"), note);
    const before = contents();
    expect(data(["verify", dataDir])).toEqual({ status: 0, text: expect.stringContaining("discarded=") });
    expect(contents()).toEqual(before);
    expect((await (await serve()).stop()).code).toBe(0);
  },
);

test("data verify fails if a member's epoch file would prevent it from starting", () => {
  const { dataDir, file } = directory();
  fs.writeFileSync(file("acceptedEpoch"), "x");
  expect(data(["verify", dataDir])).toEqual({ status: 1, text: expect.stringContaining("acceptedEpoch is unusable") });
});

test("data purge takes zkCleanup.sh's arguments, and works beside a running server", async () => {
  const { dataDir, serve } = directory();
  const snapshots = () =>
    fs.readdirSync(path.join(dataDir, "version-2")).filter((name) => /^snapshot\.\w+$/.test(name));
  const config = path.join(dataDir, "zoo.cfg");
  fs.writeFileSync(config, `dataDir=${dataDir}\nclientPort=0\nautopurge.snapRetainCount=4\n`);
  const server = await startServer({
    clientPort: 0,
    clientPortAddress: "127.0.0.1",
    dataDir,
    preAllocSize: 4,
    snapCount: 4,
  });
  const zk = await connect(`127.0.0.1:${server.clientPort}`);
  let writes = 0;
  while (snapshots().length < 8) await zk.create(`/n${writes++}`, "");
  expect(data(["purge", dataDir, dataDir, "-n", "6"])).toEqual({
    status: 0,
    text: expect.stringMatching(/^Removed .*log\.1$/m),
  });
  await zk.create(`/n${writes++}`, "");
  await zk.close();
  await server.stop();
  for (const [args, status, left] of [
    [[dataDir, "-n", "5"], 0, 5],
    [[dataDir, "-n", "2"], 2, 5],
    [[config, dataDir], 2, 5],
    [[config], 0, 4],
    [[config, "-n", "3"], 0, 3],
  ] as const) {
    expect([data(["purge", ...args]).status, snapshots().length]).toEqual([status, left]);
  }
  const again = await serve();
  const reader = await connect(`127.0.0.1:${again.clientPort}`);
  expect((await reader.getChildren("/")).filter((name) => /^n\d/.test(name)).length).toBe(writes);
  await reader.close();
  await again.stop();
});
