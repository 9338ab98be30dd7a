/** The checks that the tests of all releases share. A release wrote its folder in fixtures; never regenerate one. */
import fs from "node:fs";
import path from "node:path";
import { expect } from "vitest";
import { formatSchedule, readSchedule } from "../../real/chaos/schedule.ts";
import { freePort } from "../../real/servers/free-port.ts";
import { readFailure } from "../../sim/explore/failure-file.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";
import { ADMIN, leaderFirst, shell, Site, threeSites } from "../net/site.ts";
import { runNode, runVivarium } from "../support/launch.ts";
import { MemoryDisk } from "../support/memory-disk.ts";

/** The release whose documented names and JSON fields are promised, and with which an ensemble may be mixed. */
export const LAST_RELEASE = { version: "0.12.0", commit: "5913fdc2" };

/** The folders in fixtures. A file manager may have left files of its own beside them. */
export const RELEASES: readonly string[] = fs
  .readdirSync(path.join(import.meta.dirname, "fixtures"))
  .filter((name) => /^\d/.test(name));

/** What the servers that wrote the data directories had in their zoo.cfg. */
export const SETTINGS: readonly string[] = ["dataLogDir=./log", "extendedTypesEnabled=true"];

export const linesOf = (text: string) =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));

/** The nodes of an export by their paths, without the czxids, which no import brings back. */
function nodesOf(text: string) {
  const nodes = linesOf(text).slice(1, -1);
  return Object.fromEntries(nodes.map(({ czxid: _czxid, ...node }) => [node.path, node]));
}

/** The files that one release wrote. Names are relative to its folder. */
export class Release {
  readonly #folder: string;

  constructor(name: string) {
    this.#folder = path.join(import.meta.dirname, "fixtures", name);
  }

