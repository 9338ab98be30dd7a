/** A server marks each fallback with the log field `invalid`, and the checkers read no message. */
import { expect, test } from "vitest";
import { Fallbacks } from "../../../sim/checkers/fallbacks.ts";
import { drawProbe } from "../../../sim/explore/draw-probe.ts";
import { EventScript } from "../../support/event-script.ts";
import { logRefusal } from "../../../core/base/invalid.ts";
import { HostFacts, observersOf } from "../../../sim/world/host/observer.ts";
import { runWithLog } from "../../support/simulated.ts";

test.each([
  [{ invalid: "file", reason: "why" }, ['L4: a reports "any text: why", which no fault explains']],
  [{ invalid: "message" }, ['L4: a reports "any text", which no fault explains']],
  [{ failure: "why" }, ['L4: a reports "any text: why", which no fault explains']],
  [{ invalid: "order" }, []],
])("L4 judges a refusal with the fields %j", (fields, expected) => {
  const violations: string[] = [];
  const { truth } = new EventScript().checkers;
  const fallbacks = new Fallbacks(truth, (id, { text }) => void violations.push(`${id}: ${text}`));
  const facts = new HostFacts("a", observersOf(fallbacks));
  logRefusal(facts, "debug", "any text", fields);
  truth.noteDamage("a");
  logRefusal(facts, "debug", "a fault explains this", fields);
  expect(violations).toEqual(expected);
});

test.each([
  ["voter", "message"],
  ["leader", "message"],
  ["leader", "order"],
  ["learner", "message"],
  ["damage", "file"],
] as const)("the bad input of the probe %s is logged as an invalid %s", (probe, expected) => {
  const found = new Set<unknown>();
  for (let seed = 1; seed <= 20 && !found.has(expected); seed++) {
    const { violation, log } = runWithLog(drawProbe(seed, probe, {}, false)!);
    expect(violation).toBeUndefined();
    for (const { fields } of log) found.add(fields?.["invalid"]);
  }
  expect(found).toContain(expected);
});
