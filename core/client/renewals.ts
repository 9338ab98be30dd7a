/**
 * Filters out duplicate watch events. A ZooKeeper 3.8 server lets one watch on a path replace another, so the client
 * sometimes sets a path's watches again on a live connection, with a SetWatches request (a "renewal"). If such a watch
 * fires before the server reads the request, the server reports the change twice, and would trigger a newer watch.
 */
import { EventType } from "../protocol/headers.ts";
import type { SetWatchesBatch } from "./watches.ts";
import type { Audit } from "../verify.ts";

interface Renewal {
  readonly path: string;
  /** The request lists a one-shot watch of this kind that has not fired yet. */
  data: boolean;
  child: boolean;
  /** The request sets a recursive watch, which on 3.8 replaces a child watch. */
  readonly isRecursive: boolean;
}

export class Renewals {
  readonly #inFlight: Renewal[] = [];
  /** From 3.9 on, only events caused by SetWatches lack a zxid. On older servers a duplicate cannot be recognized. */
  #serverSendsZxids = false;

  /** There is a new connection. */
  reset(): void {
    this.#serverSendsZxids = false;
  }

  sent(path: string, { data, exist, child, persistentRecursive }: SetWatchesBatch): void {
    const isRecursive = persistentRecursive.length > 0;
    this.#inFlight.push({ path, data: data.length + exist.length > 0, child: child.length > 0, isRecursive });
  }

  /** The oldest request has been answered, or has failed. */
  settled(): void {
    this.#inFlight.shift();
  }

  displacesChildWatch(path: string): boolean {
    return this.#inFlight.some((one) => one.path === path && one.isRecursive);
  }

  /** Records an event. Returns whether it is a duplicate. */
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

  /** @internal `requests`: the SetWatches in flight that have a caller. */
  verify(audit: Audit, requests: number): void {
    audit.equal("the number of renewals", this.#inFlight.length, requests);
  }
}
