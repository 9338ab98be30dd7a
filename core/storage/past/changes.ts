/** Lists the changes at or below a path that a server's logs hold. It needs no tree, except for ephemeral nodes. */
import type { SessionId } from "../../base/ids.ts";
import type { Zxid } from "../../base/zxid.ts";
import { OpCode } from "../../protocol/op-codes.ts";
import type { SubTxn, Txn } from "../../protocol/txns.ts";
import { isAtOrBelow } from "../../tree/paths.ts";
import { countWhile } from "../disk/files.ts";
import type { Moment, PastFiles } from "./files.ts";
import { decode, follows, load, loggedFrom } from "./files.ts";

export type ChangeTxn = Exclude<SubTxn, { readonly type: typeof OpCode.check | typeof OpCode.error }>;

export interface Change extends Moment {
  readonly kind: "change";
  readonly session: SessionId;
  readonly txn: ChangeTxn;
  /** The end of the session has deleted its ephemeral node. */
  readonly endsSession: boolean;
  /** It deletes a node that the files show to be ephemeral. */
  readonly deletesEphemeral: boolean;
}

/** Consecutive txns of the logs. Between two such stretches, the logs lack txns. */
export interface Stretch {
  readonly kind: "stretch";
  readonly first: Moment;
  readonly last: Moment;
  /** The last end of a session that may have deleted ephemeral nodes which neither a snapshot nor its txn names. */
  readonly unlistedUntil: Zxid | undefined;
}

/** Yields the changes of each stretch in order, and then that stretch. */
export function* changesBelow(files: PastFiles, root: string): Generator<Change | Stretch> {
  let stretch: { first: Moment; last: Moment; unlistedUntil: Zxid | undefined } | undefined;
  let owners = new Owners(files, root, 0);
  for (const logged of loggedFrom(files, 0)) {
    const { zxid, time } = logged;
    if (stretch === undefined || follows(files, stretch.last.zxid, logged) === "no") {
      if (stretch !== undefined) yield { kind: "stretch", ...stretch };
      stretch = { first: { zxid, time }, last: logged, unlistedUntil: undefined };
      owners = new Owners(files, root, zxid - 1);
    }
    stretch.last = { zxid, time };
    const { header, txn } = decode(logged);
    const session = header.clientId;
    owners.reach(zxid);
    if (txn.type === OpCode.createSession) owners.opened(session);
    const endsSession = txn.type === OpCode.closeSession;
    if (endsSession && txn.paths === undefined && !owners.knowsAllOf(session, zxid)) stretch.unlistedUntil = zxid;
    const txns = endsSession ? owners.closed(session, txn.paths ?? []) : changesIn(txn);
    for (const one of txns) {
      if (!isAtOrBelow(one.path, root)) continue;
      const deletesEphemeral = endsSession || (isDelete(one) && owners.has(one.path));
      owners.changed(session, one);
      yield { kind: "change", zxid, time, session, txn: one, endsSession, deletesEphemeral };
    }
  }
  if (stretch !== undefined) yield { kind: "stretch", ...stretch };
}

/** A multi with an error changes nothing. */
export function changesIn(txn: Txn): readonly ChangeTxn[] {
  const parts: readonly Txn[] = txn.type === OpCode.multi ? txn.txns : [txn];
  if (parts.some(({ type }) => type === OpCode.error)) return [];
  return parts.filter((part): part is ChangeTxn => "path" in part && part.type !== OpCode.check);
}

export function isDelete({ type }: ChangeTxn): boolean {
  return type === OpCode.delete || type === OpCode.deleteContainer;
}

/**
 * The ephemeral nodes below the root. The txn that ends a session may list only some of them, or none. Those from before
 * the logs are in the first snapshot.
 */
class Owners {
  readonly #files: PastFiles;
  readonly #root: string;
  readonly #ownerOf = new Map<string, SessionId>();
  readonly #pathsOf = new Map<SessionId, Set<string>>();
  /** The sessions that began within the logs. */
  readonly #opened = new Set<SessionId>();
  /** The index of the snapshot that is tried next, from the oldest on. -1 once one has loaded. */
  #next: number;
  /** From here on, all ephemeral nodes are known. */
  #knownFrom: number = Infinity;

  /** `after`: the txn before the stretch. */
  constructor(files: PastFiles, root: string, after: number) {
    this.#files = files;
    this.#root = root;
    // The snapshot that a log continues may be named after the last txn of an earlier epoch.
    const { snapshots } = files;
    const base = snapshots[countWhile(snapshots, ({ zxid }) => zxid > after)]?.zxid ?? 0;
    const isEpochStart = after % 2 ** 32 === 0;
    this.#next = countWhile(snapshots, ({ zxid }) => zxid >= (isEpochStart ? base : after)) - 1;
  }

  /** Called before each txn. */
  reach(zxid: Zxid): void {
    while (this.#next >= 0) {
      const next = this.#files.snapshots[this.#next];
      if (next === undefined || next.zxid >= zxid) return;
      const { tree, reader } = load(this.#files, next) ?? {};
      this.#next = tree === undefined ? this.#next - 1 : -1;
      if (tree === undefined) continue;
      this.#knownFrom = Math.max(next.zxid, reader?.writtenUntil ?? 0);
      for (const session of tree.sessionsWithEphemerals())
        for (const node of tree.ephemeralNodesOf(session))
          if (tree.czxid(node) <= next.zxid && isAtOrBelow(tree.path(node), this.#root))
            this.#add(session as SessionId, tree.path(node));
    }
  }

  has(path: string): boolean {
    return this.#ownerOf.has(path);
  }
  knowsAllOf(session: SessionId, zxid: Zxid): boolean {
    return zxid > this.#knownFrom || this.#opened.has(session);
  }
  opened(session: SessionId): void {
    this.#opened.add(session);
  }
  closed(session: SessionId, listed: readonly string[]): ChangeTxn[] {
    const paths = new Set([...listed, ...(this.#pathsOf.get(session) ?? [])]);
    this.#opened.delete(session);
    this.#pathsOf.delete(session);
    return Array.from(paths, (path) => ({ type: OpCode.delete, path }));
  }

  changed(session: SessionId, txn: ChangeTxn): void {
    if ("ephemeral" in txn && txn.ephemeral) this.#add(session, txn.path);
    const owner = isDelete(txn) ? this.#ownerOf.get(txn.path) : undefined;
    if (owner === undefined) return;
    this.#ownerOf.delete(txn.path);
    this.#pathsOf.get(owner)?.delete(txn.path);
  }

  #add(session: SessionId, path: string): void {
    this.#ownerOf.set(path, session);
    this.#pathsOf.set(session, (this.#pathsOf.get(session) ?? new Set<string>()).add(path));
  }
}
