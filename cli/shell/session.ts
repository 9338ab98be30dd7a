/** One shell session: its connection, commands, history and output. command.ts reads input. Java: ZooKeeperMain. */
import { escapeControls } from "../../core/base/printable.ts";
import { ZooKeeperError } from "../../core/client/errors.ts";
import type { ClientState, WatchEvent } from "../../core/client/events.ts";
import type { ClientOptions } from "../../core/client/options.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import { isFinal } from "../../core/client/events.ts";
import { CommandError } from "./types.ts";
import type { Command, CommandContext, Result } from "./types.ts";
import { ENSEMBLE_COMMANDS } from "./ensemble.ts";
import { errorJson, eventJson, formatError, formatEvent, formatState } from "./format.ts";
import { EXPORT } from "./export.ts";
import { IMPORT } from "./import.ts";
import { NODE_COMMANDS } from "./nodes.ts";
import { QUOTA_COMMANDS } from "./quotas.ts";
import { findMistake, findMistakeInLine } from "./mistakes.ts";
import { isComment, parseArguments, scanWords, UsageError, wordOf } from "./parse.ts";
import type { Word } from "./parse.ts";

export const Exit = { ok: 0, failed: 1, unknownCommand: 127, interrupted: 130 } as const;

export interface ShellSettings {
  readonly server: string;
  readonly client: ClientOptions;
  readonly json: boolean;
  readonly version: string;
  readonly open: (hosts: string, options: ClientOptions) => ZooKeeper;
  /** Prints text and adds the newline. */
  readonly print: (text: string) => void;
  readonly printError: (text: string) => void;
  /** Prints a watch event or a change of the connection's state. */
  readonly printEvent: (text: string) => void;
  readonly confirm?: CommandContext["confirm"];
}

interface RunOptions {
  /** Stops the command. */
  readonly signal?: AbortSignal;
  /** Where the command begins in a script. */
  readonly line?: number;
}

/** The usage of the commands that control the shell itself. */
const SHELL_USAGES: Readonly<Record<string, string>> = {
  close: "",
  connect: "host:port",
  exit: "",
  help: "",
  history: "",
  printwatches: "on|off",
  quit: "",
  redo: "cmdno",
  version: "",
};
const HISTORY_SHOWN = 11;
const INTERRUPTED = "Interrupted. Requests that were already sent may still take effect.";

const COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...NODE_COMMANDS, ...ENSEMBLE_COMMANDS, ...QUOTA_COMMANDS, EXPORT, IMPORT].map((command) => [command.name, command]),
);

/** All command names, in the order of `help`. */
export const COMMAND_NAMES: readonly string[] = [...COMMANDS.keys(), ...Object.keys(SHELL_USAGES)].sort((a, b) =>
  a < b ? -1 : 1,
);

/** The options of a command, for completion. */
export function optionsOf(name: string): readonly string[] {
  return Object.keys(COMMANDS.get(name)?.options ?? {}).map((option) => `-${option}`);
}

export class Shell {
  /** The exit code of the last command. */
  exitCode: number = Exit.ok;
  /** The user has entered `quit`. */
  finished = false;
  readonly #settings: ShellSettings;
  readonly #history: string[] = [];
  #server: string;
  #zk: ZooKeeper | undefined;
  #printWatches = true;
  /** All watches share one listener, so that a node that is watched twice prints one event. */
  readonly #watch = (event: WatchEvent): void => this.#showEvent(event);

  constructor(settings: ShellSettings) {
    this.#settings = settings;
    this.#server = settings.server;
  }

  get zk(): ZooKeeper | undefined {
    return this.#zk === undefined || isFinal(this.#zk.state) ? undefined : this.#zk;
  }
  get prompt(): string {
    const state = this.#zk === undefined ? "CLOSED" : formatState(this.#zk.state);
    return `[zk: ${this.#server}(${state}) ${this.#history.length}] `;
  }

  /** Begins to connect. Throws a `BADARGUMENTS` error. */
  connect(server: string = this.#server): ZooKeeper {
    this.#server = server;
    const onState = (state: ClientState): void => {
      // Ignore an earlier connection, which the `connect` command has closed.
      if (zk === this.#zk) this.#showEvent({ type: "none", state, path: undefined, zxid: undefined });
    };
    const zk = this.#settings.open(server, { ...this.#settings.client, onState });
    this.#zk = zk;
    return zk;
  }

  async close(): Promise<void> {
    await this.#zk?.close();
  }

  /** One command as it was typed; a quoted word may span lines. Never rejects. */
  async runLine(text: string, options: RunOptions = {}): Promise<void> {
    const words = scanWords(text);
    if (words.length === 0 || isComment(text)) return;
    this.#history.push(text.trim());
    await this.#run(words, findMistakeInLine(words), options);
  }

  /** One command from the arguments of the process. Never rejects; see {@link exitCode}. */
  async run(given: readonly string[]): Promise<void> {
    const words = given.map(wordOf);
    await this.#run(words, findMistake(words), {});
  }

  /** Reports a failure that belongs to no command. */
  fail(error: CommandError): void {
    this.exitCode = Exit.failed;
    this.#showError("", error);
  }

  async #run(words: readonly Word[], mistake: string | undefined, options: RunOptions): Promise<void> {
    const { signal = new AbortController().signal, line } = options;
    const [name = "", ...given] = words.map(({ text }) => text);
    const command = COMMANDS.get(name);
    this.exitCode = Exit.ok;
    try {
      // An unknown command is reported as such, unless it has swallowed the rest of the input, or is not text.
      if (mistake !== undefined && (COMMAND_NAMES.includes(name) || words.at(-1)!.isOpen || name.includes("\0")))
        throw new CommandError(`${line === undefined ? "Not run" : `Line ${line} was not run`}: ${mistake}`);
      if (command === undefined) await this.#runOwn(name, given, signal);
      else await this.#runCommand(command, given, signal);
    } catch (error) {
      this.exitCode = signal.aborted ? Exit.interrupted : Exit.failed;
      this.#showError(name, signal.aborted ? new CommandError(INTERRUPTED) : error);
    }
  }

