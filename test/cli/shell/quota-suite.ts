/** The shell's quota commands on half-made quotas and at the same time. Our server and Apache's both run these tests. */
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { Shell } from "../../../cli/shell/session.ts";
import type { ZooKeeper } from "../../../core/client/zookeeper.ts";
import { open } from "../../../net/client/client.ts";

const ROOT = "/zookeeper/quota";
const PATH = "/tenant/app";
const [TOP, NODE] = [`${ROOT}/tenant`, `${ROOT}${PATH}`];
const [LIMITS, STATS] = [`${NODE}/zookeeper_limits`, `${NODE}/zookeeper_stats`];

/** The nodes that an interrupted command can leave, in the order of their creation. */
const HALF_MADE = [
  ["one parent", [TOP]],
  ["only parents", [TOP, NODE]],
  ["only limits", [TOP, NODE, LIMITS]],
  ["only stats", [TOP, NODE, STATS]],
  ["stats that are older than the limits", [TOP, NODE, STATS, `${PATH}/uncounted`, LIMITS]],
] as const;

/** A connected shell that is closed after the test. `run` gives a command's errors, and its exit code unless that is 0. */
export async function shellAt(server: string) {
  const errors: string[] = [];
  const print = () => {};
  const settings = { server, client: { sessionTimeout: 10_000 }, json: false, version: "test", open };
  const shell = new Shell({ ...settings, print, printEvent: print, printError: (text) => errors.push(text) });
  onTestFinished(() => shell.close());
  await shell.connect().connected();
  const run = async (line: string): Promise<string[]> => {
    await shell.runLine(line);
    return [...errors.splice(0), ...(shell.exitCode === 0 ? [] : [`exit ${shell.exitCode}`])];
  };
  return { zk: shell.zk!, run };
}

export const textAt = async (zk: ZooKeeper, path: string) => new TextDecoder().decode((await zk.getData(path)).data!);

/** Creates children of `path` until one is refused, and returns the size of its subtree. */
export async function fill(zk: ZooKeeper, path: string): Promise<number> {
  const creating = async () => {
    for (let i = 0; i < 10; i++) await zk.create(`${path}/n`, "", { mode: "persistent_sequential" });
  };
  await expect(creating()).rejects.toMatchObject({ code: "QUOTAEXCEEDED" });
  return 1 + (await zk.getChildren(path)).length;
}

