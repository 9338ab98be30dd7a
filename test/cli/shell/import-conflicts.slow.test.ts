/** What an import does about counters, versions, displaced nodes and ACLs. */
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { LossyProxy } from "../../support/lossy-proxy.ts";
import { interrupted, node, setUp } from "./import-bench.ts";

const PRINTED = ["import", "-y", "-counters", "-renumber"];
const UNDO = [...PRINTED, "-skip", "newer"];
const SEQUENTIAL = { mode: "persistent_sequential" } as const;
const recorded = (path, fields = {}) => node(path, { counter: 0, czxid: "0xfffff", ...fields });
const job = (n: number) => `/q/job-${String(n).padStart(10, "0")}`;
const world = (perms) => [{ scheme: "world", id: "anyone", perms }];

/** The export has the jobs `old`, and the live queue has `newer`. */
async function queue(old: string[], newer: string[], options?) {
  const bench = await setUp(options);
  const { zk, write, text } = bench;
  write(recorded("/q", { counter: old.length + 2 }), ...old.map((data, n) => recorded(job(n), { data })));
  await zk.create("/q", "old");
  for (const data of newer) await zk.create("/q/job-", data, SEQUENTIAL);
  const jobs = async () =>
    (await Promise.all((await zk.getChildren("/q")).toSorted().map((name) => text(`/q/${name}`)))).join("");
  return { ...bench, jobs };
}

test("the counter of a drained parent is exported, warned of, and restored", async () => {
  const { zk, run, file } = await setUp();
  await zk.create("/q");
  for (let i = 0; i < 30; i++) await zk.delete(await zk.create("/q/job-", "", SEQUENTIAL));
  await run("export", "/q", file);
  await zk.delete("/q");
  expect((await run("import", file)).text).toContain("/q has given out the number 29");
  expect(await run(...UNDO, file)).toEqual({
    code: 0,
    text: expect.stringMatching(/60 writes[^]*Stop the application/),
  });
  expect(await zk.create("/q/job-", "", SEQUENTIAL)).toBe(job(30));
});

test("a number in a name does not move a recorded counter", async () => {
  const { zk, run, file, write } = await setUp();
  write(recorded("/q", { counter: 1 }), recorded(job(5000)));
  await run(...UNDO, file);
  expect(await zk.create("/q/job-", "", SEQUENTIAL)).toBe(job(1));
});

test("a counter over the limit fails the import, until the operator skips it or raises the limit", async () => {
  const { zk, run, file, write } = await setUp();
  write(recorded("/q", { counter: 250 }));
  const failure = { code: 1, text: expect.stringMatching(/FAILED for 1 counter: \/q .*-limit 250/) };
  for (let i = 0; i < 2; i++) expect(await run(...UNDO, "-limit", "249", file)).toEqual(failure);
  expect((await run(...UNDO, "-limit", "249", "-skip", "over-limit", file)).code).toBe(0);
  expect((await run(...UNDO, "-limit", "250", file)).code).toBe(0);
  expect(await zk.create("/q/job-", "", SEQUENTIAL)).toBe(job(250));
});

test("-versions keeps newer data, and works on large and read-only nodes", async () => {
  const { zk, run, file, write, text } = await setUp();
  const data = "x".repeat(1_047_000);
  write(recorded("/a", { version: 7 }), recorded("/a/b", { version: 130, counter: 3, data, acl: world("r") }));
  await zk.create("/a", "new");
  expect(await run(...UNDO, "-versions", file)).toMatchObject({ code: 0 });
  expect([await text("/a"), (await zk.exists("/a")).version, (await text("/a/b")) === data]).toEqual(["new", 8, true]);
  expect(await zk.getACL("/a/b")).toMatchObject({ acl: world(1), stat: { version: 130, cversion: 6 } });
});

test("displaced jobs are named and fail the import, until they are skipped or renumbered", async () => {
  const { zk, run, file, jobs } = await queue(["a", "b", "c"], ["X", "Y"]);
  const failure = { code: 1, text: expect.stringContaining(`FAILED for 2 nodes: ${job(0)}, ${job(1)}`) };
  for (const flag of ["-counters", "-data"]) expect(await run("import", "-y", flag, file)).toEqual(failure);
  expect((await run("import", "-y", "-skip", "displaced", file)).code).toBe(0);
  // A new job with equal data is no copy.
  await zk.create("/q/job-", "a", SEQUENTIAL);
  expect([(await run(...UNDO, file)).code, await jobs()]).toEqual([0, "XYcaab"]);
  await zk.delete(job(0));
  expect([(await run("import", "-y", file)).code, await jobs()]).toEqual([0, "Ycaab"]);
});

