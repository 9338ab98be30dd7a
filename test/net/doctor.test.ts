import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { PretendedFiles } from "../../net/data/pretended-files.ts";
import { diagnose } from "../../net/doctor/doctor.ts";
import { whyVolatile } from "../../net/doctor/volatile.ts";
import { Site } from "./site.ts";

test.each([
  ["an audit log that cannot be opened", "audit.enable=true", "logs/zookeeper_audit.log/file"],
  ["a directory that may not be created", "datadir.autocreate=false", "data/file"],
])("doctor fails with the start's own message for %s", async (_, line, file) => {
  const site = new Site(line);
  site.write(file, "");
  const env = { ZOO_LOG_DIR: site.path("logs") };
  const { findings } = await diagnose(site.file, env);
  const { message } = await site.start({ env }).catch((error) => error);
  expect(findings).toContainEqual(expect.objectContaining({ severity: "error", message }));
});

test("doctor warns of dataDir and dataLogDir in a temporary directory", async () => {
  const { ok, findings } = await diagnose(new Site("dataLogDir=./logs").file, {});
  const warnings = findings.filter(({ message }) => message.includes("a reboot"));
  expect(warnings.map(({ severity, message }) => `${severity} ${message.split(": ")[1]}`)).toEqual([
    "warning dataLogDir",
    "warning dataDir",
  ]);
  expect(ok).toBe(true);
});

test("doctor advises removing snapshot.trust.empty only if the server starts without it", async () => {
  const site = await new Site("snapshot.trust.empty=true", "preAllocSize=64").start();
  await (await site.connect()).close();
  await site.server.stop();
  const advises = async () =>
    (await diagnose(site.file, {})).findings.some(({ message }) => message.includes("remove the setting"));
  expect(await advises()).toBe(true);
  site.write("data/version-2/snapshot.0", "cut");
  expect(await advises()).toBe(false);
  fs.rmSync(site.path("data/version-2/snapshot.0"));
  expect(await advises()).toBe(false);
});

test("a directory elsewhere is volatile only if it is in memory, or leads into a temporary directory", () => {
  const directory = path.resolve("/tmp-not/zookeeper");
  const { root } = new Site();
  const statfs = vi.spyOn(fs, "statfsSync").mockReturnValue({ type: 0xef53 });
  onTestFinished(() => void vi.restoreAllMocks());
  expect(whyVolatile(directory)).toBeUndefined();
  vi.spyOn(fs, "realpathSync").mockReturnValueOnce(root);
  expect(whyVolatile(directory)).toContain("is in the temporary directory");
  statfs.mockReturnValue({ type: 0x0102_1994 });
  expect(whyVolatile(directory)).toContain("in memory");
});

test("doctor reports a hole in a log only if the hole is still there at the next read", async () => {
  const site = await new Site("preAllocSize=64").start();
  const zk = await site.connect();
  await zk.create("/unwritten", null);
  await zk.close();
  await site.server.stop();
  const log = site.path("data/version-2/log.1");
  const whole = fs.readFileSync(log);
  const offset = whole.indexOf("/unwritten");
  fs.writeFileSync(log, Buffer.from(whole).fill(0, offset, offset + 10));
  expect((await diagnose(site.file, {})).ok).toBe(false);

  // The write arrives after the first recovery, which has its own PretendedFiles.
  // oxlint-disable-next-line typescript/unbound-method
  const { read } = PretendedFiles.prototype;
  const readers = new Set<PretendedFiles>();
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(PretendedFiles.prototype, "read").mockImplementation(function (this: PretendedFiles, ...request) {
    readers.add(this);
    if (readers.size > 1) fs.writeFileSync(log, whole);
    return read.apply(this, request);
  });
  expect((await diagnose(site.file, {})).ok).toBe(true);
});
