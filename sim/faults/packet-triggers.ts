/** Points that are reached when somebody has said something, in the words of a transcript. Reads along only while one waits. */
import type { Audible } from "../wire/packet-log.ts";
import { PacketLog } from "../wire/packet-log.ts";
import type { Fault } from "./table.ts";
import type { SaidPoint } from "./when.ts";

interface Waiting<F> {
  readonly when: SaidPoint;
  readonly fault: F;
  left: number;
}

export class SaidPoints<F = Fault> {
  readonly #network: Audible;
  readonly #strike: (fault: F) => void;
  #waiting: Waiting<F>[] = [];
  #conversation: PacketLog | undefined;
  #keepsListening = false;

  constructor(network: Audible, strike: (fault: F) => void) {
    this.#network = network;
    this.#strike = strike;
  }

  get waiting(): number {
    return this.#waiting.length;
  }
  arm(when: SaidPoint, fault: F): void {
    this.#waiting.push({ when, fault, left: when.nth });
    this.#listen();
  }
  /** Decodes from now on, so that points armed later also see connections that are already open. */
  keepListening(): void {
    this.#keepsListening = true;
    this.#listen();
  }
  #listen(): void {
    this.#conversation ??= new PacketLog(["election", "quorum", "client"], (from, to, says) =>
      this.#heard(from, to, says),
    ).listen(this.#network);
  }
  disarm(): void {
    this.#waiting = [];
    if (this.#keepsListening) return;
    this.#conversation?.stop();
    this.#conversation = undefined;
  }

  #heard(from: string, to: string, says: string): void {
    for (const waiting of this.#waiting) {
      const { when } = waiting;
      if (!says.startsWith(when.says) || (when.from ?? from) !== from || (when.to ?? to) !== to) continue;
      if (--waiting.left === 0) this.#strike(waiting.fault);
    }
    this.#waiting = this.#waiting.filter(({ left }) => left > 0);
    if (this.#waiting.length === 0) this.disarm();
  }
}
