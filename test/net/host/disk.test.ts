import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import type { DirectoryName, DiskOp, DiskOutcome, FileName } from "../../../core/actor.ts";
import { Disk } from "../../../net/host/disk.ts";
import type { Volumes } from "../../../net/host/disk.ts";
import { has, testWith } from "../../support/features.ts";
import { eventually, Site } from "../site.ts";

const A = "data/version-2/a" as FileName;
const B = "data/version-2/b" as FileName;
const HERE = "data/version-2" as DirectoryName;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A disk, and its outcomes in the order in which they came. */
class Bench {
  readonly directory: string = new Site().root;
  readonly outcomes: string[] = [];
  readonly disk: Disk;
  #missing = 0;
  #wake = (): void => {};
  #op = 0;

  constructor(options: Partial<Volumes>) {
    fs.mkdirSync(path.join(this.directory, "version-2"));
    const done = (op: DiskOp, outcome: DiskOutcome): void => {
      this.outcomes.push(`${op} ${describe(outcome)}`);
      this.onDone();
      if (--this.#missing === 0) this.#wake();
    };
    const volumes = { data: this.directory, log: this.directory, conf: this.directory, ...options };
    this.disk = new Disk(volumes, done, () => setImmediate(() => this.disk.flush()));
  }
  /** Called with every outcome, before it counts. */
  onDone: () => void = () => {};
  op(): DiskOp {
    this.#missing++;
    return ++this.#op as DiskOp;
  }
  append(file: FileName, text: string): void {
    this.disk.append(file, bytes(text), 0, text.length);
  }
  async settle(): Promise<string[]> {
    const settled = new Promise<void>((resolve) => (this.#wake = resolve));
    this.disk.flush();
    await settled;
    return this.outcomes.splice(0);
  }
  text(file: FileName): string {
    return fs.readFileSync(path.join(this.directory, file.slice("data/".length)), "latin1");
  }
}

function describe(outcome: DiskOutcome): string {
  if (outcome.kind === "failed") return `failed ${outcome.error}`;
  if (outcome.kind === "listed") return `listed ${outcome.files.map(({ name, size }) => `${name}:${size}`).join(" ")}`;
  if (outcome.kind !== "read") return outcome.kind;
  return `read ${Buffer.from(outcome.bytes).toString("latin1")} ${outcome.endOfFile}`;
}

afterEach(() => void vi.restoreAllMocks());

function start(options: Partial<Volumes> = {}): Bench {
  const bench = new Bench(options);
  onTestFinished(() => new Promise<void>((resolve) => bench.disk.close(resolve)));
  return bench;
}

test("operations on one file complete in order, and reads see the appends before them only", async () => {
  const bench = start();
  bench.append(A, "one");
  bench.disk.readAt(bench.op(), A, 0, 100);
  bench.append(A, "two");
  bench.disk.sync(bench.op(), A);
  bench.append(A, "three");
  bench.disk.readAt(bench.op(), A, 3, 4);
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["1 read one true", "2 synced", "3 read twot false", "4 synced"]);
  expect(bench.text(A)).toBe("onetwothree");
});

testWith("file modes").each([
  ["beside", {}],
  ["apart from", { log: "elsewhere" }],
])("only its owner can read the session key, %s the log", async (_, volumes) => {
  const bench = start(volumes);
  const names = ["sessionKey", "sessionKey.tmp"];
  for (const name of names) {
    bench.append(`data/${name}` as FileName, "key");
    bench.disk.sync(bench.op(), `data/${name}` as FileName);
  }
  await bench.settle();
  expect(names.map((name) => fs.statSync(path.join(bench.directory, name)).mode & 0o777)).toEqual([0o600, 0o600]);
});

test("a new file is created with its first bytes, so it is never seen empty", async () => {
  const bench = start();
  const sizes = new Set<number>();
  const { open, fstat } = fs;
  // A trip through the thread pool would leave a window for a kill.
  const look = (): void => void sizes.add(fs.statSync(path.join(bench.directory, "version-2/a")).size);
  vi.spyOn(fs, "open").mockImplementation(
    ((...args: Parameters<typeof open>) => (look(), open(...args))) as typeof open,
  );
  vi.spyOn(fs, "fstat").mockImplementation(((...args: Parameters<typeof fstat>) => (look(), fstat(...args))) as never);
  bench.append(A, "x".repeat(100));
  bench.disk.reserve(A, 200);
  bench.append(A, "y");
  bench.disk.sync(bench.op(), A);
  await bench.settle();
  expect(bench.text(A)).toBe(`${"x".repeat(100)}y${"\0".repeat(99)}`);
  expect(sizes.has(0)).toBe(false);
});

test("reserve() extends the file and does not move the append position", async () => {
  const bench = start();
  bench.append(A, "x");
  bench.disk.reserve(A, 8);
  bench.append(A, "y");
  bench.disk.reserve(A, 4);
  bench.disk.sync(bench.op(), A);
  await bench.settle();
  expect(bench.text(A)).toBe("xy\0\0\0\0\0\0");
});

/** Appends `length` bytes that differ from those of other calls, and returns them. */
function appendSome(bench: Bench, length: number): string {
  const text = randomBytes(length).toString("hex").slice(0, length);
  bench.append(A, text);
  return text;
}

test("large and small appends to a padded file leave its bytes in order, and zeros behind them", async () => {
  const bench = start();
  const PADDED = 1_000_000;
  const write = vi.spyOn(fs, "write");
  let text = "";
  bench.disk.reserve(A, PADDED);
  // The last two reach the end of the padding, and pass it.
  for (const length of [16, 90_000, 1, 40_000, 1055, 32_768, 4096, 50_001, -33, 0, 70_000, 5000, 706_096, 50_000]) {
    if (length < 0) {
      text = text.slice(0, length);
      bench.disk.truncate(bench.op(), A, text.length);
      bench.disk.reserve(A, PADDED);
    } else text += appendSome(bench, length);
    bench.disk.sync(bench.op(), A);
    expect((await bench.settle()).at(-1)).toMatch(/synced$/);
    expect(bench.text(A) === text.padEnd(PADDED, "\0"), `after ${length}`).toBe(true);
  }
  const wholeBlocks = write.mock.calls.filter((call: unknown[]) => call[3] === 90_112 && call[4] === 0);
  expect(wholeBlocks).toHaveLength(Number(has("direct writes")));
});

/**
 * Takes the path of direct writes on any file system, and returns their sizes. `refuse` may name an error for a size,
 * or the number of bytes that a short write takes.
 */
function fakeDirectWrites(refuse: (size: number) => string | number | undefined = () => undefined): number[] {
  const { open, write } = fs;
  const sizes: number[] = [];
  const direct = new Set<number>();
  vi.spyOn(fs, "statfs").mockImplementation(((_: string, then: Function) => then(null, { type: 0xef53 })) as never);
  vi.spyOn(fs, "open").mockImplementation(((file: string, flags: number, ...rest: Function[]) => {
    const then = rest.pop()!;
    open(file, flags & ~fs.constants.O_DIRECT, 0o644, (error, fd) => {
      if (flags & fs.constants.O_WRONLY) direct.add(fd);
      else direct.delete(fd);
      then(error, fd);
    });
  }) as never);
  vi.spyOn(fs, "write").mockImplementation(((...call: [number, Buffer, number, number, number, () => void]) => {
    if (!direct.has(call[0]) || call[3] % 4096 !== 0) return write(...call);
    sizes.push(call[3]);
    const code = refuse(call[3]);
    if (typeof code === "string") return process.nextTick(call[5], Object.assign(new Error(code), { code }));
    call[3] = code ?? call[3];
    write(...call);
  }) as never);
  return sizes;
}

/** Appends and syncs `count` times, and returns what was appended. */
async function syncEach(bench: Bench, count: number, length: number): Promise<string> {
  let text = "";
  for (let i = 0; i < count; i++) {
    text += appendSome(bench, length);
    bench.disk.sync(bench.op(), A);
    expect((await bench.settle()).at(-1)).toMatch(/synced$/);
  }
  return text;
}

const directTest = testWith("O_DIRECT");

directTest.each([
  ["EINVAL", "synced"],
  ["ENOSPC", "failed full"],
  ["EIO", "failed io"],
])("an append whose block-aligned writes fail with %s ends as: %s", async (code, outcome) => {
  const bench = start();
  fakeDirectWrites((size) => (size > 50_000 ? code : undefined));
  bench.disk.reserve(A, 100_000);
  const first = await syncEach(bench, 1, 10);
  const second = appendSome(bench, 50_000);
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual([`2 ${outcome}`]);
  expect(bench.text(A) === (outcome === "synced" ? first + second : first).padEnd(100_000, "\0")).toBe(true);
});

directTest(
  "a series of small appends writes zeros ahead, at most as many as it wrote and not beyond the padding",
  async () => {
    const bench = start();
    const sizes = fakeDirectWrites();
    bench.disk.reserve(A, 300_000);
    const text = await syncEach(bench, 58, 5000);
    expect(bench.text(A) === text.padEnd(300_000, "\0")).toBe(true);
    // After 70,000 bytes, 17 blocks of zeros; after 145,000, 35; and no whole block of the padding is left then.
    expect(sizes.filter((size) => size > 12_288).map((size) => size / 4096)).toEqual([2 + 17, 2 + 35]);
  },
);

directTest("small appends stay cached between large ones, and between ones that are synced separately", async () => {
  const bench = start();
  const sizes = fakeDirectWrites();
  bench.disk.reserve(A, 1_000_000);
  for (let i = 0; i < 3; i++) {
    await syncEach(bench, 10, 4096);
    await syncEach(bench, 1, 40_960);
    await syncEach(bench, 10, 4096);
    appendSome(bench, 4096);
    bench.disk.flush();
    await syncEach(bench, 1, 0);
  }
  expect(sizes).toEqual([40_960, 40_960, 40_960]);
});

directTest.each(["ENOSPC", "EDQUOT", 4096])(
  "an append succeeds if only its zeros find no room: %s",
  async (refusal) => {
    const bench = start();
    const sizes = fakeDirectWrites(() => refusal);
    bench.disk.reserve(A, 300_000);
    const text = await syncEach(bench, 30, 5000);
    expect(bench.text(A) === text.padEnd(300_000, "\0")).toBe(true);
    expect(sizes).toHaveLength(2);
  },
);

directTest("servers of one process append directly at the same time, each its own bytes", async () => {
  const three = [start(), start(), start()];
  const sizes = fakeDirectWrites();
  for (const bench of three) bench.disk.reserve(A, 300_000);
  const texts = await Promise.all(three.map((bench) => syncEach(bench, 10, 20_000)));
  expect(three.map((bench, i) => bench.text(A) === texts[i]!.padEnd(300_000, "\0"))).toEqual([true, true, true]);
  expect(sizes).toHaveLength(3 * 9);
});

test.each([true, false])("directWrites=%s: a server writes its log directly only if it is true", async (isOn) => {
  const sizes = fakeDirectWrites();
  const zk = await (await new Site(`directWrites=${isOn}`).start()).connect();
  for (const name of ["/a", "/b", "/c"]) await zk.create(name, Buffer.alloc(50_000, 1));
  expect(sizes.length > 0).toBe(isOn && has("O_DIRECT"));
});

directTest("a log whose descriptors were closed for other files goes on appending directly", async () => {
  const bench = start();
  const sizes = fakeDirectWrites();
  bench.disk.reserve(A, 300_000);
  let text = await syncEach(bench, 2, 20_000);
  for (let i = 0; i < 10; i++) {
    bench.append(`${B}${i}` as FileName, "b");
    bench.disk.sync(bench.op(), `${B}${i}` as FileName);
    await bench.settle();
  }
  text += await syncEach(bench, 2, 20_000);
  expect(bench.text(A) === text.padEnd(300_000, "\0")).toBe(true);
  expect(sizes).toHaveLength(3);
});

test("appends continue at the end of a truncated file", async () => {
  const bench = start();
  bench.append(A, "0123456789");
  bench.disk.truncate(bench.op(), A, 4);
  bench.append(A, "x");
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["1 truncated", "2 synced"]);
  expect(bench.text(A)).toBe("0123x");
});

test("a listing sees what was appended before it, sorted by code unit", async () => {
  const bench = start();
  bench.append(B, "bb");
  bench.append(A, "a");
  bench.append("data/version-2/C" as FileName, "");
  bench.disk.list(bench.op(), HERE);
  bench.disk.list(bench.op(), "data/nowhere" as DirectoryName);
  expect((await bench.settle()).sort()).toEqual(["1 listed C:0 a:1 b:2", "2 listed "]);
});

test("a directory is synced only after the pending creation of its files", async () => {
  const bench = start();
  bench.append(A, "a");
  bench.disk.syncDirectory(bench.op(), HERE);
  expect(await bench.settle()).toEqual(["1 synced"]);
  expect(fs.existsSync(path.join(bench.directory, "version-2/a"))).toBe(true);
});

test("a renamed file keeps its append position, and its old name starts empty", async () => {
  const bench = start();
  bench.append(A, "old");
  bench.disk.reserve(A, 5);
  bench.append(B, "gone");
  bench.disk.rename(bench.op(), A, B);
  bench.append(B, "er");
  bench.append(A, "new");
  bench.disk.sync(bench.op(), A);
  bench.disk.sync(bench.op(), B);
  expect((await bench.settle())[0]).toBe("1 renamed");
  expect([bench.text(A), bench.text(B)]).toEqual(["new", "older"]);
});

test("a removed file starts empty on the next append", async () => {
  const bench = start();
  bench.append(A, "old");
  bench.disk.remove(bench.op(), A);
  bench.append(A, "new");
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["1 removed", "2 synced"]);
  expect(bench.text(A)).toBe("new");
});

