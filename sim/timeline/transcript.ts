/** The full transcript of a run: every event with its effects, every packet, or both. */
import type { Tappable } from "../wire/tap.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { Micros } from "../base/time.ts";
import type { Trace } from "../world/kernel/trace.ts";

export interface TranscriptLine {
  readonly at: Micros;
  /** The host of an event, or the two ends of a packet. */
  readonly hosts: readonly string[];
  readonly text: string;
}

export interface Wanted {
  /** Events, in the format of docs/reference/formats.md. */
  readonly transcript?: boolean;
  readonly packets?: boolean;
  readonly from?: Micros;
  readonly until?: Micros;
  readonly hosts?: readonly string[];
}

/** A simulator, or real processes, which have packets but no trace of events. */
export interface TranscriptSource {
  readonly now: Micros;
  readonly network: Tappable;
  readonly trace?: Trace;
}

export class Transcript {
  readonly lines: TranscriptLine[] = [];
  readonly #wanted: Wanted;

  constructor(wanted: Wanted) {
    this.#wanted = wanted;
  }

  /** Call it before the run starts. */
  attach(world: TranscriptSource): void {
    const { transcript, packets } = this.#wanted;
    if (transcript === true) {
      world.trace?.record();
      world.trace?.listen((_index, _hash, line) => this.#add({ at: world.now, hosts: [hostOf(line)], text: line }));
    }
    if (packets !== true) return;
    const packetLog = new PacketLog(["election", "quorum", "client"], (from, to, says) => {
      const seconds = (world.now / 1_000_000).toFixed(6).padStart(22);
      this.#add({ at: world.now, hosts: [from, hostAt(to)], text: `${seconds}  ${from} -> ${hostAt(to)}  ${says}` });
    });
    packetLog.listen(world.network);
  }

  #add(line: TranscriptLine): void {
    const { from = 0, until = Infinity, hosts } = this.#wanted;
    if (line.at < from || line.at > until) return;
    if (hosts === undefined || line.hosts.some((host) => hosts.includes(host))) this.lines.push(line);
  }
}

/** The third column of a transcript's line. */
function hostOf(line: string): string {
  return line.trimStart().split(/\s+/, 3)[2] ?? "";
}

function hostAt(address: string): string {
  return address.split(":")[0]!;
}
