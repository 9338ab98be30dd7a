import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { DiskOp, DiskOutcome } from "../../../../core/actor.ts";
import { Prng } from "../../../../core/base/prng.ts";
import type { DiskVerb } from "../../../../sim/world/disk/faults.ts";
import { Disk, FAST_DISK } from "../../../../sim/world/disk/disk.ts";
import type { Survival } from "../../../../sim/world/disk/file-image.ts";
import type { Subject } from "../../../../sim/world/kernel/agenda.ts";
import { Agenda } from "../../../../sim/world/kernel/agenda.ts";
import { ascii } from "../../../support/bytes.ts";

const DIRECTORY = "log/version-2";
const A = `${DIRECTORY}/a`;
const B = `${DIRECTORY}/b`;
const SURVIVALS: readonly Survival[] = ["nothing", "everything", "prefix", "suffix", "sectors", "mixed"];

/** A disk without a host: operations by name, crashes by hand. */
class Bench {
  readonly agenda: Agenda = new Agenda();
  readonly disk: Disk;
  readonly outcomes: DiskOutcome[] = [];
  readonly did: string[] = [];
  /** Its host is busy: what it is to be told waits here. */
  late: (() => void)[] | undefined;
  #op = 0;

  constructor(capacity = Infinity) {
    const isPaused = (): boolean => this.late !== undefined;
    const user = {
      get paused(): boolean {
        return isPaused();
      },
      defer: (subject: Subject, kind: number, n: number, what: object) =>
        void this.late!.push(() => subject.happen(kind, n, what)),
      diskDid: ({ verb, name }: { verb: DiskVerb; name: string }) => void this.did.push(`${verb} ${name}`),
      diskDone: (_op: DiskOp, outcome: DiskOutcome) => void this.outcomes.push(outcome),
    };
    this.disk = new Disk(this.agenda, { ...FAST_DISK, capacity }, new Prng(1), user);
  }
  ask(verb: DiskVerb, name: string, more: { otherName?: string; length?: number; text?: string } = {}): this {
    const quiet = verb === "append" || verb === "reserve";
    const bytes = more.text === undefined ? undefined : ascii(more.text);
    const op = (quiet ? 0 : ++this.#op) as DiskOp;
    const { otherName = "", length = 0 } = more;
    this.disk.submit({ verb, op, name, otherName, offset: 0, length, bytes });
    return this;
  }
  append(name: string, text: string): this {
    return this.ask("append", name, { text });
  }
  /** Syncs a file and its directory. */
  persist(name: string): this {
    return this.ask("sync", name).ask("syncDirectory", DIRECTORY);
  }

  /** Each outcome's kind, or its error. */
  get results(): string[] {
    return this.outcomes.map((one) => (one.kind === "failed" ? one.error : one.kind));
  }

  settle(): this {
    while (this.agenda.step());
    return this;
  }
  losePower(survival: Survival, seed = 1): Record<string, string> {
    this.disk.crash(survival, new Prng(seed));
    return this.content();
  }
  content(): Record<string, string> {
    const files = [...this.disk.files()].toSorted(([a], [b]) => (a < b ? -1 : 1));
    return Object.fromEntries(files.map(([name, bytes]) => [name, String.fromCharCode(...bytes)]));
  }
}

test("power loss: a file survives if both it and its directory were synced", () => {
  for (const survival of SURVIVALS) {
    const bench = new Bench().append(A, "kept").persist(A).settle();
    expect(bench.losePower(survival)).toEqual({ [A]: "kept" });
  }
});

test("power loss: a synced file is lost if its directory was not synced", () => {
  const bench = new Bench().append(A, "bytes").ask("sync", A).settle();
  expect(bench.losePower("nothing")).toEqual({});
  // The other half of the hazard: the name is there and the bytes are not.
  const other = new Bench().append(A, "bytes").ask("syncDirectory", DIRECTORY).settle();
  expect(other.losePower("nothing")).toEqual({ [A]: "" });
});

test("power loss: before the directory is synced, a renamed file has its old or its new name, never both", () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 40; seed++) {
    const bench = new Bench().append(A, "new").append(B, "old").ask("sync", A).ask("sync", B);
    bench.ask("syncDirectory", DIRECTORY).settle().ask("rename", A, { otherName: B }).settle();
    seen.add(JSON.stringify(bench.losePower("mixed", seed)));
    const durable = new Bench().append(A, "new").ask("sync", A).ask("rename", A, { otherName: B });
    expect(durable.ask("syncDirectory", DIRECTORY).settle().losePower("mixed", seed)).toEqual({ [B]: "new" });
  }
  expect([...seen].toSorted()).toEqual([JSON.stringify({ [A]: "new", [B]: "old" }), JSON.stringify({ [B]: "new" })]);
});

