/** The shell's output at sizes that take long to make. */
import { expect, test } from "vitest";
import { NODE_COMMANDS } from "../../../cli/shell/nodes.ts";
import { parseArguments } from "../../../cli/shell/parse.ts";
import type { ZooKeeper } from "../../../core/client/zookeeper.ts";

test("the shell prints a child list that is longer than JavaScript's limit on call arguments", async () => {
  const names = Array.from({ length: 600_000 }, (_, i) => String(i));
  const zk = { getChildren: (path: string) => Promise.resolve(path === "/" ? names : []) } as ZooKeeper;
  const ls = NODE_COMMANDS.find(({ name }) => name === "ls")!;
  const call = parseArguments(["-R", "/"], ls.options);
  const { json } = await ls.run({ zk, watch: () => {}, warn: () => {}, signal: new AbortController().signal }, call);
  expect((json as { paths: string[] }).paths).toHaveLength(600_001);
});
