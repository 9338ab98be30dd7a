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

/** A node or a session, and how the history's operations use it. */
class Entity {
  readonly name: string;
  /** Its parent; absent for the root. */
  readonly parent: Entity | undefined;
  /** Its parent in the union-find forest; itself if it represents the part. */
  tied: Entity = this;
  /** An operation creates exactly this path. */
  isWanted = false;
  /** The operation that created it, if that certainly succeeded and did nothing else. */
  created: NodeOperation | undefined;
  /** An operation tries to delete it, or its session may end. */
  isRemovable = false;
  /** Nodes below it get sequence numbers. */
  isNumbering = false;
  /** The time of the first call on any node below it. */
  used = Infinity;
  /** Set on the representative of a part. */
  part: { readonly operations: NodeOperation[]; readonly before: Set<NodeOperation> } | undefined;

  constructor(name: string, parent: Entity | undefined) {
    this.name = name;
    this.parent = parent;
  }

  get root(): Entity {
    let root = this.tied;
    while (root.tied !== root) root = root.tied;
    this.tied = root;
    return root;
  }

  tieTo(other: Entity): void {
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
  const entities = new Map<string, Entity>();
  const touched = operations.map((operation) => touch(entities, operation));
  for (const entity of entities.values()) {
    const { parent } = entity;
    if (parent !== undefined && (parent.isNumbering || !parent.isSettled)) entity.tieTo(parent);
  }
  tieWhatLiesBetween(entities.values());
  for (const [index, operation] of operations.entries()) {
    const { root } = touched[index]!;
    root.part ??= { operations: [], before: new Set() };
    root.part.operations.push(operation);
  }
  const parts: Part<ZooKeeperInput, ZooKeeperOutput>[] = [];
  for (const entity of entities.values()) if (entity.parent !== undefined) addParents(entity.root, entity.parent);
  for (const { name, part } of entities.values()) {
    if (part !== undefined) parts.push({ name, operations: part.operations, before: [...part.before] });
  }
  return parts;
}

/** A part's setup must precede all its operations, so a node whose parent is checked in the part joins it too. */
function tieWhatLiesBetween(entities: Iterable<Entity>): void {
  const all = [...entities];
  for (let isTied = true; isTied;) {
    isTied = false;
    for (const entity of all) {
      const between: Entity[] = [];
      // The root always exists.
      for (let above = entity.parent; above?.parent !== undefined; above = above.parent) {
        if (above.root !== entity.root) between.push(above);
        else if (between.length > 0) {
          for (const one of between.splice(0)) one.tieTo(entity);
          isTied = true;
        }
      }
    }
  }
}

/** Records how the operation uses each node that it touches, joins them into one part, and returns one of them. */
function touch(entities: Map<string, Entity>, operation: NodeOperation): Entity {
  const { input, called, returned, output } = operation;
  const all = input.f === "multi" ? input.operations : [input];
  // An empty multi can go into any part.
  let touched = all.length === 0 ? find(entities, "/") : undefined;
  for (const one of all) {
    const isNumbered = one.f === "create" && one.sequential === true;
    const name = one.f === "closeSession" ? one.session : isNumbered ? parentOf(one.path) : one.path;
    const entity = find(entities, name);
    if (touched === undefined) touched = entity;
    else entity.tieTo(touched);
    const parent = isNumbered ? entity : entity.parent;
    if (parent !== undefined) parent.used = Math.min(parent.used, called);
    entity.isRemovable ||= one.f === "delete";
    if (one.f !== "create") continue;
    if (isNumbered) entity.isNumbering = true;
    else {
      entity.isWanted = true;
      const isCertain = returned !== Infinity && output !== undefined && output.error === undefined;
      if (isCertain && input.f === "create") entity.created = operation;
    }
    if (one.session === undefined) continue;
    entity.isRemovable ||= !isNumbered;
    find(entities, one.session).tieTo(touched);
  }
  return touched!;
}

function find(entities: Map<string, Entity>, name: string): Entity {
  let entity = entities.get(name);
  if (entity === undefined) {
    const hasParent = name.startsWith("/") && name !== "/";
    entities.set(name, (entity = new Entity(name, hasParent ? find(entities, parentOf(name)) : undefined)));
  }
  return entity;
}

/** The ancestors that the part needs as its setup, from the top down, except those that it checks itself. */
function addParents(root: Entity, node: Entity): void {
  if (node.parent !== undefined) addParents(root, node.parent);
  if (node.created !== undefined && node.root !== root) root.part?.before.add(node.created);
}

/** The parent of a path that contains a slash. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}
