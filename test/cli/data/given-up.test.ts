/** What `vivarium data accept-loss` shows of a member's files. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { describeGivenUp } from "../../../cli/data/given-up.ts";
import type { CopyName } from "../../../core/server/loss-request.ts";
import { EMPTY_COPY, parseCopy } from "../../../core/server/loss-request.ts";
import { readConfigFile } from "../../../net/config/file.ts";
import type { Site } from "../../net/site.ts";
import { startThree } from "../../net/site.ts";

const LOG = "data/version-2/log.100000001";

/** A stopped member with a session at 0x100000001, and then the nodes /n02 to /n20, each named after its counter. */
async function stoppedMember(): Promise<{ site: Site; copyAt: (zxid: string) => CopyName }> {
  const sites = await startThree("preAllocSize=64");
  const zk = await sites[0]!.connect();
  for (let i = 2; i <= 20; i++) await zk.create(`/n${String(i).padStart(2, "0")}`, "secret");
  await zk.close();
  for (const each of sites) await each.server.stop();
  const site = sites[0]!;
  const [, id] = /^ensemble (\w+)/m.exec(fs.readFileSync(site.path("data/version-2/lineage"), "utf8"))!;
  return { site, copyAt: (zxid) => parseCopy(`${id}:${zxid}`)! };
}

function shown(site: Site, copy?: CopyName): string {
  return [...describeGivenUp(readConfigFile(site.file), copy)].join("\n");
}

test("an intact member: the writes after the copy, or all if the copy may be another ensemble's", async () => {
  const { site, copyAt } = await stoppedMember();
  expect(shown(site)).toContain("Readable writes after 0x100000015: 0.");
  expect(shown(site, copyAt("0x100000015"))).toContain("Readable writes after 0x100000015: 0.");
  expect(shown(site, copyAt("0x100000015"))).toMatch(/^The chosen copy ends at .*\nIf "vivarium status" says/);
  const behind = shown(site, copyAt("0x100000003"));
  expect(behind).toMatch(/after 0x100000003: 17, from 0x100000004 \(20.*Z\) to 0x100000014 \(20.*Z\)\./);
  expect(behind.match(/path=\S+/g)).toHaveLength(10);
  expect(behind).toMatch(
    /7 more are not shown. To see all:\n {2}vivarium data print (['"]).*log\.100000001\1\nOther members/,
  );
  expect(behind).not.toMatch(/secret|later epoch/);
  expect(shown(site, copyAt("0x3"))).toMatch(/all of that may be given up.*\nReadable writes: 19,/);
  expect(shown(site, parseCopy("1:0x200000001"))).toMatch(/all of that may be given up.*\nReadable writes: 19,/);
  expect(shown(site, parseCopy("1:0x100000015"))).toContain("nothing is given up here. Otherwise");
});

test("a member that may have another history: all writes, and then those after the copy's zxid", async () => {
  const { site, copyAt } = await stoppedMember();
  const counts = (copy?: CopyName) => shown(site, copy).match(/^Readable writes[^:]*: \d+/gm);
  expect(counts(copyAt("0x100000010"))).toEqual(["Readable writes after 0x100000010: 4"]);
  expect(counts(copyAt("0x3"))).toEqual(["Readable writes: 19", "Readable writes after 0x3: 19"]);

  const logs = fs.readFileSync(site.path(LOG));
  fs.rmSync(site.path("data/version-2"), { recursive: true });
  site.write(LOG, logs);
  const behind = copyAt("0x100000010");
  expect(counts(behind)).toEqual(["Readable writes: 19", "Readable writes after 0x100000010: 4"]);
  const [, atStake] = shown(site, behind).split("Readable writes after");
  expect(atStake!.match(/path=\S+/g)).toEqual(["path=/n17", "path=/n18", "path=/n19", "path=/n20"]);
  expect(shown(site, copyAt("0x100000014"))).toMatch(
    /0 does not prove that nothing .*\nReadable writes after \w+: 0\./,
  );
  expect(counts(EMPTY_COPY)).toEqual(["Readable writes: 19"]);

  logs[logs.indexOf("/n18")]! ^= 1;
  site.write(LOG, logs);
  expect(counts(behind)).toEqual(["Readable writes: 18", "Readable writes after 0x100000010: 3"]);
  expect(shown(site, behind).match(/What is unreadable/g)).toHaveLength(1);
});

test("a damaged member: the writes past the damage, in a repair, and without a snapshot", async () => {
  const { site, copyAt } = await stoppedMember();
  const bytes = fs.readFileSync(site.path(LOG));
  bytes[bytes.indexOf("/n15")]! ^= 1;
  site.write(LOG, bytes);
  const pastDamage = /after 0x10000000e: 5, from 0x100000010 .*path=\/n16 .*What is unreadable is not counted/s;
  expect(shown(site)).toMatch(pastDamage);
  expect(shown(site, copyAt("0x10000000e"))).toMatch(pastDamage);
  const note = site.write("data/version-2/rewriting", "repair requested");
  expect(shown(site)).toMatch(pastDamage);

  for (const name of fs.readdirSync(site.path("data/version-2")))
    if (name.startsWith("snapshot.")) fs.rmSync(site.path(`data/version-2/${name}`));
  expect(shown(site, EMPTY_COPY)).toMatch(/whole history.\nReadable writes: 18,/);
  fs.renameSync(site.path(LOG), site.path("data/version-2/damaged-1-log.100000001"));
  expect(shown(site, EMPTY_COPY)).toMatch(/Readable writes: 18,.*damaged-1-log/s);
  fs.rmSync(note);
  expect(shown(site, EMPTY_COPY)).toMatch(/holds no log, so the writes cannot be listed.*name it with --log-dir/);
});
