/** The options `encoding` and `buffers`. */
import { expect, expectTypeOf, test } from "vitest";
import { connect } from "../../net/client/client.ts";
import { GroupMember, Queue, Sessions, SharedValue, TreeCache } from "../../recipes/index.ts";
import { TestServer } from "./server.ts";

const server = new TestServer();
const TEXT = { encoding: "utf8" } as const;

test("encoding: every read of data returns text, null stays null, and the default stays a plain Uint8Array", async () => {
  const zk = await server.client();
  await zk.create("/text", "Zürich 🌍");
  await zk.create("/null");
  const { data } = await zk.getData("/text", TEXT);
  expectTypeOf(data).toEqualTypeOf<string | null>();
  expect(data).toBe("Zürich 🌍");
  const reads = ["/text", "/null", "/missing"].map((path) => ({ type: "getData", path }) as const);
  expect(await zk.multiRead(reads, TEXT)).toMatchObject([{ data }, { data: null }, { type: "error" }]);
  expect((await zk.watchData("/text", TEXT).next()).value?.data).toBe(data);
  expect((await zk.getConfig(TEXT)).data).toBe("");
  expect((await zk.getData("/text")).data!.constructor).toBe(Uint8Array);
  const queue = new Queue(zk, "/texts");
  for (const element of ["one", ""]) await queue.offer(element);
  const taken = [await queue.peek(TEXT), await queue.take(TEXT), await queue.tryTake(TEXT), await queue.tryTake(TEXT)];
  expect(taken).toEqual(["one", "one", "", undefined]);
});

test("buffers: reads and recipes return Buffers, also for null data and a member's own", async () => {
  await using sessions = new Sessions((carried) => connect(server.hosts, { ...carried, buffers: true }));
  await using member = new GroupMember(sessions, "/group", "me", "7");
  expect(member.members.get("me")!.toString("utf8")).toBe("7");
  const zk = await sessions.current();
  await zk.create("/buffers/seven", "7", { recursive: true });
  await using cache = new TreeCache(sessions, "/buffers");
  await using value = new SharedValue(sessions, "/buffers", "");
  await Promise.all([cache.ready(), member.ready()]);
  const queue = new Queue(zk, "/elements");
  await queue.offer("7");
  const [read] = await zk.multiRead([{ type: "getData", path: "/buffers/seven" }]);
  const sevens = [
    (await zk.getData("/buffers/seven")).data,
    read!.type === "getData" ? read!.data : null,
    (await zk.watchData("/buffers/seven").next()).value!.data,
    cache.get("/buffers/seven")!.data,
    member.members.get("me")!,
    await queue.take(),
  ];
  expectTypeOf(sevens).toEqualTypeOf<(Buffer | null)[]>();
  expect(sevens.map(String)).toEqual(sevens.map(() => "7"));
  expect(await value.ready()).toStrictEqual(Buffer.alloc(0));
  expect((await zk.getData("/buffers/seven", TEXT)).data).toBe("7");
});
