/** Two real members return with copies of their volumes from before 20 acknowledged writes. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { runVivarium } from "../support/launch.ts";
import { ADMIN, eventually, leaderFirst, Site, startAll, startThree } from "./site.ts";

const RECORD = "data/version-2/lastCommitted";
const WRITES = 20;

/** `end` takes the current member down. It has started again when this returns. */
async function besideOldVolumes(end: (current: Site) => Promise<unknown>) {
  const sites = await startThree(...ADMIN, "preAllocSize=1");
  await (await sites[0]!.connect()).create("/early");
  await Promise.all(sites.map(({ server }) => server.stop()));
  const [current, ...old] = sites as [Site, Site, Site];
  for (const site of old) fs.cpSync(site.path("data/version-2"), site.path("copy"), { recursive: true });
  await startAll(sites);
  const zk = await current.connect();
  for (let i = 0; i < WRITES; i++) await zk.create(`/late${i}`);
  await zk.close();
  await end(current);
  for (const site of old) {
    await site.server.kill();
    fs.rmSync(site.path("data/version-2"), { recursive: true });
    fs.renameSync(site.path("copy"), site.path("data/version-2"));
  }
  // The second start gives them a later epoch than the current member's.
  await Promise.all((await startAll(old)).map(({ server }) => server.stop()));
  await startAll(old);
  current.log = "";
  await current.start();
  return { sites, current, old };
}

async function offersOf(site: Site): Promise<string[]> {
  const { reason } = await eventually(async () => {
    const { waiting } = await (await site.http("status")).json();
    expect(waiting?.kind).toBe("ensemble");
    return waiting;
  });
  return Array.from(reason.matchAll(/--copy ([\w:]+)/g), ([, copy]) => copy);
}

async function countAt(site: Site): Promise<number> {
  const zk = await site.connect();
  await zk.sync("/");
  return (await zk.getChildren("/")).filter((name) => name.startsWith("late")).length;
}

const stop = (current: Site) => current.server.stop();

async function killOnceRecorded(current: Site) {
  const [, zxid] = /Zxid: 0x(\w+)/.exec(await current.word("srvr"))!;
  await eventually(() => expect(fs.readFileSync(current.path(RECORD), "utf8")).toContain(`committed ${zxid} `));
  await current.server.kill();
}

test.each([
  ["stopped", stop],
  ["killed", killOnceRecorded],
])("a %s member waits, counts the writes at stake, and serves them once it is chosen", async (_, end) => {
  const { sites, current, old } = await besideOldVolumes(end);
  const [own, theirs] = await offersOf(current);
  const dryRun = runVivarium(["data", "accept-loss", current.file, "--copy", theirs!, "--dry-run"]);
  expect(dryRun.stdout).toMatch(new RegExp(`Readable writes after 0x\\w+: ${WRITES},`));
  expect(await countAt(old[0]!)).toBe(0);

  current.write("data/accept-loss", `${Date.now()} ${own}`);
  for (const site of await leaderFirst(sites)) expect(await countAt(site)).toBe(WRITES);
});

test("a torn record is ignored", async () => {
  const { sites, current } = await besideOldVolumes(async (site) => {
    await stop(site);
    fs.truncateSync(site.path(RECORD), 30);
  });
  await leaderFirst(sites);
  expect(current.log).toContain("ignoring an unusable record of the last commit");
});
