/** The same disk operations give the same results under `startActor` and in the simulator. */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import * as fc from "fast-check";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { startActor } from "../../../net/actor/start.ts";
import { Simulator } from "../../../sim/faults/simulator.ts";
import { idle } from "../../../core/own-actor.ts";
import { sized } from "../../support/size.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "vivarium-actor-"));
afterAll(() => fs.rmSync(root, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

const BYTES = Uint8Array.of(1, 2, 3);
const write = (file) => [
  ["append", file, BYTES],
  ["sync", file],
  ["syncDirectory", path.posix.dirname(file)],
];

/** Performs one operation at a time. A read follows those that have no outcome. */
function performer(operations, results) {
  const left = [...operations];
  function next(cx) {
    if (left.length === 0) return cx.halt(0, "done");
    const [verb, name, ...rest] = left.shift();
    try {
      if (cx[verb](name, ...rest) === undefined) cx.readAt(name, 0, 100);
    } catch (error) {
      results.push(String(error));
      next(cx);
    }
  }
  function onDiskDone(cx, _op, outcome) {
    // Only a conflict has the same detail on both hosts.
    results.push(outcome.error === "missing" ? "missing" : outcome);
    next(cx);
  }
  return { ...idle, onStarted: next, onDiskDone };
}

/** Each run is a list of operations for a new actor on the same files. */
function simulated(runs, survival?) {
  const results = [];
  const world = new Simulator({ seed: 1 });
  const host = world.addHost({ name: "host", boot: (_seed, run) => performer(runs[run - 1], results) });
  while (host.runs < runs.length) {
    host.start();
    world.run();
    host.crash(survival, world.fork("crash"));
  }
  return results;
}

async function real(runs, directory = fs.mkdtempSync(path.join(root, "run-"))) {
  const results = [];
  for (const operations of runs) {
    const running = await startActor(performer(operations, results), { directory });
    await running.ended;
  }
  return results;
}

async function onBoth(runs) {
  const results = simulated(runs);
  expect(await real(runs)).toEqual(results);
  return results;
}

const INVALID = [
  ["", "it is empty"],
  ["//data/a", "an empty part"],
  ["/../a", '".." as a part'],
  ["/", "an empty part"],
  ["data//a", "an empty part"],
  ["data/", "an empty part"],
  ["../a", '".." as a part'],
  ["data/../a", '".." as a part'],
  ["data/./a", "only its first part"],
  ["data/a\\b", "a backslash"],
  ["data/a\0", "a NUL"],
  ["data/\ud800", "a lone surrogate"],
  [".vivarium.1.1.1-1.lock/a", "reserved"],
  [`data/${"a".repeat(256)}`, "more than 255 bytes"],
  [`data/${"é".repeat(128)}`, "more than 255 bytes"],
  [`data${"/a".repeat(383)}`, "more than 768 bytes"],
  ["wal", 'as in "data/wal"'],
  [undefined, "must be a string"],
];
const UNUSUAL = [
  "log/wal",
  "conf/a",
  "state/a b",
  "data/..a",
  "data/🦎",
  "log/version-2/log.1",
  `data/${"a".repeat(255)}`,
];

const name = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom("data/wal/1", "data/wal", "data/wal/1/a", "data/b") },
  {
    weight: 2,
    arbitrary: fc.constantFrom("data", "log", ".", "./data", "./data/b", "/", "/data", "/data/b", ...UNUSUAL),
  },
  { weight: 1, arbitrary: fc.constantFrom(...INVALID.map(([invalid]) => invalid)) },
);
const operation = fc.oneof(
  { weight: 2, arbitrary: fc.tuple(fc.constant("append"), name, fc.uint8Array({ maxLength: 3 })) },
  { weight: 4, arbitrary: fc.tuple(fc.constantFrom("sync", "syncDirectory", "list", "remove"), name) },
  fc.tuple(fc.constantFrom("reserve", "truncate"), name, fc.nat(8)),
  fc.tuple(fc.constant("readAt"), name, fc.nat(8), fc.nat(8)),
  fc.tuple(fc.constant("rename"), name, name),
);

test("any operations give the same results on both hosts, across restarts", async () => {
  const runs = fc.array(fc.array(operation, { maxLength: 30, size: "max" }), { minLength: 1, maxLength: 2 });
  await fc.assert(
    fc.asyncProperty(runs, async (drawn) => void (await onBoth(drawn))),
    { numRuns: sized(15, 300) },
  );
});

