/** Parts of Node that have timers, threads or state of their own. */
import crypto from "node:crypto";
import dns from "node:dns";
import fs from "node:fs";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import util from "node:util";
import vm from "node:vm";
import threads from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { simulate } from "../../../testing/index.ts";
import { messageOf, ONCE } from "../failure.ts";

const SMALL = { ...ONCE, servers: 1 };
const ffi = process.getBuiltinModule("node:ffi");
const sqlite = process.getBuiltinModule("node:sqlite");
/** The rows, if this Node has the feature. */
const given = (feature, ...rows) => (feature === undefined ? [] : rows);
const noop = () => {};
const cell = () => new Int32Array(new SharedArrayBuffer(4));

async function resultOf(main, seed = 1) {
  let result;
  await simulate({ ...SMALL, seed }, async (world) => {
    await world.process("ann", async () => void (result = await main(world.directory("ann")))).done;
  });
  return result;
}

/** Each row's function runs outside the simulation, as the top level of a module does, and returns what the process calls. */
test.each([
  ["a file watcher", () => () => fs.watch(import.meta.filename).close()],
  ["a file watcher", () => () => fs.watchFile(import.meta.filename, { persistent: false }, noop)],
  ["a file watcher", () => () => fs.promises.watch(import.meta.filename)],
  ["a message port", () => () => new MessageChannel().port1.postMessage(1)],
  [
    "a message port",
    () => {
      const worker = new threads.Worker("", { eval: true });
      onTestFinished(async () => void (await worker.terminate()));
      return () => worker.postMessage(1);
    },
  ],
  [
    "a BroadcastChannel",
    () => {
      const channel = new BroadcastChannel("news");
      onTestFinished(() => channel.close());
      return () => channel.postMessage(1);
    },
  ],
  ["Atomics.wait", () => () => Atomics.wait(cell(), 0, 0, 1)],
  ["Atomics.waitAsync", () => () => Atomics.waitAsync(cell(), 0, 0, 1)],
  ...given(
    util.debounce,
    ["util.debounce", () => () => util.debounce(noop, 1)()],
    ["util.debounce", () => util.debounce(noop, 1)],
    ["util.debounce", () => util.debounce(noop, 1).unref()],
    ["util.throttle", () => util.throttle(noop, 1, 1)],
  ),
  ...given(net.BoundSocket, ["net.BoundSocket", () => () => new net.BoundSocket({ host: "127.0.0.1" }).close()]),
  ...given(fs.Utf8Stream, ["periodicFlush of fs.Utf8Stream", () => () => new fs.Utf8Stream({ periodicFlush: 1 })]),
  ...given(ffi, ["the native addon node:ffi", () => () => ffi.dlopen("missing")]),
  ...given(Reflect.get(process, "addUncaughtExceptionCaptureCallback"), [
    "process.addUncaughtExceptionCaptureCallback",
    () => () => process.addUncaughtExceptionCaptureCallback(noop),
  ]),
])("%s fails the test, even if the error is caught (%#)", async (what, prepare) => {
  const use = prepare();
  const run = resultOf(() => Promise.resolve().then(use).catch(noop));
  expect(await messageOf(run)).toContain(`ann uses ${what}, which is not simulated`);
});

test.each(given(util.debounce, "util.debounce"))("%s works outside a simulation", async () => {
  const twice = util.debounce((value) => 2 * value, 1).ref();
  expect([await Promise.all([twice(1), twice(2)]), twice.pendingCount]).toEqual([[4, 4], 0]);
});

test.each([
  ["crypto.pseudoRandomBytes", () => crypto.pseudoRandomBytes(8).toString("hex")],
  ["Math.random in a vm context", () => vm.runInNewContext("Math.random()")],
  ...given(crypto.randomUUIDv7, ["crypto.randomUUIDv7", () => crypto.randomUUIDv7()]),
])("%s follows the seed", async (_, draw) => {
  const first = await resultOf(draw);
  expect(await resultOf(draw)).toBe(first);
  expect(await resultOf(draw, 2)).not.toBe(first);
});

