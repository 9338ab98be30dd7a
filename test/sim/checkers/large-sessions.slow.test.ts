/** Sessions with more ephemeral nodes than their closeSession can list (ZOOKEEPER-4306). */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { TreeModel } from "../../../sim/model/tree-model.ts";
import { moduleUrl } from "../../support/project.ts";

test("a session with 2,000 ephemeral nodes, beyond jute.maxbuffer, passes in a heap of 200 MB", () => {
  const script = `const { runScenario, scenario } = await import(process.argv[1]);
    const create = (_, i) => ({ at: 300, op: "create", path: "/" + "e".repeat(150) + i, mode: "ephemeral" });
    const steps = [...Array.from({ length: 2000 }, create), { at: 2500, op: "closeSession", expect: "OK" }];
    console.log(runScenario(scenario({ config: { juteMaxBuffer: 8192 }, clients: [{ steps }] })).violation?.what ?? "passed");`;
  const simulator = moduleUrl("sim/index");
  const flags = ["--max-old-space-size=200", "--input-type=module", "-e", script, simulator];
  const { stdout, stderr } = spawnSync(process.execPath, flags, { encoding: "utf8" });
  expect(stdout, stderr).toBe("passed\n");
});

test.each([
  [["/a", "/b", "/zookeeper/c"], 28, true],
  [["/a", "/zookeeper/c"], 28, false],
  [["/a", "/zookeeper/c"], 27, true],
  [["/a"], 22, false],
  [["/a"], 21, true],
  [["/a", "/b"], 21, false],
  [["/other"], 21, false],
])("whether a closeSession may list only %j, with room for %i bytes: %s", (paths, room, isRight) => {
  const model = new TreeModel();
  const apply = (txn) => model.apply({ header: { zxid: model.lastZxid + 1, clientId: 7n, time: 0 }, txn }, room);
  apply({ type: OpCode.createSession, timeOut: 1 });
  for (const [path, parentCVersion] of Object.entries({ "/a": 1, "/b": 2, "/zookeeper/c": 1 }))
    apply({ type: OpCode.create, path, parentCVersion, data: null, acl: [], ephemeral: true });
  expect(apply({ type: OpCode.closeSession, paths }) === undefined).toBe(isRight);
});