test("a valid name is the file's path below the directory", async () => {
  const files = ["data/wal/1", ...UNUSUAL];
  const runs = [files.flatMap(write)];
  const directory = path.join(root, "valid");
  expect(await real(runs, directory)).toEqual(simulated(runs));
  for (const file of files) expect(fs.readFileSync(path.join(directory, file))).toEqual(Buffer.from(BYTES));
});

test("a leading dot is a directory of its own on both hosts", async () => {
  const results = await onBoth([[...write("data/a"), ...write("./data"), ["list", "."]]]);
  expect(results.at(-1).files).toEqual([{ name: "data", size: 3 }]);
});

test.each(["/vivarium-absent/wal/1", "/1"])("%s works on both hosts, inside the actor's directory", async (file) => {
  const runs = [[...write("vivarium-absent/wal/2"), ...write(file)], [["list", path.posix.dirname(file)]]];
  const directory = fs.mkdtempSync(path.join(root, "absolute-"));
  const results = await real(runs, directory);
  expect(results).toEqual(simulated(runs, "nothing"));
  expect(results.at(-1).files).toEqual([{ name: "1", size: 3 }]);
  expect(fs.readFileSync(path.join(directory, ".vivarium.root", file))).toEqual(Buffer.from(BYTES));
});

test("an operation on / waits for the earlier ones on its files", async () => {
  const actor = {
    ...idle,
    onStarted(cx) {
      cx.append("/1", BYTES);
      cx.list("/");
    },
    onDiskDone: (cx, _op, { files }) => cx.halt(0, JSON.stringify(files)),
  };
  const { ended } = await startActor(actor, { directory: fs.mkdtempSync(path.join(root, "top-")) });
  expect(JSON.parse((await ended).reason)).toEqual([{ name: "1", size: 3 }]);
});

test("both hosts say why a name is invalid", async () => {
  const results = await onBoth([INVALID.map(([invalid]) => ["append", invalid, BYTES])]);
  expect(results).toEqual(INVALID.map(([, reason]) => expect.stringContaining(reason)));
});

test.each([
  [["append", "data/a", "text"], "must be a Uint8Array, not String"],
  [["append", "data/a", Uint32Array.of(1000)], "not Uint32Array"],
  [["send", 1, "text"], "The bytes of send"],
  [["append", "data/a", BYTES, 0, 1.5], "The bounds of append must be integers, not 1.5"],
  [["send", 1, BYTES, 0.5], "The bounds of send must be integers, not 0.5"],
  [["connect", { host: "127.0.0.1", port: 0 }], 'An address must be a string such as "host:7000", not object'],
  [["truncate", "data/a"], "must be an integer of at least 0, not undefined"],
  [["truncate", "data/a", -1], "not -1"],
  [["reserve", "data/a", 4.5], "not 4.5"],
  [["readAt", "data/a", 0.5, 1], "The offset of readAt"],
  [["readAt", "data/a", 0], "The length of readAt"],
])("both hosts refuse %j, and keep the file", async (invalid, message) => {
  const results = await onBoth([[["append", "data/a", [...BYTES]], invalid, ["readAt", "data/a", 0, Infinity]]]);
  expect(results[1]).toContain(message);
  expect(results[2].bytes).toEqual(BYTES);
});

test.each([
  ["data/wal", "data/wal/1"],
  ["data/wal/1", "data/wal"],
])("beside %s, both hosts fail to write %s", async (first, second) => {
  const results = await onBoth([write(first), write(second)]);
  expect(results[4]).toEqual({ kind: "failed", error: "io", detail: "data/wal cannot be both a file and a directory" });
});

test("a reserved file keeps its append position after a rename to itself, and after many other files", async () => {
  const others = Array.from({ length: 140 }, (_, i) => ["reserve", `data/${i}`, 1]);
  const results = await onBoth([
    [["reserve", "data/a", 4], ["rename", "data/a", "data/a"], ...others, ["append", "data/a", BYTES]],
  ]);
  expect([...results.at(-1).bytes]).toEqual([1, 2, 3, 0]);
});

