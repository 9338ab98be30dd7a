/**
 * `vivarium shell`: zkCli's commands, options and output (Java: ZooKeeperMain). With a command it runs that one and
 * ends; otherwise it reads lines, from a terminal with completion and a history, or from a pipe.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import path from "node:path";
import * as readline from "node:readline";
import type { Command } from "commander";
import { ZooKeeperError } from "../../core/client/errors.ts";
import { open } from "../../net/client.ts";
import { readClientConfig } from "../../net/config/client.ts";
import { complete } from "./complete.ts";
import { Exit, Shell } from "./session.ts";
import type { ShellSettings } from "./session.ts";
import { formatError } from "./format.ts";

interface ShellOptions {
  readonly server: string;
  readonly timeout: number;
  readonly readOnly: boolean;
  readonly waitForConnection: boolean;
  readonly json: boolean;
  /** A properties file, as zkCli has it. */
  readonly configuration: string | undefined;
  /** A command to run instead of reading lines. */
  readonly command: readonly string[];
}

const HISTORY_LINES = 1000;
const HELP = `
Options, as zkCli has them (one dash or two):
  -server host:port[,...][/chroot]   where to connect (localhost:2181)
  -timeout ms                        the session's timeout (30000)
  -r                                 allow read-only servers
  -waitforconnection                 wait for a connection before running commands
  -client-configuration file         Java client properties: zookeeper.client.secure=true, zookeeper.ssl.*
  --json                             one JSON value per result, error and event
For SASL, set CLIENT_JVMFLAGS=-Djava.security.auth.login.config=FILE, a JAAS file with a Client section.
Without a command it reads lines; "help" lists the commands.
Exit code: 0, 1 when a command failed, 127 when there is no such command.`;

export function register(command: Command): void {
  command
    .argument("[command...]", "command to run, e.g. ls /")
    .allowUnknownOption()
    .helpOption("--help", "display help")
    .addHelpText("after", HELP)
    .action(async () => {
      // zkCli's options have one dash and many letters, which commander would take apart.
      process.exitCode = await shell(process.argv.slice(process.argv.indexOf(command.name()) + 1));
    });
}

/** Returns the exit code. */
export async function shell(given: readonly string[]): Promise<number> {
  const options = parseOptions(given);
  if (typeof options === "string") {
    process.stderr.write(`vivarium shell: ${options}\n${HELP}\n`);
    return Exit.failed;
  }
  for (const stream of [process.stdout, process.stderr]) stream.on("error", ignoreBrokenPipe);
  const terminal = process.stdin.isTTY === true && process.stdout.isTTY === true && options.command.length === 0;
  const repl = terminal ? new Repl() : undefined;
  const session = new Shell(settingsOf(options, repl));
  try {
    const zk = session.connect();
    if (options.waitForConnection) await zk.connected();
  } catch (error) {
    repl?.end();
    process.stderr.write(`${error instanceof ZooKeeperError ? formatError(error) : (error as Error).message}\n`);
    return Exit.failed;
  }
  if (options.command.length > 0) await session.run(options.command);
  else if (repl !== undefined) await repl.readCommands(session);
  else await readPipe(session);
  await session.close();
  return session.exitCode;
}

/** The reader may exit early, as `grep -q` does. The rest of a script still runs. */
function ignoreBrokenPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== "EPIPE") throw error;
}

function parseOptions(given: readonly string[]): ShellOptions | string {
  let [server, timeout, readOnly, waitForConnection, json] = ["localhost:2181", 30_000, false, false, false];
  let configuration: string | undefined;
  let at = 0;
  for (; at < given.length && given[at]!.startsWith("-"); at++) {
    const option = given[at]!.replace(/^--?/, "");
    if (option === "r" || option === "readonly") readOnly = true;
    else if (option === "waitforconnection") waitForConnection = true;
    else if (option === "json") json = true;
    else if (option === "server" || option === "timeout" || option === "client-configuration") {
      const value = given[++at];
      if (value === undefined) return `-${option} needs a value`;
      if (option === "server") server = value;
      else if (option === "client-configuration") configuration = value;
      else if (/^[1-9][0-9]{0,8}$/.test(value)) timeout = Number(value);
      else return `not a timeout in milliseconds: ${value}`;
    } else return `unknown option ${given[at]!}`;
  }
  return { server, timeout, readOnly, waitForConnection, json, configuration, command: given.slice(at) };
}

