/**
 * Records which sequential nodes an import has brought back. The server cannot tell that: a queue whose restored jobs were
 * consumed looks like one that was created again, and whose newer jobs were consumed.
 *
 * A create is on disk as `sent` before it is sent, and is marked `back` or `unsent` once its outcome is known. For a
 * create without either mark, the parent's counts of creates and deletes may prove that it has not taken effect.
 *
 * An import that succeeds is marked `done`. A node that is deleted after that may have been lost in a second mistake.
 */
import { isZooKeeperError } from "../../core/client/errors.ts";
import type { Stat } from "../../core/protocol/data.ts";
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import { CommandError } from "../shell/types.ts";
import { JournalFile } from "./journal-file.ts";
import type { Session } from "./live.ts";
import { counterOf } from "../../core/client/counters.ts";
import { fullPath } from "./paths.ts";

/** More would save syncs, and leave more creates without a known outcome after an interruption. */
const TXNS_PER_SYNC = 16;

/** A parent's counts before a series of creates. `creates` then grows with each of those that is known to be back. */
interface Counts {
  creates: number;
  readonly deletes: number;
}

interface Txn {
  readonly counts: Counts | undefined;
  readonly isCopy: boolean;
}

interface Back {
  /** The name of the copy, if the node has a new number. */
  readonly copy: string | undefined;
  /** It was there for an import that has succeeded. */
  isDone: boolean;
}

/** What is recorded of one parent's children, by their keys. */
interface Children {
  readonly parent: string;
  readonly id: string;
  /** Its records outlast an import that succeeds. */
  keep: boolean;
  /** Those that this import leaves out. */
  readonly consumed: string[];
  /** Before the first series, and for the last one. */
  first?: Counts | undefined;
  counts?: Counts | undefined;
  readonly sent: Map<string, Txn>;
  readonly back: Map<string, Back>;
}

type Change =
  | { readonly type: "begin"; readonly counts: Counts | undefined; readonly keep: boolean }
  | { readonly type: "sent"; readonly isCopy: boolean }
  | { readonly type: "back"; readonly copy: string | undefined }
  | { readonly type: "unsent" }
  /** Its keys are those that were consumed before. */
  | { readonly type: "done"; readonly keep: boolean };

/** `id` tells the parent from others that have had its path, in any ensemble. */
type Entry = Change & { readonly parent: string; readonly id: string; readonly keys: readonly string[] };

const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
const keyOf = ({ path, czxid }: ExportedNode): string => `${nameOf(path)} ${czxid!}`;
const countsOf = (stat: Stat): Counts => ({ creates: counterOf(stat), deletes: counterOf(stat) - stat.numChildren });

export class Journal {
  readonly file: JournalFile;
  hasEarlierImport = false;
  readonly #isKept: boolean;
  readonly #recorded = new Set<Children>();
  /** The parents that this import is about. The others may be in another ensemble, or at another path. */
  readonly #used = new Set<Children>();
  readonly #session: Session;
  /** By the parent's full path, and then by its id. */
  readonly #parents = new Map<string, Map<string, Children>>();
  /** The parents as last read. */
  readonly #live = new Map<string, { readonly id: string; readonly counts?: Counts }>();

  constructor(session: Session, exportFile: string, isKept: boolean) {
    this.#session = session;
    this.file = new JournalFile(exportFile);
    this.#isKept = isKept;
  }

