import { Deque } from "../../core/client/calls.ts";
import { unlessAborted } from "./waiting.ts";

/** Limits how many tasks run at once. The others wait in FIFO order. */
export class Slots {
  readonly #max: number;
  readonly #waiting: Deque<() => void> = new Deque();
  #used = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get used(): number {
    return this.#used;
  }

  /** Waits for a free slot. Rejects with the signal's reason. */
  async enter(signal: AbortSignal | undefined): Promise<void> {
    if (this.#used < this.#max) return void this.#used++;
    const turn = new Promise<void>((resolve) => this.#waiting.push(resolve));
    await unlessAborted(turn, signal, () => this.leave());
  }

  leave(): void {
    const next = this.#waiting.shift();
    if (next === undefined) this.#used--;
    else next();
  }
}
