/** The shell's `export` and `import`, against a server in this process. */
import fs from "node:fs";
import { gzipSync } from "node:zlib";
import { expect, test, vi } from "vitest";
import { linesOf, node, setUp } from "./import-bench.ts";

test("a live export and an import copy a subtree, with binary data and restricted ACLs, and without ephemerals", async () => {
  const { zk, run, file } = await setUp();
  await zk.addAuth("digest", "owner:secret");
  const acl = [{ scheme: "auth", id: "", perms: 31 }];
  await zk.create("/a", null, { acl });
  await zk.create("/a/\u202ebinary", Uint8Array.of(0xff, 0), { acl });
  await zk.create("/a/text", '\ufeff\u009b\n"é');
  await zk.create("/a/member", "", { mode: "ephemeral" });
  expect(await run("export", "/a", file)).toEqual({ code: 1, text: expect.stringContaining("/a") });
  expect(fs.existsSync(file)).toBe(false);
  await run("addauth", "digest", "owner:secret");
  expect((await run("export", "/a", file)).code).toBe(0);
  expect(fs.readFileSync(file, "utf8")).not.toMatch(/[\u202e\u009b]/);

  // The importing client has no identity.
  await run("connect");
  expect(await run("import", file, "/b")).toEqual({ code: 1, text: expect.stringMatching(/3 missing[^]*1 ephemeral/) });
  expect(await zk.exists("/b")).toBeNull();
  expect((await run("import", "-y", file, "/b")).code).toBe(0);
  for (const name of ["", "/\u202ebinary", "/text"]) {
    expect((await zk.getData(`/b${name}`)).data).toEqual((await zk.getData(`/a${name}`)).data);
    expect((await zk.getACL(`/b${name}`)).acl).toEqual((await zk.getACL(`/a${name}`)).acl);
  }
  expect(await zk.exists("/b/member")).toBeNull();
});

test("an import keeps later writes, unless it is told to overwrite, and deletes nothing", async () => {
  const { zk, run, file, write, text } = await setUp();
  write(node("/a"), node("/a/changed"), node("/a/gone"));
  for (const path of ["/a", "/a/changed", "/a/new"]) await zk.create(path, "new");
  expect((await run("import", "-y", file)).text).toMatch(/2 with other data[^]*Created 1 node\./);
  expect([await text("/a/changed"), await text("/a/gone")]).toEqual(["new", "old"]);
  expect((await run("import", "-y", file)).text).toContain("There is nothing to import.");
  expect((await run("import", "-y", "-overwrite", file)).text).toContain("and overwrote 2");
  expect([await text("/a/changed"), await text("/a/new")]).toEqual(["old", "new"]);
});

test("a node that is written after the preview is kept, and the rest of its batch is imported", async () => {
  const { zk, shell, run, file, write, text } = await setUp();
  write(node("/a"), node("/a/changed"), ...Array.from({ length: 250 }, (_, i) => node(`/a/${i}`)));
  for (const path of ["/a", "/a/changed"]) await zk.create(path, "new");
  const multi = shell.zk!.multi.bind(shell.zk);
  vi.spyOn(shell.zk!, "multi").mockImplementationOnce(async (...args) => {
    await zk.multi([
      { type: "create", path: "/a/7", data: "newer" },
      { type: "setData", path: "/a/changed", data: "newer" },
    ]);
    return multi(...args);
  });
  expect((await run("import", "-y", "-overwrite", file)).text).toMatch(
    /Created 249 nodes, and overwrote 1.\nKept 2 nodes/,
  );
  expect([await text("/a/7"), await text("/a/changed"), await text("/a/8")]).toEqual(["newer", "newer", "old"]);
});

