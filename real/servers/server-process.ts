/** One process of a server (server-main.ts): loads, waits for its orders, runs, ends. */
import type { Duplex } from "node:stream";
import { createInterface } from "node:readline";
import type { LogLevel } from "../../net/logger.ts";
import type { Report } from "./supervision.ts";
import type { LocalServer } from "./layout.ts";
import type { Ending } from "./member.ts";
import { Member } from "./member.ts";
import { programFile } from "../program.ts";
import type { Line } from "./messages.ts";
import { readLine } from "./messages.ts";

export interface ProcessEvents {
  said(line: Line): void;
  /** It ended without {@link ServerProcess.end}. */
  ended(ending: Ending): void;
}

/** A server's process: {@link ServerProcess}, or what takes its place. */
export interface Launched {
  /** It can be told to start. */
  readonly ready: boolean;
  readonly pid?: number | undefined;
  signal(signal: NodeJS.Signals): void;
  /** To what it asked last; the first is its order to start. */
  answer(text: string): void;
  /** `now`: without giving it time. */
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
  #talk: Duplex | undefined;
  /** It has loaded everything, and waits for its orders. */
  ready = false;

  /** Starts it. */
  constructor(
    server: LocalServer,
    events: ProcessEvents,
    { bundled, flags, logLevel = "info", reported }: ProcessOptions = {},
  ) {
    const program = programFile(`${bundled ? "../bundle" : "servers"}/server-main.js`);
    this.#member = new Member(server, [program, logLevel, ...(flags ? ["flags"] : [])], {
      started: () => {},
      reported: (_member, report) => reported?.(report),
      talking: (_member, talk) => this.#listen(talk, events),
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
  /** To what it asked last. */
  answer(text: string): void {
    this.#talk!.write(`${text}\n`);
  }
  /** `now`: without giving it time. */
  end(now: boolean): Promise<void> {
    return this.#member.stop(now);
  }

  #listen(talk: Duplex, events: ProcessEvents): void {
    this.#talk = talk;
    // It may end while it is being answered.
    talk.on("error", () => {});
    createInterface({ input: talk })
      .on("error", () => {})
      .on("line", (text) => {
        const line = readLine(text);
        this.ready ||= line.kind === "ready";
        events.said(line);
      });
  }
}
