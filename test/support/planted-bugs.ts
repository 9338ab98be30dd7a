/** Plants a bug by replacing one method, until the test ends, and runs a scenario with it. */
import { expect, onTestFinished, vi } from "vitest";
import type { RunOptions, Scenario, Violation } from "../../sim/index.ts";
import { runScenario } from "../../sim/index.ts";

type Plant = () => unknown;

export function returning(owner, method: string, value?: unknown): Plant {
  return () => vi.spyOn(owner.prototype, method).mockReturnValue(value);
}

/** `change` gets the original method, bound, then the instance and the arguments. */
export function around(owner, method: string, change): Plant {
  return () => {
    const original = owner.prototype[method];
    vi.spyOn(owner.prototype, method).mockImplementation(function (this: unknown, ...args) {
      return change(original.bind(this), this, ...args);
    });
  };
}

/** The scenario's violation with the bug. It must pass without it. */
export function violationWith(plant: Plant, given: Scenario, options: RunOptions = {}): Violation | undefined {
  expect(runScenario(given, options).violation).toBeUndefined();
  onTestFinished(() => void vi.restoreAllMocks());
  plant();
  return runScenario(given, options).violation;
}
