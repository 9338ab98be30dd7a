/**
 * A server that cannot read a snapshot takes an older one, and one that cannot understand a peer reconnects. The result
 * is correct, which would hide a bug in the writer or the reader. So each log line with the field `invalid`, or with the
 * `failure` of a write, needs an injected fault (`struck`) or a failed disk operation (`did`) that explains it (L4).
 */
import type { DiskOutcome } from "../../core/actor.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { FactListener } from "../faults/simulator.ts";
import type { FactName } from "../world/host/facts.ts";
import type { Fault } from "../faults/table.ts";
import type { ReportViolation } from "../base/report-violation.ts";
import { formatZxid } from "../base/names.ts";
import type { DiskTruth } from "./disk-truth.ts";

/** A clause with the node in which a server's tree is wrong, or nothing. `isReplay`: it is replaying its log. */
type ExplainDigest = (host: string, isReplay: boolean) => string;

export class Fallbacks implements FactListener {
  readonly hears: readonly FactName[] = [];
  readonly #disks: DiskTruth;
  readonly #report: ReportViolation;
  readonly #explainDigest: ExplainDigest;
  readonly #diskFailed = new Set<string>();
  #garbled = false;

  constructor(disks: DiskTruth, report: ReportViolation, explainDigest: ExplainDigest = () => "") {
    this.#explainDigest = explainDigest;
    this.#disks = disks;
    this.#report = report;
  }

  fact(): void {}

  struck({ kind }: Fault): void {
    this.#garbled ||= kind === "garble";
  }

  did(host: string, _request: DiskRequest, outcome: DiskOutcome): void {
    if (outcome.kind === "failed" && outcome.error !== "missing") this.#diskFailed.add(host);
  }

  log(host: string, _level: string, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const { invalid, failure, reason = failure } = fields;
    if ((invalid ?? failure) === undefined || invalid === "order") return;
    if (this.#garbled || this.#diskFailed.has(host) || this.#disks.mayBeDamaged(host)) return;
    const text = typeof reason === "string" ? `${message}: ${reason}` : message;
    const isDigest = invalid === "digest";
    const where = isDigest && typeof fields["zxid"] === "number" ? ` at ${formatZxid(fields["zxid"])}` : "";
    const node = isDigest ? this.#explainDigest(host, "firstAt" in fields) : "";
    this.#report("L4", `${host} reports "${text}"${where}, which no fault explains${node}`);
  }
}