test("power loss: a file that is moved to another directory has its old or its new name", () => {
  const seen = new Set<string>();
  const moved = "log/aside/a";
  for (let seed = 0; seed < 40; seed++) {
    const bench = new Bench().append(A, "new").ask("sync", A).ask("syncDirectory", DIRECTORY).settle();
    const files = bench.ask("rename", A, { otherName: moved }).settle().losePower("mixed", seed);
    seen.add(Object.keys(files).toSorted().join());
  }
  expect([...seen].toSorted()).toEqual([moved, A]);
});

test.each([DIRECTORY, "log/aside"])(
  "power loss: a sync of %s makes a move durable, but not on an earlier fork",
  (one) => {
    const bench = new Bench()
      .append(A, "a")
      .persist(A)
      .settle()
      .ask("rename", A, { otherName: "log/aside/a" })
      .settle();
    const fork = new Bench();
    bench.disk.forkInto(fork.disk);
    expect(bench.ask("syncDirectory", one).settle().losePower("nothing")).toEqual({ "log/aside/a": "a" });
    expect(fork.losePower("nothing")).toEqual({ [A]: "a" });
  },
);

test("power loss: a removed file may reappear until its directory is synced", () => {
  const bench = new Bench().append(A, "x").persist(A);
  bench.settle().ask("remove", A).settle();
  expect(bench.content()).toEqual({});
  expect(bench.losePower("nothing")).toEqual({ [A]: "x" });
});

test("power loss: a truncation may be undone until the file is synced", () => {
  const bench = new Bench().append(A, "abcdef").persist(A);
  bench.ask("truncate", A, { length: 2 }).settle();
  expect(bench.content()).toEqual({ [A]: "ab" });
  expect(bench.losePower("nothing")).toEqual({ [A]: "abcdef" });
  bench.ask("truncate", A, { length: 2 }).append(A, "X").ask("sync", A).settle();
  expect(bench.losePower("nothing")).toEqual({ [A]: "abX" });
});

test("crash: writes that reached the kernel survive, and pending operations are lost", () => {
  const bench = new Bench().append(A, "written").settle().append(A, " under way");
  bench.disk.crash(undefined, new Prng(1));
  bench.settle();
  expect(bench.content()).toEqual({ [A]: "written" });
  // The kernel still has it to lose.
  expect(bench.losePower("nothing")).toEqual({});
});

test("power loss: mode prefix keeps the first unsynced bytes, and mode suffix the last ones, after zeros", () => {
  const whole = "0123456789abcdefghij";
  const prefixes = new Set<string>();
  const suffixes = new Set<string>();
  for (let seed = 0; seed < 300; seed++) {
    for (const [survival, seen] of [
      ["prefix", prefixes],
      ["suffix", suffixes],
    ] as const) {
      const bench = new Bench()
        .append(A, whole.slice(0, 10))
        .append(A, whole.slice(10))
        .ask("syncDirectory", DIRECTORY);
      seen.add(bench.settle().losePower(survival, seed)[A]!);
    }
  }
  expect([...prefixes].every((found) => whole.startsWith(found))).toBe(true);
  expect(prefixes.size).toBeGreaterThan(12);
  expect(
    [...suffixes].every(
      (found) => /^\0*/.exec(found)![0] + whole.slice(found.replace(/[^\0].*/, "").length) === found || found === "",
    ),
  ).toBe(true);
  expect(suffixes.size).toBeGreaterThan(12);
});

test("power loss: mode sectors keeps or loses each sector as a whole", () => {
  const sector = (letter: string): string => letter.repeat(512);
  const seen = new Set<string>();
  for (let seed = 0; seed < 200; seed++) {
    const bench = new Bench()
      .append(A, sector("a") + sector("b") + sector("c"))
      .ask("syncDirectory", DIRECTORY)
      .settle();
    const found = bench.losePower("sectors", seed)[A]!;
    seen.add(
      [0, 512, 1024]
        .map((at) => found.slice(at, at + 512))
        .map((one) => one.replace(/(.)\1*/s, "$1"))
        .join("|"),
    );
  }
  expect(seen.size).toBe(8);
});

test("power loss: synced bytes survive in every mode", async () => {
  const text = fc.string({ unit: fc.constantFrom("a", "b", "c"), minLength: 1, maxLength: 700 });
  const losses = fc.constantFrom(...SURVIVALS);
  await fc.assert(
    fc.property(text, fc.array(text, { maxLength: 4 }), losses, fc.nat(1000), (synced, after, survival, seed) => {
      const bench = new Bench().append(A, synced).ask("reserve", A, { length: 4096 }).persist(A);
      for (const piece of after) bench.append(A, piece);
      const found = bench.settle().losePower(survival, seed)[A]!;
      expect(found.slice(0, synced.length)).toBe(synced);
      expect(bench.disk.file(A)!.size).toBeGreaterThanOrEqual(4096);
      const rest = after.join("").padEnd(4096, "\0");
      const odd = found
        .split("")
        .findIndex((at, i) => i >= synced.length && at !== "\0" && at !== rest[i - synced.length]);
      expect(odd).toBe(-1);
    }),
    { seed: 4, numRuns: 150 },
  );
});

