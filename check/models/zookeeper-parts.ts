/**
 * Partitions ZooKeeper operations. Nodes are not independent: a create depends on its parent, a delete on the children,
 * a sequence number on all sibling creates, and a multi or a session's end touches several nodes. Nodes that an
 * operation links form one part. The exception is a parent that was created once, before any operation below it, and is
 * never a candidate for removal: its children can be checked separately.
 */
import type { Operation } from "../history.ts";
import type { Part } from "../model.ts";
import type { ZooKeeperInput, ZooKeeperOutput } from "./zookeeper.ts";

type NodeOperation = Operation<ZooKeeperInput, ZooKeeperOutput>;

/** A node, or a session, and what all operations together say of it. */
class Thing {
  readonly name: string;
  /** Of a node other than the root. */
  readonly parent: Thing | undefined;
  /** Another thing of the same part, or itself if it stands for the part. */
  tied: Thing = this;
  /** An operation creates exactly this path. */
  isWanted = false;
  /** The operation that made it, if it certainly did and did nothing else. */
  created: NodeOperation | undefined;
  /** An operation tries to delete it, or its session may end. */
  isRemovable = false;
  /** Nodes below it get sequence numbers. */
  isNumbering = false;
  /** When anything below it was first asked for. */
  used = Infinity;
  /** Of the one that stands for a part. */
  part: { readonly operations: NodeOperation[]; readonly before: Set<NodeOperation> } | undefined;

  constructor(name: string, parent: Thing | undefined) {
    this.name = name;
    this.parent = parent;
  }

  get root(): Thing {
    let root = this.tied;
    while (root.tied !== root) root = root.tied;
    this.tied = root;
    return root;
  }

  tieTo(other: Thing): void {
    this.root.tied = other.root;
  }

  /** It exists for all operations below it, or for none. */
  get isSettled(): boolean {
    if (this.parent === undefined) return true;
    if (!this.isWanted) return !this.parent.isNumbering;
    if (this.created === undefined || this.isRemovable) return false;
    return this.created.returned < this.used && this.parent.isSettled;
  }
}

export function partitionNodes(operations: readonly NodeOperation[]): Part<ZooKeeperInput, ZooKeeperOutput>[] {
  const things = new Map<string, Thing>();
  const touched = operations.map((operation) => touch(things, operation));
  for (const thing of things.values()) {
    const { parent } = thing;
    if (parent !== undefined && (parent.isNumbering || !parent.isSettled)) thing.tieTo(parent);
  }
  tieWhatLiesBetween(things.values());
  for (const [index, operation] of operations.entries()) {
    const { root } = touched[index]!;
    root.part ??= { operations: [], before: new Set() };
    root.part.operations.push(operation);
  }
  const parts: Part<ZooKeeperInput, ZooKeeperOutput>[] = [];
  for (const thing of things.values()) if (thing.parent !== undefined) addParents(thing.root, thing.parent);
  for (const { name, part } of things.values()) {
    if (part !== undefined) parts.push({ name, operations: part.operations, before: [...part.before] });
  }
  return parts;
}

/**
 * What a part takes for granted was made before everything in the part: a node whose own parent is judged there belongs there
 * too.
 */
function tieWhatLiesBetween(things: Iterable<Thing>): void {
  const all = [...things];
  for (let isTied = true; isTied;) {
    isTied = false;
    for (const thing of all) {
      const between: Thing[] = [];
      // The root always exists.
      for (let above = thing.parent; above?.parent !== undefined; above = above.parent) {
        if (above.root !== thing.root) between.push(above);
        else if (between.length > 0) {
          for (const one of between.splice(0)) one.tieTo(thing);
          isTied = true;
        }
      }
    }
  }
}

/** Notes what the operation says of everything it touches, ties that together, and returns one of it. */
function touch(things: Map<string, Thing>, operation: NodeOperation): Thing {
  const { input, called, returned, output } = operation;
  const all = input.f === "multi" ? input.operations : [input];
  // A multi without operations can stand anywhere.
  let touched = all.length === 0 ? find(things, "/") : undefined;
  for (const one of all) {
    const isNumbered = one.f === "create" && one.sequential === true;
    const name = one.f === "closeSession" ? one.session : isNumbered ? parentOf(one.path) : one.path;
    const thing = find(things, name);
    if (touched === undefined) touched = thing;
    else thing.tieTo(touched);
    const parent = isNumbered ? thing : thing.parent;
    if (parent !== undefined) parent.used = Math.min(parent.used, called);
    thing.isRemovable ||= one.f === "delete";
    if (one.f !== "create") continue;
    if (isNumbered) thing.isNumbering = true;
    else {
      thing.isWanted = true;
      const isCertain = returned !== Infinity && output !== undefined && output.error === undefined;
      if (isCertain && input.f === "create") thing.created = operation;
    }
    if (one.session === undefined) continue;
    thing.isRemovable ||= !isNumbered;
    find(things, one.session).tieTo(touched);
  }
  return touched!;
}

function find(things: Map<string, Thing>, name: string): Thing {
  let thing = things.get(name);
  if (thing === undefined) {
    const hasParent = name.startsWith("/") && name !== "/";
    things.set(name, (thing = new Thing(name, hasParent ? find(things, parentOf(name)) : undefined)));
  }
  return thing;
}

/** What the part takes for granted, from the top down; what belongs to it, it judges. */
function addParents(root: Thing, node: Thing): void {
  if (node.parent !== undefined) addParents(root, node.parent);
  if (node.created !== undefined && node.root !== root) root.part?.before.add(node.created);
}

/** Of a path with a slash. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}
