/** Checks, validates and masks ACLs (Java: ZooKeeperServer.checkACL and PrepRequestProcessor.fixupACL). */
import { KeyedMap } from "../base/keyed-map.ts";
import { Code } from "../protocol/codes.ts";
import type { Acl, Id, RawAcl } from "../protocol/data.ts";
import { OPEN_ACL_UNSAFE, Perms } from "../protocol/data.ts";
import { SUPER_SCHEME } from "./providers.ts";
import type { AuthProviders } from "./providers.ts";

/** More entries than a packet of the default size can hold. It bounds the expansion of `auth` entries. */
const ENTRIES_MAX = 100_000;

/** The result of a check with more comparisons than this is cached for each connection. */
const COMPARISONS_FEW = 64;

/** The ids of an unauthenticated client, which has only the permissions of `world:anyone`. */
export const NO_IDS: readonly Id[] = [];

/** Whether a connection with `ids` has any of the bits `perm` on a node with the list `acl`. An empty list allows. */
export function checkAcl(
  providers: AuthProviders,
  acl: readonly Acl[],
  perm: number,
  ids: readonly Id[],
  skipAcl: boolean,
): boolean {
  if (skipAcl || acl.length === 0) return true;
  if (acl.length * (ids.length + 1) <= COMPARISONS_FEW) return allows(providers, acl, perm, ids);
  return providers.verdicts.of(ids, acl, perm, () => allowsOfMany(providers, acl, perm, ids));
}

/** {@link allows} without comparing every entry with every id. */
function allowsOfMany(providers: AuthProviders, acl: readonly Acl[], perm: number, ids: readonly Id[]): boolean {
  const { digests, others } = providers.verdicts.indexOf(ids);
  const isMine = ({ perms, scheme, id }: Acl): boolean =>
    (perms & perm) !== 0 && scheme === "digest" && digests.has(id);
  return allows(providers, acl, perm, others) || (providers.has("digest") && acl.some(isMine));
}

function allows(providers: AuthProviders, acl: readonly Acl[], perm: number, ids: readonly Id[]): boolean {
  if (anyoneMay(acl, perm)) return true;
  for (const id of ids) if (id.scheme === SUPER_SCHEME) return true;
  for (const entry of acl) {
    if ((entry.perms & perm) === 0) continue;
    for (const id of ids) {
      if (id.scheme === entry.scheme && providers.matches(entry.scheme, id.id, entry.id)) return true;
    }
  }
  return false;
}

function isOpen({ perms, scheme, id }: RawAcl): boolean {
  return perms === Perms.ALL && scheme === "world" && id === "anyone";
}

/** Whether `world:anyone` has one of the bits `perm`. This decides nearly every check, so it comes first. */
function anyoneMay(acl: readonly Acl[], perm: number): boolean {
  for (const entry of acl) {
    if ((entry.perms & perm) !== 0 && entry.id === "anyone" && entry.scheme === "world") return true;
  }
  return false;
}

/**
 * The ACL to store for one that a client sent: duplicates are dropped, and `auth` is replaced by the sender's ids. Or
 * the error code: INVALIDACL, or MARSHALLINGERROR where Java throws on a null id.
 */
export function fixupAcl(
  providers: AuthProviders,
  acl: readonly RawAcl[] | null,
  ids: readonly Id[],
): readonly Acl[] | typeof Code.INVALIDACL | typeof Code.MARSHALLINGERROR {
  if (acl === null || acl.length === 0) return Code.INVALIDACL;
  // Nearly every create has this ACL. One shared array is also the fastest to intern.
  if (acl.length === 1 && isOpen(acl[0]!)) return OPEN_ACL_UNSAFE;
  let own: readonly Id[] | undefined;
  const fixed: Acl[] = [];
  for (const entry of withoutDuplicates(acl)) {
    const { perms, scheme, id } = entry;
    if (scheme === null) return Code.INVALIDACL;
    if (scheme === "auth") {
      own ??= ids.filter((mine) => providers.authenticates(mine.scheme));
      if (own.length === 0 || fixed.length + own.length > ENTRIES_MAX) return Code.INVALIDACL;
      for (const mine of own) fixed.push({ perms, scheme: mine.scheme, id: mine.id });
      continue;
    }
    if (id === null) return scheme === "world" || providers.has(scheme) ? Code.MARSHALLINGERROR : Code.INVALIDACL;
    const valid = scheme === "world" ? id === "anyone" : providers.isValidId(scheme, id);
    if (!valid) return Code.INVALIDACL;
    fixed.push({ perms, scheme, id });
  }
  return fixed;
}

/** The ACL as shown to clients without ADMIN: digests are hidden, to prevent offline password guessing. */
export function maskDigestIds(acl: readonly Acl[]): readonly Acl[] {
  if (!acl.some((entry) => entry.scheme === "digest")) return acl;
  return acl.map((entry) => {
    const colon = entry.scheme === "digest" ? entry.id.indexOf(":") : -1;
    return colon < 0 ? entry : { perms: entry.perms, scheme: entry.scheme, id: `${entry.id.slice(0, colon)}:x` };
  });
}

/** A packet's worth of entries may be hostile: comparing all pairs would take seconds. */
function withoutDuplicates(acl: readonly RawAcl[]): readonly RawAcl[] {
  if (acl.length === 1) return acl;
  const seen = new KeyedMap<string, true>();
  return acl.filter(({ perms, scheme, id }) => {
    const key = ` ${perms} ${scheme === null ? "null" : scheme.length} ${scheme} ${id === null ? "null" : "id"} ${id}`;
    return seen.size < seen.set(key, true).size;
  });
}
