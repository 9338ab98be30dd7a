/** A rolling upgrade from the last release and back. That release is built from this repository's history. */
import fs from "node:fs";
import path from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { REPAIR_FINISHED } from "../../core/server/repair.ts";
import { REPAIR_REQUESTED } from "../../core/storage/rewrite/repair-files.ts";
import { Load } from "../campaigns/chaos/load.ts";
import { LAST_RELEASE } from "../compat/release.ts";
import { COMMAND } from "../support/project.ts";
import { addAdminServers } from "./support/admin.ts";
import { Ensemble, QUICK, NO_WAIT } from "./support/ensemble.ts";
import { leaveBehind } from "./support/old-members.ts";
import { Process } from "./support/processes.ts";
import { buildRelease } from "./support/release.ts";
import { expectSyncsAndRefusals } from "./support/syncs.ts";
import { fullTest } from "../support/size.ts";

let released: string;
beforeAll(() => void (released = buildRelease(LAST_RELEASE.commit)), 400_000);

test("a rolling upgrade and downgrade lose no write and no session, and set nothing aside", async () => {
  const ensemble = await Ensemble.prepare({
    kinds: ["vivarium", "vivarium", "vivarium"],
    config: { ...QUICK, snapCount: 500 },
  });
  onTestFinished(() => ensemble.close());
  for (const member of ensemble.members) member.launch("vivarium", released);
  await ensemble.awaitServing(60_000);
  const load = await Load.start(ensemble, { seed: 1 });
  onTestFinished(() => load.abort());

  // The upgraded member finishes a repair under a leader of the last release.
  const first = ensemble.member(1);
  await first.stop();
  fs.writeFileSync(path.join(first.dataDir, "version-2/rewriting"), REPAIR_REQUESTED);

  for (const program of [COMMAND, released]) {
    for (const member of ensemble.members) {
      await member.stop();
      member.launch("vivarium", program);
      await ensemble.awaitServing(60_000);
      await load.awaitProgress(30_000);
      await load.verify(ensemble.members);
    }
    await load.compareTrees(ensemble.members);
  }
  // Fails if a session has ended.
  await load.stop();
  expect(first.log()).toContain(REPAIR_FINISHED);
  const names = ensemble.members.flatMap(({ dataDir }) => fs.readdirSync(dataDir));
  expect(names.filter((name) => name.startsWith("set-aside"))).toEqual([]);
  expect(ensemble.alarms()).toEqual([]);
});

test("followers that run the last release confirm this release's leader", async () => {
  const ensemble = await Ensemble.prepare({
    kinds: ["vivarium", "vivarium", "vivarium"],
    config: { ...QUICK, ...NO_WAIT },
  });
  onTestFinished(() => ensemble.close());
  const [, follower, leader] = ensemble.members;
  follower.launch("vivarium", released);
  leader.launch("vivarium", COMMAND);
  await ensemble.awaitServing(60_000, [follower, leader]);
  expect(await leader.mode()).toBe("leader");
  await expectSyncsAndRefusals([follower, leader]);
});

fullTest("a restore succeeds in a mixed ensemble, and the last release opens its result", async () => {
  const ensemble = await Ensemble.prepare({ kinds: ["vivarium", "vivarium", "vivarium"], config: QUICK });
  onTestFinished(() => ensemble.close());
  const { backup, restore } = await addAdminServers(ensemble);
  const restartAll = async (programOf: (id: number) => string) => {
    for (const member of ensemble.members) await member.stop();
    for (const member of ensemble.members) member.launch("vivarium", programOf(member.id));
    await ensemble.awaitServing(60_000);
  };
  const ours = ensemble.member(1);
  await restartAll((id) => (id === 2 ? released : COMMAND));
  expect((await restore(ours, await backup(ours))).status).toBe(200);
  await restartAll(() => released);
  expect(ensemble.members.map((member) => member.log()).join()).not.toContain("damaged");
});

test("the last release finishes a SNAP that was killed while it renamed a long tail, and keeps every log", async () => {
  const ensemble = await Ensemble.prepare({ kinds: ["vivarium", "vivarium", "vivarium"], config: QUICK });
  onTestFinished(() => ensemble.close());
  const { member } = await leaveBehind(ensemble, { logs: 300 });
  const count = (pattern: RegExp) =>
    fs.readdirSync(path.join(member.dataDir, "version-2")).filter((name) => pattern.test(name)).length;
  const kill = path.join(member.directory, "kill.cjs");
  fs.writeFileSync(
    kill,
    `const fs = require("fs"), { rename } = fs;
    let kept = 0;
    fs.rename = (from, to, done) => to.includes("truncated-") && ++kept === 150 ? process.kill(process.pid, "SIGKILL") : rename(from, to, done);`,
  );
  await new Process(process.execPath, ["--require", kill, COMMAND, "serve", member.configFile]).ended;
  expect(count(/^(rewriting|nextTail)$/)).toBe(2);
  expect(count(/^log/)).toBeGreaterThan(0);

  member.launch("vivarium", released);
  await ensemble.awaitServing(60_000);
  expect([count(/^truncated-\d+-log/), count(/^(rewriting|nextTail)$/)]).toEqual([300, 0]);
});
