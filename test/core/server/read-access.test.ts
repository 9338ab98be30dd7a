/** Each way in which an event, a name or data reaches a client, with its ACL check. SECURITY.md lists them. */
import { expect, test, vi } from "vitest";
import { AuthProviders, digestId } from "../../../core/auth/providers.ts";
import type { Zxid } from "../../../core/base/zxid.ts";
import type { ServerConfig } from "../../../core/config.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { Perms } from "../../../core/protocol/data.ts";
import type { Acl } from "../../../core/protocol/data.ts";
import { EventType } from "../../../core/protocol/headers.ts";
import { readMultiResponse, writeMultiReadRequest } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { writeSetWatches2Request, writeSetWatchesRequest } from "../../../core/protocol/requests.ts";
import type { SetWatches2Request } from "../../../core/protocol/requests.ts";
import { readGetEphemeralsResponse } from "../../../core/protocol/responses.ts";
import { existWatchesBody, RawClient, readBody } from "../../support/raw-client.ts";
import type { Body } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

const { nodeCreated, nodeDeleted, nodeDataChanged, nodeChildrenChanged } = EventType;
const OWNER: Acl = { perms: Perms.ALL, scheme: "digest", id: digestId("owner:secret", "SHA1") };
const PRIVATE: readonly Acl[] = [OWNER, { perms: Perms.WRITE | Perms.CREATE, scheme: "world", id: "anyone" }];

/** Only `owner` and `reader` may read /p. */
function start(config: Partial<ServerConfig> = {}) {
  const bench = new ServerBench(config);
  const [owner, reader, stranger] = [new RawClient(bench), new RawClient(bench), new RawClient(bench)];
  for (const client of [owner, reader]) client.auth("digest", "owner:secret");
  owner.created("/p", "data", 0, PRIVATE);
  owner.created("/p/child", "", 0, PRIVATE);
  return { bench, owner, reader, stranger };
}

const eventsOf = (client: RawClient) => client.takeEvents().map(({ type, path }) => [type, path]);

function restore(client: RawClient, lists: Partial<SetWatches2Request>, type: number = OpCode.setWatches2): void {
  const none = { dataWatches: [], existWatches: [], childWatches: [], persistentWatches: [] };
  const request = { relativeZxid: 0 as Zxid, ...none, persistentRecursiveWatches: [], ...lists };
  const write = type === OpCode.setWatches ? writeSetWatchesRequest : writeSetWatches2Request;
  expect(client.err(type, (w) => write(w, request))).toBe(Code.OK);
}

function multiRead(type: 4 | 8, paths: readonly string[]): Body {
  const ops = paths.map((path) => ({ type, request: { path, watch: false } }));
  return (w) => writeMultiReadRequest(w, ops);
}

test.each(["exists", "getData", "getChildren", "getChildren2", "getAllChildrenNumber", "getACL"] as const)(
  "a read without permission gets NOAUTH, no body and no watch: %s",
  (name) => {
    const { bench, reader, stranger } = start();
    const { err, body } = stranger.call(OpCode[name], readBody("/p", true));
    expect([err, body.length, bench.state.watches.count]).toEqual([Code.NOAUTH, 0, 0]);
    expect(reader.err(OpCode[name], readBody("/p"))).toBe(Code.OK);
  },
);

test.each([OpCode.getData, OpCode.getChildren])("multiRead checks the ACL of each node (opcode %i)", (type) => {
  const { reader, stranger } = start();
  const results = (client: RawClient) =>
    readMultiResponse(new Reader(client.call(OpCode.multiRead, multiRead(type, ["/", "/p", "/", "/p"])).body));
  const refused = { type: OpCode.error, err: Code.NOAUTH };
  expect(results(stranger)).toMatchObject([{ type }, refused, { type }, refused]);
  expect(results(reader)).toMatchObject([{ type }, { type }, { type }, { type }]);
});

test("a check in a multi does not reveal a version without READ", () => {
  const { stranger } = start();
  for (const version of [0, 1]) {
    const { results } = stranger.multi([{ type: OpCode.check, request: { path: "/p", version } }]);
    expect(results).toMatchObject([{ err: Code.NOAUTH }]);
  }
});

test("a write without permission returns neither a stat nor a name", () => {
  const { owner, stranger } = start();
  owner.setAcl("/p", [OWNER]);
  for (const { err, body } of [
    stranger.setData("/p", ""),
    stranger.setAcl("/p", PRIVATE),
    stranger.create("/p/s", "", 2),
  ])
    expect([err, body.length]).toEqual([Code.NOAUTH, 0]);
});

