/**
 * The nodes of a `Partitioner`. All are ephemeral or containers, so nothing outlasts the members.
 *
 * | Node                     | Meaning                                                                      |
 * | ------------------------ | ---------------------------------------------------------------------------- |
 * | `members/…member-<n>`    | a member in one session; its data is its share, with one item's name per line |
 * | `planner/…lock-<n>`      | a mutex, whose holder writes the shares                                      |
 * | `items/<name>/…lock-<n>` | a mutex, whose holder works on the item                                      |
 *
 * An item's name is its text in percent-encoding.
 */
import { childPath } from "../base/paths.ts";

export const MEMBER_PREFIX = "member-";
/** A plan is one transaction, which must stay below the servers' limit of 1 MiB. */
const NAMES_BYTES_MAX = 500_000;

export function membersPath(path: string): string {
  return childPath(path, "members");
}

export function plannerPath(path: string): string {
  return childPath(path, "planner");
}

export function itemPath(path: string, name: string): string {
  return childPath(childPath(path, "items"), name);
}

/** The names of an application's items. Throws a TypeError or a RangeError unless they can be shared. */
export function namesOf(items: Iterable<string>): Set<string> {
  if (typeof items === "string" || typeof items?.[Symbol.iterator] !== "function")
    throw new TypeError('a Partitioner\'s items must be an array or another list of strings, such as ["a", "b"]');
  const names = new Set<string>();
  let bytes = 0;
  for (const item of items) {
    const name = nameOf(item);
    bytes += name.length + 1;
    if (bytes > NAMES_BYTES_MAX)
      throw new RangeError(
        `a Partitioner's items may take ${NAMES_BYTES_MAX} bytes in percent-encoding, and these take more: ` +
          "shorten them, or let one item stand for a group",
      );
    names.add(name);
  }
  return names;
}

function nameOf(item: string): string {
  if (typeof item !== "string")
    throw new TypeError(`a Partitioner's item must be a string, not of type ${typeof item}`);
  if (item === "") throw new TypeError("a Partitioner's item must not be empty");
  if (/\p{Surrogate}/u.test(item)) throw new TypeError("a Partitioner's item must not have half of a surrogate pair");
  // No node may be named "." or "..".
  return encodeURIComponent(item).replace(/^\./, "%2E");
}

/** Undefined if no item has this name, as after another client has written to a member's node. */
export function itemOf(name: string): string | undefined {
  try {
    const item = decodeURIComponent(name);
    return nameOf(item) === name ? item : undefined;
  } catch {
    return undefined;
  }
}

export function encodeShare(names: readonly string[]): string {
  return names.join("\n");
}

export function decodeShare(data: Uint8Array | null): string[] {
  return data === null || data.length === 0 ? [] : new TextDecoder().decode(data).split("\n");
}
