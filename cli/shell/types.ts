/** The types of the shell's commands. The commands themselves are in nodes.ts, ensemble.ts and quotas.ts. */
import type { WatchListener } from "../../core/client/events.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { Arguments, OptionKinds } from "./parse.ts";

export interface CommandContext {
  readonly zk: ZooKeeper;
  /** The listener for any watch that the command sets. It prints the events. */
  readonly watch: WatchListener;
  /** Aborts on Ctrl-C. Pass it to every call, so that nothing more is sent. */
  readonly signal: AbortSignal;
  /** Prints a warning on standard error. */
  readonly warn: (message: string) => void;
  /** As `warn`, for text that the command's JSON result repeats. With `--json` it prints nothing. */
  readonly inform: (message: string) => void;
  /** Prints a line on standard output, ahead of the result. Undefined with `--json`. */
  readonly print: ((text: string) => void) | undefined;
  /** Asks on the terminal. Undefined unless the command is the shell's only one, and a person can answer. */
  readonly confirm: ((question: string) => Promise<boolean>) | undefined;
}

export interface Result {
  /** On standard output. */
  readonly text?: string | undefined;
  /** Printed on standard error, where zkCli prints messages such as "Created /a". */
  readonly note?: string | undefined;
  /** With `--json`, printed instead of `text` and `note`. */
  readonly json: unknown;
  /** Exit code 1, although there is a result. */
  readonly failed?: boolean | undefined;
}

export interface Command {
  readonly name: string;
  /** The usage text after the command's name. */
  readonly usage: string;
  readonly options: OptionKinds;
  /** The minimum and maximum number of arguments. */
  readonly words: readonly [least: number, most: number];
  readonly run: (context: CommandContext, call: Arguments) => Promise<Result>;
}

/** The result of a command that prints nothing. */
export const DONE: Result = { json: { ok: true } };

/** A failure that the command itself detected, with a message for the user. */
export class CommandError extends Error {
  override readonly name = "CommandError";
}

/** Appends the formatted Stat, if `-s` asked for one. */
export function withStat(text: string, stat: string | undefined): string {
  return stat === undefined ? text : text === "" ? stat : `${text}\n${stat}`;
}
