/** A rolling upgrade from each release and back. The releases are built from this repository's history. */
import fs from "node:fs";
import path from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { REPAIR_FINISHED } from "../../core/server/repair.ts";
import { REPAIR_REQUESTED } from "../../core/storage/rewrite/repair-files.ts";
import { Load } from "../campaigns/chaos/load.ts";
import { COMMAND } from "../support/project.ts";
import { addAdminServers } from "./support/admin.ts";
import { Ensemble, QUICK } from "./support/ensemble.ts";
import { until } from "../support/until.ts";
import { leaveBehind } from "./support/old-members.ts";
import { Process } from "./support/processes.ts";
import { buildRelease } from "./support/release.ts";
import { expectSyncsAndRefusals } from "./support/syncs.ts";
import { fullTest, sample } from "../support/size.ts";

/** The newest first, by their names in test/compat. */
const COMMITS = {
  "0.10.0": "3fb99553",
  "0.9.0": "4ef16144",
  "0.8.0": "c080f107",
  "0.7.0": "04bbbc74",
  "0.6.0": "6d7d2119",
  "0.5.0": "217ddc24",
  "0.4.0": "9db64552",
  "0.3.0": "aac487d5",
  "0.2.0": "00d93169",
  "0.1.0-2026-12-26": "ecc76f8",
  "0.1.0-2026-12-25": "ed0b5ce",
  "0.1.0": "9c2241f",
};
const RELEASES = sample(Object.keys(COMMITS));
const built = new Map<string, string>();
beforeAll(() => RELEASES.forEach((release) => built.set(release, buildRelease(COMMITS[release]))), 400_000);

test.each(RELEASES)(
  "upgrading from %s and back loses no write and no session, and sets nothing aside",
  async (release) => {
    const RELEASED = built.get(release)!;
    const ensemble = await Ensemble.prepare({
      kinds: ["vivarium", "vivarium", "vivarium"],
      config: { ...QUICK, snapCount: 500 },
    });
    onTestFinished(() => ensemble.close());
    for (const member of ensemble.members) member.launch("vivarium", RELEASED);
    await ensemble.awaitServing(60_000);
    const load = await Load.start(ensemble, { seed: 1 });
    onTestFinished(() => load.abort());

    // The first release refuses a directory in the middle of a repair, and its leader can finish that repair.
    const first = ensemble.member(1);
    await first.stop();
    fs.writeFileSync(path.join(first.dataDir, "version-2/rewriting"), REPAIR_REQUESTED);
    if (release === "0.1.0") {
      first.launch("vivarium", RELEASED);
      await until("the release refuses to start", () => first.exitCode === 3, 30_000);
    }

    // 0.2.0 drops the identity that the ensemble has drawn in between.
    for (const program of [COMMAND, RELEASED, ...(release === "0.2.0" ? [COMMAND] : [])]) {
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
  },
);

test.each(RELEASES)("followers that run %s confirm this release's leader", async (release) => {
  const ensemble = await Ensemble.prepare({ kinds: ["vivarium", "vivarium", "vivarium"], config: QUICK });
  onTestFinished(() => ensemble.close());
  const [, follower, leader] = ensemble.members;
  follower.launch("vivarium", built.get(release));
  leader.launch("vivarium", COMMAND);
  await ensemble.awaitServing(60_000, [follower, leader]);
  expect(await leader.mode()).toBe("leader");
  await expectSyncsAndRefusals([follower, leader]);
});

fullTest("a restore is refused until the last voter is upgraded, and earlier releases open its result", async () => {
  const ensemble = await Ensemble.prepare({ kinds: ["vivarium", "vivarium", "vivarium"], config: QUICK });
  onTestFinished(() => ensemble.close());
  const { backup, restore } = await addAdminServers(ensemble);
  const restartAll = async (programOf: (id: number) => string) => {
    for (const member of ensemble.members) await member.stop();
    for (const member of ensemble.members) member.launch("vivarium", programOf(member.id));
    await ensemble.awaitServing(60_000);
  };
  const [ours, old] = [ensemble.member(1), built.get("0.1.0-2026-12-25")!];
  await restartAll((id) => (id === 2 ? old : COMMAND));
  const image = await backup(ours);
  expect((await restore(ours, image)).status).toBe(409);
  await restartAll(() => COMMAND);
  expect((await restore(ours, image)).status).toBe(200);
  await restartAll(() => built.get("0.1.0-2026-12-26")!);
  await restartAll(() => old);
  expect(ensemble.members.map((member) => member.log()).join()).not.toContain("damaged");
});

test("0.9.0 finishes a SNAP that was killed while it renamed a long tail, and keeps every log", async () => {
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

  member.launch("vivarium", buildRelease(COMMITS["0.9.0"]));
  await ensemble.awaitServing(60_000);
  // It keeps the whole first log, beside the copy of its end.
  expect([count(/^truncated-\d+-log/), count(/^rewriting$/)]).toEqual([301, 0]);
  await ensemble.restart(member);
  expect([count(/^truncated-\d+-log/), count(/^nextTail$/)]).toEqual([301, 0]);
});
