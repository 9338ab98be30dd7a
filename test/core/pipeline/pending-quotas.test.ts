import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { Deque } from "../../../core/base/deque.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { ApplyStage } from "../../../core/pipeline/apply.ts";
import { PrepareStage } from "../../../core/pipeline/prepare.ts";
import { Replies } from "../../../core/pipeline/replies.ts";
import { Request } from "../../../core/pipeline/request.ts";
import { codeName } from "../../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { writeMultiRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { MemoryDisk } from "../../support/memory-disk.ts";
import { bytesFrom, bytesOf, deleteOp } from "../../support/raw-client.ts";
import { stateOf } from "../../support/scripted-server.ts";
import { sized } from "../../support/size.ts";

/** A server whose txns stay outstanding until the test applies them. */
class Pipeline {
  outstanding = [];
  session = 0n;
  disk = new MemoryDisk();

  constructor(enforceQuota = true) {
    this.state = stateOf({ ...DEFAULT_SERVER_CONFIG, enforceQuota });
    this.prepare = new PrepareStage(this.state, { logTxn: (_cx, request) => this.outstanding.push(request) });
    this.applier = new ApplyStage(this.state, this.prepare.pending, new Replies(this.state.stats));
    this.openSession();
  }

  openSession() {
    const request = new Request(undefined, ++this.session, 0, OpCode.createSession, 0);
    this.disk.event((cx) => this.prepare.prepareCreateSession(cx, request, 10_000));
  }

  replaceSession() {
    this.send(OpCode.closeSession, () => {});
    this.openSession();
  }

  send(type, body) {
    const request = new Request(undefined, this.session, 1, type, 0);
    this.disk.event((cx) => this.prepare.prepare(cx, request, new Reader(bytesFrom(body))));
    return request.txn;
  }

  write(...ops) {
    const { txns } = this.send(OpCode.multi, (w) => writeMultiRequest(w, ops));
    return codeName(txns.find(({ err }) => err)?.err ?? 0);
  }

  apply(count = Infinity) {
    for (const request of this.outstanding.splice(0, count)) this.disk.event((cx) => this.applier.apply(cx, request));
  }
}

const dataOf = (data) => (typeof data === "number" ? new Uint8Array(data) : bytesOf(data));
const create = (path, data = 0, flags = 0) => ({
  type: OpCode.create,
  request: { path, data: dataOf(data), acl: OPEN_ACL_UNSAFE, flags },
});
const set = (path, data) => ({ type: OpCode.setData, request: { path, data: dataOf(data), version: -1 } });
const QUOTA = "/zookeeper/quota/a";
const quota = (limits) => [
  create(QUOTA),
  create(`${QUOTA}/zookeeper_limits`, limits),
  create(`${QUOTA}/zookeeper_stats`),
];

function limitedTo(limits) {
  const server = new Pipeline();
  expect(server.write(create("/a"), ...quota(limits))).toBe("OK");
  server.apply();
  return server;
}

test("a hard quota of 10 nodes takes 9 of 500 pipelined creates", () => {
  const server = limitedTo("countHardLimit=10");
  const results = Array.from({ length: 500 }, (_, i) => server.write(create(`/a/n${i}`)));
  expect(results).toEqual([...Array(9).fill("OK"), ...Array(491).fill("QUOTAEXCEEDED")]);
});

test("an operation of a multi counts the earlier ones, and a failed multi counts nothing", () => {
  const server = limitedTo("byteHardLimit=100");
  server.write(create("/a/old", 50), create("/a/other", 40));
  server.apply();
  expect(server.write(deleteOp("/a/old"), create("/a/new", 10), set("/a/new", 20))).toBe("OK");
  expect(server.write(create("/a/x", 30), create("/a/y", 11))).toBe("QUOTAEXCEEDED");
  expect(server.write(create("/a/x", 40))).toBe("OK");
});

test("a pending quota counts the pending writes before it", () => {
  const server = new Pipeline();
  server.write(create("/a"), create("/a/b"));
  server.write(...quota("countHardLimit=3"));
  expect([server.write(create("/a/c")), server.write(create("/a/d"))]).toEqual(["OK", "QUOTAEXCEEDED"]);
});

test("txns that a full disk has lost count no more", () => {
  const server = limitedTo("countHardLimit=2");
  server.write(create("/a/lost"), deleteOp(`${QUOTA}/zookeeper_limits`));
  server.prepare.reset();
  expect([server.write(create("/a/b")), server.write(create("/a/c"))]).toEqual(["OK", "QUOTAEXCEEDED"]);
});

test("pending limits meet no long stats node, which each write would parse", () => {
  const server = new Pipeline();
  const stats = `${QUOTA}/zookeeper_stats`;
  server.write(create(QUOTA), create(stats), set(stats, `${"a=1,".repeat(1000)}count=7,bytes=8`));
  server.apply();
  const { tree } = server.state;
  expect(tree.data(tree.find(stats))).toEqual(bytesOf("count=7,bytes=8"));
});

