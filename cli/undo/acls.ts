/** Compares ACLs, and recognizes the provisional ones that nodes have during an import. */
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";

/**
 * A parent whose ACL may keep the importing client out is created with one more entry, which has these permissions. The
 * import removes it at its end. The entry has all permissions if the import must also read or write the node.
 */
export const PROVISIONAL: number = Perms.CREATE | Perms.DELETE | Perms.ADMIN;
/** It follows that entry, so that a repeated import knows its own unfinished nodes. No client has this address. */
export const UNFINISHED: Acl = { scheme: "ip", id: "0.0.0.0/32", perms: PROVISIONAL };

/** A server shows only the user's name of a digest to a client without ADMIN. */
export function isMasked({ scheme, id }: Acl): boolean {
  return scheme === "digest" && id.endsWith(":x");
}

export function isSameAcl(live: readonly Acl[], exported: readonly Acl[]): boolean {
  return (
    live.length === exported.length &&
    live.every((entry, i) => {
      const { scheme, id, perms } = exported[i]!;
      const isSameId = entry.id === id || (isMasked(entry) && id.startsWith(entry.id.slice(0, -1)));
      return entry.scheme === scheme && entry.perms === perms && isSameId;
    })
  );
}

export function isProvisional(live: readonly Acl[], exported: readonly Acl[]): boolean {
  const added = live.slice(exported.length);
  return (
    added.length > 0 &&
    isSameAcl(added.slice(-1), [UNFINISHED]) &&
    added.every(({ perms }) => perms === PROVISIONAL || perms === Perms.ALL) &&
    isSameAcl(live.slice(0, exported.length), exported)
  );
}

export function isOpenToAll(acl: readonly Acl[], needed: number): boolean {
  return acl.some(({ scheme, id, perms }) => scheme === "world" && id === "anyone" && (perms & needed) === needed);
}

/** `acl` gives an identity one of the permissions `among`, which `other` gives neither to it nor to everyone. */
export function grantsMore(acl: readonly Acl[], other: readonly Acl[], among: number): boolean {
  return acl.some(({ scheme, id, perms }) => {
    const own = other.filter((entry) => entry.scheme === "world" || (entry.scheme === scheme && entry.id === id));
    return own.reduce((left, entry) => left & ~entry.perms, perms & among) !== 0;
  });
}
