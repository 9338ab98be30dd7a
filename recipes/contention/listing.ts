/** The sequential children of a node, oldest first: a lock's contenders or a queue's elements. */
import { mayRepeat } from "../../core/client/counters.ts";
import { isZooKeeperError } from "../../core/client/index.ts";
import type { ZooKeeper } from "../../core/client/index.ts";
import { childPath } from "../base/paths.ts";
import { retry } from "../base/retry.ts";

export interface Contender {
  readonly name: string;
  /** The text before the sequence number. */
  readonly prefix: string;
  readonly sequence: number;
}

/** Sorts the names that have one of `prefixes`, such as `lock-`, and ignores the others. */
export function contendersOf(names: readonly string[], prefixes: readonly string[]): Contender[] {
  return names.flatMap((name) => contender(name, prefixes) ?? []).sort(bySequence);
}

function contender(name: string, prefixes: readonly string[]): Contender | undefined {
  for (const prefix of prefixes) {
    const at = name.lastIndexOf(prefix);
    const digits = at < 0 ? "" : name.slice(at + prefix.length);
    if (/^-?\d+$/.test(digits)) return { name, prefix, sequence: Number(digits) };
  }
  return undefined;
}

/** Compares modulo 2^32, because some servers wrap from 2147483647 to -2147483648. */
function bySequence(a: Contender, b: Contender): number {
  return (a.sequence - b.sequence) | 0 || (a.name < b.name ? -1 : 1);
}

/**
 * Orders by czxid once the sequence has overflowed, and drops deleted nodes. Some servers stay at 2147483647; Apache's
 * also hand out -2147483648 while an earlier create is in flight.
 */
export async function byCreation(zk: ZooKeeper, parent: string, contenders: Contender[]): Promise<Contender[]> {
  if (!contenders.some(({ sequence }) => mayRepeat(sequence))) return contenders;
  const aged = contenders.map(async (contender) => {
    const stat = await retry(() => zk.exists(childPath(parent, contender.name)));
    return stat === null ? [] : [{ contender, czxid: stat.czxid }];
  });
  const present = (await Promise.all(aged)).flat();
  return present.sort((a, b) => a.czxid - b.czxid).map(({ contender }) => contender);
}

/** Up to this length, listing again is as cheap as asking for some nodes. */
const SHORT = 100;
/** Apache 3.9.7 refuses more than 1,000 reads in a multiRead by default. */
const CONFIRMED_MAX = 512;
/** Clients of servers before 3.6, which close the connection after a multiRead. */
const WITHOUT_MULTI_READ: WeakSet<ZooKeeper> = new WeakSet();

/** A listing stays useful: every node that it lacks is newer than all that it has, so only deletions need checking. */
export class Listing {
  readonly #zk: ZooKeeper;
  readonly #parent: string;
  /** Removals are at the end of this array, where they are cheap. */
  readonly #newestFirst: Contender[];

  constructor(zk: ZooKeeper, parent: string, oldestFirst: readonly Contender[] = []) {
    this.#zk = zk;
    this.#parent = parent;
    this.#newestFirst = oldestFirst.toReversed();
  }

  get length(): number {
    return this.#newestFirst.length;
  }

  at(index: number): Contender | undefined {
    return this.#newestFirst[this.length - 1 - index];
  }

  oldest(count: number): Contender[] {
    return this.#newestFirst.slice(Math.max(this.length - count, 0)).reverse();
  }

  /** Removes nodes that are among the oldest `count`. */
  drop(deleted: readonly Contender[], count: number = deleted.length): void {
    const names = new Set(deleted.map(({ name }) => name));
    const oldest = this.#newestFirst.splice(Math.max(this.length - count, 0));
    this.#newestFirst.push(...oldest.filter(({ name }) => !names.has(name)));
  }

  /** Drops and returns the deleted nodes among the oldest `count`, in one request. Undefined: list again instead. */
  async confirm(count: number): Promise<Contender[] | undefined> {
    const zk = this.#zk;
    if (this.length <= SHORT || count > Math.min(this.length / 2, CONFIRMED_MAX) || WITHOUT_MULTI_READ.has(zk))
      return undefined;
    const asked = this.oldest(count);
    try {
      // There is no `exists` in a multiRead, and the data may be large.
      const results = await zk.multiRead(
        asked.map(({ name }) => ({ type: "getChildren", path: childPath(this.#parent, name) })),
      );
      const isDeleted = results.map((result) => result.type === "error" && result.error.code === "NONODE");
      const deleted = asked.filter((_, index) => isDeleted[index]);
      this.drop(deleted, count);
      return deleted;
    } catch (error) {
      if (isZooKeeperError(error, "UNIMPLEMENTED")) WITHOUT_MULTI_READ.add(zk);
      return undefined;
    }
  }
}
