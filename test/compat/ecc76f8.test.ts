/** What users stored with commit ecc76f8 opens whole. That commit wrote fixtures/ecc76f8; never regenerate it. */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { formatSchedule, readSchedule } from "../../real/chaos/schedule.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { writeScenario } from "../../sim/index.ts";
import { readFailure } from "../../sim/explore/failure-file.ts";
import { ADMIN, eventually, leaderFirst, Site, threeSites } from "../net/site.ts";
import { COMMAND } from "../support/project.ts";

const fixture = (name: string): string => path.join(import.meta.dirname, "fixtures/ecc76f8", name);
const read = (name: string): string => fs.readFileSync(fixture(name), "utf8");
const vivarium = (...args: string[]) => spawnSync(process.execPath, [COMMAND, ...args], { encoding: "utf8" });

const SETTINGS = ["dataLogDir=./log", "extendedTypesEnabled=true"];

function fill(site: Site, name: string): Site {
  fs.cpSync(fixture(name), site.root, { recursive: true });
  return site;
}

/** The named directories as servers 1, 2 and 3, without those that are down. */
async function members(...names: (string | undefined)[]): Promise<Site[]> {
  return (await threeSites(SETTINGS)).flatMap((site, i) => (names[i] === undefined ? [] : [fill(site, names[i])]));
}

async function startAll(sites: readonly Site[]): Promise<void> {
  await leaderFirst(await Promise.all(sites.map((site) => site.start())));
}

/** Compares the data, stat and ACL of `/app` and its children with what that release served. */
async function expectTree(site: Site, file: string): Promise<void> {
  const zk = await site.connect();
  await zk.addAuth("digest", "ann:secret");
  await zk.sync("/");
  const tree: Record<string, unknown> = {};
  for (const each of ["/app", ...(await zk.getChildren("/app")).map((name) => `/app/${name}`)]) {
    const { data, stat } = await zk.getData(each);
    tree[each] = { data: data && Buffer.from(data).toString("hex"), stat, acl: (await zk.getACL(each)).acl };
  }
  await zk.close();
  const json = JSON.stringify(tree, (_, value) => (typeof value === "bigint" ? String(value) : value));
  expect(JSON.parse(json)).toEqual(JSON.parse(read(file)));
}

async function repairsOf(site: Site): Promise<number> {
  return Number(/^zk_repairs_finished\t(\d+)$/m.exec(await site.word("mntr"))?.[1]);
}

describe("a standalone server's data directory written by release ecc76f8", () => {
  test("still opens, with all its znodes", async () => {
    await expectTree(await fill(new Site(...SETTINGS), "standalone").start(), "standalone.json");
  });

  test("refuses to start if its newest txn log has been deleted", async () => {
    const site = fill(new Site(...SETTINGS), "standalone");
    fs.rmSync(site.path("log/version-2/log.8"));
    await expect(site.start()).rejects.toThrow("log.8");
  });
});

describe("an ensemble's data directories written by release ecc76f8", () => {
  test.each([
    ["two that logged every write", ["member-1", "member-2"]],
    ["one of them just after a SNAP", ["member-1", undefined, "member-after-snap"]],
  ])("still form a quorum that serves all znodes: %s", async (_, names) => {
    const sites = await members(...names);
    await startAll(sites);
    for (const site of sites) {
      await expectTree(site, "members.json");
      expect(await repairsOf(site)).toBe(0);
    }
  });

  test("record which members have joined, so a wiped member is known to have lost its data", async () => {
    const sites = await threeSites(SETTINGS);
    await startAll([fill(sites[0]!, "member-1"), fill(sites[1]!, "member-2")]);
    await leaderFirst([sites[0]!, sites[1]!, await sites[2]!.start()]);
    await expectTree(sites[2]!, "members.json");
    expect(await repairsOf(sites[2]!)).toBe(1);
    expect(sites[2]!.log).toContain("knows this server as a member");
  });

  test("finish an interrupted repair, and keep the damaged files that it had moved away", async () => {
    const sites = await members("member-1", "member-2", "member-in-repair");
    await startAll(sites);
    await expectTree(sites[2]!, "members.json");
    expect(await repairsOf(sites[2]!)).toBe(1);
    const aside = fs
      .readdirSync(fixture("member-in-repair"), { recursive: true, encoding: "utf8" })
      .filter((name) => name.includes("damaged-"));
    expect(aside).toHaveLength(2);
    for (const name of aside)
      expect(fs.readFileSync(sites[2]!.path(name))).toEqual(fs.readFileSync(fixture(`member-in-repair/${name}`)));
  });

  test("keep the dynamic configuration of a reconfig that removed server 3", async () => {
    const DYNAMIC = "zoo.cfg.dynamic.100000009";
    // Only the paths and the ports change, because those of the fixture may be in use.
    let dynamic = read(`reconfigured-1/${DYNAMIC}`);
    for (const port of dynamic.match(/(?<=:)\d{5}/g)!) dynamic = dynamic.replace(`:${port}`, `:${await freePort()}`);
    const sites = [1, 2].map((id) => {
      const site = fill(new Site(), `reconfigured-${id}`);
      site.write("zoo.cfg", read(`reconfigured-${id}/zoo.cfg`).replaceAll(/(?<==)\/.*\/r\d(?=\/)/g, site.root));
      site.write(DYNAMIC, dynamic);
      return site;
    });
    await startAll(sites);
    for (const site of sites) {
      await expectTree(site, "reconfigured.json");
      const conf = await site.word("conf");
      expect(conf.match(/^server\..*/gm)).toEqual(dynamic.trim().split("\n"));
      expect(conf).toContain("version=100000009");
    }
  });
});

