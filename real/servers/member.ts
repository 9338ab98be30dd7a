/** Spawns, supervises and stops the child process of one server of a local ensemble. */
import type { ChildProcess } from "node:child_process";
import { spawn } from "node:child_process";
import fs from "node:fs";
import type { Duplex } from "node:stream";
import { isWindows } from "../../net/system/platform.ts";
import type { LocalServer } from "./layout.ts";
import type { Report } from "./supervision.ts";
import { isReport, STOP_MS, STOP_REQUEST } from "./supervision.ts";

export interface ProcessEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** The end of its standard error, usually one line that says what to fix. */
  readonly stderr: string;
}

export interface MemberEvents {
  started(member: Member): void;
  /** If given, each process gets an extra pipe as descriptor {@link CHANNEL_FD}, and this receives the parent's end. */
  channelOpened?(member: Member, channel: Duplex): void;
  reported(member: Member, report: Report): void;
  /** It exited without a call of {@link Member.stop}. */
  ended(member: Member, ending: ProcessEnd): void;
}

/** SIGKILL comes this long after SIGTERM: a little after the server's own limit for stopping. */
const KILL_MS = STOP_MS + 2000;
const STDERR_MAX = 2000;
/** The descriptor for the protocol of messages.ts. Status reports use Node's IPC channel (supervision.ts). */
export const CHANNEL_FD = 4;
/** Node's options for a script on the command line or standard input. A value may follow them. */
const SCRIPT_OPTION = /^(-e|-p|-pe|--eval|--print|--input-type)(=|$)/;

export class Member {
  readonly server: LocalServer;
  readonly #command: readonly string[];
  readonly #events: MemberEvents;
  #child: ChildProcess | undefined;
  #stopping = false;
  #gone: Promise<void> = Promise.resolve();

  /** `command`: a program of ours and its arguments. */
  constructor(server: LocalServer, command: readonly string[], events: MemberEvents) {
    this.server = server;
    this.#command = command;
    this.#events = events;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    if (this.#stopping) return;
    const { logFile } = this.server;
    const log = fs.openSync(logFile, "a");
    // Detached, so that Ctrl-C reaches only the parent, which then stops the servers.
    const hasChannel = this.#events.channelOpened !== undefined;
    const flags = ["--disable-sigusr1", ...withoutScriptOptions(process.execArgv)];
    const child = spawn(process.execPath, [...flags, ...this.#command], {
      stdio: ["ignore", log, "pipe", "ipc", ...(hasChannel ? (["pipe"] as const) : [])],
      detached: true,
      windowsHide: true,
    });
    fs.closeSync(log);
    this.#child = child;
    let stderr = "";
    child.stderr!.on("data", (text: Buffer) => {
      stderr = (stderr + text.toString()).slice(-STDERR_MAX);
      fs.appendFileSync(logFile, text);
    });
    child.on("message", (message) => {
      if (isReport(message)) this.#events.reported(this, message);
    });
    this.#gone = new Promise((resolve) => {
      const ended = (code: number | null, signal: NodeJS.Signals | null): void => {
        if (this.#child !== child) return;
        this.#child = undefined;
        resolve();
        if (!this.#stopping) this.#events.ended(this, { code, signal, stderr: stderr.trim() });
      };
      child.on("close", ended);
      child.on("error", (error) => {
        stderr ||= error.message;
        if (child.pid === undefined) ended(null, null);
      });
    });
    if (child.pid === undefined) return;
    if (hasChannel) this.#events.channelOpened!(this, child.stdio[CHANNEL_FD] as Duplex);
    this.#events.started(this);
  }

  /** False when there is no process. */
  signal(signal: NodeJS.Signals): boolean {
    return this.#child?.kill(signal) ?? false;
  }

  /** Resolves when its process has exited. `now`: SIGKILL instead of SIGTERM. */
  async stop(now = false): Promise<void> {
    this.#stopping = true;
    const child = this.#child;
    if (child === undefined) return;
    // The send fails if the process is exiting.
    if (isWindows() && !now) child.send(STOP_REQUEST, () => {});
    else child.kill(now ? "SIGKILL" : "SIGTERM");
    const timer = setTimeout(() => child.kill("SIGKILL"), KILL_MS);
    await this.#gone;
    clearTimeout(timer);
  }
}

/** Drops `--eval`, `--print` and `--input-type`, or the child would rerun the user's script. */
function withoutScriptOptions(options: readonly string[]): string[] {
  const isScriptOption = (word: string = ""): boolean => SCRIPT_OPTION.test(word);
  return options.filter(
    (word, i) => !isScriptOption(word) && (word.startsWith("-") || !isScriptOption(options[i - 1])),
  );
}