  async load(): Promise<void> {
    await this.file.read((entry) => this.#apply(entry as Entry, true));
    this.hasEarlierImport = this.#recorded.size > 0;
  }

  /** The other methods need this for a node's parent. Call it after reading the children. */
  async readParent(parent: string): Promise<void> {
    const { zk, signal } = this.#session;
    try {
      const { stat } = await zk.getACL(parent, { signal, retry: true });
      this.#live.set(parent, { id: `${stat.czxid} ${stat.ctime}`, counts: countsOf(stat) });
    } catch (error) {
      if (!isZooKeeperError(error, "NONODE", "NOAUTH")) throw error;
      this.#live.set(parent, { id: error.code });
    }
  }

  /** Begins a series of creates below `parent`. None may be in flight. */
  async begin(parent: string): Promise<void> {
    await this.readParent(parent);
    this.#requireSoleWriter();
    this.#record(parent, { type: "begin", counts: this.#live.get(parent)!.counts, keep: this.#isKept }, []);
  }

  /** Yields each txn once its sequential nodes are on disk as sent. */
  *sending<Item>(
    txns: readonly Item[],
    nodesOf: (txn: Item) => readonly ExportedNode[],
    isCopy: boolean = false,
  ): Generator<Item> {
    for (let at = 0; at < txns.length; at += TXNS_PER_SYNC) {
      const some = txns.slice(at, at + TXNS_PER_SYNC);
      const groups = some.map(nodesOf).filter(({ length }) => length > 0);
      this.#requireSoleWriter();
      for (const nodes of groups) this.#recordAll({ type: "sent", isCopy }, nodes);
      if (groups.length > 0) this.file.sync();
      this.#requireSoleWriter();
      yield* some;
    }
  }

  markBack(nodes: readonly ExportedNode[], copy?: string): void {
    this.#recordAll({ type: "back", copy: copy && nameOf(copy) }, nodes);
  }

  markUnsent(nodes: readonly ExportedNode[]): void {
    this.#recordAll({ type: "unsent" }, nodes);
  }

  markConsumed(node: ExportedNode): void {
    this.#childrenOf(parentPath(node.path)).consumed.push(keyOf(node));
  }

  /** Records that the import has succeeded, or removes the file if no record is needed any more. */
  finish(): void {
    const { file } = this;
    if (!(file.isOpen || this.hasEarlierImport) || file.open() !== undefined) return;
    const own = [...this.#recorded].filter((one) => this.#used.has(one));
    const isNeeded = this.#isKept || own.length < this.#recorded.size || own.some(({ keep }) => keep);
    if (!isNeeded && !file.hasOtherWriter && file.remove()) return;
    for (const { keep, parent, id, consumed } of own)
      file.append({ type: "done", keep: keep || this.#isKept, parent, id, keys: consumed } satisfies Entry);
    file.sync();
  }

  /**
   * Whether an earlier import has brought the node back below the present parent, and the name of its copy. It is not
   * certain if the parent cannot be read, or has gone back, as in a restore.
   */
  earlier(node: ExportedNode): (Back & { readonly isCertain: boolean }) | undefined {
    const parent = parentPath(node.path);
    const [{ back, counts: then }, key] = [this.#childrenOf(parent), keyOf(node)];
    const now = this.#live.get(parent)!.counts;
    if (!back.has(key)) return undefined;
    return { ...back.get(key)!, isCertain: now !== undefined && now.creates >= (then?.creates ?? 0) };
  }

  /** The parent's counter before any import of this file created a sequential node below it, or 0 if it has lost no child. */
  passedBelow(parent: string): number {
    const now = this.#live.get(parent)!.counts;
    return now?.deletes === 0 ? 0 : ((this.#childrenOf(parent).first ?? now)?.creates ?? 0);
  }

  /**
   * Whether an import may have created the node below a parent with another id, and the application may have consumed it
   * there. The server removes a container or a TTL node once it is empty, and the id of an unreadable parent is unknown.
   */
  hadOtherParent(node: ExportedNode, isPersistent: boolean): boolean {
    const [parent, key] = [parentPath(node.path), keyOf(node)];
    const own = this.#childrenOf(parent);
    const all = this.#parents.get(fullPath(this.#session.zk.chroot, parent))!;
    const others = [...all.values()]
      .filter((one) => one !== own && (one.back.has(key) || one.sent.has(key)))
      .filter(({ id }) => !isPersistent || (own.id !== "NONODE" && [id, own.id].includes("NOAUTH")));
    for (const one of others) this.#used.add(one);
    return others.length > 0;
  }

  /**
   * Divides the creates without a known outcome. `away` are children of `parent` that were not found, and all that were
   * found must be marked as back. A txn has not taken effect if the parent has had too few creates or deletes for it.
   */
  judge(
    parent: string,
    away: readonly ExportedNode[],
    mayBeRewritten: (node: ExportedNode) => boolean,
  ): { readonly doubtful: ExportedNode[]; readonly unsent: ExportedNode[] } {
    const [{ sent }, now] = [this.#childrenOf(parent), this.#live.get(parent)!.counts];
    const [doubtful, unsent]: [ExportedNode[], ExportedNode[]] = [[], []];
    for (const [txn, nodes] of Map.groupBy(away, (node) => sent.get(keyOf(node)))) {
      if (txn === undefined) continue;
      const { counts, isCopy } = txn;
      // A copy is found by its data, so it may still exist with other data.
      const deleted = isCopy ? 0 : nodes.filter((node) => !mayBeRewritten(node)).length;
      const isRuledOut =
        now && counts && (now.creates - counts.creates < nodes.length || now.deletes - counts.deletes < deleted);
      (isRuledOut ? unsent : doubtful).push(...nodes);
    }
    return { doubtful, unsent };
  }

  /** Two imports with -renumber would each create a copy. Other imports of one file may run at the same time. */
  #requireSoleWriter(): void {
    if (this.#isKept && this.file.hasOtherWriter)
      throw new CommandError(
        `Another import has written to ${this.file.name}. Wait for its end before you repeat this one`,
      );
  }

  #recordAll(change: Change, nodes: readonly ExportedNode[]): void {
    for (const [parent, siblings] of Map.groupBy(nodes, ({ path }) => parentPath(path)))
      this.#record(parent, change, siblings.map(keyOf));
  }

  #record(parent: string, change: Change, keys: readonly string[]): void {
    const { id } = this.#live.get(parent)!;
    const entry = { ...change, parent: fullPath(this.#session.zk.chroot, parent), id, keys };
    this.file.append(entry);
    this.#apply(entry, false);
  }

  #apply(entry: Entry, isEarlier: boolean): void {
    const children = this.#childrenAt(entry.parent, entry.id);
    const { sent, back } = children;
    this.#recorded.add(children);
    if (!isEarlier) this.#used.add(children);
    if (entry.type === "done") return this.#applyDone(children, entry.keep, new Set(entry.keys));
    if (entry.type === "begin") {
      children.first ??= entry.counts;
      children.counts = entry.counts && { ...entry.counts };
      children.keep ||= entry.keep;
    }
    const txn = entry.type === "sent" ? { counts: children.counts, isCopy: entry.isCopy } : undefined;
    for (const key of entry.keys) {
      const counts = sent.get(key)?.counts;
      if (entry.type === "back" && counts !== undefined) counts.creates++;
      if (entry.type === "back" && isEarlier) back.set(key, { copy: entry.copy, isDone: false });
      else back.delete(key);
      if (txn === undefined) sent.delete(key);
      else sent.set(key, txn);
    }
  }

  #applyDone(children: Children, keep: boolean, consumed: ReadonlySet<string>): void {
    children.keep = keep;
    for (const [key, back] of children.back) back.isDone = !consumed.has(key);
    if (keep) return;
    this.#recorded.delete(children);
    this.#parents.get(children.parent)!.delete(children.id);
  }

  #childrenOf(parent: string): Children {
    const children = this.#childrenAt(fullPath(this.#session.zk.chroot, parent), this.#live.get(parent)!.id);
    this.#used.add(children);
    return children;
  }

  #childrenAt(path: string, id: string): Children {
    if (!this.#parents.has(path)) this.#parents.set(path, new Map());
    const byId = this.#parents.get(path)!;
    if (!byId.has(id)) byId.set(id, { parent: path, id, keep: false, consumed: [], sent: new Map(), back: new Map() });
    return byId.get(id)!;
  }
}
