import { expect, test } from "vitest";
import {
  Counter,
  GroupMember,
  LeaderLatch,
  Mutex,
  Queue,
  Semaphore,
  Sessions,
  SharedValue,
} from "../../recipes/index.ts";
import { simulate } from "../../testing/index.ts";

const OPTIONS = { runs: 1, faults: [], servers: 1 };

test("signals: without a server every call ends on time, and no aborted change is applied later", () =>
  simulate(OPTIONS, async (world) => {
    const sessions = new Sessions((carried) => world.connect(carried));
    const zk = await sessions.current();
    const [counter, queue, value] = [
      new Counter(zk, "/sum"),
      new Queue(zk, "/queue"),
      new SharedValue(sessions, "/value", ""),
    ];
    const [member, latch] = [new GroupMember(sessions, "/group", "a"), new LeaderLatch(sessions, "/latch")];
    const lock = await new Mutex(zk, "/held").acquire();
    await Promise.all([counter.add(), queue.offer("kept"), value.set("kept"), member.ready()]);
    world.crash(world.servers[0], 500);
    await world.until(() => zk.state === "connecting");
    const [before, options] = [world.now, { signal: AbortSignal.timeout(200) }];
    const outcomes = await Promise.allSettled([
      new Sessions((carried) => world.connect(carried)).current(options),
      counter.get(options),
      counter.add(1, options),
      counter.set(5, options),
      queue.offer("late", options),
      queue.tryTake(options),
      queue.peek(options),
      value.set("late", options),
      member.setData("x", options),
      latch.candidates(options),
      lock.release(options),
      new Mutex(zk, "/held").tryAcquire(options),
      new Semaphore(zk, "/seats", 1).tryAcquire(options),
    ]);
    expect(new Set(outcomes.map(({ reason }) => reason))).toEqual(new Set([options.signal.reason]));
    expect(world.now - before).toBeCloseTo(200);
    await world.sleep(1500);
    expect([await counter.get(), world.tree("/queue").size, world.tree().get("/value").data]).toEqual([1, 2, "kept"]);
    expect(await zk.getChildren("/held")).toEqual([]);
  }));

test("signals: a change that is aborted after its write was sent reports its outcome", () =>
  simulate(OPTIONS, async (world) => {
    const zk = await world.connect();
    const counter = new Counter(zk, "/sum");
    await counter.add();
    const [multi, giveUp] = [zk.multi.bind(zk), new AbortController()];
    zk.multi = (writes) => multi(writes).finally(() => giveUp.abort());
    world.loseReply("test", 1);
    expect([await counter.add(1, { signal: giveUp.signal }), await counter.get()]).toEqual([2, 2]);
  }));
