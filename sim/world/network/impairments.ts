/**
 * What is wrong with the ways between hosts: they take longer, let less through, refuse new connections, or change what
 * they carry. Faults add and end these; network.ts asks here, and only while there are any. Blocked ways are its own.
 */
import type { Millis, Port } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";

/** In addition to what is wrong with the same way otherwise. */
export interface Impairment {
  /** Every segment takes this much longer. */
  readonly by?: Micros;
  /** And up to this much more: most a little, a few a lot. */
  readonly tail?: Micros;
  /** No more than so many bytes pass; the rest waits with the sender. */
  readonly bytesPerMilli?: number;
}

/** New connections to a host fail; those that stand go on. */
export interface Refusal {
  readonly host: string;
  /** Undefined: whatever it listens on. */
  readonly port: Port | undefined;
  readonly how: "refused" | "unreachable";
}

interface Impaired extends Impairment {
  /** When the last byte sent will have passed, where only so many do. */
  passedAt: Micros;
}

/** Ends what began with the call that returned it. */
export type End = () => void;

const NONE: readonly Impaired[] = [];
/** What is under way on a narrow way has passed after so long, whatever is healed meanwhile. */
const UNDER_WAY: Millis = 50;
/** How finely {@link Impairment.tail} is drawn. */
const TAIL_STEPS = 1024;

export class Impairments {
  readonly #prng: Prng;
  /** By `from>to`, as below. */
  readonly #impaired: Map<string, readonly Impaired[]> = new Map();
  /** Which byte of the next segment is not what was sent. */
  readonly #garbled: Map<string, number> = new Map();
  #refusals: readonly Refusal[] = [];
  /** Whether any segment is to be asked about here. */
  any = false;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  impair(from: string, to: string, impairment: Impairment): End {
    const key = `${from}>${to}`;
    const one: Impaired = { ...impairment, passedAt: 0 };
    this.#impaired.set(key, [...(this.#impaired.get(key) ?? NONE), one]);
    this.any = true;
    return () => {
      const left = (this.#impaired.get(key) ?? NONE).filter((other) => other !== one);
      if (left.length === 0) this.#impaired.delete(key);
      else this.#impaired.set(key, left);
      this.#settle();
    };
  }
  refuse(refusal: Refusal): End {
    this.#refusals = [...this.#refusals, refusal];
    return () => void (this.#refusals = this.#refusals.filter((other) => other !== refusal));
  }
  /** Bits of one byte of the next segment flip, and no checksum notices. */
  garble(from: string, to: string, at: number): void {
    this.#garbled.set(`${from}>${to}`, at);
    this.any = true;
  }
  heal(): void {
    this.#impaired.clear();
    this.#garbled.clear();
    this.#refusals = [];
    this.any = false;
  }

  /** What becomes of an attempt to connect. */
  refusalOf(host: string, port: Port): Refusal["how"] | undefined {
    return this.#refusals.find((one) => one.host === host && (one.port === undefined || one.port === port))?.how;
  }
  /** How much longer so many bytes take that are sent now. */
  delay(from: string, to: string, length: number, now: Micros): Micros {
    let delay = 0;
    for (const one of this.#impaired.get(`${from}>${to}`) ?? NONE) {
      delay += one.by ?? 0;
      if (one.tail !== undefined) {
        const share = this.#prng.below(TAIL_STEPS) / TAIL_STEPS;
        delay += Math.floor(one.tail * share * share * share);
      }
      if (one.bytesPerMilli === undefined) continue;
      one.passedAt = Math.max(one.passedAt, now) + Math.ceil((length * MICROS_PER_MILLI) / one.bytesPerMilli);
      delay += one.passedAt - now;
    }
    return delay;
  }
  /** Bytes that may be under way. */
  window(from: string, to: string, usual: number): number {
    let window = usual;
    for (const { bytesPerMilli = Infinity } of this.#impaired.get(`${from}>${to}`) ?? NONE) {
      window = Math.min(window, bytesPerMilli * UNDER_WAY);
    }
    return window;
  }
  /** Changes `bytes[start..start + length)` if they are to be changed. */
  carry(from: string, to: string, bytes: Uint8Array, start: number, length: number): void {
    const at = this.#garbled.get(`${from}>${to}`);
    if (at === undefined) return;
    bytes[start + (at % length)]! ^= 0xff;
    this.#garbled.delete(`${from}>${to}`);
    this.#settle();
  }

  #settle(): void {
    this.any = this.#impaired.size > 0 || this.#garbled.size > 0;
  }
}
