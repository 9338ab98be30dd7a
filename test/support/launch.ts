/** Runs Node or the command to its end. */
import { spawnSync } from "node:child_process";
import type { SpawnSyncOptions, SpawnSyncReturns } from "node:child_process";
import { COMMAND } from "./project.ts";

/** Whether a command reports its progress depends on the machine's speed. */
export const withoutProgress = (output: string): string => output.replace(/^.* \(\d[^()]* so far\)\n/gm, "");

/** The output is text, and `env` adds to this process's environment. */
export function runNode(args: readonly string[], options: SpawnSyncOptions = {}): SpawnSyncReturns<string> {
  const result = spawnSync(process.execPath, args, {
    ...options,
    env: { ...process.env, ...options.env },
    encoding: "utf8",
  });
  return { ...result, stderr: result.stderr && withoutProgress(result.stderr) };
}

export function runVivarium(args: readonly string[], options?: SpawnSyncOptions): SpawnSyncReturns<string> {
  return runNode([COMMAND, ...args], options);
}
