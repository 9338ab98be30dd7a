/** The cases of a recipe's own writes that the table in contract.slow.test.ts does not reach. */
import { expect, test } from "vitest";
import { PersistentNode, Sessions, SharedValue, TreeCache } from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

const OPTIONS = { runs: 1, faults: [], servers: 1 };
const text = (data) => new TextDecoder().decode(data);

test("shared value: a write whose result arrives after a later value does not take the view back", () =>
  simulate(OPTIONS, async (world) => {
    const [sessions, other] = [new Sessions((carried) => world.connect(carried)), await world.connect()];
    const [zk, reported] = [await sessions.current(), [] as string[]];
    const shared = new SharedValue(sessions, "/value", "first", { onChange: (value) => reported.push(text(value)) });
    await shared.set("second");
    const multi = zk.multi.bind(zk);
    zk.multi = async (writes) => {
      const results = await multi(writes);
      await other.setData("/value", "theirs");
      await world.until(() => text(shared.value) === "theirs");
      return results;
    };
    await shared.set("mine");
    expect([text(shared.value), reported.at(-1)]).toEqual(["theirs", "theirs"]);
  }));

test("shared value: has its write if the reply was lost and the client ends before it can read", () =>
  simulate(OPTIONS, async (world) => {
    const zk = await world.connect();
    const shared = new SharedValue(new Sessions(() => Promise.resolve(zk)), "/value", "first");
    await shared.set("second");
    // Without a watch, only the write can change the view.
    await shared.close();
    const multi = zk.multi.bind(zk);
    zk.multi = (writes) => {
      if (writes[0].type === "setData" && zk.state === "connected") world.loseReply("test");
      return multi(writes).catch((error) => {
        if (error.code === "BADVERSION") void zk.close();
        throw error;
      });
    };
    await shared.set("third");
    expect([zk.over, text(shared.value)]).toEqual([true, "third"]);
  }));

test("shared value: a write after close changes the view, calls no listener and leaves no receipt", () =>
  simulate(OPTIONS, async (world) => {
    const [sessions, reported] = [new Sessions((carried) => world.connect(carried)), [] as string[]];
    const shared = new SharedValue(sessions, "/value", "first", { onChange: (value) => reported.push(text(value)) });
    await shared.ready();
    await shared.close();
    await shared.set("late");
    expect([text(shared.value), reported]).toEqual(["late", ["first"]]);
    expect(await (await sessions.current()).getEphemerals()).toEqual([]);
  }));

test("persistent node: a change resolves although a cache of its path never runs out of work", () =>
  simulate(OPTIONS, async (world) => {
    const [sessions, other] = [new Sessions((carried) => world.connect(carried)), await world.connect()];
    await other.create("/busy");
    const cache = new TreeCache(sessions, "/");
    await cache.ready();
    world.strike({ kind: "slow", from: world.servers[0], to: "test", by: 10, lasts: 2000 });
    const writes = setInterval(() => void other.setData("/busy", ""), 2);
    await world.sleep(50);
    await new PersistentNode(sessions, "/mine", "here").ready({ signal: AbortSignal.timeout(200) });
    expect(text(cache.get("/mine")!.data)).toBe("here");
    clearInterval(writes);
    await other.sync("/");
  }));
