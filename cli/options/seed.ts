/** Seeds on the command line: numbers, or text such as a commit hash. */
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";
import { toSeed } from "../../testing/base/seeds.ts";
import { whole } from "./integer.ts";

export function seedUpTo(max: number = Infinity): (text: string) => number {
  return (text) => {
    try {
      return whole(0, max)(String(toSeed(text)));
    } catch (error) {
      throw error instanceof RangeError
        ? new InvalidArgumentError("Write a whole number, 0 or more, or text such as a commit hash.")
        : error;
    }
  };
}

/** A text seed needs this option: as a positional argument, a misspelled scenario name would be taken for a seed. */
export function seedOption(): Option {
  return new Option("--seed <seed>", "a number, or text such as a commit hash, instead of the argument").argParser(
    seedUpTo(),
  );
}

export function argumentOrSeed(command: Command, argument: string | undefined): string {
  const { seed } = command.opts<{ seed?: number }>();
  if (argument === undefined && seed === undefined)
    command.error("error: missing required argument: a seed, a file or a scenario name");
  if (argument !== undefined && seed !== undefined) command.error(`error: give either ${argument} or --seed, not both`);
  return argument ?? String(seed);
}
