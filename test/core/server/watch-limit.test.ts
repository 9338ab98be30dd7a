import { expect, test, vi } from "vitest";
import { NO_FACTS } from "../../../core/actor.ts";
import type { Facts } from "../../../core/actor.ts";
import { formatSession } from "../../../core/base/ids.ts";
import { CONNECTION_WATCHES_MAX } from "../../../core/limits.ts";
import { Code } from "../../../core/protocol/codes.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import { existWatchesBody, RawClient } from "../../support/raw-client.ts";
import { ServerBench } from "../../support/server-bench.ts";

function limited(maxWatchesPerConnection: number): { bench: ServerBench; client: RawClient; lines: unknown[] } {
  const lines: unknown[] = [];
  const facts: Facts = { ...NO_FACTS, log: (level, _message, fields) => void (level === "warn" && lines.push(fields)) };
  const bench = new ServerBench({ maxWatchesPerConnection }, { facts });
  const client = new RawClient(bench, { timeout: 40_000 });
  for (const path of ["/a", "/b", "/c"]) client.created(path);
  return { bench, client, lines };
}

const restore = (client: RawClient, paths: string[]): number => client.err(OpCode.setWatches, existWatchesBody(paths));

test("maxWatchesPerConnection: each request for a further watch fails, and sets nothing", () => {
  const { bench, client } = limited(2);
  expect([client.getData("/a", true).err, client.getChildren("/a", true).err]).toEqual([Code.OK, Code.OK]);
  const refused = [
    client.exists("/b", true),
    client.exists("/missing", true),
    client.getData("/b", true),
    client.getChildren("/b", true),
    client.addWatch("/b", 0),
    client.addWatch("/b", 1),
  ];
  expect(refused.map(({ err }) => err)).toEqual(refused.map(() => Code.SYSTEMERROR));
  expect(bench.state.watches.count).toBe(2);
});

test("maxWatchesPerConnection: at the limit, other reads, watches that are set and other connections work", () => {
  const { bench, client } = limited(1);
  client.getData("/a", true);
  expect([client.getData("/b").err, client.getData("/a", true).err]).toEqual([Code.OK, Code.OK]);
  expect(client.getData("/missing", true).err).toBe(Code.NONODE);
  const other = new RawClient(bench);
  expect(other.getData("/b", true).err).toBe(Code.OK);
  other.setData("/a", "x");
  expect(client.takeEvents()).toHaveLength(1);
  expect(client.getData("/b", true).err).toBe(Code.OK);
});

test("maxWatchesPerConnection: a persistent watch counts twice, and is set whole or not at all", () => {
  const { bench, client } = limited(2);
  client.getData("/a", true);
  expect([client.addWatch("/b", 0).err, bench.state.watches.count]).toEqual([Code.SYSTEMERROR, 1]);
  expect([client.addWatch("/a", 0).err, bench.state.watches.count]).toEqual([Code.OK, 2]);
});

test("maxWatchesPerConnection: refusals are logged with the session, at most once per interval", () => {
  const { bench, client, lines } = limited(1);
  for (const path of ["/a", "/b", "/c"]) client.getData(path, true);
  const line = {
    session: formatSession(client.session),
    watches: 1,
    maxWatchesPerConnection: 1,
    bytes: 74,
    maxWatchBytesPerConnection: 8 << 20,
  };
  expect(lines).toEqual([line]);
  bench.pass(10_000);
  client.getData("/b", true);
  expect(lines).toEqual([line, line]);
});

test("maxWatchesPerConnection: a client restores all its watches, also after the limit was lowered", () => {
  const { client, lines } = limited(2);
  expect(restore(client, ["/x", "/y"])).toBe(Code.OK);
  const again = client.resume();
  const paths = ["/v", "/w", "/x", "/y", "/z"];
  expect([restore(again, paths), lines]).toEqual([Code.OK, []]);
  expect([again.exists("/x", true).err, again.exists("/u", true).err]).toEqual([Code.NONODE, Code.SYSTEMERROR]);
  for (const path of paths) again.created(path);
  expect(again.takeEvents()).toHaveLength(paths.length);
});

test.each([
  [5, Code.SYSTEMERROR, true],
  [2 * CONNECTION_WATCHES_MAX, Code.OK, false],
  [0, Code.OK, false],
])("maxWatchesPerConnection=%i: setWatches beyond twice the default gives %i, closed: %s", (max, err, closed) => {
  const { bench, client, lines } = limited(max);
  vi.spyOn(bench.state.watches, "countOf").mockReturnValue(2 * CONNECTION_WATCHES_MAX - 1);
  expect(restore(client, ["/x"])).toBe(Code.OK);
  expect([restore(client, ["/y", "/z"]), client.peer.closed, lines.length > 0]).toEqual([err, closed, closed]);
});
