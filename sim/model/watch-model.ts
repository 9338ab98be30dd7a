/**
 * Reference model of one connection's watches (Java: WatchManager, DataTree.setWatches): the watches of each
 * path, and the queue of events that the server must still deliver.
 */
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import { EventType } from "../../core/protocol/headers.ts";
import type { Rearmed } from "../workload/history.ts";
import { isCounterFull } from "./counter-model.ts";
import type { Rules } from "./request-model.ts";
import { mayDo } from "./request-model.ts";
import type { Change, TreeModel } from "./tree-model.ts";
import { Groups } from "../base/groups.ts";
import { ancestorsOf, parentOf } from "./tree-model.ts";
import type { Watch as ClientWatch } from "../workload/steps.ts";
import { eventName } from "../workload/watches.ts";
import type { Finding } from "../base/finding.ts";
import { finding } from "../base/finding.ts";

type Table = "data" | "child";
type Mode = "standard" | "persistent" | "recursive";
interface Watch {
  readonly table: Table;
  readonly mode: Mode;
}
export interface PendingEvent {
  readonly type: number;
  readonly path: string;
  /** The zxid of the change; -1 for a missed change that setWatches reports. */
  readonly zxid: number;
  /** Only a new credential allows it, which the server may have received after the change. */
  readonly isOptional?: true;
}

export function formatEvent({
  type,
  path,
  zxid = -1,
}: {
  type: number;
  path: string;
  zxid: number | undefined;
}): Finding {
  return finding`${eventName(type)} ${{ watch: path }}${zxid === -1 ? "" : finding` (${{ zxid }})`}`;
}

const REMOVES: Readonly<Record<string, (watch: Watch) => boolean>> = {
  children: ({ table, mode }) => table === "child" && mode === "standard",
  data: ({ table, mode }) => table === "data" && mode === "standard",
  persistent: ({ mode }) => mode === "persistent",
  persistentRecursive: ({ mode }) => mode === "recursive",
  any: () => true,
};

export class WatchModel {
  readonly #watches = new Groups<string, Watch>();
  readonly pending: PendingEvent[] = [];
  users: readonly string[] = [];
  /** With the users that were added since the last reply that has a zxid. */
  #newUsers: readonly string[] = [];
  readonly #rules: Pick<Rules, "skipAcl">;

  constructor(rules: Pick<Rules, "skipAcl">) {
    this.#rules = rules;
  }

  /** The reply to an auth packet has no zxid, so it is unknown which changes came before it. */
  onAuthenticated(users: readonly string[]): void {
    this.#newUsers = users;
  }
  /** Any other reply. Its request may have been sent before an auth packet that overtook it. */
  onReply(users: readonly string[] = this.users): void {
    this.users = this.#newUsers = users.length > this.#newUsers.length ? users : this.#newUsers;
  }

  #add(table: Table, path: string, mode: Mode = "standard"): void {
    if (this.#watches.get(path).some((one) => one.table === table && one.mode === mode)) return;
    this.#watches.add(path, { table, mode });
  }
  add({ kind, path }: ClientWatch): void {
    if (kind === "persistent recursive") return this.#add("data", path, "recursive");
    if (kind !== "persistent") return this.#add(kind === "child" ? "child" : "data", path);
    this.#add("data", path, "persistent");
    this.#add("child", path, "persistent");
  }
  has(path: string, type: string): boolean {
    return this.#watches.get(path).some(REMOVES[type]!);
  }
  remove(path: string, type: string): void {
    this.#watches.remove(path, REMOVES[type]!);
  }

  /** Call it for each applied change. `acl`: the node's ACL, or its last one if it was deleted. */
  onChange(path: string, change: Change, zxid: number, acl: readonly Acl[], parentAcl: readonly Acl[]): void {
    if (this.#watches.size === 0) return;
    if (change === "changed") return void this.#fire("data", EventType.nodeDataChanged, path, zxid, acl);
    if (change === "created") this.#fire("data", EventType.nodeCreated, path, zxid, acl);
    // A client with a data watch and a child watch on the node gets only one NodeDeleted.
    else if (!this.#fire("data", EventType.nodeDeleted, path, zxid, acl)) {
      this.#fire("child", EventType.nodeDeleted, path, zxid, acl);
    } else this.#consume("child", path);
    this.#fire("child", EventType.nodeChildrenChanged, parentOf(path), zxid, parentAcl);
  }

  /**
   * Models setWatches: a watch that missed a change fires at once, and the others are set again. Without READ
   * permission it is used up without an event. A deleted node has no ACL, so NodeDeleted is always sent.
   */
  rearm(
    { seen, data, exist, child, persistent, recursive }: Rearmed,
    model: TreeModel,
    users: readonly string[] = this.users,
  ): void {
    const queue = (type: number, path: string): void => {
      const node = model.nodes.get(path);
      if (node === undefined || mayDo(node.acl, Perms.READ, users, this.#rules))
        this.pending.push({ type, path, zxid: -1 });
    };
    // Only the present state decides (limit: one-shot-watch-gap).
    for (const path of data) {
      const node = model.nodes.get(path);
      if (node === undefined) queue(EventType.nodeDeleted, path);
      else if (node.mzxid > seen) queue(EventType.nodeDataChanged, path);
      else this.#add("data", path);
    }
    for (const path of exist) {
      if (model.nodes.has(path)) queue(EventType.nodeCreated, path);
      else this.#add("data", path);
    }
    for (const path of child) {
      const node = model.nodes.get(path);
      if (node === undefined) queue(EventType.nodeDeleted, path);
      else if (node.pzxid > seen || isCounterFull(node.cversion)) queue(EventType.nodeChildrenChanged, path);
      else this.#add("child", path);
    }
    // These get no event for what they missed (limit: persistent-watch-gap).
    for (const path of persistent) this.add({ kind: "persistent", path });
    for (const path of recursive) this.add({ kind: "persistent recursive", path });
  }

  /**
   * Returns whether a watch matched. Without READ permission no event is sent, but a one-shot watch is used up
   * (limit: watch-permission).
   */
  #fire(table: Table, type: number, path: string, zxid: number, acl: readonly Acl[]): boolean {
    const isRecursive = (watch: Watch): boolean => watch.table === table && watch.mode === "recursive";
    const isHit =
      this.#watches.get(path).some((watch) => watch.table === table) ||
      ancestorsOf(path).some((above) => this.#watches.get(above).some(isRecursive));
    if (!isHit) return false;
    this.#consume(table, path);
    if (mayDo(acl, Perms.READ, this.users, this.#rules)) this.pending.push({ type, path, zxid });
    else if (mayDo(acl, Perms.READ, this.#newUsers, this.#rules))
      this.pending.push({ type, path, zxid, isOptional: true });
    return true;
  }
  #consume(table: Table, path: string): void {
    this.#watches.remove(path, (watch) => watch.table === table && watch.mode === "standard");
  }
}
