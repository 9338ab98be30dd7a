/**
 * Simulates the operator of a run's servers. It restarts servers that exit, performs the manual repairs that a server
 * asks for, and reports exits that no fault explains (invariant L2) or that autoRepair should have avoided (R3).
 */
import type { DiskOutcome } from "../../core/actor.ts";
import type { ServerConfig } from "../../core/config.ts";
import { EXIT_DATA_DIRECTORY } from "../../core/exit-codes.ts";
import { QuorumConfig } from "../../core/quorum/config.ts";
import { DAMAGED_AT } from "../../core/storage/disk/damage.ts";
import type { DiskTruth } from "../checkers/disk-truth.ts";
import type { DiskRequest } from "../world/disk/disk.ts";
import type { Waivers } from "../faults/waivers.ts";
import { isWaived } from "../faults/waivers.ts";
import type { Fault } from "../faults/table.ts";
import type { SimHost } from "../world/host/host.ts";
import type { Exit } from "../world/host/types.ts";
import type { Marks } from "./marks.ts";
import type { Observer } from "../faults/fact-listener.ts";
import type { Finding, ReportViolation } from "../base/finding.ts";
import { finding } from "../base/finding.ts";
import { parseConfig } from "../ensemble/config-files.ts";

/** The exit reason of a server with a corrupt log: the file and the offset. */
const DAMAGE = new RegExp(`^(\\S+) ${DAMAGED_AT} (\\d+):`);
const RESTARTED_AFTER = 150_000;
const REPLACED_AFTER = 2_000_000;

export class Operator implements Observer {
  /** Servers that rightly refuse to start on corrupt files. */
  readonly refusing: Set<string> = new Set();
  readonly #corrupted: Set<string> = new Set();
  readonly #waivers: Waivers;
  readonly #disks: DiskTruth;
  readonly #marks: Marks;
  readonly #report: ReportViolation;
  readonly #asked: Set<string> = new Set();
  /** Servers with a disk error since their start. False if only a snapshot write failed, which can be retried. */
  readonly #failed: Map<string, boolean> = new Map();

  /** Servers that were last started with autoRepair, and with another voter to be repaired from. */
  readonly #repairable: Set<string> = new Set();
  /** Servers that have completed recovery. */
  readonly #started: Set<string> = new Set();

  constructor(waivers: Waivers, disks: DiskTruth, marks: Marks, report: ReportViolation) {
    this.#waivers = waivers;
    this.#disks = disks;
    this.#marks = marks;
    this.#report = report;
  }

  /** A member of an ensemble starts. A reconfiguration may have left it as the only voter, or given it peers. */
  onBoot(host: string, { serverId, ensemble }: ServerConfig): void {
    const { autoRepair, members, proposedMembers } = ensemble!;
    const current = parseConfig(members) ?? QuorumConfig.EMPTY;
    const proposed = parseConfig(proposedMembers) ?? QuorumConfig.EMPTY;
    const voters = [...current.voters, ...(proposed.version > current.version ? proposed.voters : [])];
    if (autoRepair && voters.some((id) => id !== serverId)) this.#repairable.add(host);
    else this.#repairable.delete(host);
  }

  onRecovered(host: string): void {
    this.refusing.delete(host);
    this.#started.add(host);
  }
  onFault(fault: Fault): void {
    if (fault.kind === "stop") this.#asked.add(fault.host);
    if (fault.kind === "rot" || fault.kind === "loseFiles") this.#corrupted.add(fault.host);
  }
  onDiskOp(host: string, { verb, name }: DiskRequest, outcome: DiskOutcome): void {
    if (outcome.kind !== "failed" || outcome.error === "missing") return;
    const canWait = verb !== "readAt" && name.includes("/snapshot.");
    this.#failed.set(host, !canWait || this.#failed.get(host) === true);
  }

  /** A process has ended. `isProbed`: a scripted test starts the servers, and checks their exit codes itself. */
  restart(host: SimHost, exit: Exit, isProbed: boolean): void {
    const hadStarted = this.#started.delete(host.name);
    const wasAsked = this.#asked.delete(host.name);
    const failed = this.#failed.get(host.name);
    this.#failed.delete(host.name);
    if (this.#disks.removals.interrupted.has(host.name)) this.#corrupted.add(host.name);
    if (exit.kind === "crashed" || (isProbed && exit.kind === "halted")) return;
    const asked = exit.kind === "halted" && exit.code === 0 && wasAsked;
    if (asked) return host.startLater(RESTARTED_AFTER);
    if (!host.name.startsWith("server")) return this.#report("L2", unexpectedExit(host, exit));
    const isDamaged = exit.kind === "halted" && exit.code === EXIT_DATA_DIRECTORY;
    // The disk holds acknowledged data, so wipe it only if a fault already allows that loss (the "memory" waiver).
    if (isDamaged && isWaived(this.#waivers, "memory", host.name)) return this.#startEmpty(host);
    if (isDamaged && this.#repairable.has(host.name) && !hadStarted && failed === undefined)
      return this.#report("R3", finding`${{ server: host.name }} needs an operator: ${exit.reason}`);
    // Corruption is found in the middle of a TRUNC, or at a start where no peer can repair it. No file is touched.
    if (isDamaged && this.#corrupted.has(host.name)) {
      if (!this.#repairable.has(host.name)) this.refusing.add(host.name);
      return host.startLater(RESTARTED_AFTER);
    }
    const cut = isDamaged && this.#cutTail(host, exit.reason);
    // A failed snapshot write is fatal only during SNAP, where the server has no other state to continue with.
    const hasReason =
      failed === true || (failed === false && isDamaged) || isWaived(this.#waivers, "memory", host.name);
    const mayHalt = exit.kind === "halted" && hasReason;
    if (cut || mayHalt) return host.startLater(RESTARTED_AFTER);
    this.#report("L2", unexpectedExit(host, exit));
  }

  /** Replaces the unreadable disk with an empty one, so that the server gets all data from the others. */
  #startEmpty(host: SimHost): void {
    host.disk.replace(new Map());
    this.#disks.reread(host.name, true);
    host.startLater(REPLACED_AFTER);
  }

  /**
   * Truncates a log at the offset that the server names. After a power loss an unsynced entry may survive behind a lost
   * one. That looks like corruption of acknowledged data, so the server refuses to start and asks for this repair.
   */
  #cutTail(host: SimHost, reason: string): boolean {
    const found = DAMAGE.exec(reason);
    const file = found === null ? undefined : host.disk.file(found[1]!);
    if (file === undefined) return false;
    file.truncate(Number(found![2]));
    file.sync();
    this.#disks.reread(host.name, true);
    this.#marks.mark("log cut by its operator");
    return true;
  }
}

export function unexpectedExit({ name }: SimHost, exit: Exit): Finding {
  return finding`${{ server: name }} ended: ${formatExit(exit)}`;
}

function formatExit(exit: Exit): string {
  if (exit.kind === "halted") return `halted with ${exit.code}, ${exit.reason}`;
  if (exit.kind === "crashed") return "crashed";
  return exit.error instanceof Error ? `${exit.error.name}: ${exit.error.message}` : String(exit.error);
}
