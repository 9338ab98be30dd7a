/** A reporter that names the quick tests that take long. It fails none, because a time depends on the machine. */
import type { Reporter, TestCase } from "vitest/node";

const LIMIT_MS = 1000;

export class LongTests implements Reporter {
  #found: [ms: number, name: string][] = [];
  readonly #print: (text: string) => void;

  constructor(print: (text: string) => void = console.log) {
    this.#print = print;
  }

  onTestCaseResult(test: TestCase): void {
    const ms = test.diagnostic()?.duration ?? 0;
    if (test.project.name !== "slow" && ms > LIMIT_MS)
      this.#found.push([ms, `${test.module.relativeModuleId} > ${test.fullName}`]);
  }

  onTestRunEnd(): void {
    const found = this.#found.splice(0).sort(([a], [b]) => b - a);
    if (found.length === 0) return;
    const lines = found.map(([ms, name]) => `${(ms / 1000).toFixed(1).padStart(6)} s  ${name}`);
    this.#print(
      ["These quick tests took over a second. Shorten them, or move them to a *.slow.test.ts:", ...lines].join("\n"),
    );
  }
}
