/**
 * How long `work` takes. Use it only where a bug takes minutes and correct code almost no time, or the test would
 * measure the machine.
 */
export function secondsOf(work: () => void): number {
  const began = performance.now();
  work();
  return (performance.now() - began) / 1000;
}
