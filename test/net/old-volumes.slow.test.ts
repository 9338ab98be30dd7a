/** Two real members return with copies of their volumes from before 20 acknowledged writes. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { runVivarium } from "../support/launch.ts";
import { ADMIN, eventually, leaderFirst, type Site, startAll, startThree } from "./site.ts";

const RECORD = "data/version-2/lastCommitted";
const WRITES = 20;

type Step = (current: Site) => Promise<unknown>;

/** `end` takes the current member down. It has started again when this returns. `first` comes before the writes. */
async function besideOldVolumes(end: Step, first?: Step) {
  const sites = await startThree(...ADMIN, "preAllocSize=1");
  await (await sites[0]!.connect()).create("/early");
  await Promise.all(sites.map(({ server }) => server.stop()));
  const [current, ...old] = sites as [Site, Site, Site];
  for (const site of old) fs.cpSync(site.path("data/version-2"), site.path("copy"), { recursive: true });
  await startAll(sites);
  await first?.(current);
  await leaderFirst(sites);
  const zk = await current.connect();
  for (let i = 0; i < WRITES; i++) await zk.create(`/late${i}`);
  await zk.close();
  await end(current);
  for (const site of old) {
    await site.server.kill();
    fs.rmSync(site.path("data/version-2"), { recursive: true });
    fs.renameSync(site.path("copy"), site.path("data/version-2"));
  }
  // The last start gives them a later epoch than the current member's.
  for (let starts = first ? 2 : 1; starts > 0; starts--)
    await Promise.all((await startAll(old)).map(({ server }) => server.stop()));
  await startAll(old);
  await (await old[0].connect()).create("/other");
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

function countsOf(site: Site, copy: string): number[] {
  const { stdout } = runVivarium(["data", "accept-loss", site.file, "--copy", copy, "--dry-run"]);
  return Array.from(stdout.matchAll(/^Readable writes.*?: (\d+)/gm), ([, count]) => Number(count));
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
  expect(countsOf(current, theirs!)).toEqual([WRITES]);
  expect(countsOf(current, own!)).toEqual([0]);
  expect(countsOf(old[0]!, own!)).toEqual([2, 1]);
  expect(await countAt(old[0]!)).toBe(0);

  current.write("data/accept-loss", `${Date.now()} ${own}`);
  for (const site of await leaderFirst(sites)) expect(await countAt(site)).toBe(WRITES);
});

test("a member waits beside volumes from before an online restore", async () => {
  const { sites, current } = await besideOldVolumes(stop, async (site) => {
    const headers = { authorization: "ip" };
    const backup = await (await site.http("snapshot", { headers })).arrayBuffer();
    expect((await site.http("restore", { method: "POST", headers, body: backup })).status).toBe(200);
  });
  const [own] = await offersOf(current);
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
