/** Tells a failed system call, which needs a message, from a bug, which needs its stack trace. */
import { getSystemErrorMap } from "node:util";
import { ExitCode, StartError } from "./start-error.ts";

export function isSystemError(error: unknown): error is NodeJS.ErrnoException {
  return typeof (error as NodeJS.ErrnoException | undefined)?.syscall === "string";
}

/** Such as "EIO: i/o error". */
export function describeSystemError(error: unknown): string {
  const { errno = 0, code, message } = error as NodeJS.ErrnoException;
  return getSystemErrorMap().get(errno)?.join(": ") ?? code ?? message;
}

/** Makes a {@link StartError} of a failed system call, and returns any other error as it is. */
export function asStartError(error: unknown, subject: string, exitCode: number): unknown {
  return isSystemError(error) ? new StartError(`${subject}: ${error.message}`, exitCode) : error;
}

/** For an error while the configuration, or a file that it names, was being read. */
export function asConfigError(error: unknown, file: string | undefined): unknown {
  return asStartError(error, `${file ?? "the configuration"} cannot be loaded`, ExitCode.invocation);
}
