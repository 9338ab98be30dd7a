/** `--set key=value`, for the commands that write a zoo.cfg. */
import { InvalidArgumentError } from "commander";
import { withoutPrefix } from "../../net/config/system-properties.ts";

/** Collects the lines. `example` is shown for a wrong one. */
export function configLines(example: string): (text: string, before?: readonly string[]) => readonly string[] {
  return (text, before = []) => {
    if (!/^[^=\s]+=/.test(text)) throw new InvalidArgumentError(`Write e.g. --set ${example}.`);
    // With the prefix, Apache would ignore the line.
    return [...before, withoutPrefix(text)];
  };
}
