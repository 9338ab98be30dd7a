/** The parent's handle on one process of server-main.ts, which loads its modules and then waits to be started. */
import type { Duplex } from "node:stream";
import { createInterface } from "node:readline";
import type { LogLevel } from "../../net/logging/logger.ts";
import type { Report } from "./supervision.ts";
import type { LocalServer } from "./layout.ts";
import type { ProcessEnd } from "./member.ts";
import { Member } from "./member.ts";
import { IS_SOURCE } from "../../net/system/package-files.ts";
import { programFile } from "../program.ts";
import type { Message } from "./messages.ts";
import { parseMessage } from "./messages.ts";

export interface ProcessEvents {
  message(line: Message): void;
  /** It ended without {@link ServerProcess.end}. */
  ended(ending: ProcessEnd): void;
}

/** A server's process: {@link ServerProcess}, or an Apache server. */
export interface Launched {
  readonly ready: boolean;
  readonly pid?: number | undefined;
  signal(signal: NodeJS.Signals): void;
  /** Answers its latest message. The first answer starts the server. */
  answer(text: string): void;
  /** `now`: SIGKILL instead of SIGTERM. */
  end(now: boolean): Promise<void>;
}
export type Launch = (server: LocalServer, events: ProcessEvents) => Launched;

export interface ProcessOptions {
  /** Start from the bundle of real/build.mjs. It loads faster, but `tsc` alone does not update it. */
  readonly bundled?: boolean;
  /** Apply the `-D` flags of SERVER_JVMFLAGS. */
  readonly flags?: boolean;
  readonly logLevel?: LogLevel;
  readonly reported?: (report: Report) => void;
}

export class ServerProcess implements Launched {
  readonly #member: Member;
  #channel: Duplex | undefined;
  /** It has loaded its modules and waits to be started. */
  ready = false;

  constructor(
    server: LocalServer,
    events: ProcessEvents,
    { bundled, flags, logLevel = "info", reported }: ProcessOptions = {},
  ) {
    const program = programFile(`${bundled && !IS_SOURCE ? "bundle" : "real/servers"}/server-main`);
    this.#member = new Member(server, [program, logLevel, ...(flags ? ["flags"] : [])], {
      started: () => {},
      reported: (_member, report) => reported?.(report),
      channelOpened: (_member, channel) => this.#listen(channel, events),
      ended: (_member, ending) => events.ended(ending),
    });
    this.#member.start();
  }

  get pid(): number | undefined {
    return this.#member.pid;
  }
  signal(signal: NodeJS.Signals): void {
    this.#member.signal(signal);
  }
  answer(text: string): void {
    this.#channel!.write(`${text}\n`);
  }
  end(now: boolean): Promise<void> {
    return this.#member.stop(now);
  }

  #listen(channel: Duplex, events: ProcessEvents): void {
    this.#channel = channel;
    // The process may exit during a write.
    channel.on("error", () => {});
    createInterface({ input: channel })
      .on("error", () => {})
      .on("line", (text) => {
        const line = parseMessage(text);
        this.ready ||= line.kind === "ready";
        events.message(line);
      });
  }
}