test("an interrupted import is repeated, and its parents then get their final ACL", async () => {
  const { zk, shell, run, file, write } = await setUp();
  const acl = [{ scheme: "world", id: "anyone", perms: "r" }];
  write(node("/a", { acl }), ...Array.from({ length: 150 }, (_, i) => node(`/a/${i}`)));
  const multi = shell.zk!.multi.bind(shell.zk);
  vi.spyOn(shell.zk!, "multi").mockImplementationOnce(multi).mockRejectedValueOnce(new Error("killed"));
  expect(await run("import", "-y", file)).toEqual({ code: 1, text: expect.stringContaining("Repeat it to go on") });
  expect((await zk.getACL("/a")).acl).toHaveLength(3);
  expect((await run("import", "-y", file)).text).toMatch(/1 left by an interrupted import[^]*Created 51 nodes/);
  expect(await zk.getACL("/a")).toMatchObject({ acl: [{ perms: 1 }], stat: { numChildren: 150 } });
});

test("an ACL that resembles a provisional one is kept", async () => {
  const { zk, run, file, write } = await setUp();
  write(node("/a", { acl: [{ scheme: "world", id: "anyone", perms: "r" }] }));
  const acl = [
    { scheme: "world", id: "anyone", perms: 1 },
    { scheme: "ip", id: "127.0.0.1", perms: 28 },
  ];
  await zk.create("/a", "new", { acl });
  expect((await run("import", "-y", file)).text).toContain("1 with another ACL, which will be kept");
  expect((await zk.getACL("/a")).acl).toEqual(acl);
});

test("-overwrite undoes an ACL that has taken READ or WRITE away", async () => {
  const { zk, run, file, write, text } = await setUp();
  write(node("/a"), node("/a/unwritable"));
  await zk.create("/a", "old", { acl: [{ scheme: "world", id: "anyone", perms: 30 }] });
  await zk.create("/a/unwritable", "new", { acl: [{ scheme: "world", id: "anyone", perms: 17 }] });
  expect((await run("import", "-y", "-overwrite", file)).code).toBe(0);
  expect([await text("/a"), await text("/a/unwritable")]).toEqual(["old", "old"]);
});

test("an import warns of a sequence counter that is behind, and -counters advances it", async () => {
  const { zk, run, file, write } = await setUp();
  write(node("/q"), node("/q/job-0000000002"), node("/q/job-0000000333"), node("/q/job-0000000333/b-1700000000"));
  expect((await run("import", "-y", file)).text).toContain(
    "/q has given out the number 333, and its next sequential node would get 2",
  );
  expect((await run("import", "-y", "-counters", file)).code).toBe(0);
  expect(await zk.create("/q/job-", "", { mode: "persistent_sequential" })).toBe("/q/job-0000000334");
  expect(await zk.getChildren("/q")).toHaveLength(3);
});

test("an import names each node that it cannot create, and fails", async () => {
  const { zk, run, file, write } = await setUp();
  write(
    node("/a"),
    node("/a/ttl", { mode: "ttl", ttl: 1000 }),
    node("/a/large", { data: "x".repeat(2e6) }),
    node("/a/b"),
  );
  const { code, text } = await run("import", "-y", file);
  expect([code, text]).toEqual([1, expect.stringContaining("FAILED for 1 node: /a/ttl (UNIMPLEMENTED")]);
  expect(text).toContain("FAILED for 1 node: /a/large");
  expect(await zk.getChildren("/a")).toEqual(["b"]);
});