function timeOfUuid() {
  const id = crypto.randomUUIDv7();
  expect(id).toMatch(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  return Number.parseInt(id.replace("-", "").slice(0, 12), 16);
}

test.each([
  ["Date in a vm context", () => vm.runInNewContext("(Date.now() + Number(new Date())) / 2")],
  ...given(crypto.randomUUIDv7, ["crypto.randomUUIDv7", timeOfUuid]),
])("%s has the virtual time", (_, read) =>
  resultOf(async () => {
    await sleep(5000);
    expect(read()).toBe(Date.now());
  }),
);

test("a vm context keeps the Date that it was given, and gets no new property", () =>
  resultOf(() => {
    expect(vm.runInNewContext("Date.now()", { Date: { now: () => 7 } })).toBe(7);
    const context = {};
    vm.runInNewContext("1", context);
    expect(Object.keys(context)).toEqual([]);
  }));

const PARTS = Array.from({ length: 50 }, () => "x".repeat(1000));
const lengthOf = async (stream) => (await fs.ReadStream.from(stream).toArray()).flatMap((part) => [...part]).length;

test.each([
  ["Blob.stream", () => lengthOf(new Blob(PARTS).stream())],
  [
    "fs.openAsBlob",
    async (directory) => {
      fs.writeFileSync(`${directory}/parts`, PARTS.join(""));
      return (await (await fs.openAsBlob(`${directory}/parts`)).text()).length;
    },
  ],
  ...given(Reflect.get(Blob.prototype, "textStream"), [
    "Blob.textStream",
    () => lengthOf(new Blob(PARTS).textStream()),
  ]),
  ...given(sqlite?.backup, [
    "sqlite.backup",
    async (directory) => {
      const database = new sqlite.DatabaseSync(":memory:");
      database.exec("create table parts as select zeroblob(500000)");
      await sqlite.backup(database, `${directory}/copy`, { rate: 1 });
      database.close();
      return 50_000;
    },
  ]),
])("%s takes no virtual time", (_, read) =>
  resultOf(async (directory) => {
    const began = performance.now();
    expect([await read(directory), performance.now()]).toEqual([50_000, began]);
  }),
);

test("every query of node:dns is answered by the simulation", () =>
  resultOf(async () => {
    for (const name of Object.keys(dns.promises).filter((key) => key.startsWith("resolve"))) {
      // A query that is not simulated would leave the machine, so it must not be sent.
      expect(String(dns.promises[name]), name).toContain("running");
      await expect(dns.promises[name]("unknown-host")).rejects.toMatchObject({ code: "ENOTFOUND" });
    }
  }));

test.each(given(Object.getOwnPropertyDescriptor(globalThis, "sessionStorage"), "sessionStorage"))(
  "each process has its own %s",
  () =>
    simulate({ ...SMALL, runs: 2 }, (world) => {
      for (const name of ["ann", "bob"])
        world.process(name, async () => {
          expect([sessionStorage.length, sessionStorage.getItem("owner")]).toEqual([0, null]);
          sessionStorage.setItem("owner", name);
          sessionStorage.count = 1;
          await sleep(10);
          expect([sessionStorage.owner, sessionStorage.getItem("count"), sessionStorage.length]).toEqual([
            name,
            "1",
            2,
          ]);
        });
    }),
);

test.each(given(threads.locks, "navigator.locks"))(
  "%s excludes the callers in one process, and no others",
  async () => {
    const ends = [];
    await simulate(SMALL, (world) => {
      const work = () => navigator.locks.request("job", () => sleep(1000));
      for (const name of ["ann", "bob"])
        world.process(name, async () => {
          const began = performance.now();
          await Promise.all([work(), work()]);
          ends.push(Math.round((performance.now() - began) / 1000));
        });
    });
    expect(ends).toEqual([2, 2]);
  },
);

/** Uses each option, and returns what it has seen. */
async function useLocks() {
  const { locks } = navigator;
  const outcome = (promise) => promise.catch((error) => error.name);
  const hold = async (options) => {
    const [granted, released] = [Promise.withResolvers(), Promise.withResolvers()];
    const done = outcome(locks.request("a", options, () => (granted.resolve(), released.promise)));
    await granted.promise;
    return { done, release: released.resolve };
  };
  const describe = (lock) => lock && `${lock.name} ${lock.mode}`;
  const state = async () => {
    const { held, pending } = await locks.query();
    return [held.map(describe), pending.map(describe)];
  };
  const readers = [await hold({ mode: "shared" }), await hold({ mode: "shared" })];
  const seen = [await locks.request("a", { ifAvailable: true }, describe), await locks.request("b", describe)];
  const order = [];
  const queued = ["exclusive", "shared"].map((mode) => locks.request("a", { mode }, () => order.push(mode)));
  seen.push(await state());
  const controller = new AbortController();
  const aborted = outcome(locks.request("a", { signal: controller.signal }, () => order.push("aborted")));
  controller.abort();
  for (const { release } of readers) release("read");
  seen.push(await Promise.all([aborted, ...queued, ...readers.map(({ done }) => done)]), order);
  const victim = await hold({});
  seen.push(await locks.request("a", { steal: true }, describe), await victim.done);
  victim.release();
  seen.push(await outcome(locks.request("a", () => Promise.reject(new RangeError("fails")))));
  const { signal } = new AbortController();
  for (const options of [
    { mode: "other" },
    { steal: true, mode: "shared" },
    { steal: true, ifAvailable: true },
    { signal, ifAvailable: true },
    { signal: controller.signal },
  ])
    seen.push(await outcome(locks.request("a", options, describe)));
  seen.push(await outcome(locks.request("-a", describe)), await outcome(locks.request("a")), await state());
  return seen;
}

test.each(given(threads.locks, "navigator.locks"))("the simulated %s behaves as Node's", async () => {
  expect(await resultOf(useLocks)).toEqual(await useLocks());
});