/** `address` is that of a server with `enforceQuota`. */
export function testQuotaCommands(address: () => string): void {
  let zk: ZooKeeper;
  let run: (line: string) => Promise<string[]>;
  const leave = async (nodes: readonly string[]) => {
    for (const node of nodes) await zk.create(node, node === LIMITS ? "count=-1,bytes=900" : "");
  };
  /** Runs each line in a shell of its own, all at once. */
  const together = async (...lines: string[]) => {
    const shells = await Promise.all(lines.map(() => shellAt(address())));
    return Promise.all(shells.map((shell, i) => shell.run(lines[i]!)));
  };

  beforeEach(async () => {
    ({ zk, run } = await shellAt(address()));
    await leave(["/tenant", PATH, "/tenant/other"]);
  });
  afterEach(async () => {
    for (const top of ["/tenant", TOP]) if (await zk.exists(top)) await zk.delete(top, { recursive: true });
  });

  test("setquota creates all nodes of a quota in one txn", async () => {
    expect(await run(`setquota -N 3 ${PATH}`)).toEqual([]);
    const stats = await Promise.all([TOP, NODE, LIMITS, STATS].map((path) => zk.exists(path)));
    expect(new Set(stats.map((stat) => stat!.czxid)).size).toBe(1);
    expect(await fill(zk, PATH)).toBe(3);
  });

  test.each(HALF_MADE)("setquota completes a quota with %s, and keeps its other limits", async (_, nodes) => {
    await leave(nodes);
    await zk.create(`${PATH}/later`, "abc");
    expect(await run(`setquota -N 5 ${PATH}`)).toEqual([]);
    expect(await textAt(zk, LIMITS)).toContain(`count=-1,bytes=${nodes.includes(LIMITS) ? 900 : -1}=;`);
    expect(await fill(zk, PATH)).toBe(5);
    expect(await textAt(zk, STATS)).toBe("count=5,bytes=3");
  });

  test.each(HALF_MADE)("delquota removes a quota with %s", async (_, nodes) => {
    await leave(nodes);
    expect(await run(`delquota ${PATH}`)).toEqual([]);
    expect(await zk.getChildren(ROOT)).toEqual([]);
    expect(await run(`delquota ${PATH}`)).toEqual([`quota for ${PATH} does not exist.`, "exit 1"]);
  });

  test("delquota of one limit completes the quota, and creates none", async () => {
    expect(await run(`delquota -b ${PATH}`)).toEqual([`quota for ${PATH} does not exist.`, "exit 1"]);
    await leave([TOP, NODE, LIMITS]);
    expect(await run(`delquota -b ${PATH}`)).toEqual([]);
    expect([await textAt(zk, LIMITS), await textAt(zk, STATS)]).toEqual(["count=-1,bytes=-1", "count=1,bytes=0"]);
  });

  test("delquota leaves the quotas of other paths, and their parents", async () => {
    await run(`setquota -N 3 ${PATH}`);
    for (const path of ["/tenant", "/tenant/other", `${PATH}/below`, "/", "tenant"])
      expect(await run(`delquota ${path}`)).toEqual([`quota for ${path} does not exist.`, "exit 1"]);
    expect(await run(`delquota ${PATH}/zookeeper_stats`)).toEqual([expect.stringMatching(/cannot have a/), "exit 1"]);
    expect(await fill(zk, PATH)).toBe(3);
  });

  test("a delquota that cannot delete one node deletes neither", async () => {
    await run(`setquota -N 3 ${PATH}`);
    await zk.create(`${STATS}/child`);
    expect(await run(`delquota ${PATH}`)).toEqual([`Node not empty: ${STATS}`, "exit 1"]);
    expect(await fill(zk, PATH)).toBe(3);
  });

  test("listquota warns of a quota without its stats node", async () => {
    await leave([TOP, NODE, LIMITS]);
    expect(await run(`listquota ${PATH}`)).toContainEqual(expect.stringMatching(/has no effect.*setquota/));
  });

  test("setquota refuses a path whose quota nodes would pass for those of its parent", async () => {
    await zk.create(`${PATH}/zookeeper_limits`);
    expect(await run(`setquota -n 1 ${PATH}/zookeeper_limits`)).toEqual([
      "a path with the name zookeeper_limits cannot have a quota",
      "exit 1",
    ]);
    expect(await zk.getChildren(ROOT)).toEqual([]);
  });

  test.each([["nothing", []], ...HALF_MADE])("concurrent setquotas after %s set every limit", async (_, nodes) => {
    await leave(nodes);
    const lines = ["-n 7", "-b 8", "-N 4", "-B 9"].map((limit) => `setquota ${limit} ${PATH}`);
    expect(await together(...lines, "setquota -N 2 /tenant/other")).toEqual([[], [], [], [], []]);
    expect(await textAt(zk, LIMITS)).toBe("count=7,bytes=8=;byteHardLimit=9;countHardLimit=4");
    expect([await fill(zk, PATH), await fill(zk, "/tenant/other")]).toEqual([4, 2]);
  });

  test.each([["nothing", []], HALF_MADE[1]])("of two nested setquotas after %s, one fails", async (_, nodes) => {
    await leave(nodes);
    const results = await together("setquota -n 9 /tenant", `setquota -n 9 ${PATH}`);
    expect(results.flat()).toEqual([expect.stringContaining("which has a quota"), "exit 1"]);
  });

  test("concurrent delquotas leave no node, and one for each path succeeds", async () => {
    for (const path of [PATH, "/tenant/other"]) await run(`setquota -n 9 ${path}`);
    const [other, ...same] = await together("delquota /tenant/other", `delquota ${PATH}`, `delquota ${PATH}`);
    expect(other).toEqual([]);
    expect(same).toContainEqual([]);
    expect(same.flat().filter((line) => !/does not exist\.$|^exit 1$/.test(line))).toEqual([]);
    expect(await zk.getChildren(ROOT)).toEqual([]);
  });

  test("a setquota and a delquota at once leave a whole quota or none", async () => {
    await run(`setquota -n 9 ${PATH}`);
    const lines = [`delquota ${PATH}`, `setquota -N 3 ${PATH}`, "setquota -N 2 /tenant/other"];
    expect(await together(...lines)).toEqual([[], [], []]);
    expect((await zk.exists(LIMITS)) === null).toBe((await zk.exists(STATS)) === null);
    expect(await fill(zk, "/tenant/other")).toBe(2);
  });
}