test("getEphemerals lists only the session's own nodes", () => {
  const { owner, stranger } = start();
  owner.created("/theirs", "", 1);
  stranger.created("/mine", "", 1);
  const { body } = stranger.call(OpCode.getEphemerals, (w) => w.string("/"));
  expect(readGetEphemeralsResponse(new Reader(body))).toEqual({ ephemerals: ["/mine"] });
});

test("a one-shot watch sends no event of any type without READ", () => {
  const { owner, reader, stranger } = start();
  for (const path of ["/a", "/b", "/c", "/d"]) owner.created(path);
  for (const client of [reader, stranger]) {
    for (const path of ["/new", "/a", "/b"]) client.exists(path, true);
    for (const path of ["/c", "/d"]) client.getChildren(path, true);
  }
  for (const path of ["/a", "/b", "/c", "/d"]) owner.setAcl(path, PRIVATE);
  owner.created("/new", "", 0, PRIVATE);
  owner.setData("/a", "");
  owner.delete("/b");
  owner.created("/c/x");
  owner.delete("/d");
  expect([eventsOf(reader).length, eventsOf(stranger)]).toEqual([5, []]);
});

test.each([
  ["persistent", "added"],
  ["persistent", "restored"],
  ["recursive", "added"],
  ["recursive", "restored"],
])("a persistent or recursive watch sends no event without READ (%s, %s)", (kind, how) => {
  const { owner, reader, stranger } = start();
  const isRecursive = kind === "recursive";
  for (const client of [reader, stranger]) {
    if (how === "added") client.addWatch(isRecursive ? "/" : "/p", isRecursive ? 1 : 0);
    else restore(client, isRecursive ? { persistentRecursiveWatches: ["/"] } : { persistentWatches: ["/p"] });
  }
  owner.created("/p/new", "", 0, PRIVATE);
  owner.setData("/p", "");
  owner.delete("/p/new");
  expect([eventsOf(reader).length, eventsOf(stranger)]).toEqual([3, []]);
});

test("the end of a session sends no event for its ephemeral nodes without READ", () => {
  const { owner, reader, stranger } = start();
  owner.created("/e", "", 1, PRIVATE);
  for (const client of [reader, stranger]) client.addWatch("/", 1);
  owner.closeSession();
  expect([eventsOf(reader), eventsOf(stranger)]).toEqual([[[nodeDeleted, "/e"]], []]);
});

const MISSED = { dataWatches: ["/p"], existWatches: ["/p/child"], childWatches: ["/p"] };

test.each([OpCode.setWatches, OpCode.setWatches2])(
  "a restored watch reports a missed change only with READ, and is used up either way (opcode %i)",
  (type) => {
    const { bench, reader, stranger } = start();
    for (const client of [reader, stranger]) restore(client, MISSED, type);
    expect(eventsOf(reader)).toEqual([
      [nodeDataChanged, "/p"],
      [nodeCreated, "/p/child"],
      [nodeChildrenChanged, "/p"],
    ]);
    expect([eventsOf(stranger), bench.state.watches.count]).toEqual([[], 0]);
  },
);

test("a restored watch on a missing node reports NodeDeleted to any client, as exists does", () => {
  const { stranger } = start();
  restore(stranger, { dataWatches: ["/p/gone"] });
  expect([eventsOf(stranger), stranger.exists("/p/gone").err]).toEqual([[[nodeDeleted, "/p/gone"]], Code.NONODE]);
});

test("with skipACL a restored watch reports every missed change", () => {
  const { stranger } = start({ skipAcl: true });
  restore(stranger, MISSED);
  expect(eventsOf(stranger)).toHaveLength(3);
});

test.each([1, 100_000])("a login does not count for %i restored watches that were sent before it", (count) => {
  const { bench, stranger } = start();
  bench.diskHeld = true;
  stranger.sendCreate("/first");
  stranger.send(OpCode.setWatches, existWatchesBody(Array<string>(count).fill("/p")));
  stranger.send(OpCode.auth, (w) => (w.int(0), w.string("digest"), w.string("owner:secret")));
  bench.releaseDisk();
  bench.pass(100);
  expect(stranger.take()).toMatchObject([{ err: 0 }, { err: 0 }, { err: 0 }]);
});

test("setWatches and multiRead check an ACL once, however often they name its node", () => {
  const { stranger } = start();
  const matches = vi.spyOn(AuthProviders.prototype, "matches");
  const paths = Array<string>(50_000).fill("/p");
  restore(stranger, { existWatches: paths });
  expect(stranger.err(OpCode.multiRead, multiRead(OpCode.getData, paths))).toBe(Code.OK);
  expect(matches.mock.calls.length).toBeLessThan(10);
  matches.mockRestore();
});
