/**
 * Random integers that replay: the seed comes from `boot`. This is the generator of Park and Miller.
 * @param {number} seed
 * @returns {(count: number) => number} Returns an integer from 0 to `count - 1`.
 */
export function randomOf(seed) {
  const MODULUS = 2 ** 31 - 1;
  let state = 1 + (seed % (MODULUS - 1));
  return (count) => {
    state = (state * 48271) % MODULUS;
    return Math.floor((state / MODULUS) * count);
  };
}
