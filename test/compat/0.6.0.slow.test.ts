/** What users stored with release 0.6.0 opens whole. Its commit 6d7d2119 wrote fixtures/0.6.0; never regenerate it. */
import { describe, expect, test } from "vitest";
import { readScenario } from "../../sim/index.ts";
import { eventually, shell } from "../net/site.ts";
import { runVivarium } from "../support/launch.ts";
import { linesOf, Release } from "./release.ts";
import { fullTest } from "../support/size.ts";

const release = new Release("0.6.0");

test("a standalone server's data directory written by 0.6.0 still opens, with all its znodes", async () => {
  await release.expectTree(await release.fill("standalone").start(), "standalone.json");
});

test("members' data directories written by 0.6.0 still open without a repair, with all their znodes", () =>
  release.expectMembersOpen());

fullTest.each(["standalone", "member-1"])("data verify accepts the data directory %s written by 0.6.0", (name) =>
  release.expectVerifies(name),
);

test("a backup saved by 0.6.0 can still be restored", async () => {
  const site = await release.restoreBackup();
  await eventually(() => release.expectTree(site, "standalone.json"));
});

fullTest.each(["export.jsonl", "live-export.jsonl"])(
  "%s of 0.6.0 is imported with its data, ACLs, modes, counters and versions",
  (file) => release.expectImports(file),
);

test("an export of the data of 0.6.0 has every value that 0.6.0 wrote", () => {
  const { stdout } = runVivarium(["data", "export", release.fill("standalone").file, "/app"]);
  const [{ version: _version, ...head }, ...rest] = linesOf(release.read("export.jsonl"));
  expect(linesOf(stdout)).toMatchObject([head, ...rest]);
});

/** A queue with the jobs "old 0" to "old 5" was deleted, and created again with "new 0" to "new 2". Then 0.6.0 imported it. */
async function queueOf(name: string) {
  const site = await release.fill(name).start();
  const zk = await site.connect();
  const paths = async () => (await zk.getChildren("/q")).toSorted().map((child) => `/q/${child}`);
  const dataOf = async (path: string) => Buffer.from((await zk.getData(path)).data!).toString();
  return {
    consume: (...numbers: number[]) => Promise.all(numbers.map((n) => zk.delete(`/q/job-000000000${n}`))),
    jobs: async () => Promise.all((await paths()).map(dataOf)),
    acls: async () => Promise.all((await paths()).map(async (path) => (await zk.getACL(path)).acl)),
    repeat: (flags = "") =>
      shell(
        `127.0.0.1:${site.server.clientPort}`,
        `import -y -counters -renumber -skip newer ${flags} "${site.path("deleted.jsonl")}"\n`,
      ),
  };
}

const NEWER = ["new 0", "new 1", "new 2"];

// "old 3" to "old 5" are back under their numbers, and "old 0" as number 6. The create of "old 1" as number 7 had no
// reply, and that of "old 2" did not reach the server.
describe("the repetition of an import in which 0.6.0 was killed", () => {
  test("brings each job back once, with its final ACL", async () => {
    const { repeat, jobs, acls } = await queueOf("standalone-in-import");
    const output = await repeat();
    expect(await jobs(), output).toEqual([...NEWER, "old 3", "old 4", "old 5", "old 0", "old 1", "old 2"]);
    for (const acl of await acls()) expect(acl).toEqual([{ perms: 31, scheme: "world", id: "anyone" }]);
  });

  test("leaves out the jobs that were consumed since", async () => {
    const { consume, repeat, jobs } = await queueOf("standalone-in-import");
    await consume(3, 6);
    const output = await repeat();
    expect(await jobs(), output).toEqual([...NEWER, "old 4", "old 5", "old 1", "old 2"]);
  });

  test("asks about a consumed job whose create had no reply", async () => {
    const { consume, repeat, jobs } = await queueOf("standalone-in-import");
    await consume(7);
    expect(await repeat()).toContain("in doubt: /q/job-0000000001");
    expect(await jobs()).toEqual([...NEWER, "old 3", "old 4", "old 5", "old 0"]);
  });
});

// "old 3" was consumed, and then 0.6.0 repeated that import to its end.
test("the journal of an import that 0.6.0 finished tells jobs consumed before its end from those deleted later", async () => {
  const { consume, repeat, jobs } = await queueOf("standalone-after-import");
  await consume(4);
  expect(await repeat()).toContain("1 node in doubt: /q/job-0000000004");
  const output = await repeat("-doubtful");
  expect((await jobs()).toSorted(), output).toEqual([...NEWER, "old 0", "old 1", "old 2", "old 4", "old 5"]);
});

fullTest("a scenario with repetitions and a lossy link is read as 0.6.0 saved it, and passes", () => {
  expect(readScenario(release.read("scenario-with-repeats.json"))).toEqual(readScenario(release.read("scenario.json")));
  release.expectScenarioReplays("scenario.json");
});

fullTest("the example outages of 0.6.0 still meet their expectations", () => {
  const { stdout } = runVivarium(["replay", release.path("outages"), "--json"]);
  expect(JSON.parse(stdout)).toMatchObject({ passed: 3, failed: 0, errors: 0 });
});

fullTest("a saved run of 0.6.0 still fails the same way", () => {
  expect(release.replayRun("saved-run.json", "../0.1.0/lock.mjs")).toMatchObject({
    seed: 1,
    violation: { property: "one at a time: the lock", at: expect.closeTo(1132, -1) },
  });
});

fullTest.each(["failed-campaign/commit-without-quorum-seed-1.json", "commit-without-quorum-seed-1.shrunk.json"])(
  "the failure file %s of 0.6.0 is read with every field, and still violates its invariant",
  (file) => release.expectFailureReplays(file, "Q1"),
);

fullTest("a simulation campaign's report from 0.6.0 keeps every field when merged", () => {
  release.expectReportMerges();
});
