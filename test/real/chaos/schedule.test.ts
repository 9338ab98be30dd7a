/** Schedules of `vivarium chaos`: drawing, files and shrinking. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { CATEGORIES, categoryOf, drawSchedule } from "../../../real/chaos/draw.ts";
import { type Reproduce, shrink } from "../../../real/chaos/shrink.ts";
import type { Outcome } from "../../../real/chaos/run.ts";
import { DEFAULTS, formatSchedule, readSchedule } from "../../../real/chaos/schedule.ts";

const directory = mkdtempSync(path.join(tmpdir(), "vivarium-schedule-"));
afterAll(() => rmSync(directory, { recursive: true }));

function read(text: string | Buffer, given = {}) {
  writeFileSync(path.join(directory, "s.json"), text);
  return readSchedule(path.join(directory, "s.json"), given);
}
const one = (fault: unknown, when: unknown = { at: 0 }) => JSON.stringify([{ when, fault }]);

test("a seed decides a schedule that can be saved and read; 20 seeds have every category", () => {
  const seen = new Set();
  for (let seed = 1; seed <= 20; seed++) {
    const draw = () => drawSchedule({ ...DEFAULTS, seed, clients: 2 }, CATEGORIES, 8);
    expect(read(formatSchedule(draw()))).toEqual(draw());
    for (const fault of draw().faults) seen.add(categoryOf(fault));
  }
  expect(seen).toEqual(new Set(CATEGORIES));
});

test.each(CATEGORIES)("--faults %s draws that and nothing else", (category) => {
  const { faults } = drawSchedule({ ...DEFAULTS, servers: 1 }, [category], 1);
  expect([...new Set(faults.map(categoryOf))]).toEqual([category]);
});

test("files may be edited by hand, and options override them", () => {
  const text = `\uFEFF// note\r\n{ "clients": 1, "faults": ${one({ kind: "crash", host: "client2", down: "forever" })}, }`;
  for (const saved of [text, Buffer.from(text, "utf16le")])
    expect(read(saved, { clients: 2 })).toMatchObject({ clients: 2, faults: [{ fault: { down: Infinity } }] });
});

test.each([
  ["{", "not JSON: line 1"],
  ["{}", "faults: is missing"],
  ['{"version": 2, "faults": []}', "reads version 1"],
  ['{"clients": 0, "faults": []}', "clients: expected 1 or more"],
  [one(null), "faults.0.fault: expected a fault"],
  [one({ kind: "rot" }), "rot exists only in the simulator"],
  [one({ kind: "partition", lasts: 1 }), "groups: is missing"],
  [one({ kind: "expire", host: "client2" }), 'not "client2"'],
  [one({ kind: "loseDisk", host: "client1", down: 1 }), 'not "client1"'],
  [one({ kind: "pause", host: "leader", lasts: 2 ** 31 }), "86400000 ms or less"],
  [one({ kind: "heal" }, { host: "server1", disk: "sync", nth: 1 }), "faults.0.when: this trigger exists only"],
])("%s is refused", (text, complaint) => {
  expect(() => read(text)).toThrow(complaint);
});

const faults = [0, 1, 2, 3, 4].map((at) => ({ at, when: { at }, fault: { kind: "heal" } as const }));
const failed = { schedule: { ...DEFAULTS, faults }, struck: faults.slice(0, 4) } as unknown as Outcome;

async function shrunk(reproduce: Reproduce, signal = new AbortController().signal) {
  let best = failed;
  await shrink(failed, reproduce, async (outcome) => void (best = outcome), signal);
  return best.schedule.faults;
}

test("shrinking keeps the faults that are needed, despite one lucky run", async () => {
  const needed = [faults[1]!, faults[3]!];
  let runs = 0;
  const reproduce: Reproduce = async (schedule) =>
    runs++ === 0 || needed.every((fault) => schedule.faults.includes(fault)) ? { ...failed, schedule } : undefined;
  expect(await shrunk(reproduce)).toEqual(needed);
});

test("an overlap is tied to the first holder, whichever client that is", async () => {
  const struck = [{ when: { at: 300 }, fault: { kind: "expire", host: "client2" } }];
  let best = { schedule: { ...DEFAULTS, faults: struck }, struck, failure: { section: "s" } } as unknown as Outcome;
  const reproduce: Reproduce = async (schedule) => (schedule.faults.length > 0 ? { ...best, schedule } : undefined);
  await shrink(best, reproduce, async (outcome) => void (best = outcome), new AbortController().signal);
  expect(best.schedule.faults).toEqual([
    { when: { process: "any", nth: 1, logs: "enters s" }, fault: { kind: "expire", host: "holder" } },
  ]);
});

test("at the time limit, the best schedule so far stays", async () => {
  const limit = new AbortController();
  const reproduce: Reproduce = async () => {
    limit.abort();
    throw limit.signal.reason;
  };
  expect(await shrunk(reproduce, limit.signal)).toEqual(faults.slice(0, 4));
});
