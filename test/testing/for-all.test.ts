/** `forAll` follows fast-check's conventions, or refuses them by name. */
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { forAll } from "../../testing/fast-check.ts";
import { simulate } from "../../testing/index.ts";
import { ROOT } from "../support/project.ts";
import { failAndReplay, failureOf } from "./failure.ts";
import { QUICK, valuesOf, drawn } from "./for-all-setup.ts";

const isVersion4 = fc.__version.startsWith("4.");

afterEach(() => {
  fc.resetConfigureGlobal();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test.each([false, null, 0, ""])("result: a body that returns %j fails, at once or later", async (result) => {
  const later = async (world: { sleep(ms: number): Promise<void> }) => (await world.sleep(50), result);
  for (const body of [() => result, later]) {
    const { message } = await failureOf(forAll(QUICK, fc.nat(), body));
    expect(message).toMatch(/^test fails: the body returned (false|null|0|'')\n[^]*^Values: 0$/m);
  }
});

test("result: true, nothing and a started process pass, and simulate fails on false too", async () => {
  for (const result of [true, undefined]) await forAll({ ...QUICK, runs: 2 }, fc.nat(), () => result);
  await forAll({ ...QUICK, runs: 2 }, fc.nat(), (world) => world.process("ann", () => false));
  const { violation } = await failureOf(simulate(QUICK, (world) => world.process("ann", async () => false).done));
  expect(violation.what).toBe("the body returned false");
});

test("arguments: several arbitraries shrink together and replay, without options", async () => {
  const failure = await failAndReplay(() => forAll(fc.nat(), fc.string(), (_, n, text) => n < 7 || text.length < 2));
  expect(valuesOf(failure)).toBe('[7,"  "]');
});

test.each([
  [[], "expected forAll(options, ...arbitraries"],
  [[{}, () => {}], "use simulate"],
  [[{ n: fc.nat() }, () => {}], "fc.record or fc.tuple"],
  [[{}, [fc.nat()], () => {}], "fc.record or fc.tuple"],
  [[{}, fc.nat, () => {}], "argument 2 is not an arbitrary, but a function"],
  [[fc.nat(), 5, () => {}], "argument 2 is not an arbitrary"],
  [[fc.nat(), () => {}, { numRuns: 1 }], "the options come first"],
  [[fc.asyncProperty(fc.nat(), async () => {})], "without fc.property"],
  [[{ servers: fc.nat() }, fc.nat(), () => {}], "servers: an option cannot be an arbitrary"],
  [[{ numRun: 1 }, fc.nat(), () => {}], /^forAll: numRun: there is no such key; there are .*numRuns/],
  [[{ numRuns: 0 }, fc.nat(), () => {}], "numRuns: expected 1 or more"],
  [[{ numRuns: 1, runs: 1 }, fc.nat(), () => {}], "numRuns and runs are the same"],
  [[{ examples: [1] }, fc.nat(), () => {}], "examples.0: expected an array with one value for each arbitrary"],
  [[{ path: "0:1" }, fc.nat(), () => {}], "path is not supported: replay the saved run with VIVARIUM_REPLAY"],
])("arguments: mistake %# is refused by name", async (args, text) => {
  await expect(Reflect.apply(forAll, undefined, args)).rejects.toThrow(text);
});

test("parameters: each one that fast-check declares works, or is refused with an alternative", async () => {
  const declarations = readFileSync(`${ROOT}/node_modules/fast-check/lib/fast-check.d.ts`);
  const members = /interface Parameters<[^]*?^}/m.exec(String(declarations))![0];
  const names = Array.from(members.matchAll(/^ {2}(\w+)\?/gm), (match) => match[1]!);
  expect(names).toContain("numRuns");
  for (const name of names) {
    const refusal = await drawn({ runs: 1, [name]: () => {} }).catch((error) => error.message);
    expect(refusal, name).not.toContain("no such key");
  }
});

test("parameters: numRuns and seed work as options and as global settings, and options win", async () => {
  const values = await drawn({ numRuns: 3, seed: -1234 });
  expect(values).toHaveLength(3);
  expect(await drawn({ numRuns: 3 })).not.toEqual(values);
  fc.configureGlobal({ numRuns: 3, seed: -1234 });
  expect(await drawn({})).toEqual(values);
  expect(await drawn({ runs: 2 })).toEqual(values.slice(0, 2));
  expect(await drawn({ seed: 0.5 })).not.toEqual(values);
});

test("parameters: a seed gives the value that fast-check's own runner gave in earlier releases", async () => {
  if (!isVersion4) return expect(await drawn({ runs: 1 })).toHaveLength(1);
  expect(await drawn({ runs: 4 }, fc.nat(999))).toEqual([817, 697, 430, 8]);
});

test("parameters: an example that cannot be saved replays, and one that fc.pre rejects is named", async () => {
  const options = { ...QUICK, runs: 2, examples: [[() => 1], [() => -1]] as [() => number][] };
  const positive = fc.constant(() => 1);
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  await forAll(options, positive, (_, read) => fc.pre(read() > 0));
  expect(warn.mock.calls.join()).toContain("fc.pre rejected examples.1");
  await failAndReplay(() => forAll(options, positive, (_, read) => read() > 0));
});

test("parameters: endOnFailure does not shrink, and verbose lists what shrinking tried", async () => {
  const run = (options: object) => failureOf(forAll({ ...QUICK, ...options }, fc.nat(999), (_, n) => n < 3));
  const [first] = await drawn({ runs: 1 }, fc.nat(999));
  expect(valuesOf(await run({ endOnFailure: true }))).toBe(String(first));
  const { message } = await run({ verbose: true });
  expect(message).toMatch(new RegExp(`tried:\n {2}fails: ${String(first)}\n( {2}fails: \\d+\n)* {2}fails: 3\n`));
  expect((await run({ verbose: 2 })).message).toContain("passes: 2\n");
});

test("global settings: one without effect is named, and does not fail a strict test", async () => {
  vi.spyOn(console, "warn").mockImplementation(() => {});
  fc.configureGlobal({ timeout: 1, reporter: () => expect.unreachable(), baseSize: "xsmall" });
  const { warnings } = await forAll({ ...QUICK, runs: 5, strict: true }, fc.string(), async (world, text) => {
    await world.process("ann", ({ connect }) => connect()).done;
    return text.length <= 1;
  });
  expect(warnings.map((text) => /setting (\w+) has no effect/.exec(text)?.[1])).toEqual(["timeout", "reporter"]);
});

test("global settings: hooks surround every run, also those that shrink and repeat a failure", async () => {
  const calls: string[] = [];
  let isInstalled = true;
  onTestFinished(() => void (isInstalled = false));
  const hook = (name: string) => async () => void (isInstalled && calls.push(name));
  // A plugin cannot be removed, so it is installed only where the tests have a copy of fast-check to themselves.
  if (isVersion4) fc.configureGlobal({ asyncBeforeEach: hook("<"), asyncAfterEach: hook(">") });
  else for (const plugin of [fc.beforeEach(hook("<")), fc.afterEach(hook(">"))]) fc.installGlobalPlugin(plugin);
  await failureOf(forAll({ servers: 1 }, fc.nat(9), (_, n) => (calls.push("run"), n < 1)));
  expect(calls.join("")).toMatch(/^(<run>){3,}$/);
});

test("arbitraries: functions, endless streams and schedulers start afresh in each run", async () => {
  const stream = isVersion4
    ? Reflect.get(fc, "infiniteStream")(fc.nat(9))
    : fc.iterator(fc.nat(9), { minLength: Infinity });
  await failAndReplay(() =>
    forAll(QUICK, fc.func(fc.nat(9)), stream, fc.scheduler(), async (world, pure, numbers, scheduler) => {
      const order: number[] = [];
      for (const n of [1, 2, 3]) void scheduler.schedule(Promise.resolve(n)).then((one) => order.push(one));
      await scheduler.waitIdle();
      await (await world.connect()).create(`/${pure(1)}-${numbers.next().value}-${order.join("")}`);
      return order[0] === 1;
    }),
  );
});

test("arbitraries: a Buffer stays a Buffer, and a body may consume its value", async () => {
  const buffers = fc.array(
    fc.uint8Array({ minLength: 1 }).map((bytes) => Buffer.from(bytes)),
    { minLength: 1 },
  );
  const failure = await failAndReplay(() =>
    forAll(QUICK, buffers, (_, list) => !Buffer.isBuffer(list.pop()) || list.length > 0),
  );
  expect(valuesOf(failure)).toBe("[Buffer.from([0])]");
});

test("arbitraries: the body gets the generated objects themselves, also in a replay", async () => {
  const [read, write] = [{ op: "read" }, { op: "write" }];
  const operations = fc.array(fc.constantFrom(read, write));
  await failAndReplay(() => forAll(QUICK, operations, (_, list) => !list.splice(0).includes(write)));
  await failAndReplay(() => forAll(QUICK, fc.record({ n: fc.nat() }), (_, record) => "hasOwnProperty" in record));
});

test("a warning names a process whose false is not passed on, and the single value of an exhaustive test", async () => {
  vi.spyOn(console, "warn").mockImplementation(() => {});
  const { warnings } = await forAll({ exhaustive: true, strict: false }, fc.nat(), (world) =>
    world.process("ann", () => false),
  );
  expect(warnings.join()).toMatch(/ann returned false, which fails nothing.*values of one seed/);
});
