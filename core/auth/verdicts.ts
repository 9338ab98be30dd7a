/**
 * A cache of slow ACL checks. One multiRead can check a node sixty thousand times, an ACL can have as many entries, and
 * a connection hundreds of ids. Only speed depends on this cache.
 */
import type { Acl, Id } from "../protocol/data.ts";

/** Keyed by the identity of the ids and the ACL: both arrays are replaced, never changed. */
export class Verdicts {
  readonly #known = new WeakMap<readonly Id[], WeakMap<readonly Acl[], Map<number, boolean>>>();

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