test("a half-written file that another process removes is not made again with a gap", async () => {
  const bench = start();
  const write = (text: string): Promise<string[]> => {
    bench.append(A, text);
    bench.disk.sync(bench.op(), A);
    return bench.settle();
  };
  await write("one");
  bench.disk.flush();
  fs.rmSync(path.join(bench.directory, "version-2/a"));
  expect(await write("two")).toEqual(["2 failed missing"]);
  expect(await write("new")).toEqual(["3 synced"]);
  expect(bench.text(A)).toBe("new");
});

test("operations on a nonexistent file fail as missing", async () => {
  const bench = start();
  bench.disk.readAt(bench.op(), A, 0, 1);
  bench.disk.remove(bench.op(), A);
  bench.disk.truncate(bench.op(), A, 0);
  bench.disk.rename(bench.op(), A, B);
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual([1, 2, 3, 4, 5].map((op) => `${op} failed missing`));
});

/** Until the returned function is called, opening the file A fails with EIO. */
function breakFile(): () => void {
  const { open, openSync } = fs;
  const error = Object.assign(new Error("EIO: i/o error, open"), { code: "EIO" });
  const isBroken = (file: unknown): boolean => path.basename(String(file)) === path.basename(A);
  const spies = [
    vi.spyOn(fs, "open").mockImplementation((...call: unknown[]) => {
      if (isBroken(call[0])) setImmediate(call.at(-1) as (error: Error) => void, error);
      else Reflect.apply(open, fs, call);
    }),
    vi.spyOn(fs, "openSync").mockImplementation((...call) => {
      if (isBroken(call[0])) throw error;
      return openSync(...call);
    }),
  ];
  return () => spies.forEach((spy) => spy.mockRestore());
}

