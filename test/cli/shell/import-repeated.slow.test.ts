/** An import is repeated after clients have worked on what it had brought back. */
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { LossyProxy } from "../../support/lossy-proxy.ts";
import { interrupted, node, setUp } from "./import-bench.ts";

const UNDO = ["import", "-y", "-counters", "-renumber", "-skip", "newer"];
const recorded = (path, fields = {}) => node(path, { counter: 0, czxid: "0xfffff", ...fields });
const job = (n: number) => `/q/job-${String(n).padStart(10, "0")}`;

/** The export has `count` jobs, and the live queue has `newer`. */
async function queue(count: number, newer: string[] = [], parent = {}) {
  const bench = await setUp();
  const { zk, write, text, run, file } = bench;
  const old = Array.from({ length: count }, (_, n) => `precious ${n}`);
  write(recorded("/q", { counter: count + 2, ...parent }), ...old.map((data, n) => recorded(job(n), { data })));
  if (newer.length > 0) await zk.create("/q", "old");
  for (const data of newer) await zk.create("/q/job-", data, { mode: "persistent_sequential" });
  const done: string[] = [];
  const names = async () => ((await zk.exists("/q")) ? await zk.getChildren("/q") : []).toSorted();
  const consume = async (most = Infinity) => {
    const paths = (await names()).slice(0, most).map((name) => `/q/${name}`);
    done.push(...(await Promise.all(paths.map(text))));
    await Promise.all(paths.map((path) => zk.delete(path)));
    return done.toSorted();
  };
  const undo = (...flags) => run(...UNDO, ...flags, file);
  return { ...bench, all: [...old, ...newer].toSorted(), names, consume, undo };
}

test.each([
  [[], 5],
  [["X", "Y"], 5],
  [["X", "Y"], Infinity],
])("each job is done once, wherever the import is interrupted (newer: %j, consumed: %d)", async (newer, most) => {
  for (let writes = 0, wasCut = true; wasCut; writes++) {
    const { shell, all, consume, undo } = await queue(120, newer);
    wasCut = await interrupted(shell, writes, undo);
    await consume(most);
    expect(await (wasCut ? undo() : undo("-skip", "doubtful"))).toMatchObject({ code: 0 });
    expect(await consume()).toEqual(all);
  }
});

test("a job that a client has rewritten does not come back a second time", async () => {
  const { zk, names, undo } = await queue(2, ["X"]);
  await undo();
  const before = await names();
  for (const name of before) await zk.setData(`/q/${name}`, "done");
  expect([(await undo()).code, await names()]).toEqual([0, before]);
});

test.each([
  [["-skip", "doubtful"], 0],
  [["-doubtful"], 2],
])("consumed jobs whose create had no reply are named, and the operator chooses %j", async (flags, twice) => {
  const { shell, run, file, all, names, consume, undo } = await queue(250);
  await interrupted(shell, 1, undo, 1);
  await consume(2);
  expect(await undo()).toEqual({ code: 1, text: expect.stringContaining(`2 nodes in doubt: ${job(0)}, ${job(1)}\n`) });
  expect(await names()).toHaveLength(98);
  expect(await run(...UNDO, ...flags, file)).toMatchObject({ code: 0 });
  expect(await consume()).toEqual([...all, ...all.slice(0, twice)].toSorted());
});

test.each([[[]], [["X"]]])("a job that is consumed while the import reconnects is not doubled (%j)", async (newer) => {
  const { zk, shell, run, port, all, names, consume, undo } = await queue(1, newer);
  const proxy = await LossyProxy.to(port);
  onTestFinished(() => shell.close().then(() => proxy.close()));
  await run("connect", `127.0.0.1:${proxy.port}`);
  proxy.loseAnswerTo("precious");
  const sync = shell.zk!.sync.bind(shell.zk);
  vi.spyOn(shell.zk!, "sync").mockImplementation(async (...args) => {
    if (proxy.cuts > 0) await zk.sync("/").then(() => consume());
    return sync(...args);
  });
  expect(await undo()).toEqual({ code: 1, text: expect.stringContaining(`FAILED for 1 node: ${job(0)}`) });
  expect([await names(), await consume()]).toEqual([[], all]);
});

test("the journal does not apply to another ensemble, another path, or a parent that was deleted again", async () => {
  const [{ zk, run, file, names, undo }, other] = [await queue(3, ["X"]), await queue(3, ["X"])];
  await undo();
  expect([(await other.run(...UNDO, file)).code, await other.consume()]).toEqual([0, other.all]);
  await run(...UNDO, file, "/copy");
  await zk.delete("/q", { recursive: true });
  await undo();
  expect([(await names()).length, (await zk.getChildren("/copy")).length]).toEqual([3, 3]);
});

test("the jobs of a container that is gone are in doubt", async () => {
  const { zk, undo } = await queue(2, [], { mode: "container" });
  await undo();
  await zk.delete("/q", { recursive: true });
  expect(await undo()).toEqual({ code: 1, text: expect.stringContaining("2 nodes in doubt") });
});

