/** The model of ZooKeeper's tree, for a history that begins with nodes. */
import type { Model } from "../model.ts";
import { isRecord, textOf } from "../values.ts";
import type { ZooKeeperInput, ZooKeeperOutput } from "./zookeeper-operations.ts";
import { parentOf, partitionNodes } from "./zookeeper-parts.ts";
import { mayReachMinusOne, withEitherLeader } from "./zookeeper-versions.ts";
import type { InitialNode } from "./zookeeper.ts";
import { treeWith, zookeeper } from "./zookeeper.ts";
import { willAllocate } from "../memory.ts";

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
/** A version is negative after 2^31 writes. */
const isVersion = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= -(2 ** 31);
const FIELDS: ReadonlyMap<string, (value: unknown) => boolean> = new Map([
  ["data", (value) => typeof value === "string"],
  ["version", isVersion],
  ["counter", isCount],
  ["session", (value) => typeof value === "string" && !value.startsWith("/")],
]);

/** `initial` has the data of each path, or its {@link InitialNode}. Parents that it leaves out are empty. */
export function zookeeperWith(
  initial: Readonly<Record<string, unknown>>,
): Model<unknown, ZooKeeperInput, ZooKeeperOutput> {
  const nodes = new Map<string, InitialNode>();
  const add = (path: string): void => {
    if (path !== "/" && !nodes.has(parentOf(path))) add(parentOf(path));
    willAllocate(256);
    nodes.set(path, nodeOf(path, Object.hasOwn(initial, path) ? initial[path] : ""));
  };
  for (const path of Object.keys(initial)) {
    if (!/^(\/|(\/[^/]+)+)$/.test(path)) throw new TypeError(`${textOf(path)} in the initial state is no path`);
    add(path);
  }
  const tree = treeWith(nodes);
  if ([...nodes.values()].some(mayReachMinusOne)) return withEitherLeader(tree, nodes);
  return { ...zookeeper, init: () => tree, partition: (operations) => partitionNodes(operations, nodes) };
}

function nodeOf(path: string, given: unknown): InitialNode {
  if (typeof given === "string") return { data: given };
  if (isRecord(given) && Object.entries(given).every(([name, value]) => FIELDS.get(name)?.(value))) return given;
  const form = 'its data as text, or some of {"data": "…", "version": 0, "counter": 0, "session": "name"}';
  throw new TypeError(`the initial state of ${path} is ${form}, not ${textOf(given)}`);
}
