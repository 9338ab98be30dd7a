/** The roundest number from `low` to `high`: a multiple of the largest possible 1 or 5 times a power of ten. */
export function roundestBetween(low: number, high: number): number {
  if (low <= 0 && high >= 0) return 0;
  for (let exponent = Math.ceil(Math.log10(Math.abs(high))); exponent >= -3; exponent--) {
    for (const step of [5 * 10 ** exponent, 10 ** exponent]) {
      const multiple = Math.ceil(low / step) * step;
      if (multiple <= high) return multiple;
    }
  }
  return low;
}
