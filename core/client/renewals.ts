/**
 * SetWatches requests that are in flight for one path of a live connection. A watch that such a request names may fire
 * before the server reads it. The server then reports that change a second time, and a newer watch would take it for its own.
 */
import { EventType } from "../protocol/headers.ts";
import type { SetWatchesBatch } from "./watches.ts";

interface Renewal {
  readonly path: string;
  /** It names a one-shot watch of this kind that has not fired. */
  data: boolean;
  child: boolean;
  /** It sets a recursive watch, which on 3.8 takes the place of a child watch. */
  readonly isRecursive: boolean;
}

export class Renewals {
  readonly #inFlight: Renewal[] = [];
  /** From 3.9 on, only the events that SetWatches causes have no zxid. Before, a repetition cannot be recognized. */
  #serverSendsZxids = false;

  /** There is a new connection. */
  reset(): void {
    this.#serverSendsZxids = false;
  }

  sent(path: string, { data, exist, child, persistentRecursive }: SetWatchesBatch): void {
    const isRecursive = persistentRecursive.length > 0;
    this.#inFlight.push({ path, data: data.length + exist.length > 0, child: child.length > 0, isRecursive });
  }

  /** The oldest has been answered, or has failed. */
  settled(): void {
    this.#inFlight.shift();
  }

  displacesChildWatch(path: string): boolean {
    return this.#inFlight.some((one) => one.path === path && one.isRecursive);
  }

  /** Notes an event. Returns whether it only repeats an earlier one. */
  isRepeated(type: number, path: string, hasZxid: boolean): boolean {
    this.#serverSendsZxids ||= hasZxid;
    const oldest = this.#inFlight[0];
    if (oldest === undefined) return false;
    const firesData = type !== EventType.nodeChildrenChanged;
    const firesChild = type === EventType.nodeChildrenChanged || type === EventType.nodeDeleted;
    const isNews = (firesData && oldest.data) || (firesChild && oldest.child);
    if (this.#serverSendsZxids && !hasZxid && oldest.path === path && !isNews) return true;
    for (const one of this.#inFlight) {
      if (one.path !== path) continue;
      one.data &&= !firesData;
      one.child &&= !firesChild;
    }
    return false;
  }
}
