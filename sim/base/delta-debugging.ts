/** Zeller's delta debugging: removes ever smaller chunks from a list while a failure persists. */

/**
 * Yields candidates, and must be resumed with whether each still fails. Removes halves, then quarters, and at last
 * single items until none can go. Starts at the end, since late items seldom cause a failure. The last `pinned` items stay.
 */
export function* removalsFromEnd<T>(items: readonly T[], pinned = 0): Generator<readonly T[], void, boolean> {
  let kept = items;
  for (let size = Math.ceil(items.length / 2); size > 0; size = Math.ceil(size / 2)) {
    const before = kept;
    for (let end = kept.length - pinned; end > 0; end -= size) {
      const rest = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      if (yield rest) kept = rest;
    }
    if (size === 1 && kept === before) return;
  }
}

/** Runs {@link removalsFromEnd} with a synchronous test, which must itself remember the last candidate that failed. */
export function drop<T>(items: readonly T[], fails: (kept: readonly T[]) => boolean): void {
  const candidates = removalsFromEnd(items);
  for (let next = candidates.next(); !next.done;) next = candidates.next(fails(next.value));
}
