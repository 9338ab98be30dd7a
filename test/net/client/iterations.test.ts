/** The client's support for AbortSignal, `for await` and `await using`, over TCP against Vivarium's server. */
import { beforeEach, expect, onTestFinished, test } from "vitest";
import type { ZooKeeper } from "../../../core/client/index.ts";
import { connect, open } from "../../../net/client/client.ts";
import { TestServer } from "../../recipes/server.ts";
import { until } from "../../support/until.ts";

/** On a slow machine a restart can take longer than the usual timeout of these tests. */
const OUTLASTS_RESTART = { sessionTimeout: 60_000 };
const server = new TestServer({ maxSessionTimeout: OUTLASTS_RESTART.sessionTimeout });
let zk: ZooKeeper, other: ZooKeeper;
beforeEach(async () => void ([zk, other] = [await server.client(), await server.client()]));

const text = (state: { readonly data: Uint8Array | null } | null | undefined): string | null | undefined =>
  state?.data ? new TextDecoder().decode(state.data) : (state as null | undefined);

test("`await using` closes the client at the end of the block, which deletes its ephemeral nodes", async () => {
  {
    await using own = await connect(server.hosts);
    await own.create("/used", "", { mode: "ephemeral" });
    expect(await other.exists("/used")).not.toBe(null);
  }
  expect(await other.exists("/used")).toBe(null);
});

test("an already aborted AbortSignal rejects every call with its reason, and nothing is sent", async () => {
  const reason = new Error("changed my mind");
  const signal = AbortSignal.abort(reason);
  const calls = [
    zk.create("/never", "", { signal }),
    zk.create2("/never", "", { signal }),
    zk.delete("/never", { signal }),
    zk.exists("/", { signal }),
    zk.getData("/", { signal }),
    zk.setData("/", "", { signal }),
    zk.getACL("/", { signal }),
    zk.setACL("/", [], { signal }),
    zk.getChildren("/", { signal }),
    zk.getChildren2("/", { signal }),
    zk.getAllChildrenNumber("/", { signal }),
    zk.getEphemerals("/", { signal }),
    zk.sync("/", { signal }),
    zk.multi([{ type: "create", path: "/never" }], { signal }),
    zk.transaction().create("/never").commit({ signal }),
    zk.multiRead([], { signal }),
    zk.addWatch("/", "persistent", () => {}, { signal }),
    zk.removeWatches("/", () => {}, "any", { signal }),
    zk.removeAllWatches("/", "any", { signal }),
    zk.addAuth("digest", "a:b", { signal }),
    zk.whoAmI({ signal }),
    zk.getConfig({ signal }),
    zk.reconfig({ signal }),
    zk.watch("/", { signal }).next(),
  ];
  for (const call of calls) await expect(call).rejects.toBe(reason);
  expect(await zk.exists("/never")).toBe(null);
});

test("an aborted call that was not yet sent is cancelled; one that was sent may have taken effect", async () => {
  zk = await server.client(OUTLASTS_RESTART);
  const sent = new AbortController();
  const gone = zk.create("/sent", "", { mode: "ephemeral", signal: sent.signal });
  sent.abort();
  await expect(gone).rejects.toBe(sent.signal.reason);
  expect(await zk.exists("/sent")).not.toBe(null);

  await server.stop();
  await until("the client notices", () => zk.state === "connecting");
  const waiting = new AbortController();
  const withdrawn = zk.create("/withdrawn", "", { signal: waiting.signal });
  waiting.abort();
  await expect(withdrawn).rejects.toBe(waiting.signal.reason);
  await server.start();
  await until("the client is back", () => zk.state === "connected");
  expect(await zk.exists("/withdrawn")).toBe(null);
});

test("a watch whose call was aborted gets no event", async () => {
  const { signal } = new AbortController();
  const controller = new AbortController();
  const heard: string[] = [];
  const kept = zk.exists("/quiet", { watch: () => heard.push("kept"), signal });
  const aborted = zk.exists("/quiet", { watch: () => heard.push("aborted"), signal: controller.signal });
  controller.abort();
  await expect(aborted).rejects.toBe(controller.signal.reason);
  await kept;
  await other.create("/quiet", "", { mode: "ephemeral" });
  await zk.sync("/");
  expect(heard).toEqual(["kept"]);
});

test("watchData() yields a node's state as it is created, changed, deleted and created again", async () => {
  const states = zk.watchData("/followed");
  expect((await states.next()).value).toBe(null);
  await other.create("/followed", "one");
  expect(text((await states.next()).value)).toBe("one");
  const next = states.next();
  await other.setData("/followed", "two");
  expect(text((await next).value)).toBe("two");
  await other.delete("/followed");
  expect((await states.next()).value).toBe(null);
  await other.create("/followed", "three");
  expect(text((await states.next()).value)).toBe("three");
  await other.delete("/followed");
  await states.return!();
});

