/** A gauge of the file system. Reading it never waits, because a stalled disk must not block the server. */

/** Returns the last measurement, and begins the next if it is due. The value is undefined after a failure. */
export function backgroundGauge<T>(intervalMs: number, measure: () => Promise<T>): () => T | undefined {
  let value: T | undefined;
  let dueAt = 0;
  const update = async (): Promise<void> => {
    dueAt = Infinity;
    value = await measure().catch(() => undefined);
    dueAt = performance.now() + intervalMs;
  };
  return () => {
    if (performance.now() >= dueAt) void update();
    return value;
  };
}
