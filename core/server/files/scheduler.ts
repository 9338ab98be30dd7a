/** When the next check of the files begins. One runs at a time. */
import type { Context, Millis } from "../../actor.ts";
import { FILE_CHECK_INTERVAL } from "../../limits.ts";
import type { RunningJob } from "../../storage/disk/disk-runner.ts";
import { verifyRunning } from "../../storage/disk/disk-runner.ts";
import type { Audit } from "../../verify.ts";

export class CheckScheduler {
  #job: RunningJob | undefined;
  /** Undefined until the first deadline. */
  #dueAt: Millis | undefined;
  #request: "none" | "due" | "running" = "none";

  get isRunning(): boolean {
    return this.#job !== undefined;
  }

  /** A requested check has not ended. */
  get isRequested(): boolean {
    return this.#request !== "none";
  }

  /** Asks for a check that begins after this call. */
  request(): void {
    this.#request = "due";
  }

  deadline(isUrgent: boolean): Millis {
    if (this.#job !== undefined) return this.#job.wakeAt;
    return this.#request === "due" || isUrgent ? 0 : (this.#dueAt ?? 0);
  }

  /** Calls `begin` if a check is due. Its job has to end with {@link onEnded}. */
  onDeadline(cx: Context, isUrgent: boolean, begin: (cx: Context) => RunningJob): void {
    if (this.#job !== undefined) return this.#job.onDeadline(cx);
    this.#dueAt ??= cx.now + FILE_CHECK_INTERVAL;
    if (cx.now < this.deadline(isUrgent)) return;
    if (this.#request === "due") this.#request = "running";
    this.#job = begin(cx);
  }

  /** No periodic check begins during `rest`. */
  onEnded(cx: Context, rest: Millis): void {
    this.#job = undefined;
    if (this.#request === "running") this.#request = "none";
    this.#dueAt = cx.now + Math.max(FILE_CHECK_INTERVAL, rest);
  }

  verify(audit: Audit): void {
    verifyRunning(audit, "the check of the files", this.#job);
    audit.holds(this.#request !== "running" || this.isRunning, "a requested check is in progress");
  }
}
