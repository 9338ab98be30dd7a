/** The active faults of links, except blocks: added latency, loss, limited bandwidth, refusals and corrupted bytes. */
import type { Millis, Port } from "../../../core/actor.ts";
import type { Prng } from "../../../core/base/prng.ts";
import type { Micros } from "../../base/time.ts";
import { MICROS_PER_MILLI } from "../../base/time.ts";
import type { Interference } from "../kernel/interference.ts";

/** Several impairments of one link add up. */
export interface Impairment {
  readonly by?: Micros;
  /** Jitter: up to this much more, skewed towards small values. */
  readonly tail?: Micros;
  /** The bandwidth. The rest is queued at the sender. */
  readonly bytesPerMilli?: number;
  /** The probability that a segment is lost, and arrives only with a retransmission. */
  readonly loss?: number;
}

/** New connections to a host fail. Open ones are not affected. */
export interface Refusal {
  readonly host: string;
  /** Undefined: all of its ports. */
  readonly port: Port | undefined;
  readonly how: "refused" | "unreachable";
}

interface Impaired extends Impairment {
  /** With limited bandwidth: when the last byte sent will have passed. */
  passedAt: Micros;
  /** Decides the losses. It is separate, so that a link that loses nothing changes no other random choice. */
  prng?: Prng;
}

export type End = () => void;

const NONE: readonly Impaired[] = [];
/** A link of limited bandwidth holds this much time's worth of bytes in flight. Healing does not speed them up. */
const IN_FLIGHT: Millis = 50;
/** The resolution of the random jitter ({@link Impairment.tail}). */
const TAIL_STEPS = 1024;
const LOSS_STEPS = 1_000_000;
/** Linux's least retransmission timeout. It doubles with each further loss of the segment. */
const RETRANSMIT_AFTER: Millis = 200;
const LOSSES_MAX = 5;
/** The longest delay of a segment on a lossy link. */
export const LOSS_DELAY_MAX: Millis = RETRANSMIT_AFTER * (2 ** LOSSES_MAX - 1);

export class Impairments {
  readonly #prng: Prng;
  readonly #interference: Interference | undefined;
  /** By link, as `from>to`. */
  readonly #impaired: Map<string, readonly Impaired[]> = new Map();
  /** By link: the offset of the byte to corrupt in the next segment. */
  readonly #garbled: Map<string, number> = new Map();
  #refusals: readonly Refusal[] = [];
  /** Whether any link is impaired. The network skips this class otherwise. */
  any = false;

  constructor(prng: Prng, interference?: Interference) {
    this.#interference = interference;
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
      this.#updateAny();
    };
  }
  refuse(refusal: Refusal): End {
    this.#refusals = [...this.#refusals, refusal];
    return () => void (this.#refusals = this.#refusals.filter((other) => other !== refusal));
  }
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

  /** How an attempt to connect fails, if it does. */
  refusalOf(host: string, port: Port): Refusal["how"] | undefined {
    return this.#refusals.find((one) => one.host === host && (one.port === undefined || one.port === port))?.how;
  }
  /** The extra latency of `length` bytes that are sent now. */
  delay(from: string, to: string, length: number, now: Micros): Micros {
    let delay = 0;
    const link = `${from}>${to}`;
    for (const one of this.#impaired.get(link) ?? NONE) {
      this.#interference?.note("impaired", link);
      delay += one.by ?? 0;
      if (one.loss !== undefined) delay += this.#retransmissionDelay(one, link, now);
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
  /** The bytes that may be in flight. */
  window(from: string, to: string, usual: number): number {
    let window = usual;
    for (const { bytesPerMilli = Infinity } of this.#impaired.get(`${from}>${to}`) ?? NONE) {
      window = Math.min(window, bytesPerMilli * IN_FLIGHT);
    }
    return window;
  }
  /** Corrupts one byte of `bytes[start..start + length)`, if a fault is waiting for this link. */
  carry(from: string, to: string, bytes: Uint8Array, start: number, length: number): void {
    const at = this.#garbled.get(`${from}>${to}`);
    if (at === undefined) return;
    bytes[start + (at % length)]! ^= 0xff;
    this.#interference?.note("garbled", `${from}>${to}`);
    this.#garbled.delete(`${from}>${to}`);
    this.#updateAny();
  }

  #retransmissionDelay(one: Impaired, link: string, now: Micros): Micros {
    const prng = (one.prng ??= this.#prng.fork(`loss ${link} ${now}`));
    let losses = 0;
    while (losses < LOSSES_MAX && prng.below(LOSS_STEPS) < one.loss! * LOSS_STEPS) losses++;
    if (losses > 0) this.#interference?.note("lost", link);
    return RETRANSMIT_AFTER * (2 ** losses - 1) * MICROS_PER_MILLI;
  }

  #updateAny(): void {
    this.any = this.#impaired.size > 0 || this.#garbled.size > 0;
  }
}