test("a failed append is reported once, by the next sync of its file", async () => {
  const bench = start();
  const repair = breakFile();
  bench.append(A, "x");
  bench.append(B, "y");
  bench.disk.sync(bench.op(), A);
  bench.disk.sync(bench.op(), B);
  expect((await bench.settle()).sort()).toEqual(["1 failed io", "2 synced"]);
  repair();
  bench.append(A, "z");
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["3 synced"]);
  expect(bench.text(A)).toBe("z");
});

test("a sync after a failed append reports its error only after earlier operations have completed", async () => {
  const bench = start();
  breakFile();
  bench.append(A, "x");
  bench.disk.readAt(bench.op(), A, 0, 1);
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["1 failed io", "2 failed io"]);
});

test("a read-only file can be read and synced; a write fails and leaves it unchanged", async () => {
  const bench = start();
  fs.writeFileSync(path.join(bench.directory, "version-2/a"), "text");
  const { open } = fs;
  // Permissions would not stop root.
  const asUser = vi.spyOn(fs, "open").mockImplementation((...call: unknown[]) => {
    const then = call.at(-1) as (error: Error) => void;
    if ((Number(call[1]) & fs.constants.O_RDWR) === 0) return void Reflect.apply(open, fs, call);
    setImmediate(then, Object.assign(new Error("EACCES: permission denied, open"), { code: "EACCES" }));
  });
  bench.disk.readAt(bench.op(), A, 0, 10);
  bench.disk.sync(bench.op(), A);
  bench.disk.truncate(bench.op(), A, 1);
  bench.disk.readAt(bench.op(), A, 2, 10);
  bench.append(A, "!");
  bench.disk.sync(bench.op(), A);
  const outcomes = ["1 read text true", "2 synced", "3 failed denied", "4 read xt true", "5 failed denied"];
  expect(await bench.settle()).toEqual(outcomes);
  bench.disk.readAt(bench.op(), A, 0, 10);
  expect(await bench.settle()).toEqual(["6 read text true"]);
  asUser.mockRestore();
  bench.append(A, "!");
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["7 synced"]);
  expect(bench.text(A)).toBe("text!");
});