test.each(["standalone", "member-1", "member-after-snap", "reconfigured-1"])(
  "data verify accepts the data directory %s written by release ecc76f8",
  (name) => {
    const { status, stdout } = vivarium("data", "verify", fixture(`${name}/data`), "--log-dir", fixture(`${name}/log`));
    expect(stdout).toContain("Recovery succeeds");
    expect(status).toBe(0);
  },
);

test("a backup taken by release ecc76f8 can still be restored", async () => {
  const site = await new Site(...ADMIN, ...SETTINGS).start();
  const body = fs.readFileSync(fixture("backup"));
  const response = await site.http("restore", { method: "POST", body, headers: { authorization: "digest a:b" } });
  expect(response.status).toBe(200);
  await eventually(() => expectTree(site, "standalone.json"));
});

test.each([
  ["saved-run.json", "../0.1.0/lock.mjs", { property: "one at a time: the lock", at: expect.closeTo(1132, -1) }],
  ["saved-values.json", "jobs.mjs", { property: "no duplicates", what: '4 nodes for {"name":"a","jobs":3}' }],
])("the run %s saved by release ecc76f8 still fails the same way", (file, program, violation) => {
  // Another first seed, so that a search that ignored the file would not find the same run.
  const env = { ...process.env, VIVARIUM_REPLAY: fixture(file), VIVARIUM_SEED: "500" };
  const { stdout } = spawnSync(process.execPath, [fixture(program)], { cwd: new Site().root, env, encoding: "utf8" });
  expect(JSON.parse(stdout)).toMatchObject({ seed: 1, violation });
});

test.each([
  ["failed-campaign/commit-without-quorum-seed-1.json", "Q1"],
  ["ack-before-sync-standalone-seed-1.shrunk.json", "D2"],
])("the old failure file %s is read with every field, and still violates invariant %s", (file, invariant) => {
  const { version: _version, failure: stored, ...fields } = JSON.parse(read(file));
  const { scenario, failure } = readFailure(read(file));
  expect(failure).toEqual(stored);
  expect(JSON.parse(writeScenario(scenario))).toMatchObject(fields);
  const { status, stdout } = vivarium("replay", fixture(file));
  expect(stdout).toMatch(new RegExp(`^${invariant} .* is violated`, "m"));
  expect(status).toBe(1);
});

test("a simulation campaign's report from release ecc76f8 keeps every field when merged", () => {
  const out = new Site().path("merged");
  expect(vivarium("explore", "merge", fixture("failed-campaign"), "--out", out).status).toBe(1);
  const merged = JSON.parse(fs.readFileSync(path.join(out, "report.json"), "utf8"));
  expect(merged).toMatchObject(JSON.parse(read("failed-campaign/report.json")));
});

test("a chaos fault schedule from release ecc76f8 is read with every field", () => {
  const schedule = readSchedule(fixture("chaos-schedule.json"), {});
  expect(JSON.parse(formatSchedule(schedule))).toMatchObject(JSON.parse(read("chaos-schedule.json")));
});
