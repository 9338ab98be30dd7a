/** The file `myid`. */
import path from "node:path";
import { decodeText } from "../system/decode.ts";
import { ExitCode, StartError } from "../system/start-error.ts";
import { readBounded } from "../system/read-file.ts";

/**
 * Undefined when there is none, or it is negative: -1 is Apache's value for no id, and its
 * standalone server starts with any number. Session ids then begin with 1. Throws {@link StartError}.
 */
export function readServerId(dataDir: string): number | undefined {
  const file = path.join(dataDir, "myid");
  let text: string;
  try {
    text = decodeText(readBounded(file)).split("\n", 1)[0]!.trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new StartError(`${file}: cannot be read: ${(error as Error).message}`, ExitCode.dataDirectory);
  }
  if (/^\+?\d{1,15}$/.test(text)) return Number(text);
  if (/^-\d{1,19}$/.test(text)) return undefined;
  throw new StartError(
    `${file}:1: "${text.slice(0, 40)}" is not a server id: expected the N of this server's server.N line`,
    ExitCode.invocation,
  );
}

/** A member has no `myid`. */
export class MissingServerIdError extends StartError {}

/** The list of members lacks the id in `myid`. */
export class UnlistedServerError extends StartError {}
