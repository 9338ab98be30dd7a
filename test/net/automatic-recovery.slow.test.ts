/** Real servers with `recoverFromBestCopy`: what they wait for, and what they tell their operator. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { COMMAND } from "../support/project.ts";
import { eventually, leaderFirst, startAll, startThree, threeSites } from "./site.ts";

const SETTINGS = ["recoverFromBestCopy=true", "dataLogDir=./log", "tickTime=200", "initLimit=100", "syncLimit=25"];
const wipe = (site) => ["data/version-2", "log"].forEach((name) => fs.rmSync(site.path(name), { recursive: true }));
const stop = (sites) => Promise.all(sites.map(({ server }) => server.stop()));
const lossTimeOf = async (site) => Number(/loss_accepted_timestamp_seconds\t(\d+)/.exec(await site.word("mntr"))[1]);

/** All three are stopped, and the last lacks /late. */
async function stopWithLaggingMember(sites, end = "stop") {
  await (await sites[2].connect()).create("/early");
  await sites[2].server.stop();
  await eventually(async () => expect(await sites[0].word("mntr")).toContain("synced_followers\t1"));
  await (await sites[0].connect()).create("/late");
  await Promise.all(sites.slice(0, 2).map(({ server }) => server[end]()));
  return sites;
}

test("a first start waits for every voter, and does not speak of damage", async () => {
  const sites = await threeSites(SETTINGS);
  for (const site of sites.slice(0, 2)) await site.start();
  await eventually(async () =>
    expect(await sites[0].word("srvr why")).toContain("1, 2 are empty, as at a first start"),
  );
  await sites[2].start();
  for (const site of await leaderFirst(sites)) expect(site.log).not.toMatch(/damage|loss/);
});

test.each(["stop", "kill"])(
  "after a %s, members without their logs wait beside an intact one that lags",
  async (end) => {
    const sites = await stopWithLaggingMember(await startThree(...SETTINGS), end);
    const unmounted = sites.slice(0, 2);
    for (const site of unmounted) fs.renameSync(site.path("log"), site.path("disk"));
    await Promise.all(sites.map((site) => site.start()));
    for (const site of unmounted) {
      await eventually(() =>
        expect(fs.readFileSync(site.path("data/version-2/lineage"), "utf8")).toContain("awaits logs"),
      );
      expect(await site.word("srvr why")).toContain(`Check that ${site.path("log")} is mounted.`);
    }
    await stop(unmounted);
    for (const site of unmounted) {
      fs.rmSync(site.path("log"), { recursive: true });
      fs.renameSync(site.path("disk"), site.path("log"));
      await site.start();
    }
    for (const site of await leaderFirst(sites))
      expect([await (await site.connect()).exists("/late"), await lossTimeOf(site)]).toEqual([expect.anything(), 0]);
  },
);

test("each member logs an accepted loss and shows it after a restart, but not an ordinary replacement", async () => {
  const sites = await startThree(...SETTINGS);
  await sites[1].server.stop();
  wipe(sites[1]);
  await sites[1].start();
  await leaderFirst(sites);
  expect(await Promise.all(sites.map(lossTimeOf))).toEqual([0, 0, 0]);

  (await stopWithLaggingMember(sites)).slice(0, 2).forEach(wipe);
  const before = Math.floor(Date.now() / 1000);
  await startAll(sites);
  await stop(sites);
  await startAll(sites);
  const kept = `0x${(await (await sites[0].connect()).exists("/early")).czxid.toString(16)}`;
  for (const site of sites) {
    expect(site.log.match(/"lastKeptZxid":"\w+"/g)).toEqual([`"lastKeptZxid":"${kept}"`]);
    expect(await lossTimeOf(site)).toBeGreaterThanOrEqual(before);
  }
  const { stderr } = await promisify(execFile)(process.execPath, [
    COMMAND,
    "status",
    `127.0.0.1:${sites[2].server.clientPort}`,
  ]);
  expect(stderr).toMatch(new RegExp(`^Note: a loss of data was accepted on .* kept is ${kept}\\.`, "m"));
});
