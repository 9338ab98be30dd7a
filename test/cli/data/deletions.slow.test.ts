import { execFile } from "node:child_process";
import { promisify } from "node:util";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Deletions } from "../../../cli/data/deletions.ts";
import { formatSession } from "../../../core/base/ids.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { Site } from "../../net/site.ts";
import { COMMAND } from "../../support/project.ts";
import { fullTest } from "../../support/size.ts";

const subtree = (root, children) => [...Array.from({ length: children }, (_, i) => `${root}/${i}`), root];

test("history: a removed subtree comes first, however many consumers delete more", async () => {
  const consumer = fc.record({ queue: fc.nat(9), jobs: fc.integer({ min: 5, max: 60 }), parts: fc.nat(3) });
  const root = fc.constantFrom("/app", "/app/queue0", "/app/a/very/deep/setting");
  await fc.assert(
    fc.property(fc.array(consumer, { maxLength: 30 }), root, fc.nat(20), fc.nat(30), (consumers, top, children, at) => {
      const sessions = consumers.map(({ queue, jobs, parts }, n) =>
        Array.from({ length: jobs }, (_, job) => subtree(`/app/queue${queue}/${n}-${job}`, parts)).flat(),
      );
      const deletions = new Deletions();
      let zxid = 0;
      for (const [session, paths] of sessions.toSpliced(at, 0, subtree(top, children)).entries())
        for (const path of paths) deletions.add({ zxid: ++zxid, session, txn: { type: OpCode.delete, path } });
      expect(deletions.notable()[0]).toMatchObject({ top, count: children + 1 });
    }),
  );
});

test("history: the summary offers no export for the releases of locks", async () => {
  const site = await new Site("forceSync=no").start();
  const [operator, ...workers] = await Promise.all(Array.from({ length: 5 }, () => site.connect()));
  await operator.create("/app/lock", "", { recursive: true });
  for (const zk of workers)
    for (let i = 0; i < 5; i++) await zk.delete(await zk.create("/app/lock/l-", "", { mode: "ephemeral_sequential" }));
  await operator.delete("/app", { recursive: true });
  const { stderr } = await promisify(execFile)(process.execPath, [COMMAND, "data", "history", site.file, "/app"]);
  expect(stderr.match(/(?<=--deleted-by )\w+/g).map(BigInt)).toEqual([operator.session.id]);
});

fullTest("export: --deleted-by refuses more nodes than the heap holds", async () => {
  const site = await new Site("forceSync=no").start();
  const zk = await site.connect();
  await zk.create("/app");
  for (let i = 0; i < 150; i++) await zk.delete(await zk.create(`/app/${i}${"x".repeat(1e5)}`));
  const heap = ["--max-old-space-size=36", "--max-semi-space-size=1"];
  const args = [COMMAND, "data", "export", site.file, "/app", "--deleted-by", formatSession(zk.session.id)];
  await expect(promisify(execFile)(process.execPath, [...heap, ...args])).rejects.toMatchObject({
    code: 2,
    stdout: "",
    stderr: expect.stringContaining("the heap is too small for all deleted nodes"),
  });
});
