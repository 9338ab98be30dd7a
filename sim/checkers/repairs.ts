/**
 * A server with damaged files is repaired from the leader. Until then it must not lead, serve or report a history
 * (invariant R1). It asks for a repair only if its disk was damaged (R2). A voter that returns with an empty disk needs
 * a repair too (R4).
 */
import { REWRITE_NOTE } from "../../core/storage/disk/files.ts";
import type { Tappable } from "../wire/tap.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { Checker } from "./checker.ts";
import { formatZxid } from "../base/names.ts";
import type { DiskTruth } from "./disk-truth.ts";
import type { Fault } from "../faults/table.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Electorate } from "../ensemble/electorate.ts";
import type { RoleName, ServerMark } from "../../core/actor.ts";
import type { ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

export class Repairs implements Checker {
  readonly name = "R1 R2";
  premises = 0; // The number of checks made.
  readonly waiting: Set<string> = new Set();
  /** They have lost their epoch files to a removal, so their data counts as copied in. No file notes that wait. */
  readonly withoutEpochs: Set<string> = new Set();
  /** Set it to have packets checked. They are decoded only during a repair. */
  network: Tappable | undefined;
  /** A server has run with another's id. */
  #hasTwin = false;
  /** Servers that get an old copy of their disk, which may be from before they joined. */
  readonly #rolledBack = new Set<string>();
  readonly #electorate: () => Electorate;
  readonly #report: ReportViolation;
  readonly #disks: DiskTruth;
  readonly #known = new Set<string>();
  readonly #running = new Set<string>();
  readonly #lostPower = new Set<string>();
  /** Voters that have adopted no epoch since they lost their disks. */
  readonly #wiped = new Set<string>();
  #packets: PacketLog | undefined;

  constructor(report: ReportViolation, disks: DiskTruth, electorate: () => Electorate) {
    this.#electorate = electorate;
    this.#report = report;
    this.#disks = disks;
  }

  /** The record of the server's disk may have begun or ended a repair. `isStart`: it has recovered. */
  #update(host: string, isStart: boolean): void {
    const disks = this.#disks;
    this.#known.add(host);
    if (isStart) this.#running.add(host);
    if (!this.#running.has(host) || disks.isInRepair(host) === this.waiting.has(host)) return;
    if (this.waiting.has(host)) {
      disks.forgetLost(host);
      return this.#stopWaiting(host);
    }
    // The note that covers lost epochs asks for a repair only if the process ends.
    if (disks.removals.suspended.has(host)) return;
    this.premises++;
    // With a duplicate myid, a server with an empty disk has the id of a member that has already joined.
    if (!isStart && (this.#hasTwin || this.#rolledBack.has(host))) disks.noteDamage(host);
    // A member that has lost its list of joined voters takes a new one for wiped.
    if (!isStart && disks.removals.interrupted.size > 0 && disks.epochOf(host, "currentEpoch") <= 0)
      disks.noteDamage(host);
    // A power loss can tear a log's tail, but cannot lose synced data. A repair that is noted was checked then.
    // Only a loss on some disk can make a second history, for which a server gives up its own.
    const wasNoted =
      (disks.hasGivenUpHistory(host) && (isStart || [...this.#known].some((one) => disks.mayBeDamaged(one)))) ||
      (isStart && disks.textOf(host, REWRITE_NOTE).includes("repair"));
    const isTorn = isStart && this.#lostPower.has(host) && disks.hasTornLog(host);
    if (!disks.mayBeDamaged(host) && !wasNoted && !isTorn && !disks.removals.open.has(host))
      this.#report("R2", finding`${{ server: host }} reports damage, but no fault has touched its disk`);
    this.#disks.rememberHeld(host);
    this.waiting.add(host);
    if (this.network === undefined) return;
    this.#packets ??= new PacketLog(["quorum"], (from, to, packet) => {
      if (!this.waiting.has(from) || !packet.startsWith("ACKEPOCH") || packet.endsWith(formatZxid(-1))) return;
      this.#report(
        "R1",
        finding`${{ server: from }} is not repaired yet, and sent ${{ host: to }} an ACKEPOCH that counts towards a quorum`,
      );
    }).listen(this.network);
  }

  onFault(fault: Fault): void {
    this.#hasTwin ||= fault.kind === "twin";
    if (fault.kind === "oldDisk") this.#rolledBack.add(fault.host);
    if (fault.kind === "loseDisk" && this.#electorate().voters.includes(fault.host)) this.#wiped.add(fault.host);
  }

  onDiskOp(host: string, { verb }: DiskRequest): void {
    if (verb === "rename" || verb === "syncDirectory") this.#update(host, false);
  }

  onMark(host: string, mark: ServerMark): void {
    if (mark === "repairOfSeeded" && this.#disks.removals.interrupted.has(host)) this.withoutEpochs.add(host);
    if (mark === "repairFinished") this.withoutEpochs.delete(host);
  }

  onRecovered(host: string, zxid: number): void {
    this.#update(host, true);
    if (!this.#wiped.has(host) && (zxid >= 0 || !this.waiting.has(host))) this.#disks.forgetLost(host);
  }

  onAdopted(host: string, epoch: number): void {
    this.onPromised(host, epoch, "adopted");
    if (epoch !== 0) this.#wiped.delete(host);
  }

  onPromised(host: string, epoch: number, did: string = "promised"): void {
    // During a start, a server only repeats the epochs that its files have.
    if (!this.#wiped.has(host) || epoch === 0 || this.waiting.has(host) || !this.#running.has(host)) return;
    this.#disks.forgetLost(host);
    this.#report("R4", finding`${{ server: host }} has lost its disk, and ${did} epoch ${epoch} like a new member`);
  }

  onRole(host: string, role: RoleName, epoch: number): void {
    if (this.waiting.has(host) && (role === "leading" || role === "readonly" || epoch > 0)) {
      this.#report("R1", finding`${{ server: host }} leads or serves clients before it is repaired`);
    }
  }

  onExit(host: string, power: boolean): void {
    this.#running.delete(host);
    if (power) this.#lostPower.add(host);
    this.#stopWaiting(host);
  }

  #stopWaiting(host: string): void {
    if (!this.waiting.delete(host) || this.waiting.size > 0) return;
    this.#packets?.stop();
    this.#packets = undefined;
  }
}
