/** Processes and runs share nothing unnoticed: files, descriptors, promises, the environment and the exit code. */
import "../../../testing/register.ts";
import fs from "node:fs";
import { createServer } from "node:http";
import path from "node:path";
import type * as Undici from "undici";
import { expect, test, vi } from "vitest";
import type { Environment, Main, World } from "../../../testing/index.ts";
import { simulate } from "../../../testing/index.ts";
import { wrap } from "../../../testing/runtime/patch.ts";
import { failureOf, muteConsole, ONCE } from "../failure.ts";
import { testWith } from "../../support/features.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const folder = directoryForFile("vivarium-isolation-");
muteConsole("warn");

const warningsOf = async (body: (world: World) => unknown, runs = 1) =>
  (await simulate({ ...ONCE, servers: 1, runs, strict: false }, body)).warnings.join("\n");
const ann = (main: Main) => (world: World) => void world.process("ann", main);

test("a process's directory is empty in each run, survives restarts, and is removed afterwards", async () => {
  const directories: string[] = [];
  const warnings = await warningsOf(async (world) => {
    const directory = world.directory("../ann");
    directories.push(directory);
    const main = ({ run }: Environment) => {
      fs.writeFileSync(path.join(directory, `start-${run}`), "");
      return run === 1 ? process.exit(1) : fs.readdirSync(directory);
    };
    expect(await world.process("../ann", main, { restartAfter: 1 }).done).toEqual(["start-1", "start-2"]);
  }, 2);
  expect([warnings, directories.map((directory) => fs.existsSync(directory))]).toEqual([
    expect.stringMatching(/^\.\.\/ann died without any fault, and restartAfter hid it: Error: process.exit\(1\)/),
    [false, false],
  ]);
});

test("reading an earlier run's file gets a warning with the line, except logs and rewritten files", async () => {
  const file = (name: string) => path.join(folder, name);
  const marker = () => fs.existsSync(file("migrated")) || fs.writeFileSync(file("migrated"), "");
  expect(await warningsOf(ann(marker), 2)).toMatch(
    /reads .+migrated, which an earlier run wrote, at .+isolation\.test\.ts:\d+/,
  );
  const sound = async () => {
    if (fs.existsSync(file("log"))) fs.statSync(file("log"));
    fs.appendFileSync(file("log"), "started\n");
    await fs.promises.writeFile(file("scratch"), "a");
    await fs.promises.readFile(file("scratch"));
  };
  expect(await warningsOf(ann(sound), 3)).toBe("");
});

/** Another thread may have been given the same number since. */
function inodeOf(descriptor: number) {
  try {
    return fs.fstatSync(descriptor).ino;
  } catch {
    return undefined;
  }
}

test("a process's files are closed when it ends", async () => {
  const file = path.join(folder, "open");
  let opened: [number, fs.WriteStream, fs.promises.FileHandle] | undefined;
  await simulate(ONCE, async (world) => {
    const main = async ({ sleep }: Environment) => {
      opened = [fs.openSync(file, "a"), fs.createWriteStream(file), await fs.promises.open(file)];
      await sleep(Infinity);
    };
    const process = world.process("ann", main);
    await world.sleep(10);
    process.crash();
  });
  const [descriptor, stream, handle] = opened!;
  expect(handle.fd).toBe(-1);
  for (const fd of [descriptor, Reflect.get(stream, "fd")]) expect(inodeOf(fd)).not.toBe(fs.statSync(file).ino);
});

// Early releases of Node 26 have no mkstemp.
testWith("mkstemp" in fs)("the files of mkstemp are closed too, and virtual time waits for their handles", async () => {
  const prefix = path.join(folder, "temporary-");
  let opened;
  await simulate(ONCE, async (world) => {
    const main = async ({ sleep }: Environment) => {
      const [first, second] = [fs.mkstempSync(prefix), await fs.promises.mkstemp(prefix)];
      await second.handle.writeFile("text");
      opened = { ...first, handle: second.handle };
      await sleep(Infinity);
    };
    const process = world.process("ann", main);
    await world.sleep(10);
    expect(opened).toBeDefined();
    process.crash();
  });
  expect(opened.handle.fd).toBe(-1);
  expect(inodeOf(opened.fd)).not.toBe(fs.statSync(opened.path).ino);
});

