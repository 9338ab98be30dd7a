import { shellQuote } from "../../core/base/printable.ts";
import { isWindows } from "../../net/system/platform.ts";

/** A command line that cannot be carried out. Exit code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** An argument of a printed command, safe to paste into a shell. */
export function quoted(argument: string): string {
  return shellQuote(argument, isWindows());
}
