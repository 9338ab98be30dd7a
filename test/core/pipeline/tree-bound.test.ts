import { expect, test } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { lacksRoomForCopy, treeBoundsOf } from "../../../core/pipeline/tree-bound.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { ask, bytesOf, createOp, deleteOp, metricsOf, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const MIB = 2 ** 20;
const EPHEMERAL = 1;
const VALUE = "x".repeat(10_000);
const described = (more) => ({ description: { ...DEFAULT_SERVER_CONFIG.description, ...more } });
const aclOf = (i) => [
  { perms: 31, scheme: "world", id: "anyone" },
  { perms: 1, scheme: "digest", id: `user${i}:${"h".repeat(28)}` },
];

/** Calls `create` until it fails, and returns how often it succeeded. */
function fill(create) {
  let count = 0;
  while (count < 10_000 && create(count).err === Code.OK) count++;
  expect(create(count).err).toBe(Code.SYSTEMERROR);
  return count;
}

function full(config = { maxTreeBytes: 200_000 }) {
  const logged = [];
  const log = (level, message, fields) => level === "error" && logged.push(`${message}: ${fields.advice}`);
  const bench = new ServerBench({ fourLetterWords: ["*"], ...config }, { facts: { ...NO_FACTS, log } });
  const client = new RawClient(bench);
  fill((i) => client.create(`/large${i}`, VALUE));
  fill((i) => client.create(`/small${i}`));
  return { bench, client, logged };
}

test("a full tree refuses growth, logs the remedy once, and counts each refusal", () => {
  const { bench, client, logged } = full();
  expect(bench.state.tree.memoryBytes).toSatisfy((bytes) => bytes > 199_000 && bytes <= 200_000);
  const longAcl = Array.from({ length: 30 }, (_, i) => aclOf(i)).flat();
  expect([client.setData("/small0", VALUE).err, client.setAcl("/small0", longAcl).err]).toEqual([-1, -1]);
  expect(ask(bench, "srvr", bytesOf(" why"))).toMatch(/^Warning: the tree has \d+ bytes, and beyond 200000/m);
  expect(logged).toEqual([expect.stringMatching(/enlarge the tree.*delete nodes, or raise maxTreeBytes/)]);
  expect(metricsOf(bench).get("zk_tree_growth_refused_count")).toBe("6");
});

test("in a full tree, reads, equal writes, sessions and a restart work, and a delete ends the refusals", () => {
  const { bench, client } = full();
  expect([client.dataOf("/large0"), client.setData("/large0", "y".repeat(10_000)).err]).toEqual([VALUE, Code.OK]);
  expect(new RawClient(bench).closeSession().err).toBe(Code.OK);
  const bytes = bench.state.tree.memoryBytes;
  // A lower bound does not keep the server from loading its tree.
  bench.restart({ maxTreeBytes: 195_000 });
  const next = new RawClient(bench);
  expect([bench.state.tree.memoryBytes, next.create("/b").err]).toEqual([bytes, Code.SYSTEMERROR]);
  expect([next.delete("/large0").err, next.create("/b").err]).toEqual([Code.OK, Code.OK]);
});

test("small ephemeral nodes and containers have a reserve, which has a bound too", () => {
  const { bench, client } = full();
  expect([client.createContainer("/lock").err, client.create("/e", VALUE, EPHEMERAL).err]).toEqual([0, -1]);
  expect(fill((i) => client.create(`/lock/${i}`, "host", EPHEMERAL))).toBeGreaterThan(20);
  expect(bench.state.tree.memoryBytes).toBeLessThanOrEqual(200_000 * (17 / 16));
  client.closeSession();
  expect(new RawClient(bench).create("/next", "", EPHEMERAL).err).toBe(Code.OK);
});

test("a tree that is far beyond its bound, as after an upgrade, still has room for a few locks", () => {
  const { bench } = full({ maxTreeBytes: 2_000_000 });
  bench.restart({ maxTreeBytes: 1_000_000 });
  const client = new RawClient(bench);
  expect([client.createContainer("/lock").err, client.create("/persistent").err]).toEqual([0, -1]);
  expect(fill((i) => client.create(`/lock/${i}`, "host", EPHEMERAL))).toBe(14);
});

test("an operator can tighten an ACL and set a quota in a full tree", () => {
  const { client } = full();
  expect([client.setAcl("/", aclOf(1)).err, client.create("/zookeeper/quota/large0").err]).toEqual([0, 0]);
});

test("a multi is judged by its sum, and a refused one changes nothing", () => {
  const { bench, client } = full();
  const grow = { type: OpCode.setData, request: { path: "/small0", data: bytesOf(VALUE), version: -1 } };
  const bytes = bench.state.tree.memoryBytes;
  expect(client.multi([deleteOp("/small1"), grow]).results.map(({ err }) => err)).toEqual([0, Code.SYSTEMERROR]);
  expect(bench.state.tree.memoryBytes).toBe(bytes);
  client.multi([createOp("/new"), deleteOp("/large0")]);
  expect([client.exists("/new").err, client.exists("/large0").err]).toEqual([Code.OK, Code.NONODE]);
});

test("writes in flight count, so a burst does not pass the bound", () => {
  const bench = new ServerBench({ maxTreeBytes: 200_000 });
  const client = new RawClient(bench);
  bench.diskHeld = true;
  for (let i = 0; i < 50; i++) client.sendCreate(`/${i}`, VALUE);
  bench.releaseDisk();
  expect(client.take().filter(({ err }) => err === Code.OK)).toHaveLength(19);
});

test("distinct ACLs count against the heap, and nodes with a known ACL are still created", () => {
  const bench = new ServerBench(described({ heap: () => ({ used: 0, limit: 100_000 }) }));
  const client = new RawClient(bench);
  const count = fill((i) => client.create(`/${i}`, "", 0, aclOf(i)));
  expect(bench.state.tree.aclBytes).toSatisfy((bytes) => bytes > 38_000 && bytes <= 40_000);
  expect(client.create("/known", "", 0, aclOf(0)).err).toBe(Code.OK);
  expect([client.delete("/1").err, client.delete("/2").err, client.create("/new", "", 0, aclOf(count)).err]).toEqual([
    0, 0, 0,
  ]);
});

test("the default bound follows the limit of the memory while the server runs, and 0 turns it off", () => {
  let limit = 8 * 200_000;
  const { bench, client } = full(described({ memoryLimit: () => limit }));
  limit *= 2;
  bench.pass(1000);
  expect(client.create("/more", VALUE).err).toBe(Code.OK);
  bench.restart({ ...described({ memoryLimit: () => 1 }), maxTreeBytes: 0 });
  expect(new RawClient(bench).create("/unbounded", VALUE).err).toBe(Code.OK);
});

test.each([1, 50, 100, 1000, 20_000])("a tree of %i MiB fits in the memory of production.md's rule", (size) => {
  const memoryLimit = () => (350 + 2 * size) * MIB;
  expect(treeBoundsOf({ ...DEFAULT_SERVER_CONFIG, ...described({ memoryLimit }) }).tree).toBeGreaterThan(size * MIB);
});

test.each([
  ["within the rule for memory, whatever the process has left unused", 100, 540, false],
  ["beyond the rule, while the process has room", 140, 300, false],
  ["beyond the rule, without room", 140, 450, true],
])("the room for a backup of a tree %s", (_, tree, used, isRefused) => {
  const config = described({ memory: () => ({ used: used * MIB, limit: 550 * MIB }) });
  expect(lacksRoomForCopy({ config, tree: { memoryBytes: tree * MIB } })).toBe(isRefused);
});
