import * as fc from "fast-check";
import { expect, test } from "vitest";
import { hashKey } from "../../../core/base/keyed-hash.ts";
import { Prng } from "../../../core/base/prng.ts";
import { encodeUtf8 } from "../../../core/jute/utf8.ts";
import { NONE, Records } from "../../../core/watch/records.ts";
import { WatchIndex, WatchMode, WatcherRecord } from "../../../core/watch/watch-index.ts";
import { PathKey } from "../../../core/watch/watched-paths.ts";
import { Listener } from "./listener.ts";
import { collidingPaths } from "../../support/tree-txns.ts";

const KEY = new PathKey();
const key = (path: string): PathKey => KEY.setText(path);
const newRecords = (count: number): WatcherRecord[] =>
  Array.from({ length: count }, (_, who) => new WatcherRecord(new Listener(String(who))));

const PATHS = [
  "",
  "/",
  "/a",
  "/ä",
  "/a\u0308",
  "/日本語",
  "/😀",
  "/\ufffd",
  `/${"ü".repeat(9000)}`,
  ...collidingPaths("x"),
];
const step = fc.record({
  kind: fc.constantFrom("add", "add", "add", "add", "remove", "leave", "fire", "fireRecursive", "compact"),
  who: fc.nat(4),
  path: fc.oneof({ arbitrary: fc.constantFrom(...PATHS), weight: 3 }, fc.string({ unit: "grapheme", maxLength: 3 })),
  mode: fc.constantFrom(...Object.values(WatchMode)),
  asBytes: fc.boolean(),
});

/** The index as plain collections, which keep the order of insertion. */
class Model {
  readonly byPath = new Map<string, Map<number, number>>();
  readonly byWatcher = Array.from({ length: 5 }, () => new Set<string>());

  modes(who: number, path: string): number {
    return this.byPath.get(path)?.get(who) ?? 0;
  }

  set(who: number, path: string, modes: number): void {
    const watchers = this.byPath.get(path) ?? new Map<number, number>();
    this.byPath.set(path, watchers.set(who, modes));
    this.byWatcher[who]!.add(path);
    if (modes !== 0) return;
    watchers.delete(who);
    this.byWatcher[who]!.delete(path);
    if (watchers.size === 0) this.byPath.delete(path);
  }
}

test("watch index: after any sequence of changes, its watches, their order and its counters are a plain model's", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80, size: "max" }), (steps) => {
      const index = new WatchIndex("data");
      const model = new Model();
      const records = newRecords(5);
      let compaction = index.compact();
      for (const { kind, who, path, mode, asBytes } of steps) {
        const record = records[who]!;
        const framed = encodeUtf8(`<${path}>`);
        const at = asBytes ? KEY.setBytes(framed, 1, framed.length - 2) : key(path);
        const modes = model.modes(who, path);
        const watchers = [...(model.byPath.get(path) ?? [])];
        expect([index.modesOf(record, at), index.find(at) !== NONE]).toEqual([modes, watchers.length > 0]);
        if (kind === "add") {
          index.add(record, at, mode);
          model.set(who, path, modes | mode);
        } else if (kind === "remove") {
          expect(index.remove(record, at, mode)).toBe((modes & mode) !== 0);
          model.set(who, path, modes & ~mode);
        } else if (kind === "leave") {
          const own = [...model.byWatcher[who]!];
          expect([...index.removeWatcher(record)]).toHaveLength(own.length);
          for (const one of own) model.set(who, one, 0);
        } else if (kind === "compact") {
          // Some steps of it, so that other changes come between them.
          for (let steps = 0; steps <= 3 * who; steps++) if (compaction.next().done) compaction = index.compact();
        } else if (watchers.length > 0) {
          const told: number[] = [];
          index[kind](index.find(at), { notify: (one) => void told.push(records.indexOf(one)), isDue: () => true });
          const due = watchers.filter(([, set]) => kind === "fire" || (set & WatchMode.recursive) !== 0);
          expect(told).toEqual(due.map(([one]) => one));
          if (kind === "fire") for (const [one, set] of watchers) model.set(one, path, set & ~WatchMode.standard);
        }
        const all = [...model.byPath.values()].flatMap((each) => [...each.values()]);
        expect([index.size, index.paths, index.watchers, index.recursive]).toEqual([
          all.length,
          model.byPath.size,
          model.byWatcher.filter((own) => own.size > 0).length,
          all.filter((set) => (set & WatchMode.recursive) !== 0).length,
        ]);
      }
      expect(Array.from(index.byPath(), ([path, some]) => [path, some.map((one) => records.indexOf(one))])).toEqual(
        Array.from(model.byPath, ([path, some]) => [path, [...some.keys()]]),
      );
      expect(records.map((one) => one.bytes)).toEqual(
        model.byWatcher.map((own) => [...own].reduce((sum, path) => sum + 72 + encodeUtf8(path).length, 0)),
      );
      expect(records.map((one) => [...index.pathsOf(one)])).toEqual(model.byWatcher.map((own) => [...own]));
    }),
    { seed: 1, numRuns: 120 },
  );
});

