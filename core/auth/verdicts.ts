/**
 * A cache of slow ACL checks. One multiRead can check a node sixty thousand times, an ACL can have as many entries, and
 * a connection hundreds of ids. Only speed depends on this cache.
 */
import { KeyedMap } from "../base/keyed-map.ts";
import type { Acl, Id } from "../protocol/data.ts";

/** A connection's ids. It can add many only with the digest scheme, whose ids match if they are equal. */
export interface IndexedIds {
  readonly digests: ReadonlyMap<string, true>;
  readonly others: readonly Id[];
}

/** Keyed by the identity of the ids and the ACL: both arrays are replaced, never changed. */
export class Verdicts {
  readonly #known = new WeakMap<readonly Id[], WeakMap<readonly Acl[], Map<number, boolean>>>();
  readonly #indexed = new WeakMap<readonly Id[], IndexedIds>();

  indexOf(ids: readonly Id[]): IndexedIds {
    let indexed = this.#indexed.get(ids);
    if (indexed !== undefined) return indexed;
    const digests = new KeyedMap(ids.filter(({ scheme }) => scheme === "digest").map(({ id }) => [id, true] as const));
    indexed = { digests, others: ids.filter(({ scheme }) => scheme !== "digest") };
    this.#indexed.set(ids, indexed);
    return indexed;
  }

  /** The cached result of `check` for these arguments. */
  of(ids: readonly Id[], acl: readonly Acl[], perm: number, check: () => boolean): boolean {
    let byList = this.#known.get(ids);
    if (byList === undefined) this.#known.set(ids, (byList = new WeakMap()));
    let byPerm = byList.get(acl);
    if (byPerm === undefined) byList.set(acl, (byPerm = new Map()));
    let verdict = byPerm.get(perm);
    if (verdict === undefined) byPerm.set(perm, (verdict = check()));
    return verdict;
  }
}
