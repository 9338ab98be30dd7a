import { expect, test } from "vitest";
import { Code } from "../../../core/protocol/codes.ts";
import { OPEN_ACL_UNSAFE } from "../../../core/protocol/data.ts";
import { Reader } from "../../../core/jute/reader.ts";
import type { MultiOp } from "../../../core/protocol/multi.ts";
import {
  readMultiResponse,
  writeMultiEnd,
  writeMultiHeader,
  writeMultiReadRequest,
  writeMultiRequest,
} from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writeCreateRequest, writePathWatchRequest, writeSetAclRequest } from "../../../core/protocol/requests.ts";
import { bytesOf, createOp, deleteOp, RawClient } from "../../support/raw-client.ts";
import { ServerBench, serverWithClient } from "../../support/server-bench.ts";

const set = (path: string, data: string, version = -1): MultiOp => ({
  type: OpCode.setData,
  request: { path, data: bytesOf(data), version },
});
const check = (path: string, version: number): MultiOp => ({ type: OpCode.check, request: { path, version } });
const error = (err: number) => ({ type: OpCode.error, err });

test("multi: operations see each other's effects, share one zxid and each get their own result", () => {
  const client = new RawClient(new ServerBench());
  client.created("/p");
  const { err, results } = client.multi([
    createOp("/a"),
    createOp("/a/b", 0, OpCode.create2),
    set("/a", "data", 0),
    check("/a", 1),
    createOp("/p/s-", 2),
    createOp("/p/s-", 2),
    createOp("/c", 4, OpCode.createContainer),
    deleteOp("/a/b"),
    createOp("/a/b"),
  ]);
  expect(err).toBe(0);
  const zxid = 3;
  expect(results).toMatchObject([
    { type: OpCode.create, path: "/a" },
    { type: OpCode.create2, path: "/a/b", stat: { czxid: zxid, version: 0 } },
    { type: OpCode.setData, stat: { czxid: zxid, mzxid: zxid, version: 1, dataLength: 4 } },
    { type: OpCode.check },
    { type: OpCode.create, path: "/p/s-0000000000" },
    { type: OpCode.create, path: "/p/s-0000000001" },
    { type: OpCode.create2, path: "/c", stat: { czxid: zxid } },
    { type: OpCode.delete },
    { type: OpCode.create, path: "/a/b" },
  ]);
  expect(client.stat("/a/b")).toMatchObject({ czxid: zxid, pzxid: zxid });
  expect(client.ping().zxid).toBe(zxid);
});

test("multi: a failure rolls back; earlier ops report OK, later ones RUNTIMEINCONSISTENCY, the header OK", () => {
  const client = new RawClient(new ServerBench());
  client.created("/p");
  const before = client.stat("/p");
  const { err, results } = client.multi([createOp("/p/s-", 2), deleteOp("/no"), createOp("/x"), check("/no", 0)]);
  expect(err).toBe(0);
  expect(results).toEqual([error(0), error(Code.NONODE), error(-2), error(-2)]);
  expect(client.stat("/p")).toEqual(before);
  expect(client.ping().zxid).toBe(3);
  expect(client.created("/p/s-", "", 2)).toBe("/p/s-0000000000");
});

test("multi: requests queued after a failed multi do not see its rolled-back changes", () => {
  const { bench, client } = serverWithClient();
  client.created("/p");
  bench.diskHeld = true;
  client.send(OpCode.multi, (w) => writeMultiRequest(w, [createOp("/p/a-", 2), deleteOp("/p"), createOp("/p/b-", 2)]));
  client.send(OpCode.create, (w) => writeCreateRequest(w, createOp("/p/c-", 2).request as never));
  client.send(OpCode.multi, (w) => writeMultiRequest(w, [createOp("/p/d-", 2), createOp("/p/e-", 2)]));
  bench.releaseDisk();
  client.take();
  expect(client.children("/p")).toEqual(["c-0000000000", "d-0000000001", "e-0000000002"]);
});

test("multi: an empty multi succeeds, is answered with only the terminator and takes a zxid", () => {
  const client = new RawClient(new ServerBench());
  const reply = client.call(OpCode.multi, writeMultiEnd);
  expect([...reply.body]).toEqual([255, 255, 255, 255, 1, 255, 255, 255, 255]);
  expect(reply).toMatchObject({ err: 0, zxid: 2 });
});

test("multi: an unsupported operation type gets MARSHALLINGERROR, a zxid and no body", () => {
  const client = new RawClient(new ServerBench());
  const foreign = client.call(OpCode.multi, (w) => {
    writeMultiHeader(w, OpCode.setACL, false, -1);
    writeSetAclRequest(w, { path: "/", acl: OPEN_ACL_UNSAFE, version: -1 });
    writeMultiEnd(w);
  });
  const reads = client.call(OpCode.multi, (w) => {
    writeMultiHeader(w, OpCode.getData, false, -1);
    writePathWatchRequest(w, { path: "/", watch: false });
    writeMultiEnd(w);
  });
  const endless = client.call(OpCode.multi, (w) => writeMultiHeader(w, OpCode.create, false, -1));
  const pathless = client.call(OpCode.multi, (w) => writeMultiRequest(w, [createOp("/a"), deleteOp(null)]));
  const zxids = [foreign, reads, endless, pathless].map(({ err, zxid, body }) => [err, zxid, body.length]);
  expect(zxids).toEqual([
    [-5, 2, 0],
    [-5, 3, 0],
    [-5, 4, 0],
    [-5, 5, 0],
  ]);
});

test("multi: a failed multi has no effect after a restart either", () => {
  const { bench, client } = serverWithClient();
  client.multi([createOp("/a"), createOp("/b"), deleteOp("/no")]);
  client.multi([createOp("/c"), createOp("/d")]);
  bench.crashAndRestart();
  expect(client.resume().children("/")).toEqual(["c", "d", "zookeeper"]);
});

test("multi: an operation that fails its ACL check fails the whole multi", () => {
  const { client } = serverWithClient();
  client.created("/locked", "", 0, [{ perms: 1, scheme: "world", id: "anyone" }]);
  const { results } = client.multi([createOp("/open"), createOp("/locked/x"), createOp("/other")]);
  expect(results).toEqual([error(0), error(Code.NOAUTH), error(-2)]);
  expect(client.stat("/open")).toBeUndefined();
});

test("multiRead: each read succeeds or fails on its own, takes no zxid and sets no watch", () => {
  const { bench, client } = serverWithClient();
  client.created("/a", "data");
  client.created("/hidden", "", 0, [{ perms: 4, scheme: "world", id: "anyone" }]);
  const path = (type: 4 | 8, text: string) => ({ type, request: { path: text, watch: true } });
  const reply = client.call(OpCode.multiRead, (w) =>
    writeMultiReadRequest(w, [path(4, "/a"), path(4, "/no"), path(8, "/"), path(8, "/hidden"), path(8, "/a")]),
  );
  expect(reply).toMatchObject({ err: 0, zxid: 3 });
  expect(readMultiResponse(new Reader(reply.body))).toMatchObject([
    { type: OpCode.getData, data: bytesOf("data"), stat: { version: 0 } },
    error(Code.NONODE),
    { type: OpCode.getChildren, children: expect.arrayContaining(["a", "hidden", "zookeeper"]) },
    error(Code.NOAUTH),
    { type: OpCode.getChildren, children: [] },
  ]);
  expect(bench.state.watches.count).toBe(0);
});