test("without -renumber, only an import that has not succeeded leaves a journal", async () => {
  const { shell, run, file, all, names, consume } = await queue(120);
  const plain = () => run("import", "-y", file);
  await interrupted(shell, 2, plain);
  await consume();
  fs.appendFileSync(`${file}.journal`, '\n{"type":"crea');
  expect([(await plain()).code, await consume(), fs.existsSync(`${file}.journal`)]).toEqual([0, all, false]);
  expect([(await plain()).code, (await names()).length]).toEqual([0, 120]);
});

test("if the journal cannot be kept, -renumber is refused, and another import warns", async () => {
  const { zk, run, file, undo } = await queue(2);
  fs.writeFileSync(`${file}.journal`, "my notes");
  expect(await undo()).toEqual({ code: 1, text: expect.stringContaining("cannot keep its journal") });
  expect(await zk.exists("/q")).toBeNull();
  expect(await run("import", "-y", file)).toEqual({
    code: 0,
    text: expect.stringContaining("cannot keep its journal"),
  });
  expect(fs.readFileSync(`${file}.journal`, "utf8")).toBe("my notes");
});

test.each([[[]], [["X"]]])("jobs that are deleted again after a complete import need a choice (%j)", async (newer) => {
  const { zk, names, consume, undo } = await queue(2, newer);
  await undo();
  for (const name of await names()) await zk.delete(`/q/${name}`);
  expect(await undo()).toEqual({ code: 1, text: expect.stringMatching(/2 nodes in doubt[^]*second mistake/) });
  expect([(await undo("-skip", "doubtful")).code, await names()]).toEqual([0, []]);
  for (let i = 0; i < 2; i++) expect((await undo("-doubtful")).code).toBe(0);
  expect(await consume()).toEqual(["precious 0", "precious 1"]);
});

test("a node of another client under the name of a copy is not taken for that copy", async () => {
  const { zk, undo } = await queue(1, ["X"]);
  const acl = [{ scheme: "ip", id: "127.0.0.1", perms: 31 }];
  await undo();
  // This is how the ensemble looks after a rehearsal on its clone, or after a restore.
  await zk.delete(job(3));
  await zk.create(job(3), "secret", { acl });
  expect([(await undo("-acls")).code, (await zk.getACL(job(3))).acl]).toEqual([1, acl]);
});

test.each(["a preview", "an import to another path"])("%s keeps the journal of an interrupted import", async (step) => {
  const { shell, run, file, all, consume } = await queue(3);
  const plain = () => run("import", "-y", "-counters", file);
  await interrupted(shell, 2, plain);
  await consume();
  await (step === "a preview" ? run("import", file) : run("import", "-y", file, "/copy"));
  expect([(await plain()).code, await consume(), fs.existsSync(`${file}.journal`)]).toEqual([0, all, false]);
});

test("the journal of an undo does not change the plain imports to another path", async () => {
  const { zk, run, file, undo } = await queue(1);
  await undo();
  for (let i = 0; i < 2; i++) {
    expect((await run("import", "-y", file, "/copy")).code).toBe(0);
    await zk.delete("/copy/job-0000000000");
  }
});

test("an import that is repeated with access to the parent doubles no job", async () => {
  const { zk, run, all, consume, undo } = await queue(2);
  await zk.addAuth("digest", "app:secret");
  const acl = [
    { scheme: "world", id: "anyone", perms: 4 },
    { scheme: "auth", id: "", perms: 31 },
  ];
  await zk.create("/q", "old", { acl });
  expect((await undo()).text).toContain("Log in with addauth, and repeat");
  await consume();
  await run("addauth", "digest", "app:secret");
  expect([(await undo()).code, await consume()]).toEqual([1, all]);
  expect([(await undo("-skip", "doubtful")).code, await consume()]).toEqual([0, all]);
});

test("an import that another one overtakes doubles no job", async () => {
  const [{ shell, hosts, file, all, consume, undo }, other] = [await queue(2, ["X", "Y"]), await setUp()];
  await other.run("connect", hosts);
  const multi = shell.zk!.multi.bind(shell.zk);
  vi.spyOn(shell.zk!, "multi").mockImplementationOnce((...args) => other.run(...UNDO, file).then(() => multi(...args)));
  expect(await undo()).toEqual({ code: 1, text: expect.stringContaining("Another import") });
  expect([(await undo()).code, await consume()]).toEqual([0, all]);
});

test("-append puts no entry before a reader that has gone on during an interruption", async () => {
  const { shell, run, file, names, consume } = await queue(3, ["X", "Y"]);
  const append = (...flags) => run("import", "-y", "-counters", "-renumber", "-append", ...flags, file);
  await interrupted(shell, 1, append);
  await consume(2);
  expect(await append()).toEqual({ code: 0, text: expect.stringContaining("ORDER of the exported children of /q") });
  expect((await names()).map((name) => `/q/${name}`)).toEqual([2, 5, 6].map(job));
});

test("-append puts a renumbered entry that is deleted again behind the reader", async () => {
  const { zk, run, file, text } = await queue(1, ["X"]);
  const append = (...flags) => run("import", "-y", "-counters", "-renumber", "-append", ...flags, file);
  await append();
  await zk.delete(job(3));
  expect([(await append("-doubtful")).code, await text(job(5))]).toEqual([0, "precious 0"]);
});
