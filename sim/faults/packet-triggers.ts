/** Injects a fault when a packet whose text begins with `says` is sent. Decodes traffic only while one waits. */
import type { Tappable } from "../wire/tap.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { Fault } from "./table.ts";
import type { PacketPoint } from "./when.ts";

interface Waiting<F> {
  readonly when: PacketPoint;
  readonly fault: F;
  left: number;
}

export class PacketTriggers<F = Fault> {
  readonly #network: Tappable;
  readonly #fire: (fault: F) => void;
  #waiting: Waiting<F>[] = [];
  #packetLog: PacketLog | undefined;
  #keepsListening = false;

  constructor(network: Tappable, fire: (fault: F) => void) {
    this.#network = network;
    this.#fire = fire;
  }

  get waiting(): number {
    return this.#waiting.length;
  }
  arm(when: PacketPoint, fault: F): void {
    this.#waiting.push({ when, fault, left: when.nth });
    this.#listen();
  }
  /** Decodes from now on, so that triggers added later also see connections that are already open. */
  keepListening(): void {
    this.#keepsListening = true;
    this.#listen();
  }
  #listen(): void {
    this.#packetLog ??= new PacketLog(["election", "quorum", "client"], (from, to, line) =>
      this.#onPacket(from, to, line),
    ).listen(this.#network);
  }
  disarm(): void {
    this.#waiting = [];
    if (this.#keepsListening) return;
    this.#packetLog?.stop();
    this.#packetLog = undefined;
  }

  #onPacket(from: string, to: string, line: string): void {
    for (const waiting of this.#waiting) {
      const { when } = waiting;
      if (!line.startsWith(when.says) || (when.from ?? from) !== from || (when.to ?? to) !== to) continue;
      if (--waiting.left === 0) this.#fire(waiting.fault);
    }
    this.#waiting = this.#waiting.filter(({ left }) => left > 0);
    if (this.#waiting.length === 0) this.disarm();
  }
}
