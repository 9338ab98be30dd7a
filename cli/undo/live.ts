/** Reads the nodes of a running ensemble, and bounds the requests that are in flight. */
import { counterOf } from "../../core/client/counters.ts";
import type { CodeName } from "../../core/client/errors.ts";
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { ZooKeeper } from "../../core/client/zookeeper.ts";
import type { Acl, Stat } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { CommandError } from "../shell/types.ts";
import { grantsMore, isProvisional, isSameAcl } from "./acls.ts";

/** Each reply may have a megabyte. */
export const NODES_IN_FLIGHT = 200;
/** A batch is one txn, which other clients wait for. It stays far below the default jute.maxbuffer. */
export const BATCH_NODES = 100;
export const BATCH_BYTES: number = 64 * 1024;
/** Of writes. Ctrl-C cannot take back the requests that are in flight. */
const IN_FLIGHT = 16;
export const ATTEMPTS = 10;

export interface Session {
  readonly zk: ZooKeeper;
  readonly signal: AbortSignal;
}

/** Versions wrap, so this takes the shorter way round. Negative if `to` is the earlier one. */
export function versionsBetween(from: number, to: number): number {
  return (to - from) | 0;
}

export async function readCounter({ zk, signal }: Session, path: string): Promise<number> {
  return counterOf((await zk.getACL(path, { signal })).stat);
}

export interface Existing {
  /** Each is undefined if this client may not read it. */
  readonly data: Uint8Array | null | undefined;
  readonly acl: readonly Acl[] | undefined;
  readonly stat: Stat | undefined;
}

/** Undefined if there is no such node. */
export function inspect({ zk, signal }: Session, path: string, withData = true): Promise<Existing | undefined> {
  const [options, ifDenied] = [{ signal, retry: true }, unless("NOAUTH")];
  const reading = withData ? zk.getData(path, options).catch(ifDenied) : undefined;
  return Promise.all([reading, zk.getACL(path, options).catch(ifDenied)]).then(
    ([content, access]) => ({ data: content?.data, acl: access?.acl, stat: content?.stat ?? access?.stat }),
    unless("NONODE"),
  );
}

/** How an existing node compares with the exported one. A field is undefined if this client may not read it. */
export interface Live {
  readonly version: number | undefined;
  readonly aversion: number | undefined;
  readonly counter: number | undefined;
  readonly hasOtherData: boolean | undefined;
  readonly hasOtherAcl: boolean | undefined;
  readonly hasNarrowerAcl: boolean | undefined;
  readonly hasMoreReaders: boolean | undefined;
  /** It has the ACL `setTo`, as far as this client may see, and that is not the exported one. */
  readonly hasWrongAcl: boolean | undefined;
  readonly isBlank: boolean;
  /** It has the exported czxid. */
  readonly isOriginal: boolean;
  readonly isEphemeral: boolean;
  /** An interrupted import has left it with a provisional ACL. */
  readonly isUnfinished: boolean;
}

/** It was created without data, and has never been written. */
export const isBlank = ({ version, dataLength }: Stat): boolean => version === 0 && dataLength === 0;

export async function compare(session: Session, node: ExportedNode): Promise<Live | undefined> {
  const { path, setTo } = node;
  const existing = await inspect(session, path, setTo === undefined);
  if (existing === undefined) return undefined;
  const { data, acl, stat } = existing;
  const isUnfinished = acl !== undefined && stat?.aversion === 0 && isProvisional(acl, node.acl);
  return {
    version: stat?.version,
    aversion: stat?.aversion,
    counter: stat && counterOf(stat),
    hasOtherData: data === undefined ? (isUnfinished ? false : undefined) : !isSameData(data, node.data),
    hasOtherAcl: acl && !isUnfinished && !isSameAcl(acl, node.acl),
    hasNarrowerAcl: acl && grantsMore(node.acl, acl, Perms.ALL),
    hasMoreReaders: acl && grantsMore(acl, node.acl, Perms.READ),
    hasWrongAcl: acl && setTo && isSameAcl(acl, setTo) && !isSameAcl(setTo, node.acl),
    isBlank: stat !== undefined && isBlank(stat),
    isOriginal: stat !== undefined && stat.czxid === node.czxid,
    isEphemeral: stat !== undefined && stat.ephemeralOwner !== 0n,
    isUnfinished,
  };
}

/** The scheme `auth` stands for the identities that this client has proved. Without any, it has only its address. */
export async function identityOf({ zk, signal }: Session): Promise<Omit<Acl, "perms">> {
  const proved = { scheme: "auth", id: "" };
  if (zk.addedAuth().some(({ scheme }) => scheme === "digest")) return proved;
  const identities = (await zk.whoAmI({ signal, retry: true }).catch(unless("UNIMPLEMENTED"))) ?? [];
  if (identities.some(({ scheme }) => scheme !== "ip")) return proved;
  if (identities[0] !== undefined) return { scheme: "ip", id: identities[0].user };
  throw new CommandError("The export has nodes with restricted ACLs. Authenticate with addauth first");
}

/** For `catch`: rethrows every other error. */
export function unless(...codes: readonly CodeName[]): (error: unknown) => undefined {
  return (error) => {
    if (!isZooKeeperError(error, ...codes)) throw error;
  };
}

export function isSameData(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : Buffer.compare(a, b) === 0;
}

/** Begins `act` for the items in order, with a limited number under way. The first error ends it. */
export async function inWindow<Item>(
  items: Iterable<Item>,
  act: (item: Item) => Promise<unknown>,
  most: number = IN_FLIGHT,
): Promise<void> {
  const iterator = items[Symbol.iterator]();
  const errors: unknown[] = [];
  const work = async (): Promise<void> => {
    try {
      for (let next; errors.length === 0 && (next = iterator.next()).done !== true;) await act(next.value);
    } catch (error) {
      errors.push(error);
    }
  };
  await Promise.all(Array.from({ length: most }, work));
  if (errors.length > 0) throw errors[0];
}
