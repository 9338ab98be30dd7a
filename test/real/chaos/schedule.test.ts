/** Schedule files of `vivarium chaos`. */
import { writeFileSync } from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { DEFAULTS, formatSchedule, readSchedule } from "../../../real/chaos/schedule.ts";
import { directoryForFile } from "../../support/file-directory.ts";

const directory = directoryForFile("vivarium-schedule-");

function read(text: string | Buffer, given = {}, others = 0) {
  writeFileSync(path.join(directory, "s.json"), text);
  return readSchedule(path.join(directory, "s.json"), given, others);
}
const one = (fault: unknown, when: unknown = { at: 0 }) => JSON.stringify([{ when, fault }]);

test("a schedule file without containerCheck or duration gets Apache's container interval and no duration", () => {
  expect(read('{ "version": 1, "faults": [] }')).toEqual({ ...DEFAULTS, faults: [] });
  const schedule = { ...DEFAULTS, duration: 5, containerCheck: 20, faults: [] };
  expect(read(formatSchedule(schedule))).toEqual(schedule);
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
