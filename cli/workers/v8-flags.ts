/** V8's settings for a process that runs simulations. */
import v8 from "node:v8";

/**
 * Most simulated runs end before their objects leave a young generation of this size. The other cores have workers of
 * their own, so the collector uses no helper threads. A run's time is spread over thousands of functions, and deep
 * inlining costs the compiler more time than it saves.
 */
export const V8_FLAGS: readonly string[] = [
  "--max-semi-space-size=32",
  "--no-parallel-scavenge",
  "--max-inlined-bytecode-size-cumulative=300",
];

/**
 * Sets them in this process. The size of the young generation applies only to threads that start later. A user who
 * gives Node options of their own keeps all settings as they are.
 */
export function tuneForSimulations(): void {
  if (process.execArgv.length > 0 || /--m(ax|in).semi.space/.test(process.env["NODE_OPTIONS"] ?? "")) return;
  for (const flag of V8_FLAGS) v8.setFlagsFromString(flag);
}
