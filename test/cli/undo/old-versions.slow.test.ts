/** `import` for nodes whose versions are near their ends. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { formatZxid } from "../../../core/base/zxid.ts";
import { writeOldData } from "../../support/old-data.ts";
import { node, setUp } from "../shell/import-bench.ts";

const ANY = "/version-any";

/** The live node is `left` writes before its end, and the export has it at `version`. */
async function site(name, left, version) {
  const dataDir = fs.mkdtempSync(path.join(tmpdir(), "vivarium-old-"));
  onTestFinished(() => fs.rmSync(dataDir, { recursive: true }));
  writeOldData(dataDir, { logs: 1, left, isMember: false });
  const bench = await setUp({ dataDir });
  const { czxid } = await bench.zk.exists(name);
  bench.write(node(name, { data: "", version, czxid: formatZxid(czxid) }));
  const advance = async () => {
    expect(await bench.run("import", bench.file, "-versions", "-y")).toMatchObject({ code: 0 });
    return (await bench.zk.exists(name)).version;
  };
  return { ...bench, advance };
}

test.each([
  ["/version-max", 2, -(2 ** 31) + 3, -(2 ** 31) + 3],
  [ANY, 3, -2, -2],
  [ANY, 3, -1, 0],
  [ANY, 3, 4, 4],
  [ANY, 0, 4, 4],
])("%s, %i before its end, is advanced for version %i, and only once", async (name, left, exported, reached) => {
  const { advance } = await site(name, left, exported);
  expect([await advance(), await advance()]).toEqual([reached, reached]);
});

test.each([
  ["takes the version past its end", 1, -1, 0],
  ["comes at version -1", 0, 1, 1],
])("a client's write that %s is kept, and the import ends", async (_, left, exported, reached) => {
  const { advance, shell, zk, text } = await site(ANY, left, exported);
  const send = shell.zk.multi.bind(shell.zk);
  vi.spyOn(shell.zk, "multi").mockImplementationOnce(async (...args) => {
    await zk.setData(ANY, "newer");
    return send(...args);
  });
  expect([await advance(), await text(ANY)]).toEqual([reached, "newer"]);
});

test.each([
  ["replaces the data", false, "old"],
  ["keeps a client's write that comes after the preview", true, "newer"],
])("-overwrite at version -1 %s", async (_, isOvertaken, expected) => {
  const { shell, zk, text, run, file, write } = await site(ANY, 0, 0);
  write(node(ANY));
  for (const method of isOvertaken ? ["multi", "setData"] : []) {
    const send = shell.zk[method].bind(shell.zk);
    vi.spyOn(shell.zk, method).mockImplementation((...args) => zk.setData(ANY, "newer").then(() => send(...args)));
  }
  await run("import", file, "-overwrite", "-y");
  expect(await text(ANY)).toBe(expected);
});
