/** `--set key=value`, for the commands that write a zoo.cfg. */
import { InvalidArgumentError } from "commander";
import { withoutPrefix } from "../../net/config/system-properties.ts";

/** An option parser that collects the lines. Its error message shows `example`. */
export function configLines(example: string): (text: string, before?: readonly string[]) => readonly string[] {
  return (text, before = []) => {
    if (!/^[^=\s]+=/.test(text)) throw new InvalidArgumentError(`Write e.g. --set ${example}.`);
    // Apache ZooKeeper would ignore a zoo.cfg key that starts with "zookeeper.".
    return [...before, withoutPrefix(text)];
  };
}
