/**
 * Reference model of `maxTreeBytes`. It counts the nodes as the manual says. The ACLs and the configuration are not
 * counted, so a server's figure may be higher, by at most `slack`.
 */
import { utf8Length } from "../../core/jute/utf8.ts";
import type { Node } from "./quota-model.ts";
import type { TreeModel } from "./tree-model.ts";

const NODE_BYTES = 250;
/** Ephemeral nodes, containers and the nodes of quotas up to this size may take the tree a sixteenth beyond its bound. */
export const SMALL_NODE_BYTES: number = NODE_BYTES + 4096;
const WITH_RESERVE = 17 / 16;

export interface SizeRule {
  readonly bytes: number;
  readonly slack: number;
}

/** What a write would add to the tree. */
export interface Growth {
  readonly bytes: number;
  /** The part of it that goes to small nodes of those kinds. */
  readonly reserved: number;
  /** It sets an ACL, which may be new to the tree. */
  readonly hasAcl: boolean;
}

export function sizeOf(path: string, node: Node | undefined): number {
  return node === undefined ? 0 : NODE_BYTES + utf8Length(path) + (node.data?.length ?? 0);
}

/** Why a write with this growth must be refused, or must not be. Undefined if the server's decision is right. */
export function explainSize(
  model: TreeModel,
  { bytes, reserved, hasAcl }: Growth,
  isRefused: boolean,
  rule: SizeRule,
): string | undefined {
  if (!isRefused && bytes <= 0) return undefined;
  const { nodes } = model;
  const after = nodes.entries().reduce((sum, [path, node]) => sum + sizeOf(path, node), bytes);
  const bound = rule.bytes * (reserved > 0 && bytes <= reserved ? WITH_RESERVE : 1);
  // Few ephemeral nodes have a sixteenth of their own, however large the tree is.
  const ephemerals = nodes.values().reduce((count, node) => count + Number(model.isEphemeral(node)), 0);
  if (!isRefused && bytes <= reserved && ephemerals * SMALL_NODE_BYTES + bytes <= rule.bytes / 16) return undefined;
  if (!isRefused) return after <= bound ? undefined : `takes the tree to ${after} bytes, beyond its bound of ${bound}`;
  if (bytes <= 0 && !hasAcl) return "is refused for a full tree, which it does not enlarge";
  return after + rule.slack > bound ? undefined : `is refused with ${after} bytes in a tree that may have ${bound}`;
}
