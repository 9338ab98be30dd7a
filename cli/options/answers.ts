/** The lines with which a user answers a command's questions. */
import type { Interface, ReadLineOptions } from "node:readline";
import { createInterface } from "node:readline";

const LINE_BYTES_MAX = 1024 * 1024;

/** Ends the input at a line that is too long, for which `node:readline` has no limit. */
export function readAnswers(options: ReadLineOptions): Interface {
  const lines = createInterface(options);
  let length = 0;
  const count = (chunk: Buffer | string): void => {
    const end = Math.max(chunk.lastIndexOf("\n"), chunk.lastIndexOf("\r"));
    length = end < 0 ? length + chunk.length : chunk.length - end - 1;
    if (length <= LINE_BYTES_MAX) return;
    process.stderr.write("Standard input has a line of more than 1 MiB, which is no answer. The rest is not read.\n");
    lines.close();
  };
  options.input.on("data", count);
  return lines.once("close", () => options.input.off("data", count));
}
