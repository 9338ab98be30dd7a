/** What the 32-bit counters of a node do at their ends. */

/** A parent's count of creates stops here. From then on, a create changes neither that count nor the parent's pzxid. */
export const CREATES_MAX: number = 2 ** 31 - 1;

/**
 * The data or ACL version that a leader gives to the next write. It wraps like Java's int, but skips -1, which a request
 * cannot name because it means "any" (ZOOKEEPER-4743). Apache 3.9 does not skip it, so a txn or a node may still have it.
 */
export function nextVersion(version: number): number {
  return version === -2 ? 0 : (version + 1) | 0;
}