test("a file that the test body resets is not reported as left over from an earlier run", async () => {
  const work = path.join(folder, "work");
  const file = path.join(work, "state");
  const body = (world: World) => {
    fs.rmSync(work, { recursive: true, force: true });
    fs.mkdirSync(work);
    fs.appendFileSync(file, "0");
    world.process("ann", () => fs.writeFileSync(file, fs.readFileSync(file)));
  };
  expect(await warningsOf(body, 2)).toBe("");
});

test("a module's top-level read of an earlier run's file fails a strict test, also in a shard", async () => {
  const [module, marker] = [path.join(folder, "top.mjs"), JSON.stringify(path.join(folder, "top"))];
  fs.writeFileSync(module, `import fs from "node:fs"; if (!fs.existsSync(${marker})) fs.writeFileSync(${marker}, "");`);
  vi.stubEnv("VIVARIUM_SHARD", "1/2");
  const run = simulate({ ...ONCE, runs: 4, strict: true }, (world) => world.process("ann", module));
  expect((await failureOf(run)).message).toContain("top, which an earlier run wrote");
});

test.each(["crash", "pause"] as const)("a process changes no file after a %s", (kind) =>
  simulate(ONCE, async (world) => {
    const file = (name: string) => path.join(world.directory("ann"), name);
    const fault = kind === "crash" ? { kind, host: "ann", seed: 0, down: Infinity } : { kind, host: "ann", lasts: 100 };
    world.arm({ process: "ann", nth: 1, passes: "writeFile b" }, fault);
    const main = async () => {
      fs.writeFileSync(file("a"), "");
      fs.writeFile(file("b"), "", () => {});
      await fs.promises.writeFile(file("c"), "");
    };
    world.process("ann", main, { daemon: true });
    await world.sleep(50);
    expect(fs.readdirSync(file(""))).toEqual(["a"]);
    await world.sleep(100);
    expect(fs.readdirSync(file(""))).toHaveLength(kind === "crash" ? 1 : 3);
  }),
);

test.each([
  ["down", (world: World) => world.crash("bob", 2000)],
  ["paused", (world: World) => world.pause("bob", 2000)],
])("a process that a shared promise resumes while it is %s is reported", async (state, stop) => {
  const body =
    (
      wait: (
        world: World,
        ann: { done: Promise<unknown> },
        shared: Promise<unknown>[],
        waiters: (() => void)[],
      ) => unknown,
    ) =>
    async (world: World) => {
      const [shared, waiters]: [Promise<unknown>[], (() => void)[]] = [[], []];
      const first = world.process("ann", async ({ sleep }) => {
        shared.push(sleep(500));
        await shared[0];
        for (const wake of waiters) wake();
      });
      const bob = async ({ sleep }: Environment) => {
        await sleep(10);
        await wait(world, first, shared, waiters);
        wentOnAt.push(world.now);
      };
      world.process("bob", bob, { daemon: true });
      await world.sleep(100);
      stop(world);
    };
  const wentOnAt: number[] = [];
  const named = new RegExp(`bob went on while it was ${state}: .*promise.* at .+isolation\\.test\\.ts:\\d+`);
  expect(await warningsOf(body((_world, _ann, shared) => shared[0]))).toMatch(named);
  expect(
    await warningsOf(body((_world, _ann, _shared, waiters) => new Promise<void>((wake) => waiters.push(wake)))),
  ).toMatch(named);
  // The kit's own promises wait for the process.
  wentOnAt.length = 0;
  expect(await warningsOf(body((_world, { done }) => done))).toBe("");
  expect(await warningsOf(body((world) => world.sleep(500)))).toBe("");
  expect(Math.min(...wentOnAt)).toBeGreaterThan(2000);
});

