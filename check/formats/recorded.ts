import type { Operation, Process } from "../history.ts";
import type { Value } from "../values.ts";
import { willAllocate } from "../memory.ts";

/** A history read from a file. */
export interface Recorded {
  /** The operations, not yet validated. */
  readonly operations: readonly Operation[];
  /** As {@link History.pipelined}. */
  readonly pipelined: boolean;
  /** The name of its model, if the file gives one. */
  readonly model: string | undefined;
  /** The line of each operation, from 1. */
  readonly lines: readonly number[];
}

/** The text of a file. */
export function joinLines(lines: readonly string[]): string {
  willAllocate(lines.reduce((bytes, line) => bytes + 2 * line.length + 16, 0));
  return [...lines, ""].join("\n");
}

/** The mutable form, used while parsing. */
export interface MutableOperation {
  process: Process;
  called: number;
  returned: number;
  input: Value;
  output?: Value | undefined;
  order?: number | undefined;
}
