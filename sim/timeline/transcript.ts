/** The full transcript of a run: every event with its effects and log lines, every packet, or both. */
import type { Facts } from "../../core/actor.ts";
import type { Tappable } from "../wire/tap.ts";
import { PacketLog } from "../wire/packet-log.ts";
import { sessionText } from "../base/finding.ts";
import { exactSeconds } from "../base/text.ts";
import type { Micros } from "../base/time.ts";
import type { HostObserver } from "../world/host/observer.ts";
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
  hear?(observer: HostObserver): void;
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
    if (transcript === true) this.#listenToEvents(world);
    if (packets !== true) return;
    const packetLog = new PacketLog(["election", "quorum", "client"], (from, to, says) => {
      const seconds = (world.now / 1_000_000).toFixed(6).padStart(22);
      this.#add({ at: world.now, hosts: [from, hostAt(to)], text: `${seconds}  ${from} -> ${hostAt(to)}  ${says}` });
    });
    packetLog.listen(world.network);
  }

  /** An event has its line when it is over, so what its handler logs waits until then. */
  #listenToEvents(world: TranscriptSource): void {
    const logged: TranscriptLine[] = [];
    world.hear?.({ onLog: (host, ...line) => void logged.push(logLineOf(world.now, host, ...line)) });
    world.trace?.record();
    world.trace?.listen((_index, _hash, line) => {
      this.#add({ at: world.now, hosts: [hostOf(line)], text: line });
      for (const one of logged.splice(0)) this.#add(one);
    });
  }

  #add(line: TranscriptLine): void {
    const { from = 0, until = Infinity, hosts } = this.#wanted;
    if (line.at < from || line.at > until) return;
    if (hosts === undefined || line.hosts.some((host) => hosts.includes(host))) this.lines.push(line);
  }
}

/** In the columns of an event, but without a number, because it is no part of the trace. */
function logLineOf(
  at: Micros,
  host: string,
  ...[level, message, fields = {}]: Parameters<Facts["log"]>
): TranscriptLine {
  const columns = `${exactSeconds(at).padStart(22)}  ${host.padEnd(10)} ${`logs ${level}`.padEnd(13)}`;
  const values = Object.entries(fields).map(([key, value]) => ` ${key}=${formatValue(value)}`);
  return { at, hosts: [host], text: `${columns} ${message}${values.join("")}` };
}

/** As in a server's log, but an error has no stack, which would differ between machines. A bigint is a session id. */
function formatValue(value: unknown): string {
  if (typeof value === "bigint") return sessionText(value);
  if (typeof value === "string") return value;
  if (value instanceof Error) return value.message;
  return JSON.stringify(value, (_key, one: unknown) => (typeof one === "bigint" ? sessionText(one) : one));
}

/** The third column of a transcript's line. */
function hostOf(line: string): string {
  return line.trimStart().split(/\s+/, 3)[2] ?? "";
}

function hostAt(address: string): string {
  return address.split(":")[0]!;
}