test("a job that is displaced after the preview is renumbered too", async () => {
  const { zk, shell, run, file, jobs } = await queue(["a", "b"], []);
  const multi = shell.zk!.multi.bind(shell.zk);
  vi.spyOn(shell.zk!, "multi").mockImplementationOnce((...args) =>
    zk.create("/q/job-", "X", SEQUENTIAL).then(() => multi(...args)),
  );
  expect([(await run(...UNDO, file)).code, await jobs()]).toEqual([0, "Xba"]);
});

test("a lost reply does not double a renumbered job", async () => {
  const { shell, run, file, jobs, port } = await queue(["precious", "b"], ["X", "Y"]);
  const proxy = await LossyProxy.to(port);
  onTestFinished(() => shell.close().then(() => proxy.close()));
  await run("connect", `127.0.0.1:${proxy.port}`);
  proxy.loseAnswerTo("precious");
  expect([(await run(...UNDO, file)).code, await jobs(), proxy.cuts]).toEqual([0, "XYpreciousb", 1]);
});

test("an import that is interrupted at any write and repeated has the same result", async () => {
  const { zk, shell, run, file, write, text } = await setUp();
  write(
    recorded("/q", { counter: 220, version: 120, acl: world("cdr") }),
    recorded(job(0), { counter: 5, version: 2, acl: world("dr") }),
    recorded(`${job(0)}/part`),
    ...[1, 2].map((n) => recorded(job(n))),
  );
  const undo = () => run(...UNDO, "-versions", "-acls", file);
  for (let writes = 0, wasCut = true; wasCut; writes++) {
    await zk.create("/q", "old");
    for (const data of ["X", "Y"]) await zk.create("/q/job-", data, SEQUENTIAL);
    wasCut = await interrupted(shell, writes, undo);
    expect(await undo()).toMatchObject({ code: 0 });
    expect(await zk.getACL("/q")).toMatchObject({ acl: world(13), stat: { numChildren: 5, version: 120 } });
    expect(await zk.getACL(job(220))).toMatchObject({ acl: world(9), stat: { cversion: 9, version: 2 } });
    expect([await text(`${job(220)}/part`), await zk.getChildren(job(0))]).toEqual(["old", []]);
    expect(await zk.create("/q/job-", "", SEQUENTIAL)).toBe(job(222));
    await zk.delete("/q", { recursive: true });
  }
});

test("ACLs and data are replaced separately, and an ACL that locks this client out is a failure", async () => {
  const { zk, run, file, write, text } = await setUp();
  write(recorded("/a"), recorded("/a/gone"));
  await zk.create("/a", "new", { acl: world(19) });
  const replace = async (flag) => [
    (await run("import", "-y", flag, "-skip", "missing", file)).code,
    await text("/a"),
    (await zk.getACL("/a")).acl,
  ];
  expect(await replace("-data")).toEqual([0, "old", world(19)]);
  await zk.setData("/a", "new");
  expect(await replace("-acls")).toEqual([0, "new", world(31)]);
  expect(await zk.getChildren("/a")).toEqual([]);
  await zk.setACL("/a", world(2));
  expect(await run("import", "-y", "-acls", "-skip", "missing", file)).toEqual({
    code: 1,
    text: expect.stringContaining("FAILED for 1 node: /a "),
  });
});

test("-list has the whole plan as JSON", async () => {
  const { run, file } = await queue(["a", "b"], ["X"], { json: true });
  expect(JSON.parse((await run("import", "-list", "-counters", file)).text)).toMatchObject({
    imported: false,
    advanceWrites: 4,
    plan: [
      { kind: "missing", action: "create", path: job(1) },
      { kind: "displaced", action: "fail", path: job(0) },
      { kind: "counter", action: "advance", path: "/q", from: 2, to: 4 },
      { kind: "recreated", action: "keep", path: "/q" },
    ],
  });
});

test("under a chroot, the preview and the list have full paths", async () => {
  const { run, file, hosts } = await queue([], []);
  await run("connect", `${hosts}/q`);
  expect((await run("import", "-list", file)).text).toMatch(
    /^missing +create +\/q\/q\n[^]*for \/q\/q\.\n.*created: \/q\/q/,
  );
});

test("flags that would have no effect are refused", async () => {
  const { run, file } = await queue([], []);
  for (const flags of [
    "-renumber",
    "-append",
    "-limit 5",
    "-skip all",
    "-doubtful -skip doubtful",
    "-append -counters -renumber -skip newer",
    "-renumber -counters -skip displaced",
  ])
    expect(await run("import", ...flags.split(" "), file)).toEqual({
      code: 1,
      text: expect.stringMatching(`^${flags.split(" ")[0]} `),
    });
});

