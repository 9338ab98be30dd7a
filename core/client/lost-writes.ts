/**
 * Finds out which of the writes that lost their replies were certainly not applied.
 *
 * A repeated write could undo another client's later create or delete, which no version guards against. But an applied
 * write sets the node's mzxid, or its parent's pzxid, above every zxid that this client had seen. So a write may be
 * repeated if that field is still older. A create is the exception, if its parent's counter is full.
 */
import type { Zxid } from "../base/zxid.ts";
import type { Stat } from "../protocol/data.ts";
import { OpCode, requestType } from "../protocol/op-codes.ts";
import { isCounterFull } from "./counters.ts";
import { exists, sync } from "./operations.ts";
import type { Operation } from "./operations.ts";
import { parentOf } from "./paths.ts";
import { multi } from "./transactions.ts";

export interface LostWrite {
  readonly operation: Operation<unknown>;
  /** The highest zxid that the client had seen when the call was made. */
  readonly before: Zxid;
}

/** Sends a read. `onReply` is not called if the read fails. */
export type Read = <T>(operation: Operation<T>, onReply: (value: T) => void) => void;

/** A create, a delete or a setData. */
export function isRepeatableWrite({ type }: Operation<unknown>): boolean {
  const field = requestType(type)?.retry;
  return field === "mzxid" || field === "pzxid";
}

/** The node whose stat shows that `operation` was applied; undefined if there is no such node. */
export function changedNode({ type, path }: Operation<unknown>): string | undefined {
  const field = requestType(type)?.retry;
  if (field === "mzxid") return path;
  return field === "pzxid" && path !== undefined ? parentOf(path) : undefined;
}

/** Calls `onUnapplied` for each write that was not applied. Each must have a {@link changedNode}, which is read once. */
export function findUnapplied<Write extends LostWrite>(
  writes: readonly Write[],
  client: { readonly mayWriteLate: boolean },
  read: Read,
  onUnapplied: (write: Write) => void,
): void {
  const byNode = new Map<string, Write[]>();
  for (const write of writes) {
    const node = changedNode(write.operation)!;
    if (byNode.has(node)) byNode.get(node)!.push(write);
    else byNode.set(node, [write]);
  }
  const check = (node: string, group: readonly Write[]): void =>
    read(exists(node), (stat) => {
      if (client.mayWriteLate) return;
      if (stat !== null) return group.filter((write) => isUnchanged(node, stat, write)).forEach(onUnapplied);
      // Had the parent existed since, its deletion would show in the nearest ancestor that is left.
      const recursive = group.filter(({ operation }) => operation.recursive === true);
      const above = parentOf(node);
      if (recursive.length > 0 && above !== undefined) check(above, recursive);
    });
  const [first] = byNode.keys();
  if (first === undefined) return;
  // When sync returns, the leader has decided every request that it has from the lost connection. It accepts no more from
  // there, because the session has moved (Java: SessionMovedException). late-writes.ts has the exception.
  read(sync(first), () => {
    // Only a txn shows the leader's epoch, and it does so even if it fails.
    if (client.mayWriteLate) read(multi([{ type: "check", path: "/" }]), () => {});
    byNode.forEach((group, node) => check(node, group));
  });
}

function isUnchanged(node: string, stat: Stat, { operation, before }: LostWrite): boolean {
  if (requestType(operation.type)?.retry === "mzxid") return stat.mzxid <= before;
  const isCreateOfChild = operation.type !== OpCode.delete && node === changedNode(operation);
  return stat.pzxid <= before && !(isCreateOfChild && isCounterFull(stat));
}
