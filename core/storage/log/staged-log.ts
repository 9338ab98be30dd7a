/**
 * Writes the beginning of a new log under a temporary name, and renames it once it is durable. A power loss cannot leave
 * a hole in those entries, whatever their size and times. No server reads the temporary file.
 */
import type { Context, DiskOp, DiskOutcome, FileName } from "../../actor.ts";
import { fileIn, LOG_DIRECTORY, logFileName } from "../disk/files.ts";
import { logHeader } from "../disk/formats.ts";
import type { Entries } from "./held-entries.ts";

/** A start would read `log.ZXID.tmp` as a log. */
export const TEMPORARY_LOG: FileName = fileIn(LOG_DIRECTORY, "txns.tmp");

/** `renamed`: the name is not durable yet. */
export type StagingStep =
  | { readonly kind: "waiting"; readonly op: DiskOp }
  | { readonly kind: "renamed" | "cancelled" }
  | Extract<DiskOutcome, { kind: "failed" }>;

export class StagedLog {
  readonly entries: Entries;
  #phase: "removing" | "syncing" | "renaming" = "removing";

  constructor(entries: Entries) {
    this.entries = entries;
  }

  /** An earlier attempt may have left a temporary file, which `append` would extend. */
  begin(cx: Context): DiskOp {
    return cx.remove(TEMPORARY_LOG);
  }

  /** `isCancelled` has no effect once the rename has begun. */
  onDiskDone(cx: Context, outcome: DiskOutcome, isCancelled: boolean): StagingStep {
    const step = this.#next(cx, outcome, isCancelled);
    if (step.kind === "failed" || step.kind === "cancelled") cx.remove(TEMPORARY_LOG);
    return step;
  }

  #next(cx: Context, outcome: DiskOutcome, isCancelled: boolean): StagingStep {
    if (outcome.kind === "failed" && (this.#phase !== "removing" || outcome.error !== "missing")) return outcome;
    if (this.#phase === "renaming") return { kind: "renamed" };
    if (isCancelled) return { kind: "cancelled" };
    if (this.#phase === "syncing") {
      this.#phase = "renaming";
      return { kind: "waiting", op: cx.rename(TEMPORARY_LOG, logFileName(this.entries.first)) };
    }
    this.#phase = "syncing";
    cx.append(TEMPORARY_LOG, logHeader());
    cx.append(TEMPORARY_LOG, this.entries.bytes);
    return { kind: "waiting", op: cx.sync(TEMPORARY_LOG) };
  }
}
