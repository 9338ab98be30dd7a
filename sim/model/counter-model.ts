/** Reference model of a node's counters at the ends of their 32 bits. It shares no logic with the server. */

const INT_MAX = 2 ** 31 - 1;
const INT_MIN = -(2 ** 31);

export function intAfter(value: number): number {
  return value === INT_MAX ? INT_MIN : value + 1;
}

/** No write gives a node the version -1. */
export function versionAfter(version: number): number {
  const next = intAfter(version);
  return next === -1 ? 0 : next;
}

/** Whether creates leave the stored `cversion` of their parent, and its pzxid, as they are. */
export function isCounterFull(cversion: number): boolean {
  return cversion === INT_MAX;
}
