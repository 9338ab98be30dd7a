/** Requests from Apache's advisories that no other test sends. SECURITY.md has the table. */
import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { READ_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writeSetAclRequest } from "../../../core/protocol/requests.ts";
import { createOp, RawClient, setDataBody } from "../../support/raw-client.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";
import { sized } from "../../support/size.ts";

test("a write behind an uncommitted setACL is checked against the new ACL", () => {
  const { bench, client } = serverWithClient();
  const other = new RawClient(bench);
  client.created("/a");
  bench.diskHeld = true;
  client.send(OpCode.setACL, (w) => writeSetAclRequest(w, { path: "/a", acl: READ_ACL_UNSAFE, version: -1 }));
  other.send(OpCode.setData, setDataBody("/a", "late"));
  other.sendCreate("/a/late");
  bench.releaseDisk();
  expect([...client.take(), ...other.take()]).toMatchObject([{ err: 0 }, { err: Code.NOAUTH }, { err: Code.NOAUTH }]);
});

test("a deep chain of nodes is written to a snapshot and read back", { timeout: 300_000 }, () => {
  const { bench, client } = serverWithClient({ snapCount: 100 });
  const paths = Array.from({ length: sized(500, 10_000) }, (_, depth) => "/a".repeat(depth + 1));
  for (let i = 0; i < paths.length; i += 40) client.multi(paths.slice(i, i + 40).map((path) => createOp(path)));
  for (let i = 0; i < 110; i++) client.setData("/a", "");
  bench.restart();
  expect(new RawClient(bench).exists(paths.at(-1)!).err).toBe(Code.OK);
});

test.each(["", "count", "count=x", "count=1,bytes", "=;=;=", "count=99999999999999999999", null])(
  "no data or path below /zookeeper/quota stops the server or its restart (%j)",
  (data) => {
    const { bench, client } = serverWithClient({ enforceQuota: true, snapCount: 8 });
    const parents = ["", "/q", "/missing", "/q/zookeeper_limits", "/zookeeper"].map(
      (path) => `/zookeeper/quota${path}`,
    );
    const paths = parents.flatMap((path) => [path, `${path}/zookeeper_limits`, `${path}/zookeeper_stats`]);
    client.created("/q");
    for (const path of paths) {
      if (data === null) client.multi([createOp(path)]);
      else client.create(path, data);
      client.create("/q/n", "x", 2);
      client.setData("/q", "x");
    }
    bench.restart();
    const again = new RawClient(bench);
    for (const path of paths.toReversed()) again.delete(path);
    bench.restart();
    expect(new RawClient(bench).create("/q/last").err).toBe(Code.OK);
  },
);

test("an ACL id cannot forge a field of the audit log", () => {
  const events: string[] = [];
  const { client } = serverWithClient({ audit: { user: "zk", write: (event) => void events.push(event) } });
  expect(client.setAcl("/", [{ perms: 31, scheme: "digest", id: "a\toperation=delete\n:hash" }]).err).toBe(Code.OK);
  expect(events.at(-1)!.match(/[\t\n]operation=\w+|\n/g)).toEqual(["\toperation=setAcl"]);
});

test("the name in a failed ensemble login is not logged", () => {
  const lines: unknown[] = [];
  const auth = { ...DEFAULT_SERVER_CONFIG.auth, extraSchemes: ["ensemble" as const], ensembleNames: ["ours"] };
  const bench = new ServerBench({ auth }, { facts: { ...NO_FACTS, log: (...line) => void lines.push(line) } });
  const client = new RawClient(bench);
  client.send(OpCode.auth, (w) => (w.int(0), w.string("ensemble"), w.string("theirs\nforged")));
  expect(client.closed).toBe(true);
  expect(JSON.stringify(lines, (_, value) => (typeof value === "bigint" ? 0 : value))).not.toContain("forged");
});
