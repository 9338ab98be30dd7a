/**
 * Checks that a server notices a removal of its files in time, promises nothing until it has written them again, and
 * raises no alarm without one (F8). Register it after the `DiskTruth`.
 */
import type { DiskOutcome, Millis, RoleName, ServerMark } from "../../core/actor.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import type { Micros } from "../base/time.ts";
import { MICROS_PER_MILLI } from "../base/time.ts";
import type { Simulator } from "../faults/simulator.ts";
import type { Fault } from "../faults/table.ts";
import { traitsOf } from "../faults/table.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Checker } from "./checker.ts";
import type { DiskTruth } from "./disk-truth.ts";

export const NOTICED_WITHIN: Millis = 10_000;
const VOTE = /^(LOOKING|FOLLOWING|LEADING)/;

export class RemovedFiles implements Checker {
  readonly name = "F8";
  premises = 0;
  readonly #disks: DiskTruth;
  readonly #world: () => Simulator;
  readonly #report: ReportViolation;
  /** The time of each server's first removal that no inspection has followed. */
  readonly #unseenSince = new Map<string, Micros>();
  /** A fault has delayed these servers, so their time limit begins when all faults heal. */
  readonly #delayed = new Set<string>();
  readonly #suspendedAt = new Map<string, Micros>();
  /** Suspended members that still have their role. They apply what the others commit, and say who leads. */
  readonly #paused = new Set<string>();
  readonly #wasInRepair = new Set<string>();
  /** Their repair may have failed. A single server then applies the txns in its log, and answers none of them. */
  readonly #obstructed = new Set<string>();
  /** Their last inspection failed, so they cannot know that their files are complete. */
  readonly #uninspected = new Set<string>();

  constructor(disks: DiskTruth, world: () => Simulator, report: ReportViolation) {
    this.#disks = disks;
    this.#world = world;
    this.#report = report;
  }

  onFault(fault: Fault): void {
    if (!("host" in fault)) return;
    const { host } = fault;
    if (["process", "latency"].includes(traitsOf(fault).slows)) this.#delayed.add(host);
    if (fault.kind !== "removeFiles" || this.#disks.removals.open.get(host)?.stage !== "unseen") return;
    if (!this.#unseenSince.has(host)) this.#unseenSince.set(host, this.#world().now);
  }

  onDiskOp(host: string, { verb }: DiskRequest, outcome: DiskOutcome): void {
    if (outcome.kind === "failed" && outcome.error !== "missing") this.#obstructed.add(host);
    if (verb === "inspect" && outcome.kind === "failed") this.#uninspected.add(host);
    else if (verb === "inspect") this.#uninspected.delete(host);
    const since = this.#unseenSince.get(host);
    if (since === undefined) return;
    if (this.#world().now - since > NOTICED_WITHIN * MICROS_PER_MILLI && !this.#delayed.has(host))
      this.#report("F8", finding`${{ server: host }} has not checked its files ${NOTICED_WITHIN} ms after a removal`);
    if (verb === "inspect") this.#unseenSince.delete(host);
  }

  onMark(host: string, mark: ServerMark, phase?: string): void {
    if (mark === "filesChecked") this.premises++;
    if (mark === "filesRewritten") {
      if (this.#disks.isInRepair(host) && !this.#wasInRepair.has(host) && !this.#disks.mayBeDamaged(host))
        this.#report("F8", finding`${{ server: host }} reports complete files, but a start would ask for a repair`);
      this.#onResumed(host);
    }
    if (mark !== "filesLost") return;
    if (!this.#disks.removals.open.has(host) && !this.#uninspected.has(host))
      this.#report("F8", finding`${{ server: host }} reports lost files, but none was removed since its last check`);
    if (this.#disks.isInRepair(host)) this.#wasInRepair.add(host);
    if (phase === "paused") this.#paused.add(host);
    this.#suspendedAt.set(host, this.#world().now);
  }

  /** Call it before the first connection. */
  watchVotes(): void {
    const world = this.#world();
    new PacketLog(["election"], (from, _to, packet) => {
      if (this.#paused.has(from)) return;
      // The event that suspends a server may have sent a vote first.
      if (VOTE.test(packet) && this.#suspendedAt.get(from) !== world.now) this.#forbid(from, "votes");
    }).listen(world.network);
  }

  onAcknowledged(host: string): void {
    this.#forbid(host, "acknowledges a txn");
  }

  onApplied(host: string): void {
    if (!this.#obstructed.has(host) && !this.#paused.has(host)) this.#forbid(host, "applies a txn");
  }

  onPromised(host: string): void {
    if (this.#paused.has(host)) this.#forbid(host, "accepts an epoch");
  }

  onRole(host: string, role: RoleName): void {
    if (this.#paused.delete(host)) this.#suspendedAt.set(host, this.#world().now);
    if (role !== "looking") this.#forbid(host, "takes a role");
  }

  onExit(host: string): void {
    this.#uninspected.delete(host);
    this.#onResumed(host);
    if (this.#unseenSince.delete(host) && !this.#disks.removals.interrupted.has(host))
      this.#report("F8", finding`${{ server: host }} exits with 0, and has not checked its files since a removal`);
  }

  #onResumed(host: string): void {
    this.#paused.delete(host);
    this.#obstructed.delete(host);
    this.#wasInRepair.delete(host);
    this.#suspendedAt.delete(host);
  }

  #forbid(host: string, does: string): void {
    if (this.#suspendedAt.has(host))
      this.#report("F8", finding`${{ server: host }} ${does} before it has written its lost files again`);
  }
}
