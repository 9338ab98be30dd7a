/**
 * Reference model of `maxTreeBytes`. It counts the nodes as the manual says. The ACLs and the configuration are not
 * counted, so a server's figure may be higher, by at most `slack`.
 */
import { utf8Length } from "../../core/jute/utf8.ts";
import type { Node } from "./quota-model.ts";

const NODE_BYTES = 250;
/** Ephemeral nodes and containers up to this size may take the tree a sixteenth beyond its bound. */
export const SMALL_NODE_BYTES: number = NODE_BYTES + 4096;
const WITH_RESERVE = 17 / 16;

export interface SizeRule {
  readonly bytes: number;
  readonly slack: number;
}

/** What a write would add to the tree. */
export interface Growth {
  readonly bytes: number;
  /** The part of it that goes to small ephemeral nodes and containers. */
  readonly reserved: number;
  /** It sets an ACL, which may be new to the tree. */
  readonly hasAcl: boolean;
}

export function sizeOf(path: string, node: Node | undefined): number {
  return node === undefined ? 0 : NODE_BYTES + utf8Length(path) + (node.data?.length ?? 0);
}

/** Why a write with this growth must be refused, or must not be. Undefined if the server's decision is right. */
export function explainSize(
  nodes: ReadonlyMap<string, Node>,
  { bytes, reserved, hasAcl }: Growth,
  isRefused: boolean,
  rule: SizeRule,
): string | undefined {
  if (!isRefused && bytes <= 0) return undefined;
  const after = nodes.entries().reduce((sum, [path, node]) => sum + sizeOf(path, node), bytes);
  const bound = rule.bytes * (reserved > 0 && bytes <= reserved ? WITH_RESERVE : 1);
  if (!isRefused) return after <= bound ? undefined : `takes the tree to ${after} bytes, beyond its bound of ${bound}`;
  if (bytes <= 0 && !hasAcl) return "is refused for a full tree, which it does not enlarge";
  return after + rule.slack > bound ? undefined : `is refused with ${after} bytes in a tree that may have ${bound}`;
}