test("watch index: an iteration lists each watch that stays, once and in order, while records are freed, reused and moved", async () => {
  const change = fc.record({ add: fc.boolean(), path: fc.nat(11).map((i) => `/${i}`) });
  const changes = fc.array(fc.array(change, { maxLength: 6 }), { minLength: 8, maxLength: 8 });
  await fc.assert(
    fc.property(changes, fc.boolean(), fc.boolean(), (between, isByPath, compacts) => {
      const index = new WatchIndex("data");
      const record = newRecords(1)[0]!;
      const staying = new Set(Array.from({ length: 8 }, (_, i) => `/${i}`));
      for (const path of staying) index.add(record, key(path), WatchMode.standard);
      const listed: string[] = [];
      for (const item of isByPath ? index.byPath() : index.pathsOf(record)) {
        const found = typeof item === "string" ? item : item[0];
        expect(index.modesOf(record, key(found))).toBe(WatchMode.standard);
        for (const { add, path } of between[listed.push(found) - 1]!) {
          if (add) index.add(record, key(path), WatchMode.standard);
          else if (index.remove(record, key(path))) staying.delete(path);
        }
        if (compacts) Array.from(index.compact());
      }
      expect(listed.filter((path) => staying.has(path))).toEqual([...staying]);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test("watch index: finds its watches across several chunks, and takes no more memory after churn", () => {
  const count = 20_000;
  const index = new WatchIndex("data");
  const reserved = [0, 1, 2].map((round) => {
    const [alice, bob] = newRecords(2) as [WatcherRecord, WatcherRecord];
    const paths = Array.from({ length: count }, (_, i) => `/é${round}/${100_000 + i}`);
    for (const path of paths) for (const record of [alice, bob]) index.add(record, key(path), WatchMode.standard);
    const peak = index.reservedBytes;
    expect([...index.removeWatcher(alice)]).toHaveLength(count);
    expect(paths.filter((path) => index.modesOf(alice, key(path)) !== 0)).toEqual([]);
    expect(paths.filter((path) => !index.remove(bob, key(path)))).toEqual([]);
    expect([index.size, index.paths, index.watchers]).toEqual([0, 0, 0]);
    return peak;
  });
  // The slab's first pages are small, and full-sized ones replace them.
  expect(Math.max(...reserved)).toBeLessThanOrEqual(reserved[0]! + 64 * 1024);
  expect(reserved[0]! / (2 * count)).toBeLessThan(70);
});

test("watch records: all are found while the table grows and shrinks across chunks, and compaction is under way", () => {
  const prng = new Prng(1);
  const records = new Records();
  /** Each record holds its place in this list. */
  const live: { ref: number; hash: number }[] = [];
  const compact = (): Generator<number> => records.compact((_, to) => (live[records.get(to, 7)]!.ref = to));
  let compaction = compact();
  for (const target of [40_000, 3000, 20_000, 10]) {
    while (live.length !== target) {
      if (prng.chance(live.length < target ? 4 : 1, 5)) {
        const hash = prng.next() | 0;
        const ref = records.insert(hash);
        records.set(ref, 7, live.push({ ref, hash }) - 1);
      } else if (live.length > 0) {
        const at = prng.below(live.length);
        const last = live.at(-1)!;
        records.set(last.ref, 7, at);
        records.remove(live[at]!.ref);
        live[at] = last;
        live.pop();
      }
      if (compaction.next().done) compaction = compact();
    }
    const isFound = ({ ref, hash }: (typeof live)[number]): boolean => {
      let at = records.firstWith(hash);
      while (at !== NONE && at !== ref) at = records.nextAlike(at);
      return at === ref;
    };
    expect([records.size, live.filter(isFound).length]).toEqual([target, target]);
  }
  Array.from(compact());
  expect([records.isSparse(0), records.reservedBytes]).toEqual([false, 128 * 1024]);
});

test("watch records: no insertion allocates more than a chunk of records and one of buckets", () => {
  const records = new Records();
  let largest = 0;
  for (let i = 0; i < 70_000; i++) {
    const before = records.reservedBytes;
    records.insert(Math.imul(i, 0x9e3779b1));
    largest = Math.max(largest, records.reservedBytes - before);
  }
  expect(largest).toBeLessThanOrEqual(128 * 1024);
});

test("path key: malformed UTF-8 names the same path as the string that it decodes to", () => {
  const malformed = new PathKey().setBytes(Uint8Array.of(0x2f, 0xff, 0x61), 0, 3);
  expect([malformed.text, malformed.length]).toEqual(["/\ufffda", 5]);
  expect(malformed.hashWith(hashKey())).toBe(key("/\ufffda").hashWith(hashKey()));
});

test("watch index: a recursive watch does not fire below another path with the same hash", () => {
  const [index, [watched, other], told] = [new WatchIndex("data"), PATHS.slice(-2), [] as string[]];
  index.add(newRecords(1)[0]!, key(watched!), WatchMode.recursive);
  for (const path of [watched!, other!])
    index.fireAbove(`${path}/child`, KEY, { notify: () => void told.push(path), isDue: () => true });
  expect(told).toEqual([watched]);
});
