/**
 * Recovery from a full log disk. Writes are refused and reads continue. The log's unwritten tail is truncated, and then
 * a probe file is written every second; once it fits, writes are accepted again. Java exits instead.
 */
import type { Context, FileName, Millis } from "../actor.ts";
import type { Limits } from "../limits.ts";
import type { ServerStats } from "../pipeline/stats.ts";
import type { DiskIo, DiskJob, DiskRunner } from "../storage/disk/disk-runner.ts";
import type { TxnLog } from "../storage/log/txn-log.ts";
import type { Audit } from "../verify.ts";

/** Recovery, purge and Apache's tools ignore this name. */
const PROBE = "log/version-2/probe.tmp" as FileName;

/** `roomy`: writes are accepted. `cutting`: the log is being truncated. `tail`: that failed, and will be retried. */
type Phase = "roomy" | "tail" | "cutting" | "waiting" | "probing";

export class DiskSpace {
  readonly #log: TxnLog;
  readonly #stats: ServerStats;
  #phase: Phase = "roomy";
  #retryAt: Millis = Infinity;
  readonly #limits: Limits;
  readonly #disk: DiskRunner;
  readonly #onRoom: (cx: Context) => void;

  constructor(log: TxnLog, stats: ServerStats, disk: DiskRunner, limits: Limits, onRoom: (cx: Context) => void) {
    this.#limits = limits;
    this.#disk = disk;
    this.#onRoom = onRoom;
    this.#log = log;
    this.#stats = stats;
  }

  /** Writes must be refused. */
  get exhausted(): boolean {
    return this.#phase !== "roomy";
  }

  /** An fsync of the log, or the truncation of its tail, failed for lack of space. */
  ranOut(cx: Context): void {
    this.#stats.count("disk_full_count");
    if (this.#phase !== "cutting") return this.#cutTail(cx);
    this.#phase = "tail";
    this.#retryAt = cx.now + this.#limits.diskRetryInterval;
  }

  onLogEmptied(cx: Context): void {
    this.#phase = "waiting";
    this.#retryAt = cx.now;
  }

  deadline(): Millis {
    return this.#retryAt;
  }

  onDeadline(cx: Context): void {
    if (cx.now < this.#retryAt) return;
    this.#retryAt = Infinity;
    if (this.#phase === "tail") this.#cutTail(cx);
    else if (this.#phase === "waiting") {
      this.#phase = "probing";
      this.#limits.crossed?.("diskProbeBytes");
      this.#disk.run(
        cx,
        (io) => probe(io, this.#limits.diskProbeBytes),
        (then, fits) => this.#onProbed(then, fits === true),
      );
    }
  }

  /** The log reports the result through {@link onLogEmptied} or {@link ranOut}. */
  #cutTail(cx: Context): void {
    this.#phase = "cutting";
    this.#log.abandonTail(cx);
  }

  #onProbed(cx: Context, fits: boolean): void {
    this.#phase = fits ? "roomy" : "waiting";
    this.#retryAt = fits ? Infinity : cx.now + this.#limits.diskRetryInterval;
    if (!fits) return this.#limits.crossed?.("diskRetryInterval");
    cx.facts.log("info", "there is room for the transaction log again: taking writes");
    this.#onRoom(cx);
  }

  verify(audit: Audit): void {
    const phase = this.#phase;
    this.#log.verify(audit);
    audit.equal(
      "whether a full disk is due to be tried again",
      this.#retryAt !== Infinity,
      phase === "tail" || phase === "waiting",
    );
    audit.holds(phase !== "cutting" || this.#log.syncing, "the log's tail is being cut");
    audit.holds(phase !== "probing" || audit.diskOperations > 0, "a probe for room waits for the disk");
  }
}

function* probe(io: DiskIo, bytes: number): DiskJob<boolean> {
  io.cx.append(PROBE, new Uint8Array(bytes));
  const { kind } = yield* io.outcome(io.cx.sync(PROBE));
  yield* io.outcome(io.cx.remove(PROBE));
  return kind === "synced";
}
