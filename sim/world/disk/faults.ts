/** What is wrong with a disk: it is full, or operations fail, only seem to succeed, or take long. Belongs to disk.ts. */
import type { DiskError } from "../../../core/actor.ts";
import type { DiskRequest, DiskVerb } from "./disk.ts";
import type { Micros } from "../../base/time.ts";

export interface DiskFault {
  readonly verb: DiskVerb;
  /** Only names that contain this. */
  readonly name: string;
  /** `lost`: it is reported as done, and is not. `astray`: an append lands at byte `to` of the same file instead. */
  readonly error: DiskError | "lost" | "astray";
  readonly to?: number;
  /** How many; Infinity for a broken disk. */
  times: number;
}

export class DiskFaults {
  #faults: DiskFault[] = [];
  /** On top of the latency of every operation that its actor waits for. */
  slowness: Micros = 0;
  /** Bytes that it has room for, by each fault that fills it. */
  #rooms: readonly { readonly capacity: number }[] = [];
  /** The least of them. */
  capacity: number = Infinity;

  /** Ends with the call of what is returned, if not before. */
  add(fault: DiskFault): () => void {
    this.#faults.push(fault);
    return () => void (this.#faults = this.#faults.filter((one) => one !== fault));
  }
  /** Ends like {@link add}. */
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

  take({ verb, name }: DiskRequest): DiskFault | undefined {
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
