/** A wrong ACL or a deletion is undone by the commands that the tool prints. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import { expect, onTestFinished, test, vi } from "vitest";
import { formatSession } from "../../../core/base/ids.ts";
import { connect } from "../../../net/index.ts";
import { runVivarium } from "../../support/launch.ts";
import { printedImport } from "../../support/undo-drill.ts";
import { interrupted, setUp } from "../shell/import-bench.ts";

const world = (perms) => [{ scheme: "world", id: "anyone", perms }];
const only = (user, password = "pw") => [
  { scheme: "digest", id: `${user}:${createHash("sha1").update(`${user}:${password}`).digest("base64")}`, perms: 31 },
];
const acl = only("app");
const SEQUENTIAL = { mode: "persistent_sequential", acl };

async function site() {
  const bench = await setUp();
  const { zk, hosts, directory, run } = bench;
  const operator = await connect(hosts, { auth: ["app:pw", "ops:pw"].map((auth) => ({ scheme: "digest", auth })) });
  onTestFinished(() => operator.close());
  await zk.addAuth("digest", "app:pw");
  await zk.create("/app", "", { acl });
  return {
    ...bench,
    operator,
    logIn: (user) => run("addauth", "digest", `${user}:pw`),
    aclOf: async (path) => (await operator.getACL(path)).acl,
    printed: (root = "/app") => printedImport(directory, root, operator.session.id, directory),
  };
}

test.each([
  ["opened", world(31)],
  ["closed", only("ops")],
])("the ACLs of a tree that was %s come back, and later changes stay and are named", async (_, wrong) => {
  const { zk, operator, run, logIn, aclOf, printed, text } = await site();
  const [deleted, recreated, third] = ["/app/deleted", "/app/recreated", "/app/third"];
  for (const path of [deleted, recreated, third, "/app/queue"]) await zk.create(path, "secret", { acl });
  const member = await zk.create("/app/member", "", { mode: "ephemeral", acl });
  await operator.setACL("/app", wrong);
  const late = await zk.create("/app/queue/job-", "", SEQUENTIAL);
  for (const path of [deleted, recreated, third, "/app/queue", member, late]) await operator.setACL(path, wrong);
  const words = printed();
  for (const path of [deleted, recreated]) await operator.delete(path);
  await operator.create(recreated, "", { acl: wrong });
  await operator.setACL(third, world(1));
  await operator.setData(late, "newer");

  await logIn("ops");
  expect(await run(...words, "-y")).toEqual({
    code: 0,
    text: expect.stringMatching(
      /ACL of 4 nodes.\n.*deleted\) .*deleted.*\n.*recreated\) .*again.*\n.*third\) .*third.*$/,
    ),
  });
  for (const path of ["/app", "/app/queue", member, late]) expect(await aclOf(path)).toEqual(acl);
  expect([await aclOf(recreated), await aclOf(third)]).toEqual([wrong, world(1)]);
  expect([await zk.exists(deleted), await text(late)]).toEqual([null, "newer"]);
  expect(fs.readFileSync(words.at(-1), "utf8")).not.toContain("secret");
  for (const flag of ["-data", "-counters", "-overwrite"])
    expect(await run(...words, flag)).toEqual({ code: 1, text: expect.stringContaining(`${flag} does not go with`) });
});

test.each([
  ["may not read", only("ops")],
  ["may only read", world(1)],
  ["cannot tell from the right one", [...only("app", "typo"), ...world(1)]],
])("the import fails for an ACL that it %s, and says which login it needs", async (_, wrong) => {
  const { zk, operator, run, printed } = await site();
  await zk.setACL("/app", [...acl, ...world(1)]);
  await operator.setACL("/app", wrong);
  expect(await run(...printed(), "-y")).toEqual({
    code: 1,
    text: expect.stringMatching(/NOAUTH.*login with ADMIN.*super user.*security.md#acls-and-the-super-user/),
  });
});

test("an interrupted undo of ACLs is finished with the same login, also in /zookeeper", async () => {
  const { shell, operator, run, logIn, aclOf, printed } = await site();
  const paths = ["/", "/app", "/zookeeper", "/zookeeper/quota"];
  for (const path of paths) await operator.setACL(path, only("ops"));
  const words = [...printed("/"), "-y"];
  await logIn("ops");
  expect(await interrupted(shell, 2, () => run(...words))).toBe(true);
  expect(await run(...words)).toMatchObject({ code: 0 });
  expect(await Promise.all(paths.map(aclOf))).toEqual([world(31), acl, world(31), world(31)]);
});

test("a node that the session set twice gets its first ACL, or the one that another session set in between", async () => {
  const { zk, operator, run, logIn, aclOf, printed } = await site();
  const paths = ["/app", await zk.create("/app/b", "", { acl })];
  for (const path of paths) await operator.setACL(path, world(31));
  await zk.setACL("/app/b", world(17));
  for (const path of paths) await operator.setACL(path, only("ops"));
  await logIn("ops");
  await run(...printed(), "-y");
  expect(await Promise.all(paths.map(aclOf))).toEqual([acl, world(17)]);
});

test("the history names the session with the most ACLs first, and the export of a state prints no import", async () => {
  const { zk, operator, directory } = await site();
  for (const path of ["/", "/app"]) await operator.setACL(path, world(31));
  await zk.setACL("/app", acl);
  const { stderr } = runVivarium(["data", "history", directory, "/"]);
  expect(stderr.match(/(?<=--acls-set-by )\w+/g).map(BigInt)).toEqual([operator.session.id, zk.session.id]);
  expect(runVivarium(["data", "export", directory, "/"])).toMatchObject({
    status: 0,
    stderr: expect.not.stringContaining("vivarium shell"),
  });
});

test("a setAcl -R that was repeated points to the earlier session, and a chroot fails the import", async () => {
  const { zk, operator, run, printed, hosts } = await site();
  await zk.create("/app/b", "", { acl });
  await zk.setACL("/app", world(31));
  for (const path of ["/app", "/app/b"]) await operator.setACL(path, world(31));
  const words = [...printed(), "-y"];
  expect((await run(...words)).text).toMatch(/\(\/app\) .*earlier session.*$/);
  await run("connect", `${hosts}/app`);
  expect(await run(...words)).toEqual({ code: 1, text: expect.stringContaining("without a chroot") });
});

test("after a right ACL and a wrong one in one session, the advised --since exports the whole mistake", async () => {
  const { zk, operator, directory } = await site();
  await operator.setACL(await zk.create("/app/b"), acl);
  for (const path of ["/app", "/app/b"]) await operator.setACL(path, world(17));
  const words = ["data", "export", directory, "/app", "--acls-set-by", formatSession(operator.session.id)];
  const since = /--since \w+/.exec(runVivarium(words).stderr)[0].split(" ");
  expect(runVivarium([...words, ...since]).stdout.match(/"digest"/g)).toHaveLength(2);
});

async function lostCounter() {
  const bench = await site();
  await bench.zk.create("/app/counter", "5000", { acl });
  await bench.operator.delete("/app", { recursive: true });
  await bench.logIn("app");
  const ensurePath = (data = "") => bench.zk.create("/app/counter", data, { recursive: true });
  const before = (name, act) => {
    const send = bench.shell.zk[name].bind(bench.shell.zk);
    vi.spyOn(bench.shell.zk, name).mockImplementationOnce((...args) => act().then(() => send(...args)));
  };
  return { ...bench, ensurePath, before, words: bench.printed().toSpliced(1, 0, "-y") };
}

test("a placeholder gets its data back, and at no write may a stranger read that", async () => {
  const { zk, shell, run, ensurePath, words, text, aclOf } = await lostCounter();
  for (let writes = 0, wasCut = true; wasCut; writes++) {
    await ensurePath(writes % 2 ? null : "");
    expect((await run("import", "-y", words.at(-1))).text).toContain("Add -acls to restore both");
    wasCut = await interrupted(shell, writes, () => run(...words));
    if (await text("/app/counter")) expect(await aclOf("/app/counter")).not.toContainEqual(world(31)[0]);
    expect([(await run(...words)).code, await text("/app/counter"), await aclOf("/app/counter")]).toEqual([
      0,
      "5000",
      acl,
    ]);
    await zk.delete("/app", { recursive: true });
  }
});

test("a placeholder that appears after the preview gets its data back", async () => {
  const { run, ensurePath, before, words, text, aclOf } = await lostCounter();
  before("multi", ensurePath);
  expect([(await run(...words)).code, await text("/app/counter"), await aclOf("/app/counter")]).toEqual([
    0,
    "5000",
    acl,
  ]);
});

test.each(["before", "after"])("a counter that is written %s the preview is kept, and named last", async (when) => {
  const { zk, run, ensurePath, before, words, text, aclOf } = await lostCounter();
  await zk.create("/app", "");
  await ensurePath();
  if (when === "before") await zk.setData("/app/counter", "1");
  else before("setData", () => zk.setData("/app/counter", "1"));
  const result = await run(...words);
  expect([result.code, await text("/app/counter"), await aclOf("/app/counter")]).toEqual([0, "1", acl]);
  const [, flags] = /\(\/app\/counter\).* with only (.*)\.$/.exec(result.text);
  await run("import", "-y", ...flags.split(" "), words.at(-1));
  expect(await text("/app/counter")).toBe("5000");
});

test("the advice for kept data discloses none", async () => {
  const { run, ensurePath, words, text, aclOf } = await lostCounter();
  await ensurePath("1");
  const [, flags] = / with only (.*)\./.exec((await run("import", "-y", words.at(-1))).text);
  await run("import", "-y", ...flags.split(" "), words.at(-1));
  expect([await text("/app/counter"), await aclOf("/app/counter")]).toEqual(["5000", acl]);
});