test("an error on closing a file is ignored", async () => {
  const bench = start();
  bench.append(A, "text");
  const { close, closeSync } = fs;
  const fail = vi.fn<() => Error>(() => new Error("EIO: i/o error, close"));
  const spies = [
    vi.spyOn(fs, "close").mockImplementation((fd, callback) => {
      const error = fail();
      close(fd, () => callback!(error));
    }),
    // On Windows a file is closed before it is removed.
    vi.spyOn(fs, "closeSync").mockImplementation((fd) => {
      closeSync(fd);
      throw fail();
    }),
  ];
  bench.disk.remove(bench.op(), A);
  expect(await bench.settle()).toEqual(["1 removed"]);
  expect(fail).toHaveBeenCalled();
  for (const spy of spies) spy.mockRestore();
});

test("closing the disk during a rename calls back exactly once", async () => {
  const bench = start();
  bench.append(A, "text");
  bench.disk.rename(bench.op(), A, B);
  let closed = 0;
  bench.disk.close(() => closed++);
  expect(await bench.settle()).toEqual(["1 renamed"]);
  expect(closed).toBe(1);
});

test("more files can be in use than the number of descriptors that are kept open", async () => {
  const bench = start();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 30; i++) {
      const file = `data/version-2/f${i}` as FileName;
      bench.append(file, String(round));
      bench.disk.sync(bench.op(), file);
    }
    await bench.settle();
  }
  for (let i = 0; i < 30; i++) expect(bench.text(`data/version-2/f${i}` as FileName)).toBe("01");
});

