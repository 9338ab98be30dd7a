/** A member with reconfigEnabled whose zoo.cfg cannot be replaced. */
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { whyNotRewritable } from "../../../net/config/rewritable.ts";
import { testWith } from "../../support/features.ts";
import { Site, threeSites } from "../site.ts";
import { moduleUrl } from "../../support/project.ts";

/** Root may write anywhere, so this drops its rights once the code is loaded. */
const SCRIPT = `
const { diagnose } = await import("${moduleUrl("net/doctor/doctor")}");
const { readConfigFile } = await import("${moduleUrl("net/config/file")}");
if (process.getuid() === 0) process.setuid(65534);
const { findings } = await diagnose(process.argv[1], {});
const strict = findings.filter(({ severity }) => severity === "strict").map(({ message }) => message);
console.log(JSON.stringify([strict, readConfigFile(process.argv[1]).warnings]));`;

testWith("file modes")("doctor and the start name a directory that reconfig cannot write", async () => {
  const site = (await threeSites())[0]!;
  const check = (): unknown =>
    JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", SCRIPT, site.file], { encoding: "utf8" }));
  // Whatever the umask is, the other user can read the files.
  for (const name of ["zoo.cfg", "data", "data/myid"]) fs.chmodSync(site.path(name), 0o755);
  fs.chmodSync(site.root, 0o555);
  onTestFinished(() => fs.chmodSync(site.root, 0o755));
  expect(check()).toEqual([[], []]);
  site.add("reconfigEnabled=true");
  const named = [expect.stringContaining(`reconfigEnabled: this user cannot write to ${site.root},`)];
  expect(check()).toEqual([named, named]);
});

test("a zoo.cfg that is a mount point cannot be replaced, and one in a mounted directory can", () => {
  const { file, root } = new Site();
  const mounted = (target: string): string =>
    `1 2 3:4 /a ${fs.realpathSync(target).replaceAll("\\", "\\134").replaceAll(" ", "\\040")} rw - ext4\n`;
  expect(whyNotRewritable(file, mounted(root))).toBeUndefined();
  expect(whyNotRewritable(file, mounted(root) + mounted(file))).toContain("is mounted on its own");
});
