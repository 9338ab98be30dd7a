/** Checks that a server takes a snapshot every `snapCount` txns (invariant F3). `fact` receives protocol events. */
import type { DiskOutcome } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import { DEFAULT_SERVER_CONFIG } from "../../core/config.ts";
import type { FactListener } from "../faults/simulator.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { FactName } from "../world/host/facts.ts";
import type { ReportViolation } from "../base/report-violation.ts";

/** Txns that may be logged while an idle server writes a snapshot. */
const SLACK = 10;

export class SnapshotPace implements FactListener {
  readonly hears: readonly FactName[] = ["role", "logged"];
  readonly #snapCount: number;
  readonly #report: ReportViolation;
  /** Txns that each serving server has logged since its last snapshot. */
  readonly #since = new Map<string, number>();

  constructor({ snapCount = DEFAULT_SERVER_CONFIG.snapCount }: Partial<ServerConfig>, report: ReportViolation) {
    this.#snapCount = snapCount;
    this.#report = report;
  }

  fact(host: string, name: FactName): void {
    if (name === "role") this.#since.set(host, 0);
    if (name === "logged") this.#since.set(host, (this.#since.get(host) ?? 0) + 1);
  }

  /** An attempt that the disk fails counts too. */
  did(host: string, { verb, name }: DiskRequest, outcome: DiskOutcome): void {
    const hasEnded = outcome.kind === "failed" ? verb !== "remove" || outcome.error !== "missing" : verb === "rename";
    if (hasEnded && /\/snapshot\..*\.tmp$/.test(name)) this.#since.set(host, 0);
  }

  get isOverdue(): boolean {
    return [...this.#since.values()].some((txns) => txns > this.#snapCount + SLACK);
  }

  /** Call it when the servers are healthy and idle. */
  check(): void {
    for (const [host, txns] of this.#since) {
      if (txns > this.#snapCount + SLACK)
        this.#report("F3", `${host} logged ${txns} transactions without a snapshot; snapCount is ${this.#snapCount}`);
    }
  }
}
