/** With `onError`, each error goes there, no call hangs, and each recipe works again after the faults. */
import timers from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, ZooKeeperError } from "../../core/client/index.ts";
import { Code } from "../../core/protocol/codes.ts";
import { open } from "../../net/client/client.ts";
import { LeaderLatch, Sessions } from "../../recipes/index.ts";
import { forAll } from "../../testing/fast-check.ts";
import { simulate } from "../../testing/index.ts";
import { sized } from "../support/size.ts";
import { BACKGROUND } from "./background.ts";

const OPTIONS = { faults: [], servers: 1, faultPeriod: 300_000 };
const ADMIN = 16;

const throws = (error) => {
  throw error;
};
const rejects = (error) => Promise.reject(error);

const callbackThat = (behave) => async (run) => {
  run.callback = behave === undefined ? () => new Promise(() => {}) : () => behave(run.newError());
  await run.use();
  run.callback = undefined;
};
const openThat = (behave) => async (run) => {
  let calls = 0;
  run.open = () => {
    if (++calls === 20) run.open = undefined;
    return behave(run);
  };
  await run.sessions.newest.close();
  await run.world.sleep(2500);
  run.open = undefined;
  expect(calls, "attempts to open a session").toBeLessThan(10);
};

const onAbort = (errorOf) => (signal) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(errorOf(signal.reason))));
/** The ways in which work ends when its signal aborts. */
const FOLLOWERS = {
  "Node's timer": (signal) => timers.setTimeout(1e9, undefined, { signal, ref: false }),
  async "a pending call"(signal, sessions) {
    for (const zk = await sessions.current(); ;) await zk.exists("/", { signal });
  },
  "the reason": onAbort((reason) => reason),
  "an error with that cause": onAbort((cause) => new Error("the job has failed", { cause })),
  "an AbortError without a cause": onAbort(() => new DOMException("aborted", "AbortError")),
};

const EVENTS = {
  "a callback throws": callbackThat(throws),
  "a callback rejects": callbackThat(rejects),
  "a callback never settles": callbackThat(undefined),
  "open throws": openThat((run) => throws(run.newError())),
  "open rejects": openThat((run) => rejects(run.newError())),
  "open loses its connection": openThat(() => rejects(new ZooKeeperError(Code.CONNECTIONLOSS))),
  "open returns nothing": openThat(() => undefined),
  "the client is closed": ({ sessions }) => sessions.newest.close(),
  async "the session expires in an outage"({ world }) {
    world.partition([["ann"], world.servers], 5000);
    await world.sleep(5000);
  },
  async "a callback follows the signal of a term that is lost"(run) {
    run.callback = (given) => given?.signal && FOLLOWERS["Node's timer"](given.signal);
    await run.use();
    run.callback = undefined;
    await EVENTS["the session expires in an outage"](run);
  },
  async "onError rejects with an outage"(run) {
    run.onError = (error) => (error.code === "CONNECTIONLOSS" ? rejects(error) : undefined);
    for (const host of run.world.servers) run.world.crash(host, 1000);
    await run.world.sleep(1500);
    run.onError = undefined;
  },
  async "an ACL forbids writes"({ world, sessions, withOther }) {
    const acl = READ_ACL_UNSAFE.map((entry) => ({ ...entry, perms: entry.perms | ADMIN }));
    const setAll = (each) =>
      withOther(async (zk) => {
        for (const path of ["/app", "/app/group", "/app/api"]) if (await zk.exists(path)) await zk.setACL(path, each);
      });
    await setAll(acl);
    await sessions.newest.close();
    await world.sleep(1500);
    await setAll(OPEN_ACL_UNSAFE);
  },
  async "the servers lose their data"({ world, withOther, use }) {
    await withOther((zk) => Promise.all(Array.from({ length: 50 }, () => zk.setData("/", ""))));
    await use();
    for (const host of world.servers) world.strike({ kind: "loseDisk", host, down: 100 });
    await world.sleep(3000);
  },
};

function check(world, name, events, { isAwaited, connectTimeout }) {
  world.process("ann", async ({ connect, sleep }) => {
    const [thrown, reported] = [[], []];
    const onError = (error) => (reported.push(error), run.onError?.(error));
    const sessions = new Sessions((carried) => {
      if (run.open) return run.open();
      const options = { connectTimeout, sessionTimeout: 2000, ...carried };
      return isAwaited ? connect(options) : open(world.connectString, options);
    });
    const until = async (condition) => {
      while (!(await condition())) await sleep(50);
    };
    let uses = 0;
    const run = {
      world,
      sessions,
      newError: () => thrown[thrown.push(new Error(`error ${thrown.length}`)) - 1],
      async withOther(act) {
        await using zk = await connect();
        await act(zk);
      },
      async use() {
        let isDone = false;
        const used = run.withOther((zk) => use(zk, `${++uses}`)).then(() => (isDone = true));
        await Promise.all([used, world.until(() => isDone, 40_000)]);
      },
    };
    const { recipe, use } = BACKGROUND[name]({ sessions, onError, until, callback: (given) => run.callback?.(given) });
    await run.use();
    for (const event of events) {
      await EVENTS[event](run);
      await run.use();
    }
    expect(reported.filter((error) => thrown.includes(error))).toEqual(thrown);
    expect(reported.filter(({ name: kind }) => kind === "AbortError" || kind === "LostError")).toEqual([]);
    await recipe.close();
    await sessions.close();
  });
}

const RECIPES = Object.keys(BACKGROUND);

test.each(RECIPES.flatMap((name) => Object.keys(EVENTS).map((event) => [name, event])))(
  "%s works again after this event: %s",
  (name, event) =>
    simulate({ ...OPTIONS, runs: 1 }, (world) =>
      check(world, name, [event], { isAwaited: true, connectTimeout: Infinity }),
    ),
);

test.each(RECIPES)("%s works again after any events, however Sessions connects", (name) =>
  forAll(
    { ...OPTIONS, numRuns: sized(3, 100) },
    fc.array(fc.constantFrom(...Object.keys(EVENTS)), { minLength: 1, maxLength: 4 }),
    fc.record({ isAwaited: fc.boolean(), connectTimeout: fc.constantFrom(undefined, 500, 3_600_000, Infinity) }),
    (world, events, how) => check(world, name, events, how),
  ),
);

const loseTerm = (follow, event = EVENTS["the session expires in an outage"]) =>
  simulate({ ...OPTIONS, runs: 1, shrinkFor: 0 }, (world) => {
    world.process("ann", async ({ connect }) => {
      await using sessions = new Sessions((carried) => connect({ sessionTimeout: 2000, ...carried }));
      let terms = 0;
      const onElected = ({ signal }) => terms++ === 0 && follow(signal, sessions);
      await using latch = new LeaderLatch(sessions, "/app", { onElected });
      const first = await latch.elected();
      await event({ world, sessions });
      expect((await latch.elected()).token).toBeGreaterThan(first.token);
    });
  });

test.each(Object.keys(FOLLOWERS))("without onError, a latch leads again after onElected ends with %s", (how) =>
  loseTerm(FOLLOWERS[how]),
);

test("without onError, a latch leads again if a call of onElected fails together with the term", () =>
  loseTerm(FOLLOWERS["a pending call"], async ({ world, sessions }) => {
    await world.sleep(100);
    await (await sessions.current()).close();
    await world.sleep(1000);
  }));

test("another error of onElected after a lost term is still unhandled", async () => {
  await expect(loseTerm(onAbort(() => new Error("a mistake in the cleanup")))).rejects.toThrow(
    "a mistake in the cleanup",
  );
});