function settingsOf(options: ShellOptions, repl: Repl | undefined): ShellSettings {
  const { server, timeout, readOnly, json, configuration, command } = options;
  const print = (text: string): void => void process.stdout.write(`${text}\n`);
  return {
    server,
    json,
    client: { sessionTimeout: timeout, connectTimeout: options.waitForConnection ? timeout : Infinity, readOnly },
    version: `vivarium ${packageVersion()}`,
    open: (hosts, client) => open(hosts, { ...client, ...readClientConfig(configuration, process.env) }),
    print,
    printError: (text) => void process.stderr.write(`${text}\n`),
    // The output of a single command is its result and nothing else.
    printEvent: command.length > 0 ? () => {} : (text) => (repl === undefined ? print(text) : repl.interrupt(text)),
  };
}

function packageVersion(): string {
  try {
    const text = readFileSync(new URL("../../../package.json", import.meta.url), "utf8");
    return String((JSON.parse(text) as { version?: unknown }).version);
  } catch {
    return "unknown";
  }
}

// ---- a pipe ----

/** Runs the lines in order. The exit code is that of the last command that failed. */
async function readPipe(session: Shell): Promise<void> {
  let failed: number = Exit.ok;
  for await (const line of readline.createInterface({ input: process.stdin, crlfDelay: Infinity })) {
    await session.runLine(line);
    if (session.exitCode !== Exit.ok) failed = session.exitCode;
    if (session.finished) break;
  }
  session.exitCode = failed;
}

// ---- a terminal ----

/** The interactive prompt. It keeps watch events from mixing with the line that is being typed. */
class Repl {
  readonly #lines: readline.Interface;
  #session: Shell | undefined;
  /** The prompt is shown, perhaps with a partly typed line. */
  #isPrompting = false;
  /** The input has ended, perhaps while a command runs. */
  #closed = false;

  constructor() {
    this.#lines = readline.createInterface({
      input: process.stdin,
      output: process.stdout,
      history: readHistory(),
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string, callback: (error: null, result: [string[], string]) => void) => {
        void complete(this.#session?.zk, line).then((result) => callback(null, result));
      },
    });
  }

  /** Runs commands until `quit` or the end of the input. */
  async readCommands(session: Shell): Promise<void> {
    this.#session = session;
    this.#lines.once("close", () => (this.#closed = true));
    process.stdout.write("Welcome to ZooKeeper!\n");
    this.#prompt(false);
    this.#lines.on("SIGINT", () => {
      // As in other shells, Ctrl-C discards the line.
      process.stdout.write("^C\n");
      this.#lines.write(null, { ctrl: true, name: "u" });
      this.#prompt(false);
    });
    for await (const line of this.#lines) {
      this.#isPrompting = false;
      await session.runLine(line);
      writeHistory(line);
      if (session.finished) break;
      this.#prompt(false);
    }
    this.end();
    // An interactive user has already seen any errors.
    session.exitCode = Exit.ok;
  }

  /** Prints an event above the line that is being typed. */
  interrupt(text: string): void {
    if (this.#isPrompting) {
      readline.cursorTo(process.stdout, 0);
      readline.clearLine(process.stdout, 0);
    }
    process.stdout.write(`${text}\n`);
    if (this.#isPrompting) this.#prompt(true);
  }

  end(): void {
    this.#isPrompting = false;
    this.#lines.close();
  }

  #prompt(again: boolean): void {
    if (this.#closed) return;
    this.#isPrompting = true;
    this.#lines.setPrompt(this.#session!.prompt);
    this.#lines.prompt(again);
  }
}

function historyFile(): string {
  return process.env["VIVARIUM_HISTORY"] ?? path.join(homedir(), ".vivarium_history");
}

/** Newest first, as readline wants it. A history that cannot be read is an empty one. */
function readHistory(): string[] {
  try {
    return readFileSync(historyFile(), "utf8").split("\n").filter(Boolean).slice(-HISTORY_LINES).reverse();
  } catch {
    return [];
  }
}

/** Appends a line to the history file, unless it holds credentials. */
function writeHistory(line: string): void {
  if (line.trim() === "" || /^\s*addauth\b/.test(line)) return;
  try {
    appendFileSync(historyFile(), `${line}\n`, { mode: 0o600 });
  } catch {
    // The shell works without a writable history file.
  }
}