test("without enforceQuota, no usage is predicted", () => {
  expect(new Pipeline(false).prepare.pending.quotas).toBeUndefined();
});

const EPHEMERAL = 1;

test.each([
  ["its parent", "/a", 2],
  ["an ephemeral node itself", "/a/mine", 0],
  ["another session's node", "/a/theirs", 1],
])("a quota that is set on %s counts a pending end of the session", (_, prefix, count) => {
  const server = new Pipeline();
  server.write(create("/a"), create("/a/theirs", 0, EPHEMERAL), create(QUOTA));
  server.openSession();
  server.write(create("/a/mine", 5, EPHEMERAL), create("/a/changed", 6, EPHEMERAL));
  server.apply();
  server.write(set("/a/changed", 7));
  server.replaceSession();
  const at = `/zookeeper/quota${prefix}`;
  server.write(create(at));
  server.write(create(`${at}/zookeeper_limits`, "count=0,bytes=0"), create(`${at}/zookeeper_stats`));
  const { quotas } = server.prepare.pending;
  expect(quotas.quotaExcess(prefix, 0, 1).usage).toBe(count + 1);
  expect(quotas.quotaExcess(prefix, 1, 0).usage).toBe(1);
});

test("an ephemeral stats node ends with its session, also before there is any limit", () => {
  const server = new Pipeline();
  server.write(create("/a"), create(QUOTA), create(`${QUOTA}/zookeeper_stats`, 0, EPHEMERAL));
  server.apply();
  server.replaceSession();
  server.write(create(`${QUOTA}/zookeeper_limits`, "countHardLimit=1"));
  expect(server.write(create("/a/b"))).toBe("OK");
});

test.each([
  ["without a quota", "/a", []],
  ["with a quota elsewhere", "/b", quota("countHardLimit=9999")],
  ["under a quota", "/a", quota("countHardLimit=9999")],
])("%s, the end of a session queues no more changes for ten times the nodes and parents", (_, top, quotaNodes) => {
  const queuedFor = (count) => {
    const server = new Pipeline();
    server.write(create("/a"), create("/b"), ...quotaNodes);
    for (let i = 0; i < count; i++) server.write(create(`${top}/${i}`), create(`${top}/${i}/owner`, 1, EPHEMERAL));
    server.apply();
    const push = vi.spyOn(Deque.prototype, "push");
    server.replaceSession();
    const queued = push.mock.calls.length;
    push.mockRestore();
    return queued;
  };
  expect(queuedFor(500)).toBe(queuedFor(50));
});

const path = fc.constantFrom("/a", "/a/b", "/a/c", "/a/b/c", "/a/b/d", "/ab");
const quotaNode = fc.constantFrom(
  ...[QUOTA, `${QUOTA}/b`].flatMap((at) => [`${at}/zookeeper_limits`, `${at}/zookeeper_stats`]),
);
const quotaText = fc.constantFrom("countHardLimit=3", "byteHardLimit=12", "count=2,bytes=5", "no quota");
const changeOf = (node, data, flags) =>
  fc.oneof(
    { weight: 2, arbitrary: fc.tuple(node, data, flags).map((args) => create(...args)) },
    fc.tuple(node, data).map((args) => set(...args)),
    node.map(deleteOp),
  );
/** If a nested quota ends with a session, the outer usage depends on the order of that session's deletes, which is free. */
const isOrderDependent = ({ request }) => request.path === `${QUOTA}/b/zookeeper_limits` && request.flags === EPHEMERAL;
const op = fc.oneof(
  { weight: 2, arbitrary: changeOf(path, fc.nat(9), fc.nat(3)) },
  changeOf(quotaNode, quotaText, fc.constantFrom(0, 0, EPHEMERAL)).filter((change) => !isOrderDependent(change)),
);
const step = fc.record({
  ops: fc.array(op, { maxLength: 2 }),
  applies: fc.constantFrom(0, 0, 0, 1, 4),
});

test("the predicted quotas are those of a tree that has applied every txn", async () => {
  const property = fc.property(fc.array(step, { minLength: 60, maxLength: 100 }), (steps) => {
    const servers = [0, 1].map(() => limitedTo("countHardLimit=5;byteHardLimit=20"));
    const [pipelined, serial] = servers;
    for (const server of servers) server.write(create(`${QUOTA}/b`));
    for (const { ops, applies } of steps) {
      const results = servers.map((server) => (ops.length > 0 ? server.write(...ops) : server.replaceSession()));
      expect(results[0]).toBe(results[1]);
      pipelined.apply(applies);
      serial.apply();
      const view = (quotas) =>
        ["/a", "/a/b", "/ab"].flatMap((at) => [quotas.quotaExcess(at, 999, 0), quotas.quotaExcess(at, 0, 999)]);
      expect(view(pipelined.prepare.pending.quotas)).toEqual(view(serial.state.tree));
    }
  });
  await fc.assert(property, { numRuns: sized(25, 1000) });
});
