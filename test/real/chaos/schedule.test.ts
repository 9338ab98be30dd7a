/** Schedule files of `vivarium chaos`. */
import { writeFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { DEFAULTS, formatSchedule, readSchedule } from "../../../real/chaos/schedule.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const directory = directoryForFile("vivarium-schedule-");

function readFile(text: string | Buffer, given = {}, others = 0) {
  writeFileSync(path.join(directory, "s.json"), text);
  return readSchedule(path.join(directory, "s.json"), given, others);
}
const read = (...args: Parameters<typeof readFile>) => readFile(...args).schedule;
const one = (fault: unknown, when: unknown = { at: 0 }) => JSON.stringify([{ when, fault }]);

test("a schedule file without containerCheck or duration gets Apache's container interval and no duration", () => {
  expect(read('{ "version": 1, "faults": [] }')).toEqual({ ...DEFAULTS, target: "vivarium", faults: [] });
  const schedule = { ...DEFAULTS, duration: 5, containerCheck: 20, faults: [] };
  expect(read(formatSchedule(schedule))).toEqual(schedule);
});

test.each([
  [{}, {}, "vivarium", undefined],
  [{}, { target: "apache" }, "apache", undefined],
  [{ target: "apache" }, {}, "apache", undefined],
  [{ target: "apache" }, { target: "vivarium" }, "vivarium", undefined],
  [{ apache: true }, {}, "apache", true],
  [{ apache: true }, { target: "vivarium" }, "vivarium", undefined],
  [{ target: "vivarium" }, { apache: true }, "apache", true],
])("a schedule file with %j and the options %j has the target %s", (stored, given, target, apache) => {
  const schedule = read(JSON.stringify({ ...stored, faults: [] }), given);
  expect([schedule.target, schedule.apache]).toEqual([target, apache]);
  expect(read(formatSchedule(schedule))).toEqual(schedule);
});

test("a saved schedule is told from a written one", () => {
  const texts = [formatSchedule({ ...DEFAULTS, faults: [] }), '{ "version": 1, "clients": 2, "faults": [] }', "[]"];
  expect(texts.map((text) => readFile(text).isSaved)).toEqual([true, false, false]);
});

test("a fault in a schedule file may target a service that --with starts", () => {
  const text = one({ kind: "expire", host: "client2" });
  expect(() => read(text)).toThrow('not "client2"');
  expect(read(text, {}, 1).faults).toHaveLength(1);
});

test("a hand-edited schedule file is accepted, and options override its settings", () => {
  const text = `\uFEFF// note\r\n{ "clients": 1, "faults": ${one({ kind: "crash", host: "client2", down: "forever" })}, }`;
  for (const saved of [text, Buffer.from(text, "utf16le")])
    expect(read(saved, { clients: 2 })).toMatchObject({ clients: 2, faults: [{ fault: { down: Infinity } }] });
});

test.each([
  ["{", "not JSON: line 1"],
  ["{}", "faults: is missing"],
  ['{"version": 2, "faults": []}', "reads version 1"],
  ['{"target": "java", "faults": []}', "target: expected one of"],
  ['{"target": "vivarium", "apache": true, "faults": []}', "remove one of the two"],
  ['{"clients": 0, "faults": []}', "clients: expected 1 or more"],
  ['{"duration": 0, "faults": []}', "duration: expected 1 or more"],
  [one(null), "faults.0.fault: expected a fault"],
  [one({ kind: "rot" }), "rot exists only in the simulator"],
  [one({ kind: "partition", lasts: 1 }), "groups: is missing"],
  [one({ kind: "expire", host: "client2" }), 'not "client2"'],
  [one({ kind: "loseDisk", host: "client1", down: 1 }), 'not "client1"'],
  [one({ kind: "pause", host: "leader", lasts: 2 ** 31 }), "86400000 ms or less"],
  [one({ kind: "heal" }, { host: "server1", disk: "sync", nth: 1 }), "faults.0.when: this trigger exists only"],
])("the invalid fault schedule %s is refused with the reason", (text, complaint) => {
  expect(() => read(text)).toThrow(complaint);
});

test("a schedule file keeps apache and a stranded follower", () => {
  const faults = [{ when: { at: 0 }, fault: { kind: "strand", host: "holder", lasts: 4000 } }] as const;
  const schedule = { ...DEFAULTS, apache: true, faults };
  expect(read(formatSchedule(schedule))).toEqual(schedule);
  expect(() => read(formatSchedule(schedule), { servers: 2 })).toThrow('"strand" needs 3 servers');
});

test.each([
  [one({ kind: "heal" }, { host: "server1", fact: "proposed", nth: 1 }), "report no protocol event"],
  [one({ kind: "twin", host: "server1", id: 2, lasts: 100 }), 'does not support the fault "twin"'],
])("the fault schedule %s is refused only on Apache's servers", (text, complaint) => {
  expect(read(text).faults).toHaveLength(1);
  expect(() => read(text, { apache: true })).toThrow(complaint);
});