test("a full disk writes what fits, fails the next sync, and drops appends until then", () => {
  const bench = new Bench(10)
    .append(A, "12345678")
    .ask("sync", A)
    .append(A, "9abcdef")
    .append(A, "!")
    .ask("sync", A)
    .settle();
  expect(bench.results).toEqual(["synced", "full"]);
  expect(bench.content()).toEqual({ [A]: "123456789a" });
  bench.ask("truncate", A, { length: 8 }).append(A, "xy").ask("sync", A).settle();
  expect(bench.outcomes.at(-1)!.kind).toBe("synced");
  expect(bench.content()).toEqual({ [A]: "12345678xy" });
});

test("appends requested before the process learns of a disk failure are dropped, and their sync fails", () => {
  const bench = new Bench();
  bench.disk.fail({ verb: "append", name: "", error: "io", times: 1 });
  bench.append(A, "first").ask("sync", A).append(A, "second").ask("sync", A).settle();
  expect(bench.results).toEqual(["io", "io"]);
  expect(bench.content()).toEqual({ [A]: "" });
  bench.append(A, "third").ask("sync", A).settle();
  expect(bench.outcomes.at(-1)!.kind).toBe("synced");
  expect(bench.content()).toEqual({ [A]: "third" });
});

test("after a disk failure, appends are dropped until a busy process has actually handled the error", () => {
  const bench = new Bench();
  bench.disk.fail({ verb: "append", name: "a", error: "io", times: 1 });
  bench.late = [];
  bench.append(A, "lost").ask("sync", A).settle().append(A, "dropped").settle();
  const told = bench.late;
  bench.late = undefined;
  for (const tell of told) tell();
  expect(bench.outcomes.map(({ kind }) => kind)).toEqual(["failed"]);
  expect(bench.append(A, "next").settle().content()).toEqual({ [A]: "next" });
});

test("bytes of a failed sync may be lost at a power loss, even after a later sync succeeds", () => {
  const bench = new Bench().append(A, "one").ask("syncDirectory", DIRECTORY).settle();
  bench.disk.fail({ verb: "sync", name: "", error: "io", times: 1 });
  bench.ask("sync", A).append(A, "two").ask("sync", A).settle();
  expect(bench.outcomes.slice(1).map((one) => one.kind)).toEqual(["failed", "synced"]);
  expect(bench.content()).toEqual({ [A]: "onetwo" });
  expect(bench.losePower("nothing")).toEqual({ [A]: "\0\0\0two" });
});

test("a fault can fail any disk operation, selected by its kind and file name", () => {
  const verbs: DiskVerb[] = [
    "append",
    "reserve",
    "sync",
    "syncDirectory",
    "readAt",
    "list",
    "rename",
    "remove",
    "truncate",
  ];
  for (const verb of verbs) {
    const bench = new Bench().append(A, "x").append(B, "x").settle();
    const name = verb === "list" || verb === "syncDirectory" ? DIRECTORY : A;
    bench.disk.fail({ verb, name, error: "io", times: 1 });
    bench.ask("readAt", B, { length: 1 }).settle();
    bench
      .ask(verb, name, { otherName: verb === "rename" ? `${A}2` : "", length: 1, text: "y" })
      .ask("sync", A)
      .settle();
    expect(bench.results[0], verb).toBe("read");
    expect(bench.results.filter((kind) => kind === "io").length, verb).toBe(1);
  }
});

test("a crash can be injected between any two disk operations", () => {
  const seen = new Set<string>();
  for (let steps = 0; steps < 12; steps++) {
    const bench = new Bench()
      .append(A, "1")
      .ask("sync", A)
      .ask("rename", A, { otherName: B })
      .ask("syncDirectory", DIRECTORY);
    for (let i = 0; i < steps; i++) bench.agenda.step();
    bench.disk.crash(undefined, new Prng(1));
    while (bench.agenda.step());
    seen.add(bench.did.join(", "));
  }
  expect(seen.size).toBe(5);
});

test("the bit rot fault changes a byte that is already durable", () => {
  const bench = new Bench().append(A, "abc").persist(A).settle();
  expect(bench.disk.file(A)!.rot(1, 0x20)).toBe(true);
  expect(bench.content()).toEqual({ [A]: "aBc" });
  expect(bench.losePower("nothing")).toEqual({ [A]: "aBc" });
  expect(bench.disk.file(A)!.rot(99, 0x20)).toBe(true);
  expect(bench.content()).toEqual({ [A]: "ABc" });
});
