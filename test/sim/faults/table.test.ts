/** What holds for every kind of fault: it can be written down, read again, told and drawn. */
import * as v from "valibot";
import { expect, test } from "vitest";
import { Prng } from "../../../core/base/prng.ts";
import type { Stage } from "../../../sim/faults/fault-kind.ts";
import { plain } from "../../../sim/base/schema.ts";
import type { ScheduledFault } from "../../../sim/faults/table.ts";
import { FAULT_KINDS, hostsOf, kindOf, scheduledFaultSchema, formatFault } from "../../../sim/faults/table.ts";

const STAGE: Stage = {
  servers: ["server1", "server2", "server3", "server4"],
  voters: ["server1", "server2", "server3"],
  clients: ["client1", "client2"],
  moment: (prng) => prng.below(1000),
};

function throughJson(scheduled: ScheduledFault): ScheduledFault {
  return v.parse(scheduledFaultSchema, JSON.parse(JSON.stringify(scheduled, plain)));
}
/** Where a record is wrong, and what would be right. */
function refused(record: unknown): string[] {
  const read = v.safeParse(scheduledFaultSchema, record);
  return (read.issues ?? []).map((issue) => `${v.getDotPath(issue) ?? ""}: ${issue.message}`);
}

test.each(FAULT_KINDS.map((kind) => [kind.kind, kind] as const))(
  "the fault kind %s survives JSON, prints as text, and generates valid faults",
  (_, kind) => {
    const example = { when: { at: 100 }, fault: kind.example } as ScheduledFault;
    expect(throughJson(example)).toEqual(example);
    expect(formatFault(example)).toMatch(/^at 100 ms, [^"[\]]+$/);
    const prng = new Prng(1);
    const seen = new Set<string>();
    for (let i = 0; i < 50; i++) {
      // Some stages are empty of clients.
      const stage = i < 40 ? STAGE : { ...STAGE, clients: [] };
      for (const { fault, when = { at: 5 } } of kind.draw?.(prng, stage) ?? []) {
        const scheduled = { fault, when } as ScheduledFault;
        expect(throughJson(scheduled)).toEqual(scheduled);
        expect(hostsOf(scheduled).every((name) => [...STAGE.servers, ...STAGE.clients].includes(name))).toBe(true);
        expect(formatFault(scheduled)).not.toMatch(/undefined|NaN|Infinity|object/);
        seen.add(JSON.stringify(scheduled, plain));
        for (const simpler of kindOf(fault).simpler?.(fault) ?? []) {
          expect(throughJson({ when, fault: simpler } as ScheduledFault).fault).toEqual(simpler);
          expect(simpler).not.toEqual(fault);
        }
      }
    }
    if (kind.draw !== undefined) expect(seen.size).toBeGreaterThan(3);
  },
);

test("an invalid fault is refused with its location and the expected value", () => {
  const pause = { kind: "pause", host: "server1", lasts: 5 };
  expect(refused({ when: { at: 5 }, fault: { ...pause, kind: "pauze" } })).toEqual([
    expect.stringMatching(/^fault\.kind: expected a kind of fault: crash, stop, pause, /),
  ]);
  expect(refused({ when: { at: -1 }, fault: pause })).toEqual(["when.at: expected a time that is not before 0"]);
  expect(refused({ when: { at: 5 }, fault: { kind: "pause", lasts: 5 } })).toEqual(["fault.host: is missing"]);
  expect(refused({ when: { at: 5 }, fault: { ...pause, lasts: "long" } })).toEqual([
    'fault.lasts: expected milliseconds, 0 or more, or "forever"',
  ]);
  expect(refused({ when: { at: 5 }, fault: { ...pause, much: 1 } })).toEqual([expect.stringMatching(/^fault\.much: /)]);
  expect(refused({ fault: pause })).toEqual([expect.stringMatching(/^when: /)]);
});