  async #runCommand(command: Command, given: readonly string[], signal: AbortSignal): Promise<void> {
    const call = parseArguments(given, command.options);
    const [least, most] = command.words;
    if (call.words.length < least) throw new UsageError("too few arguments");
    if (call.words.length > most) throw new UsageError("too many arguments");
    const zk = this.zk;
    if (zk === undefined) throw new CommandError("Not connected");
    const warn = (message: string): void => this.#settings.printError(message);
    const { json, confirm } = this.#settings;
    const inform = json ? () => {} : warn;
    const print = json ? undefined : this.#settings.print;
    this.#show(await command.run({ zk, watch: this.#watch, warn, inform, print, confirm, signal }, call));
  }

  /** Commands that work without a connection. */
  async #runOwn(name: string, given: readonly string[], signal: AbortSignal): Promise<void> {
    const { print, json, version } = this.#settings;
    switch (name) {
      case "quit":
      case "exit":
        this.finished = true;
        return this.close();
      case "close":
        return unlessAborted(this.close(), signal);
      case "connect":
        await unlessAborted(this.close(), signal);
        this.connect(given[0]);
        return;
      case "redo":
        return this.#redo(given[0], signal);
      case "history":
        return this.#show({ text: this.#recent().join("\n"), json: { history: this.#history } });
      case "printwatches":
        return this.#setPrintWatches(given[0]);
      case "version":
        return this.#show({ text: `ZooKeeper CLI version: ${version}`, json: { version } });
      case "help":
        return print(json ? JSON.stringify({ commands: COMMAND_NAMES }) : usage());
      default:
        this.exitCode = Exit.unknownCommand;
        if (json) this.#settings.printError(JSON.stringify({ error: "COMMANDNOTFOUND", command: name }));
        else this.#settings.printError(`${usage()}\nCommand not found: Command not found ${name}`);
    }
  }

  #recent(): string[] {
    const lines = this.#history.map((line, i) => `${i} - ${line}`);
    return lines.slice(-HISTORY_SHOWN);
  }

  async #redo(text: string | undefined, signal: AbortSignal): Promise<void> {
    if (text === undefined) throw new UsageError("which command?");
    const at = /^[0-9]+$/.test(text) ? Number(text) : -1;
    const line = this.#history[at];
    // The last one is this very `redo`.
    if (line === undefined || at === this.#history.length - 1) throw new CommandError("Command index out of range");
    this.#history[this.#history.length - 1] = line;
    const words = scanWords(line);
    await this.#run(words, findMistakeInLine(words), { signal });
  }

  #setPrintWatches(text: string | undefined): void {
    if (text !== undefined && text !== "on" && text !== "off") throw new UsageError("on or off");
    if (text !== undefined) this.#printWatches = text === "on";
    else {
      const state = this.#printWatches ? "on" : "off";
      this.#show({ text: `printwatches is ${state}`, json: { printwatches: state } });
    }
  }

  #show(result: Result): void {
    const { json, print, printError } = this.#settings;
    if (json) print(escapeControls(JSON.stringify(result.json)));
    else {
      if (result.note !== undefined) printError(result.note);
      if (result.text !== undefined) print(result.text);
    }
    if (result.failed === true) this.exitCode = Exit.failed;
  }

  #showError(name: string, error: unknown): void {
    const { json, printError } = this.#settings;
    if (json) return printError(JSON.stringify(jsonOf(name, error)));
    if (error instanceof ZooKeeperError) return printError(formatError(error));
    if (error instanceof UsageError) {
      // zkCli prints only the usage. Print the reason too.
      return printError(`${error.message}\n${usageOf(name)}`);
    }
    printError(error instanceof Error ? error.message : String(error));
  }

  #showEvent(event: WatchEvent): void {
    if (event.type === "none" && event.path === undefined && event.state === this.#printedState) return;
    this.#printedState = event.type === "none" ? event.state : this.#printedState;
    if (!this.#printWatches) return;
    const { json, printEvent } = this.#settings;
    printEvent(json ? JSON.stringify(eventJson(event)) : formatEvent(event));
  }
  /** The last state printed. Watches also receive state changes, which would otherwise be printed twice. */
  #printedState: ClientState | undefined;
}

/** Stops waiting for `work`, which goes on. */
function unlessAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => reject(signal.reason as Error), { once: true });
    work.then(resolve, reject);
  });
}

function jsonOf(name: string, error: unknown): Record<string, unknown> {
  if (error instanceof ZooKeeperError) return errorJson(error);
  const message = error instanceof Error ? error.message : String(error);
  return error instanceof UsageError ? { error: "USAGE", message, usage: usageOf(name) } : { error: "FAILED", message };
}

function usageOf(name: string): string {
  return `${name} ${COMMANDS.get(name)?.usage ?? SHELL_USAGES[name] ?? ""}`.trimEnd();
}

function usage(): string {
  const head = "ZooKeeper -server host:port -client-configuration properties-file cmd args";
  return [head, ...COMMAND_NAMES.map((name) => `\t${usageOf(name)}`)].join("\n");
}
