/** Detects signals to ignore (SIGHUP without a terminal, and a duplicated Ctrl-C), and a platform without signals. */
import { isatty } from "node:tty";
import { isWindows } from "../../net/system/platform.ts";
import { ExitCode, StartError } from "../../net/system/start-error.ts";

/** Faults pause and stop real servers with signals. Throws {@link StartError} where there are none. */
export function requireSignals(): void {
  if (isWindows())
    throw new StartError("faults on real servers need POSIX signals; on Windows, use WSL", ExitCode.invocation);
}

/**
 * SIGHUP ends the process only if it has a terminal. Under nohup it must be ignored, but Node resets that at startup.
 * Checked early, since a closed terminal is no longer a TTY.
 */
export const HAS_TERMINAL: boolean = [0, 1, 2].some((fd) => isatty(fd));

const ECHO_MS = 500;
let first = -Infinity;

/**
 * Whether a signal that came now is the same keystroke as the first one: Ctrl-C under npm comes twice, from the terminal
 * to the process group, and from npm, which forwards it. The first call records the time.
 */
export function isEcho(): boolean {
  const now = performance.now();
  if (first === -Infinity) first = now;
  return now - first < ECHO_MS;
}
