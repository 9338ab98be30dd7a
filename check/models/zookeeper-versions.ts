/**
 * The model of ZooKeeper's tree, for a history in which a version may come to -1. Some leaders skip that version, and a
 * write without a reply does not show whether its leader did. So a state is every tree that fits the outputs so far.
 */
import type { Model } from "../model.ts";
import type { ZooKeeperInput, ZooKeeperOutput } from "./zookeeper-operations.ts";
import { partitionNodes } from "./zookeeper-parts.ts";
import type { InitialNode, Nodes } from "./zookeeper.ts";
import { stepWith, zookeeper } from "./zookeeper.ts";

/** More writes to one node than a history has that can be checked. */
const WRITES_MAX = 2 ** 24;
const STEPS = [stepWith(0), stepWith(-1)];

export function mayReachMinusOne({ version = 0 }: InitialNode): boolean {
  return version < -1 && version >= -WRITES_MAX;
}

export function withEitherLeader(
  tree: Nodes,
  initial: ReadonlyMap<string, InitialNode>,
): Model<readonly Nodes[], ZooKeeperInput, ZooKeeperOutput> {
  return {
    ...(zookeeper as Model<unknown, ZooKeeperInput, ZooKeeperOutput>),
    init: () => [tree],
    step(trees, input, output) {
      const fitting = trees.flatMap((nodes) => STEPS.flatMap((step) => step(nodes, input, output) ?? []));
      if (fitting.length === 0) return undefined;
      const distinct = new Map(fitting.map((nodes) => [nodes.id, nodes]));
      return [...distinct.values()].sort((a, b) => a.id - b.id);
    },
    keyOf: (trees) => trees.map(({ id }) => id).join(),
    partition: (operations) => partitionNodes(operations, initial).map((part) => ({ ...part, outputsNarrow: true })),
  };
}