const good = linesOf(node("/a"), node("/a/b"));
test.each([
  ["that is cut short", good.slice(0, -1), "is cut short"],
  ["without a head", good.slice(1), "line 1: this is not the head"],
  ["of a later version", [good[0]!.replace(":1", ":4")], "needs a newer Vivarium"],
  ["with half a line", [good[0], good[1]!.slice(0, 30)], "line 2: it is not one complete JSON object"],
  ["with a second export", [...good, ...good], "line 5: there is more behind the end"],
  ["with a node outside its root", linesOf(node("/a"), node("/ab")), "/ab is not in the exported subtree"],
  ["without a parent", linesOf(node("/a"), node("/a/b/c")), "does not come after its parent"],
  ["with bad base64", linesOf(node("/a", { data: "!", encoding: "base64" })), "not base64"],
  ["with an unknown field", linesOf(node("/a", { dta: "" })), 'no field "dta"'],
  ["whose parent is missing", linesOf(node("/x/a")), "/x does not exist"],
])("an export %s is refused, and nothing is imported", async (_, lines, reason) => {
  const { zk, run, file } = await setUp();
  fs.writeFileSync(file, lines.join("\n"));
  expect(await run("import", "-y", file)).toEqual({ code: 1, text: expect.stringContaining(reason) });
  expect(await zk.getChildren("/")).toEqual(["zookeeper"]);
});

test("an export that PowerShell has saved is imported", async () => {
  const { run, file, text } = await setUp();
  fs.writeFileSync(file, Buffer.from(`\ufeff${linesOf(node("/a", { data: "é" })).join("\r\n")}\r\n\r\n`, "utf16le"));
  await run("import", "-y", file);
  expect(await text("/a")).toBe("é");
  fs.writeFileSync(file, fs.readFileSync(file).subarray(2));
  expect((await run("import", "-y", file)).text).toContain("UTF-16 without a byte order mark");
});

test("U+FFFD is data in an export that is valid UTF-8, and is refused in one that is not", async () => {
  const { run, file, text } = await setUp();
  const content = (data) => linesOf(node("/a", { data })).join("\n");
  fs.writeFileSync(file, content("café"), "latin1");
  expect(await run("import", "-y", file)).toEqual({
    code: 1,
    text: expect.stringMatching(/line 2: .*U\+FFFD.*\\u00e9/),
  });
  fs.writeFileSync(file, content("caf\ufffd"));
  await run("import", "-y", file);
  expect(await text("/a")).toBe("caf\ufffd");
});

test("an export is ASCII, and is read indented or gzipped", async () => {
  const { zk, run, file, text } = await setUp();
  const data = 'Zürich 🦓 "}\\';
  await zk.create("/é", data);
  await run("export", "/é", file);
  const plain = fs.readFileSync(file, "latin1");
  expect(plain).toMatch(/^[ -~\n]+$/);
  const indented = plain.replaceAll(/.+/g, (line) => JSON.stringify(JSON.parse(line), null, 2));
  for (const [i, content] of [indented, gzipSync(plain), gzipSync(indented)].entries()) {
    fs.writeFileSync(file, content);
    await run("import", "-y", file, `/${i}`);
    expect(await text(`/${i}`)).toBe(data);
  }
  fs.writeFileSync(file, gzipSync(plain).subarray(0, -4));
  expect((await run("import", file)).text).toContain("is a gzip file that is damaged or cut short");
  fs.writeFileSync(file, plain.replace("}", ',"inexact":true}'));
  expect((await run("import", file)).text).toContain("this export is INEXACT");
});

test("-acls does not widen the ACL of a parent that has survived the deletion", async () => {
  const { zk, run, file } = await setUp();
  await zk.create("/a");
  await run("export", "/a", file);
  fs.writeFileSync(file, fs.readFileSync(file, "utf8").replace("}", ',"deletedBy":"0x1"}'));
  const acl = [{ scheme: "world", id: "anyone", perms: 17 }];
  await zk.setACL("/a", acl);
  expect([(await run("import", "-y", "-acls", file)).code, (await zk.getACL("/a")).acl]).toEqual([0, acl]);
});

test("a live export and an import leave out /zookeeper", async () => {
  const { zk, run, file, write } = await setUp();
  await run("export", "/", file);
  expect(fs.readFileSync(file, "utf8")).not.toContain("/zookeeper");
  write(node("/"), node("/zookeeper"), node("/zookeeper/a"));
  expect((await run("import", "-y", file)).text).toContain("2 in /zookeeper");
  expect(await zk.exists("/zookeeper/a")).toBeNull();
});
