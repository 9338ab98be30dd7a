/**
 * Removes faults while the run still fails: delta debugging for costly runs. Unlike sim/base/delta-debugging.ts, it
 * tries the empty list first, and then makes only one pass for each chunk size, from the start.
 */
export async function dropFaults<T>(
  faults: readonly T[],
  stillFails: (fewer: readonly T[]) => Promise<boolean>,
  isOver: () => boolean,
): Promise<void> {
  let kept = faults;
  for (let size = kept.length; size >= 1; size = size > 1 ? Math.ceil(size / 2) : 0) {
    for (let from = 0; from < kept.length && !isOver();) {
      const fewer = kept.toSpliced(from, size);
      if (await stillFails(fewer)) kept = fewer;
      else from += size;
    }
  }
}