test("a sync of a new directory is enough: both hosts make the directories above it durable", async () => {
  const operations = write("data/wal/1");
  expect(simulated([operations, [["readAt", "data/wal/1", 0, 9]]], "nothing").at(-1).bytes).toEqual(BYTES);

  const directory = path.join(root, "durable");
  // As a process leaves it that crashed before it had synced the parent.
  fs.mkdirSync(path.join(directory, "data"), { recursive: true });
  const { fsync } = fs;
  const synced = [];
  vi.spyOn(fs, "fsync").mockImplementation((fd, done) => {
    synced.push(fs.fstatSync(fd).ino);
    fsync(fd, done);
  });
  await real([operations], directory);
  expect(synced).toEqual(["", "data", "data/wal"].map((each) => fs.statSync(path.join(directory, each)).ino));
});

test("a power loss brings no file back whose name a directory has taken", () => {
  const operations = [...write("data/wal"), ["rename", "data/wal", "data/old"], ...write("data/wal/1")];
  expect(simulated([operations, [["list", "data"]]], "nothing").at(-1).files).toEqual([{ name: "old", size: 3 }]);
});

test.each([
  [["syncDirectory", "append", "sync"], []],
  [["append", "syncDirectory", "sync"], ["data/a"]],
])("a simulated directory sync covers only earlier requests: %j", (verbs, survivors) => {
  const argumentsOf = { syncDirectory: ["data"], append: ["data/a", BYTES], sync: ["data/a"] };
  const onStarted = (cx) => verbs.forEach((verb) => cx[verb](...argumentsOf[verb]));
  const world = new Simulator({ seed: 1 });
  const host = world.addHost({ name: "host", boot: () => ({ ...idle, onStarted }) });
  host.start();
  world.run();
  host.crash("nothing");
  expect(host.disk.names()).toEqual(survivors);
});

test("on both hosts, the operations on one directory complete in order", async () => {
  function boot() {
    const done = [];
    return {
      ...idle,
      onStarted: (cx) => ["syncDirectory", "list"].forEach((verb) => cx[verb]("data")),
      onDiskDone: (cx, _op, { kind }) => done.push(kind) === 2 && cx.halt(0, done.join()),
    };
  }
  const world = new Simulator({ seed: 1 });
  world.addHost({ name: "host", boot }).start();
  world.run();
  expect(world.host("host").exit.reason).toBe("synced,listed");
  const running = await startActor(boot(), { directory: path.join(root, "ordered") });
  expect((await running.ended).reason).toBe("synced,listed");
});

test("an operation on a directory does not visit every file that was ever written", async () => {
  const files = Array.from({ length: 300 }, (_, i) => `data/${i}`);
  let left = files.length;
  let startsWith;
  function onDiskDone(cx, _op, { kind }) {
    if (kind === "listed") return cx.halt(0, "done");
    if (--left > 0) return;
    if (left === 0) return cx.readAt(files[0], 0, 1);
    startsWith = vi.spyOn(String.prototype, "startsWith");
    cx.list("other");
  }
  const onStarted = (cx) => files.forEach((file) => [cx.reserve(file, 0), cx.readAt(file, 0, 1)]);
  const running = await startActor({ ...idle, onStarted, onDiskDone }, { directory: path.join(root, "many") });
  await running.ended;
  expect(startsWith.mock.calls.filter(([prefix]) => prefix === "other/").length).toBeLessThan(files.length);
});

test("a directory sync on a forked disk covers the changes from before the fork", () => {
  const world = new Simulator({ seed: 1 });
  const add = (name, ...operations) => world.addHost({ name, boot: () => performer(operations, []) });
  const original = add("original", ["list", "data"], ["append", "data/a", BYTES]);
  const fork = add("fork", ["syncDirectory", "data"]);
  original.start();
  world.run();
  original.disk.forkInto(fork.disk);
  fork.disk.crash(undefined, world.fork("crash"));
  fork.start();
  world.run();
  expect(fork.disk.unsyncedNames()).toEqual([]);
});

test("a read that would return more than 2 GiB fails, and a shorter one of that file works", async () => {
  const size = 2 ** 31 + 5;
  const operations = [
    ["reserve", "data/a", size],
    ["readAt", "data/a", 0, Infinity],
    ["readAt", "data/a", size - 2, Infinity],
  ];
  const [, whole, end] = await onBoth([operations]);
  expect(whole).toMatchObject({ kind: "failed", error: "io", detail: expect.stringContaining("more than the 2 GiB") });
  expect(end).toEqual({ kind: "read", bytes: new Uint8Array(2), endOfFile: true });
});
