/**
 * `vivarium shell`: zkCli's commands, options and output (Java: ZooKeeperMain). With a command it runs that one and
 * ends; otherwise it reads lines, from a terminal with completion and a history, or from a pipe.
 */
import { createInterface } from "node:readline";
import type { Command } from "commander";
import { ZooKeeperError } from "../../core/client/errors.ts";
import { open } from "../../net/client/client.ts";
import { readClientConfig, readClientLimits } from "../../net/config/client.ts";
import { Repl } from "./repl.ts";
import { markUndecoded } from "../../core/base/undecoded.ts";
import { readScript } from "./script.ts";
import { Exit, Shell } from "./session.ts";
import type { ShellSettings } from "./session.ts";
import { formatError } from "./format.ts";
import { writeLine } from "./terminal.ts";
import { CommandError } from "./types.ts";
import { readTime } from "../options/time.ts";
import { escapeControls } from "../../core/base/printable.ts";
import { VERSION } from "../../real/version.ts";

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

const HELP = `
Options, as zkCli has them:
  -server host:port[,...][/chroot]   where to connect (default: localhost:2181); also dns-srv://NAME[/chroot]
  -timeout ms                        the session timeout, such as 30s (default: 30000)
  -r, -readonly                      allow read-only servers
  -waitforconnection                 wait for a connection before running commands
  -client-configuration file         Java client properties: zookeeper.client.secure=true, zookeeper.ssl.*,
                                     jute.maxbuffer
  --json                             one JSON value per result, error and event

Each option takes one dash or two.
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
    writeLine(process.stderr, `vivarium shell: ${options}\n${HELP}`);
    return Exit.failed;
  }
  for (const stream of [process.stdout, process.stderr]) stream.on("error", ignoreBrokenPipe);
  const terminal = process.stdin.isTTY === true && process.stdout.isTTY === true && options.command.length === 0;
  let repl: Repl | undefined;
  const printEvent = (text: string): void => (repl ? repl.printEvent(text) : writeLine(process.stdout, text));
  const session = new Shell(settingsOf(options, printEvent));
  try {
    const zk = session.connect();
    if (options.waitForConnection) await zk.connected();
  } catch (error) {
    writeLine(process.stderr, error instanceof ZooKeeperError ? formatError(error) : (error as Error).message);
    return Exit.failed;
  }
  // Until here, and without a prompt, Ctrl-C is a signal that ends the process.
  if (terminal) repl = new Repl(session);
  if (options.command.length > 0) await session.run(options.command.map(markUndecoded));
  else if (repl !== undefined) await repl.run();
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
      else if (/^[1-9][0-9]{0,8}$/.test(String(readTime(value, "ms")))) timeout = readTime(value, "ms");
      else return `not a timeout in milliseconds: ${value}`;
    } else return `unknown option ${given[at]!}`;
  }
  return { server, timeout, readOnly, waitForConnection, json, configuration, command: given.slice(at) };
}

function settingsOf(options: ShellOptions, printEvent: ShellSettings["printEvent"]): ShellSettings {
  const { server, timeout, readOnly, json, configuration, command } = options;
  return {
    server,
    json,
    client: { sessionTimeout: timeout, connectTimeout: options.waitForConnection ? timeout : Infinity, readOnly },
    version: `vivarium ${VERSION}`,
    open: (hosts, client) =>
      open(hosts, {
        ...client,
        ...readClientConfig(configuration, process.env),
        ...readClientLimits(configuration, process.env),
      }),
    print: (text) => writeLine(process.stdout, text),
    printError: (text) => writeLine(process.stderr, text),
    // The output of a single command is its result and nothing else.
    printEvent: command.length > 0 ? () => {} : printEvent,
    confirm: command.length > 0 && !json && process.stdin.isTTY ? confirm : undefined,
  };
}

async function confirm(question: string): Promise<boolean> {
  process.stderr.write(`${escapeControls(question)} Type yes to continue: `);
  const lines = createInterface({ input: process.stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return answer.done !== true && answer.value.trim().toLowerCase() === "yes";
}

/** Runs the lines in order. The exit code is that of the last command that failed. */
async function readPipe(session: Shell): Promise<void> {
  let failed: number = Exit.ok;
  try {
    for await (const { text, line } of readScript(process.stdin)) {
      await session.runLine(text, { line });
      if (session.exitCode !== Exit.ok) failed = session.exitCode;
      if (session.finished) break;
    }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    session.fail(new CommandError(`The rest of the script was not run: ${error.message}`));
    return;
  }
  session.exitCode = failed;
}
