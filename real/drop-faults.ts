/** Removes all faults, then halves, and so on down to single ones. Keeps each removal after which the run `stillFails`. */
export async function dropFaults<F>(
  faults: readonly F[],
  stillFails: (fewer: readonly F[]) => Promise<boolean>,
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
