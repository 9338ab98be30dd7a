/** Large input for the shell as a process. */
import fs from "node:fs";
import { expect, test } from "vitest";
import { run } from "../../interop/support/processes.ts";
import { COMMAND } from "../../support/project.ts";
import { sample, sized } from "../../support/size.ts";
import { linesOf, node, setUp } from "./import-bench.ts";

const shell = (hosts, args, env = {}) => run(process.execPath, [COMMAND, "shell", "-server", hosts, ...args], { env });

test("the shell takes jute.maxbuffer from its flags and from its properties", async () => {
  const { zk, hosts, file, write } = await setUp({ "jute.maxbuffer": 1e7 });
  write(node("/a", { data: "x".repeat(2e6) }));
  await shell(hosts, ["import", "-y", file], { CLIENT_JVMFLAGS: "-Djute.maxbuffer=0x400000" });
  fs.writeFileSync(`${file}.properties`, "jute.maxbuffer=10000000\n");
  await shell(hosts, ["-client-configuration", `${file}.properties`, "import", "-y", file, "/b"]);
  for (const path of ["/a", "/b"]) expect(await zk.exists(path)).toMatchObject({ dataLength: 2e6 });
  expect((await shell(hosts, ["ls", "/"], { JVMFLAGS: "-Djute.maxbuffer=4M" })).output).toContain(
    "JVMFLAGS: jute.maxbuffer: expected bytes",
  );
});

const [head, root] = linesOf(node("/a"));
test.each(
  sample([
    ["a long line", () => "x".repeat(sized(4e7, 3e8)), "line 3 is longer than"],
    ["a line of many values", () => `{"acl":[${"{},".repeat(4e6)}{}]}`, "too many values"],
    [
      "many nodes",
      () => Array.from({ length: sized(6e5, 1e6) }, (_, i) => root.replace("/a", `/a/${i}`)).join("\n"),
      "the heap is too small",
    ],
  ]),
)("with a heap of 256 MB, an export with %s is refused", async (_, rest, reason) => {
  const { hosts, file } = await setUp();
  fs.writeFileSync(file, `${head}\n${root}\n${rest()}`);
  expect(await shell(hosts, ["import", "-y", file], { NODE_OPTIONS: "--max-old-space-size=256" })).toEqual({
    code: 1,
    output: expect.stringContaining(reason),
  });
});