test("state that leaks from one run to the next is detected when the first seed is repeated", async () => {
  let isInitialized = false;
  const main = async ({ connect }: Environment) => {
    if (!isInitialized) await (await connect()).create("/schema");
    isInitialized = true;
  };
  const { warnings } = await simulate({ runs: 10, faults: ["drift"], servers: 1, intended: ["no-fault"] }, ann(main));
  expect(warnings.join()).toContain("Seed 1 behaved differently when repeated");
});

test("a timer that an earlier run of the test left behind is reported", async () => {
  let timer: NodeJS.Timeout | undefined;
  const main = () => void (timer?.refresh() ?? (timer = setTimeout(() => {}, 10)));
  expect(await warningsOf(ann(main), 2)).toMatch(
    /restarts a timer of a process that has ended, at .+isolation\.test\.ts/,
  );
});

test("process.exitCode is separate for each simulated process, and leaves the real one unchanged", async () => {
  const before = process.exitCode;
  const main = async ({ run }: Environment) => {
    expect(process.exitCode).toBeUndefined();
    if (run === 1) process.exitCode = 3;
  };
  expect((await failureOf(simulate(ONCE, ann(main)))).message).toContain("process.exit(3)");
  expect(await simulate(ONCE, (world) => world.process("ann", main, { restartAfter: 1 }))).toMatchObject({
    restarts: 1,
  });
  const late = () => void setTimeout(() => (process.exitCode = 4), 10);
  expect((await failureOf(simulate(ONCE, ann(late)))).message).toContain("process.exit(4)");
  const inListener = () => process.on("exit", () => (process.exitCode = 5)).exit(0);
  expect((await failureOf(simulate(ONCE, ann(inListener)))).message).toContain("process.exit(5)");
  expect(process.exitCode).toBe(before);
});

test("the named imports of node:process refer to the simulated process, not the real one", async () => {
  const { env, argv } = await import("node:process");
  await simulate(ONCE, async (world) => {
    const { done } = world.process("ann", () => [{ ...env }["ZONE"], argv.slice(2)], {
      env: { ZONE: "east" },
      args: ["-v"],
    });
    expect(await done).toEqual(["east", ["-v"]]);
  });
  expect([env["ZONE"], env["PATH"]]).toEqual([undefined, process.env["PATH"]]);
});

test("each process has its own undici, whose global dispatcher applies to fetch", () =>
  simulate({ ...ONCE, runs: 2, strict: true, faultPeriod: 100, servers: 1 }, async (world) => {
    await world.process("mute", () => createServer(() => {}).listen(80), { daemon: true }).done;
    const timedOut = { code: "UND_ERR_HEADERS_TIMEOUT" };
    world.process("ann", async ({ load }) => {
      const { request, Agent, setGlobalDispatcher } = await load<typeof Undici>("undici");
      await expect(request("http://mute/", { headersTimeout: 1500 })).rejects.toMatchObject(timedOut);
      setGlobalDispatcher(new Agent({ headersTimeout: 1500 }));
      const fetched = fetch("http://mute/", { signal: AbortSignal.timeout(5000) });
      await expect(fetched).rejects.toMatchObject({ cause: timedOut });
    });
    world.process("bob", async ({ sleep }) => {
      await sleep(3000);
      await expect(fetch("http://mute/", { signal: AbortSignal.timeout(4000) })).rejects.toMatchObject({
        name: "TimeoutError",
      });
    });
  }));

test("installing the simulated runtime fails with an error if Node lacks an expected internal function", () => {
  expect(() => wrap({}, "_storeHeader", () => {})).toThrow(/does not support Node v\d+.*_storeHeader/);
});