test("with forceSync off a log counts as synced once the OS has its bytes, and other files are still synced", async () => {
  const open = vi.spyOn(fs, "open");
  const sync = vi.spyOn(fs, "fdatasync");
  const forced = (): number =>
    sync.mock.calls.length + open.mock.calls.filter(([, flags]) => (Number(flags) & fs.constants.O_DSYNC) !== 0).length;
  const bench = start({ forceSync: false });
  const seen: string[] = [];
  bench.onDone = () => void seen.push(bench.text("data/version-2/log.1" as FileName));
  // Both volumes are one directory here.
  const log = "log/version-2/log.1" as FileName;
  for (const text of ["one ", "two"]) {
    bench.append(log, text);
    bench.disk.sync(bench.op(), log);
    await bench.settle();
  }
  expect(seen).toEqual(["one ", "one two"]);
  expect(forced()).toBe(0);
  const kept = "log/version-2/truncated-1-log.1" as FileName;
  const changes: [FileName, () => void][] = [
    [B, () => bench.append(B, "text")],
    [kept, () => bench.append(kept, "text")],
    [log, () => bench.disk.truncate(bench.op(), log, 4)],
  ];
  for (const [file, change] of changes) {
    const before = forced();
    change();
    bench.disk.sync(bench.op(), file);
    await bench.settle();
    expect(forced(), file).toBeGreaterThan(before);
  }
  open.mockRestore();
  sync.mockRestore();
});

