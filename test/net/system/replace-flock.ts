import childProcess from "node:child_process";
import { onTestFinished, vi } from "vitest";

/** Until the test ends, a synchronous call of the program `flock` runs `script`, or finds no program. */
export function replaceFlock(script?: string): void {
  const { spawnSync } = childProcess;
  const spy = vi.spyOn(childProcess, "spawnSync").mockImplementation((program, args, options) => {
    if (program !== "flock") return spawnSync(program, args, options);
    return script === undefined ? spawnSync("/missing") : spawnSync("sh", ["-c", script, "sh", ...args], options);
  });
  onTestFinished(() => spy.mockRestore());
}
