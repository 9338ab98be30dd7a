/** The active faults of a disk: it is full or slow, or operations fail, are lost or are misdirected. */
import type { DiskError } from "../../../core/actor.ts";
import type { Micros } from "../../base/time.ts";

/** A kind of disk operation. */
export type DiskVerb =
  | "append"
  | "reserve"
  | "sync"
  | "syncDirectory"
  | "readAt"
  | "list"
  | "rename"
  | "remove"
  | "truncate"
  | "inspect"
  | "reclaim";

export interface DiskFault {
  readonly verb: DiskVerb;
  /** Only names that contain this. */
  readonly name: string;
  /** `lost`: a sync reports success and does nothing. `astray`: an append is written at offset `to` instead. */
  readonly error: DiskError | "lost" | "astray";
  readonly to?: number;
  /** How many operations it affects; Infinity for a broken disk. */
  times: number;
}

/** Tells the faults of one disk apart. */
export function keyOf({ verb, error, name }: Omit<DiskFault, "times">): string {
  return `${verb} ${error} ${name}`;
}

export class DiskFaults {
  #faults: DiskFault[] = [];
  /** Added to the latency of every operation that reports its completion. */
  slowness: Micros = 0;
  /** The capacity under each active `diskFull` fault. */
  #rooms: readonly { readonly capacity: number }[] = [];
  /** The least of those capacities. */
  capacity: number = Infinity;

  /** Returns the function that ends the fault. */
  add(fault: DiskFault): () => void {
    this.#faults.push(fault);
    return () => void (this.#faults = this.#faults.filter((one) => one !== fault));
  }
  /** Returns the function that ends the fault. */
  fill(capacity: number): () => void {
    const room = { capacity };
    this.#setRooms([...this.#rooms, room]);
    return () => this.#setRooms(this.#rooms.filter((one) => one !== room));
  }
  heal(): void {
    this.#faults = [];
    this.#setRooms([]);
    this.slowness = 0;
  }

  has(error: DiskFault["error"]): boolean {
    return this.#faults.some((fault) => fault.error === error);
  }

  take({ verb, name }: Pick<DiskFault, "verb" | "name">): DiskFault | undefined {
    if (this.#faults.length === 0) return undefined;
    const fault = this.#faults.find((one) => one.verb === verb && name.includes(one.name));
    if (fault === undefined) return undefined;
    if (--fault.times <= 0) this.#faults = this.#faults.filter((one) => one !== fault);
    return fault;
  }

  #setRooms(rooms: readonly { readonly capacity: number }[]): void {
    this.#rooms = rooms;
    this.capacity = Math.min(...rooms.map(({ capacity }) => capacity));
  }
}