test("a large append is written to the file completely", async () => {
  const bench = start();
  bench.append(A, "x".repeat(3_000_000));
  bench.append(A, "y");
  bench.disk.sync(bench.op(), A);
  await bench.settle();
  expect(bench.text(A).length).toBe(3_000_001);
  expect(bench.text(A).endsWith("xy")).toBe(true);
});

test("appends queued behind a failed one are dropped, and no sync claims to cover them", async () => {
  const bench = start();
  const repair = breakFile();
  bench.append(A, "first");
  bench.disk.sync(bench.op(), A);
  bench.append(A, "second");
  bench.disk.sync(bench.op(), A);
  // From the first outcome on writing would work again: nothing but the second half would be in the file.
  bench.onDone = repair;
  expect(await bench.settle()).toEqual(["1 failed io", "2 failed io"]);
  bench.onDone = () => {};
  expect(fs.existsSync(path.join(bench.directory, "version-2/a"))).toBe(false);
  bench.append(A, "third");
  bench.disk.sync(bench.op(), A);
  expect(await bench.settle()).toEqual(["3 synced"]);
  expect(bench.text(A)).toBe("third");
});

test("files of the conf volume are stored in the configuration file's directory", async () => {
  const bench = start();
  const next = "conf/zoo.cfg.dynamic.next" as FileName;
  bench.append(next, "server.1=a:2888:3888");
  bench.disk.sync(bench.op(), next);
  bench.disk.rename(bench.op(), next, "conf/zoo.cfg.dynamic.5" as FileName);
  bench.disk.syncDirectory(bench.op(), "conf" as DirectoryName);
  expect(await bench.settle()).toEqual(["1 synced", "2 renamed", "3 synced"]);
  expect(fs.readFileSync(path.join(bench.directory, "zoo.cfg.dynamic.5"), "utf8")).toBe("server.1=a:2888:3888");
  const without = new Disk(
    { data: bench.directory, log: bench.directory },
    () => {},
    () => {},
  );
  expect(() => without.readAt(1 as DiskOp, next, 0, 1)).toThrow(/only a server with a configuration file names one/);
});

test.each(["open", "close", "unlink", "rename", "readdir"])(
  "a dataDir without logs that stalls in %s holds two threads at most, and the log is still written",
  async (name) => {
    const log = new Site().root;
    const bench = start({ log });
    const stall = {};
    stall.promise = new Promise((resolve) => (stall.resolve = resolve));
    onTestFinished(() => stall.resolve());
    const call = fs[name];
    let stalled = 0;
    vi.spyOn(fs, name).mockImplementation((...args) => {
      if (String(args[0]).startsWith(log)) return call(...args);
      stalled++;
      void stall.promise.then(() => call(...args));
    });
    for (let i = 0; i < 8; i++) {
      bench.append(`${A}${i}`, "x");
      bench.disk.sync(bench.op(), `${A}${i}`);
      bench.disk.rename(bench.op(), `${A}${i}`, `${B}${i}`);
      bench.disk.remove(bench.op(), `${B}${i}`);
      bench.disk.list(bench.op(), `data/other${i}`);
    }
    const settled = bench.settle();
    await eventually(() => expect(stalled).toBeGreaterThan(0));
    fs.mkdirSync(path.join(log, "version-2"));
    const op = bench.op();
    bench.append("log/version-2/log.1", "txn");
    bench.disk.sync(op, "log/version-2/log.1");
    bench.disk.flush();
    expect(fs.readFileSync(path.join(log, "version-2/log.1"), "latin1")).toBe("txn");
    await eventually(() => expect(bench.outcomes).toContain(`${op} synced`));
    expect(stalled).toBeLessThanOrEqual(2);
    stall.resolve();
    expect((await settled).join()).not.toContain("failed");
  },
);
