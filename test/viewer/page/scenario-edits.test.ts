import { expect, test } from "vitest";
import { writtenLengthOf } from "../../../sim/faults/fault-log.ts";
import { FAULT_KINDS } from "../../../sim/faults/table.ts";
import { cutShortTo, parseFile, withFault } from "../../../viewer/page/scenario-edits.ts";

const pause = (when, lasts) => ({ when, fault: { kind: "pause", host: "server1", lasts } });
const TRIGGER = { host: "server1", fact: "proposed", nth: 1 };

test.each([
  ["fits", pause({ at: 400 }, 100), pause({ at: 400 }, 2600), 3000],
  ["is lengthened", pause({ at: 400 }, 100), pause({ at: 400 }, 10_000), 10_401],
  ["is moved", pause({ at: 400 }, 1000), pause({ at: 2900 }, 1000), 3901],
  ["lasts until the heal", pause({ at: 400 }, 100), pause({ at: 400 }, "forever"), 3000],
  ["lasts until the heal, and is moved past it", pause({ at: 400 }, 100), pause({ at: 3000 }, "forever"), 4000],
  ["has a trigger, and is lengthened", pause(TRIGGER, 100), pause(TRIGGER, 5100), 8000],
  ["has a trigger, and is shortened", pause(TRIGGER, 100), pause(TRIGGER, 50), 3000],
  ["would outlast the latest heal", pause({ at: 400 }, 100), pause({ at: 400 }, 1e14), 3000],
  ["has an invalid time", pause({ at: 400 }, 100), pause({ at: "soon" }, 9000), 3000],
])("the heal after an edit of a fault that %s", (_, before, after, calmAt) => {
  const file = parseFile(JSON.stringify({ name: "mine", faults: [before] }));
  expect(withFault(file, 0, after, 3000)).toEqual({ name: "mine", seed: 1, calmAt, faults: [after] });
});

test("the heal moves back after a correction, but not into another fault", () => {
  const faults = [pause({ at: 40_000 }, 100), pause({ at: 400 }, 5000)];
  const calmAtWith = (count) =>
    withFault({ calmAt: 40_101, faults: faults.slice(0, count) }, 0, pause({ at: 400 }, 100), 3000).calmAt;
  expect([calmAtWith(1), calmAtWith(2)]).toEqual([3000, 5401]);
});

test("the page knows the length of each kind of fault as the simulator does", () => {
  for (const { example: fault } of FAULT_KINDS) {
    const length = writtenLengthOf(fault);
    if (length === 0 || length === Infinity) continue;
    const cuts = [length, length - 1].map((calmAt) => cutShortTo({ calmAt }, { when: { at: 0 }, fault }));
    expect(cuts, fault.kind).toEqual([undefined, length - 1]);
  }
});
