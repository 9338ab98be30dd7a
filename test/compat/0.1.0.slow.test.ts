/** What users stored with release 0.1.0 opens whole. Its commit 9c2241f wrote fixtures/0.1.0; never regenerate it. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { connect, startServer } from "../../net/index.ts";
import { readScenario, writeScenario } from "../../sim/index.ts";
import { runNode } from "../support/launch.ts";
import { sample } from "../support/size.ts";

const FIXTURES = fileURLToPath(new URL("fixtures/0.1.0", import.meta.url));
const VIVARIUM = fileURLToPath(new URL("../../dist/cli/main.js", import.meta.url));
const copy = mkdtempSync(path.join(tmpdir(), "vivarium-compat-"));
cpSync(FIXTURES, copy, { recursive: true });
afterAll(() => rmSync(copy, { recursive: true }));

const read = (file: string) => readFileSync(path.join(copy, file), "utf8");
const node = (args: string[], env = {}) => runNode(args, { cwd: copy, env });

test("a data directory from an earlier release opens with every znode's data, stat and ACL", async () => {
  const dataDir = path.join(copy, "data");
  const server = await startServer({
    clientPort: 0,
    clientPortAddress: "127.0.0.1",
    dataDir,
    extendedTypesEnabled: true,
  });
  const zk = await connect(`127.0.0.1:${server.clientPort}`);
  onTestFinished(async () => {
    await zk.close();
    await server.stop();
  });
  const tree: Record<string, unknown> = {};
  for (const each of ["/app", ...(await zk.getChildren("/app")).map((name) => `/app/${name}`)]) {
    const { data, stat } = await zk.getData(each);
    tree[each] = { data: data && Buffer.from(data).toString("hex"), stat, acl: (await zk.getACL(each)).acl };
  }
  const json = JSON.stringify(tree, (_, value) => (typeof value === "bigint" ? String(value) : value));
  expect(JSON.parse(json)).toEqual(JSON.parse(read("tree.json")));
});

test.each(sample(["scenario.json", "drawn-scenario.json"]))(
  "the scenario %s from 0.1.0 is rewritten with every field, and replays",
  (file) => {
    expect(JSON.parse(writeScenario(readScenario(read(file))))).toMatchObject(JSON.parse(read(file)));
    expect(node([VIVARIUM, "replay", file]).status).toBe(0);
  },
);

test("a scenario file from an earlier release still exposes the bug that it was written for", () => {
  const { status, stdout } = node([VIVARIUM, "replay", "scenario.json", "--mutant", "diff-when-absent"]);
  expect(stdout).toContain("I6");
  expect(status).toBe(1);
});

test("a failing run saved by release 0.1.0 replays with the same failure", () => {
  // Another first seed, so that a search that ignored the file would not find the same run.
  const env = { VIVARIUM_REPLAY: "saved-run.json", VIVARIUM_SEED: "500" };
  const { stdout } = node([path.join(FIXTURES, "lock.mjs")], env);
  // The servers' start takes about a millisecond more than in that release.
  const violation = { property: "one at a time: the lock", at: expect.closeTo(1131, -1) };
  expect(JSON.parse(stdout)).toMatchObject({ seed: 1, violation });
});

test.each(
  sample([
    ["campaign", 0],
    ["failed-campaign", 1],
  ]),
)("the old report in %s keeps every field through a merge", (name, code) => {
  const { status, stderr } = node([VIVARIUM, "explore", "merge", name, "--out", `${name}-merged`]);
  expect({ status, stderr }).toEqual({ status: code, stderr: "" });
  expect(JSON.parse(read(`${name}-merged/report.json`))).toMatchObject(JSON.parse(read(`${name}/report.json`)));
});
