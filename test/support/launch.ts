/** Runs Node or the built command to its end. */
import { spawnSync } from "node:child_process";
import type { SpawnSyncOptions, SpawnSyncReturns } from "node:child_process";
import { COMMAND } from "./project.ts";

/** The output is text, and `env` adds to this process's environment. */
export function runNode(args: readonly string[], options: SpawnSyncOptions = {}): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { ...options, env: { ...process.env, ...options.env }, encoding: "utf8" });
}

export function runVivarium(args: readonly string[], options?: SpawnSyncOptions): SpawnSyncReturns<string> {
  return runNode([COMMAND, ...args], options);
}