test("a slowly consumed watch iterator yields only the newest state, and never the same one twice", async () => {
  await other.create("/slow", "0");
  const seen: (string | null | undefined)[] = [];
  for await (const state of zk.watchData("/slow")) {
    seen.push(text(state));
    if (seen.length === 3) break;
    for (let i = 1; i <= 10; i++) await other.setData("/slow", `${seen.length}.${i}`);
    await zk.sync("/slow");
  }
  expect(seen).toEqual(["0", "1.10", "2.10"]);
  await other.delete("/slow");
});

test("watch iterators yield each change of a node's children and of its existence", async () => {
  const children = zk.watchChildren("/family");
  const stats = zk.watch("/family");
  expect([(await children.next()).value, (await stats.next()).value]).toEqual([null, null]);
  await other.create("/family");
  expect((await children.next()).value?.children).toEqual([]);
  expect((await stats.next()).value?.version).toBe(0);
  await other.create("/family/a");
  expect((await children.next()).value?.children).toEqual(["a"]);
  await other.delete("/family/a");
  await other.setData("/family", "");
  expect((await children.next()).value?.children).toEqual([]);
  expect((await stats.next()).value?.version).toBe(1);
  await other.delete("/family");
  await Promise.all([children.return!(), stats.return!()]);
});

test("a watch iterator survives a server restart, and yields what changed meanwhile", async () => {
  zk = await server.client(OUTLASTS_RESTART);
  await zk.create("/over", "before");
  const states = zk.watchData("/over");
  expect(text((await states.next()).value)).toBe("before");
  const next = states.next();
  await server.stop();
  await until("the client notices", () => zk.state === "connecting");
  await server.start();
  other = await server.client();
  await other.setData("/over", "after");
  expect(text((await next).value)).toBe("after");
  await other.delete("/over");
});

test("a watch iterator ends when its client closes, its signal aborts, or return() is called", async () => {
  const controller = new AbortController();
  const [aborted, returned, closed] = [zk.watch("/", controller), zk.watchChildren("/"), zk.watchData("/")];
  await Promise.all([aborted.next(), returned.next(), closed.next()]);
  const [a, b, c] = [aborted.next(), returned.next(), closed.next()];
  // The end of one call does not unsubscribe the others from their signal.
  await zk.exists("/", { signal: controller.signal });
  const reason = new Error("enough");
  controller.abort(reason);
  await expect(a).rejects.toBe(reason);
  await returned.return!();
  expect(await b).toEqual({ done: true, value: undefined });
  await zk.close();
  expect(await c).toEqual({ done: true, value: undefined });
  expect(await zk.watch("/").next()).toEqual({ done: true, value: undefined });
});

test("a watch iterator throws when the session expires or a read fails", async () => {
  await expect(zk.watch("no-slash").next()).rejects.toMatchObject({ code: "BADARGUMENTS" });
  await zk.create("/closed", "", { acl: [{ perms: 4, scheme: "digest", id: "a:b" }], mode: "ephemeral" });
  await expect(zk.watchData("/closed").next()).rejects.toMatchObject({ code: "NOAUTH" });
  const states = zk.watch("/");
  await states.next();
  // The read can fail before close() resolves.
  const failure = states.next().catch((error: unknown) => error);
  const thief = await server.client({ session: zk.session });
  await thief.close();
  expect(await failure).toMatchObject({ code: "SESSIONEXPIRED" });
  expect(zk.state).toBe("expired");
});

test("a watch iterator that has ended leaves no watch behind", async () => {
  for await (const _ of zk.watch("/")) break;
  await zk.sync("/");
  await expect(zk.removeAllWatches("/")).rejects.toMatchObject({ code: "NOWATCHER" });
});

test("with no server reachable, a watch iterator ends when the client stops reconnecting", async () => {
  zk = open("127.0.0.1:1", { connectTimeout: 50, reconnectDelayMax: 5 });
  await expect(zk.watch("/").next()).rejects.toMatchObject({ code: "CONNECTIONLOSS" });
});

test("with no server reachable, return() ends a watch iterator, even if its client retries forever", async () => {
  zk = open("127.0.0.1:1", { connectTimeout: Infinity, retry: true });
  onTestFinished(() => zk.close());
  const states = zk.watchData("/");
  const next = states.next();
  expect(await states.return!()).toEqual({ done: true, value: undefined });
  expect(await next).toEqual({ done: true, value: undefined });
});
