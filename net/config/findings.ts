/** Collects the errors and warnings about a server's configuration, so that one run reports all of them. */
import { printable } from "../../core/base/printable.ts";
import { ExitCode, StartError } from "../system/start-error.ts";

export interface Finding {
  /**
   * - `error`: the server does not start.
   * - `strict`: it starts with a warning, but `serve --strict` and `doctor` fail.
   * - `warning`: probably not intended.
   * - `note`: harmless, such as a key that tunes the JVM.
   */
  readonly severity: "error" | "strict" | "warning" | "note";
  /** One line that begins with the file, line and key. Never holds a password. */
  readonly message: string;
}

const SEVERITIES: readonly Finding["severity"][] = ["error", "strict", "warning", "note"];

export class Findings {
  readonly all: Finding[] = [];
  /** What {@link attempt} has caught. */
  readonly caught: StartError[] = [];

  add(severity: Finding["severity"], message: string): void {
    this.all.push({ severity, message: printable(message) });
  }

  /** For what several checks may find. The highest severity counts. */
  addOnce(severity: Finding["severity"], message: string): void {
    const at = this.all.findIndex((each) => each.message === printable(message));
    if (at < 0) this.add(severity, message);
    else if (SEVERITIES.indexOf(severity) < SEVERITIES.indexOf(this.all[at]!.severity))
      this.all[at] = { ...this.all[at]!, severity };
  }

  /** Adds an error about the setting at `place`, in place of milder findings about it. An earlier error stays instead. */
  refuse(place: string, problem: string): void {
    const starts = [printable(`${place}: `), printable(`${place} has no effect`)];
    const earlier = this.all.filter(({ message }) => starts.some((start) => message.startsWith(start)));
    if (earlier.some(({ severity }) => severity === "error")) return;
    for (const finding of earlier) this.all.splice(this.all.indexOf(finding), 1);
    this.add("error", `${place}: ${problem}`);
  }

  /** Records a {@link StartError} of `check` instead of throwing it. */
  attempt<T>(check: () => T): T | undefined {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      this.caught.push(error);
      this.add("error", error.message);
      return undefined;
    }
  }

  messages(...severities: Finding["severity"][]): string[] {
    return this.all.filter(({ severity }) => severities.includes(severity)).map(({ message }) => message);
  }

  /** Throws a {@link StartError} with one line per error, if there is any. */
  throwErrors(strict: boolean, exitCode: number = this.caught[0]?.exitCode ?? ExitCode.invocation): void {
    const lines = strict ? this.messages("error", "strict") : this.messages("error");
    if (lines.length > 0) throw new StartError(lines.join("\n"), exitCode);
  }
}