test("newer nodes with reused numbers stop the import before any write, until the operator chooses", async () => {
  const { zk, run, file, jobs } = await queue(["a"], ["X", "Y"]);
  const before = await zk.exists("/q");
  expect(await run(...PRINTED, file)).toEqual({
    code: 1,
    text: expect.stringMatching(/2 nodes with reused numbers[^]*add -skip newer[^]*add -append/),
  });
  expect([await zk.exists("/q"), fs.existsSync(`${file}.journal`)]).toEqual([before, false]);
  expect([(await run(...UNDO, file)).code, await jobs()]).toEqual([0, "XYa"]);
});

test("-append also renumbers the entries that the reader of a recreated log has passed", async () => {
  for (let writes = 0, wasCut = true; wasCut; writes++) {
    const { zk, shell, run, file, jobs } = await queue(["a", "b"], ["X"]);
    await zk.delete(job(0));
    expect(await run(...PRINTED, file)).toEqual({ code: 1, text: expect.stringContaining("add -append") });
    const undo = () => run(...PRINTED, "-append", file);
    wasCut = await interrupted(shell, writes, undo);
    expect([(await undo()).code, await jobs(), await zk.exists(job(0))]).toEqual([0, "ba", null]);
  }
});

test("a lock's node needs no choice, and is never moved", async () => {
  const { zk, run, file } = await queue([], []);
  await zk.create("/q/job-", "", { mode: "ephemeral_sequential" });
  for (const flags of [[], ["-append"]]) expect((await run(...PRINTED, ...flags, file)).code).toBe(0);
  expect(await zk.exists(job(0))).not.toBeNull();
});

test("a node that gets a reused number during the import fails it", async () => {
  const { zk, shell, run, file, write } = await setUp();
  write(recorded("/q", { counter: 9 }));
  const multi = shell.zk!.multi.bind(shell.zk);
  vi.spyOn(shell.zk!, "multi").mockImplementationOnce((...args) =>
    multi(...args).then((results) => zk.create("/q/job-", "X", SEQUENTIAL).then(() => results)),
  );
  expect(await run(...PRINTED, file)).toEqual({
    code: 1,
    text: expect.stringContaining(`FAILED for 1 node: ${job(0)}`),
  });
});

test("-append moves the newer nodes once and in order, wherever it is interrupted", async () => {
  for (let writes = 0, wasCut = true; wasCut; writes++) {
    const { zk, shell, run, file, jobs } = await queue(["a"], ["X"]);
    await zk.create("/q/job-", "Y", { ...SEQUENTIAL, acl: world(1) });
    const undo = () => run(...PRINTED, "-append", file);
    wasCut = await interrupted(shell, writes, undo);
    expect([(await undo()).code, await jobs(), (await zk.getACL(job(5))).acl]).toEqual([0, "aXY", world(1)]);
  }
});

test("-append moves no node whose number was never used before", async () => {
  const { run, file, jobs } = await queue([], ["W", "X", "Y", "Z"]);
  const { code } = await run(...PRINTED, "-append", file);
  expect([code, await jobs()]).toEqual([0, "YZWX"]);
});

test("-append names and keeps the nodes that it cannot move", async () => {
  const { zk, run, file } = await queue(["a", "b"], ["X"]);
  await zk.create(`${job(0)}/part`);
  await zk.create("/q/job-", "Y", { mode: "ephemeral_sequential" });
  expect((await run(...PRINTED, "-append", "-limit", "0", file)).text).toContain("moves them only once the counter");
  expect(await run(...PRINTED, "-append", file)).toEqual({
    code: 1,
    text: expect.stringContaining(`FAILED for 1 node: ${job(0)} (-append cannot move`),
  });
  expect(await zk.getChildren("/q")).toHaveLength(4);
});

test("without the journal, the preview of a repeated import names the jobs that a client may have had", async () => {
  const { zk, run, file } = await queue(["a", "b", "c"], []);
  expect((await run(...UNDO, file)).text).not.toContain("consumed");
  await zk.delete(job(0));
  await zk.setData(job(1), "done");
  fs.rmSync(`${file}.journal`);
  expect((await run("import", file)).text).toContain(`rewritten 2 sequential nodes (${job(0)}, ${job(1)})`);
});

test("the preview warns if -acls widens the ACL of a recreated node", async () => {
  const { zk, run, file, write } = await setUp();
  write(recorded("/a", { acl: world("r") }), recorded("/a/secret"));
  await zk.create("/a");
  await zk.create("/a/secret", "new", { acl: [{ scheme: "ip", id: "127.0.0.1", perms: 31 }] });
  expect((await run("import", "-acls", file)).text).toContain("WIDER ACL than now (/a/secret)");
});

test("the preview names a newer job that cannot be told from the exported one", async () => {
  const { run, file } = await queue(["a", "b"], ["a", "X"]);
  expect((await run(...UNDO, file)).text).toContain(`will count as restored (${job(0)})`);
});
