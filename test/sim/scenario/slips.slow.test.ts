/** Whatever a scenario file refuses, the API reports too. */
import { expect, onTestFinished, test, vi } from "vitest";
import { runScenario, scenario } from "../../../sim/index.ts";
import { readScenario } from "../../../sim/scenario/file.ts";

const VALID = {
  seed: 1,
  phases: [],
  calmAt: 300,
  config: { snapCount: 50 },
  ensemble: { syncLimit: 5 },
  clients: [{ pipeline: 2, steps: [{ at: 100, op: "create", path: "/a", expect: "OK" }] }],
  faults: [
    { when: { at: 150 }, fault: { kind: "partition", groups: [["server1"], ["server2"]], lasts: 50 } },
    { when: { host: "server1", fact: "adopted", nth: 1 }, fault: { kind: "pause", host: "server1", lasts: 20 } },
  ],
};

/** Copies of `value` with one misspelled key, one missing key or one wrong value. */
function* slipsOf(value) {
  if (typeof value === "string") yield* [`${value}x`, 1];
  else if (typeof value === "number") yield* [-value, String(value)];
  else if (Array.isArray(value)) {
    for (const [index, item] of value.entries()) for (const slip of slipsOf(item)) yield value.with(index, slip);
  } else {
    for (const [key, field] of Object.entries(value)) {
      const { [key]: _, ...rest } = value;
      yield* [rest, { ...rest, [`${key}z`]: field }];
      for (const slip of slipsOf(field)) yield { ...value, [key]: slip };
    }
  }
}

function throws(run) {
  try {
    run();
    return false;
  } catch {
    return true;
  }
}

test("each slip that a file refuses gives the API's caller a warning or an error", () => {
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  const isRefused = (given) => throws(() => readScenario(JSON.stringify(given)));
  const isSilent = (given, index) => {
    emit.mockClear();
    return !throws(() => runScenario(scenario({ ...given, name: `slip-${index}` }))) && emit.mock.calls.length === 0;
  };
  expect([isRefused(VALID), isSilent(VALID, "none")]).toEqual([false, true]);
  const refused = [...slipsOf(VALID)].filter(isRefused);
  expect(refused.length).toBeGreaterThan(60);
  expect(refused.filter(isSilent)).toEqual([]);
});