  path(name: string): string {
    return path.join(this.#folder, name);
  }
  read(name: string): string {
    return fs.readFileSync(this.path(name), "utf8");
  }

  /** The snapshot directory of a fixture. */
  diskOf(name: string): MemoryDisk {
    const disk = new MemoryDisk();
    for (const file of fs.readdirSync(this.path(`${name}/data/version-2`)))
      disk.write(`data/version-2/${file}`, fs.readFileSync(this.path(`${name}/data/version-2/${file}`)));
    return disk;
  }

  /** Copies a directory into a site, by default that of a standalone server. */
  fill(name: string, site: Site = new Site(...SETTINGS)): Site {
    fs.cpSync(this.path(name), site.root, { recursive: true });
    return site;
  }

  /** The named directories as servers 1, 2 and 3, without those that are down. */
  async members(...names: (string | undefined)[]): Promise<Site[]> {
    const sites = await threeSites([...SETTINGS]);
    return sites.flatMap((site, i) => (names[i] === undefined ? [] : [this.fill(names[i], site)]));
  }

  /** A dynamic configuration file with free ports, because its own may be in use. */
  async withFreePorts(file: string): Promise<string> {
    const [start, ...parts] = this.read(file).split(/(?<=:)\d{5}/);
    let text = start!;
    for (const part of parts) text += `${await freePort()}${part}`;
    return text;
  }

  /** A standalone server that has accepted the release's backup. */
  async restoreBackup(): Promise<Site> {
    const site = await new Site(...ADMIN, ...SETTINGS).start();
    const body = fs.readFileSync(this.path("backup"));
    const response = await site.http("restore", { method: "POST", body, headers: { authorization: "digest a:b" } });
    expect(response.status).toBe(200);
    return site;
  }

  /** Replays a saved run, and returns the seed and the violation that `program` prints. */
  replayRun(file: string, program: string): unknown {
    // Another first seed, so that a search that ignored the file would not find the same run.
    const env = { VIVARIUM_REPLAY: this.path(file), VIVARIUM_SEED: "500" };
    return JSON.parse(
      runNode(["--import", new URL("fast-check-4.mjs", import.meta.url).href, this.path(program)], {
        cwd: new Site().root,
        env,
      }).stdout,
    );
  }

  /** Compares the data, stat and ACL of `/app` and its children with what the release served. */
  async expectTree(site: Site, file: string): Promise<void> {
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
    expect(JSON.parse(json)).toEqual(JSON.parse(this.read(file)));
  }

  /** member-1 and member-2 serve members.json without a repair. */
  async expectMembersOpen(): Promise<void> {
    const sites = await this.members("member-1", "member-2");
    await startAll(sites);
    for (const site of sites) {
      await this.expectTree(site, "members.json");
      expect(await metricOf(site, "repairs_finished")).toBe(0);
    }
  }

  /** An export of `/app` is imported into an empty server, which then exports the same nodes. */
  async expectImports(file: string): Promise<void> {
    const site = await new Site(...SETTINGS).start();
    // The import writes its journal beside the file.
    const copy = site.write(file, this.read(file));
    const output = await shell(`127.0.0.1:${site.server.clientPort}`, `import -y -counters -versions "${copy}"\n`);
    expect(output).not.toContain("lacks sequence counters");
    await site.server.stop();
    const { stdout } = runVivarium(["data", "export", site.file, "/app"]);
    expect(nodesOf(stdout), output).toMatchObject(nodesOf(this.read(file)));
  }

  expectVerifies(name: string): void {
    const [data, log] = [this.path(`${name}/data`), this.path(`${name}/log`)];
    const { status, stdout } = runVivarium(["data", "verify", data, "--log-dir", log]);
    expect(stdout).toContain("Recovery succeeds");
    expect(status).toBe(0);
  }

  /** A scenario file is read with every field, and its replay ends with `verdict`. */
  expectScenarioReplays(file: string, verdict = "Passed"): void {
    expect(JSON.parse(writeScenario(readScenario(this.read(file))))).toMatchObject(JSON.parse(this.read(file)));
    const { status, stdout } = runVivarium(["replay", this.path(file)]);
    expect([status, stdout]).toEqual([verdict === "Passed" ? 0 : 1, expect.stringContaining(`\n${verdict}`)]);
  }

  /** A failure file is read with every field, and its replay violates `invariant`. */
  expectFailureReplays(file: string, invariant: string): void {
    const { version: _version, failure: stored, ...fields } = JSON.parse(this.read(file));
    const { scenario, failure } = readFailure(this.read(file));
    expect(failure).toEqual(stored);
    expect(JSON.parse(writeScenario(scenario))).toMatchObject(fields);
    const { status, stdout } = runVivarium(["replay", this.path(file)]);
    expect(stdout).toMatch(new RegExp(`^${invariant} .* is violated`, "m"));
    expect(status).toBe(1);
  }

  expectReportMerges(): void {
    const out = new Site().path("merged");
    expect(runVivarium(["explore", "merge", this.path("failed-campaign"), "--out", out]).status).toBe(1);
    const merged = JSON.parse(fs.readFileSync(path.join(out, "report.json"), "utf8"));
    expect(merged).toMatchObject(JSON.parse(this.read("failed-campaign/report.json")));
  }

  expectScheduleReads(): void {
    const { schedule, isSaved } = readSchedule(this.path("chaos-schedule.json"), {});
    const { apache, target = apache ? "apache" : "vivarium" } = JSON.parse(this.read("chaos-schedule.json"));
    expect([schedule.target, isSaved]).toEqual([target, true]);
    expect(JSON.parse(formatSchedule(schedule))).toMatchObject(JSON.parse(this.read("chaos-schedule.json")));
  }
}

/** Starts the members, and waits until all serve. */
export async function startAll(sites: readonly Site[]): Promise<void> {
  await leaderFirst(await Promise.all(sites.map((site) => site.start())));
}

export async function metricOf(site: Site, name: string): Promise<number> {
  return Number(new RegExp(`^zk_${name}\\t(\\d+)$`, "m").exec(await site.word("mntr"))?.[1]);
}
