/** Two reconfigs replace all members, while the first one cannot write the files that record them. */
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { logs } from "./changed-files.ts";
import { eventually, leaderFirst, startAll, threeSites } from "./site.ts";

test("after a snapshot and a restart, a member does not lead the members that were replaced", async () => {
  const lines = ["reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes", "snapCount=10", "tickTime=200"];
  // The removed member has to go on following, so that it takes a snapshot after the reconfigs.
  const sites = await threeSites([...lines, "verifyMembers=false"], { ids: [1, 2] });
  const [first, second] = sites;
  const members = fs.readFileSync(first.file, "utf8").match(/^server\..*/gm);
  await startAll(sites);
  const leaveOnly = async (id: number) => {
    const zk = await sites[id - 1].connect();
    await zk.reconfig({ members: [`${members[id - 1]};127.0.0.1:${sites[id - 1].server.clientPort}`] }).catch(() => {});
    await eventually(async () => expect(await first.word("conf")).not.toContain(`server.${3 - id}=`));
    await leaderFirst(sites);
  };
  let refused = /ownMembers$/;
  const { rename } = fs;
  vi.spyOn(fs, "rename").mockImplementation((from, to, done) => {
    if (!String(to).startsWith(first.root) || !refused.test(String(to))) return rename(from, to, done);
    setImmediate(done, Object.assign(new Error("no space left on device"), { code: "ENOSPC" }));
  });
  onTestFinished(() => void vi.restoreAllMocks());

  await leaveOnly(1);
  await logs(first, "the record of this ensemble's members could not be written");
  refused = /ownMembers$|zoo\.cfg/;
  await leaveOnly(2);
  const zk = await second.connect();
  first.log = "";
  for (let i = 0; i < 30; i++) await zk.create(`/n${i}`);
  await logs(first, "took a snapshot");
  await first.server.kill();
  first.log = "";
  await first.start();
  expect(first.log).toContain("a later configuration of this ensemble than the configuration files, and it counts");
  expect(await leaderFirst(sites)).toEqual([second, first]);
});
