/** Writes audit events in Apache's logback.xml layout (Java: Slf4jAuditLogger). `Facts` is the server's own log. */
import fs from "node:fs";
import path from "node:path";
import type { Facts } from "../../core/actor.ts";
import { auditLine } from "../../core/pipeline/audit.ts";
import { userInfo } from "./description.ts";
import { makeDirectories } from "../system/directories.ts";
import { standardOutput } from "../logging/logger.ts";
import { ExitCode, StartError } from "../system/start-error.ts";

const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = fs.constants;

export class AuditLog {
  readonly user: string = userInfo().username;
  readonly #file: string | undefined;
  readonly #facts: Facts;
  #pending = "";
  #pendingLines = 0;
  #failing = false;

  /** Writes to standard output without a `directory`. Throws {@link StartError} if the file cannot be written. */
  constructor(directory: string | undefined, where: string, facts: Facts) {
    this.#facts = facts;
    if (directory === undefined) return;
    this.#file = auditFileIn(directory);
    openAuditFile(this.#file, where);
  }

  readonly write = (event: string): void => {
    if (this.#pending === "") queueMicrotask(() => this.#flush());
    const time = new Date().toISOString().slice(0, -1).replace("T", " ").replace(".", ",");
    this.#pending += `${time} INFO audit.Slf4jAuditLogger: ${event}\n`;
    this.#pendingLines++;
  };

  serverEvent(operation: "serverStart" | "serverStop", result: "success" | "failure" | "invoked"): void {
    this.write(auditLine({ user: this.user, operation, result }));
  }

  /** Opens the file for each batch, so that logrotate needs no signal. */
  #flush(): void {
    try {
      if (this.#file === undefined) standardOutput().write(this.#pending, "audit", this.#pendingLines);
      else append(this.#file, this.#pending);
      this.#failing = false;
    } catch (error) {
      if (!this.#failing) this.#facts.log("error", "cannot write the audit log; using standard output", { error });
      this.#failing = true;
      standardOutput().write(this.#pending, "audit", this.#pendingLines);
    }
    this.#pending = "";
    this.#pendingLines = 0;
  }
}

export function auditFileIn(directory: string): string {
  return path.resolve(directory, "zookeeper_audit.log");
}

/** Creates the file if it is missing. Throws {@link StartError} if it cannot be written. */
export function openAuditFile(file: string, where: string): void {
  try {
    makeDirectories(path.dirname(file));
    append(file, "");
    // Windows opens a directory too.
    if (fs.statSync(file).isDirectory()) throw new Error(`${file} is a directory`);
  } catch (error) {
    // A named pipe that has no reader yet.
    if ((error as NodeJS.ErrnoException).code === "ENXIO" && fs.statSync(file).isFIFO()) return;
    throw new StartError(`${where}: ${(error as Error).message}`, ExitCode.invocation);
  }
}

/** Throws instead of waiting if `file` is a pipe that is full, as a link to /dev/stdout can be. */
function append(file: string, text: string): void {
  const fd = fs.openSync(file, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, 0o640);
  try {
    fs.writeFileSync(fd, text);
  } finally {
    fs.closeSync(fd);
  }
}
