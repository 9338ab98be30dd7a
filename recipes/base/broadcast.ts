/** Listeners that run in the async context in which they subscribed, without Node's `AsyncLocalStorage`. */
import { Deque } from "../../core/client/calls.ts";

export class Broadcast<T> {
  readonly #subscribers: Set<(event: T) => void> = new Set();

  get size(): number {
    return this.#subscribers.size;
  }

  /** `listener` receives the events in order, in a later microtask, and must not throw. Returns a function that unsubscribes. */
  subscribe(listener: (event: T) => void): () => void {
    const events = new Deque<T>();
    let wake: () => void;
    const enqueue = (event: T): void => {
      events.push(event);
      wake();
    };
    // The reaction to a promise keeps the context in which it was added.
    const wait = (): void => void new Promise<void>((resolve) => (wake = resolve)).then(deliver);
    const deliver = (): void => {
      wait();
      while (events.length > 0 && this.#subscribers.has(enqueue)) listener(events.shift()!);
    };
    wait();
    this.#subscribers.add(enqueue);
    return () => void this.#subscribers.delete(enqueue);
  }

  emit(event: T): void {
    for (const enqueue of this.#subscribers) enqueue(event);
  }
}
