/**
 * Splits a history of ZooKeeper operations into parts whose linearizability can be checked separately. Nodes are not
 * independent: a create depends on its parent, a delete on the children, a sequence number on all sibling creates, and
 * a multi or a session's end touches several nodes. Nodes that an operation links form one part. The exception is a
 * parent that was created once, before any operation below it, and is never a candidate for removal: its children can
 * be checked separately, with its create as their setup (`before`).
 */
import type { Operation } from "../history.ts";
import type { Part } from "../model.ts";
import type { ZooKeeperInput, ZooKeeperOutput } from "./zookeeper-operations.ts";
import { willAllocate } from "../memory.ts";

type NodeOperation = Operation<ZooKeeperInput, ZooKeeperOutput>;

/** A node or a session, and how the history's operations use it. */
class Entity {
  readonly name: string;
  readonly parent: Entity | undefined;
  /** Its parent in the union-find forest; itself if it represents the part. */
  link: Entity = this;
  /** An operation creates exactly this path. */
  hasCreate = false;
  /** It exists before the history begins. */
  isInitial = false;
  /** The operation that created it, if that certainly succeeded and did nothing else. */
  created: NodeOperation | undefined;
  /** An operation tries to delete it, or its session may end. */
  isRemovable = false;
  /** Nodes below it get sequence numbers. */
  hasSequentialChildren = false;
  /** The time of the first call on any node below it. */
  used = Infinity;
  /** Set on the representative of a part. */
  part: { readonly operations: NodeOperation[]; readonly before: Set<NodeOperation> } | undefined;

  constructor(name: string, parent: Entity | undefined) {
    this.name = name;
    this.parent = parent;
  }

  get root(): Entity {
    let root = this.link;
    while (root.link !== root) root = root.link;
    this.link = root;
    return root;
  }

  union(other: Entity): void {
    this.root.link = other.root;
  }

  /** Whether the node exists during all operations below it, or during none. */
  get isStable(): boolean {
    if (this.parent === undefined) return true;
    if (this.isInitial) return !this.isRemovable && this.parent.isStable;
    if (!this.hasCreate) return !this.parent.hasSequentialChildren;
    if (this.created === undefined || this.isRemovable) return false;
    return this.created.returned < this.used && this.parent.isStable;
  }
}

export function partitionNodes(
  operations: readonly NodeOperation[],
  initial: Iterable<readonly [path: string, node: { readonly session?: string }]> = [],
): Part<ZooKeeperInput, ZooKeeperOutput>[] {
  const entities = new Map<string, Entity>();
  const touched = operations.map((operation) => touch(entities, operation));
  for (const [path, { session }] of initial) {
    const entity = find(entities, path);
    entity.isInitial = true;
    entity.isRemovable ||= session !== undefined;
    if (session !== undefined) find(entities, session).union(entity);
  }
  for (const entity of entities.values()) {
    const { parent } = entity;
    if (parent !== undefined && (parent.hasSequentialChildren || !parent.isStable)) entity.union(parent);
  }
  joinIntermediateNodes(entities.values());
  for (const [index, operation] of operations.entries()) {
    willAllocate(512);
    const { root } = touched[index]!;
    root.part ??= { operations: [], before: new Set() };
    root.part.operations.push(operation);
  }
  const parts: Part<ZooKeeperInput, ZooKeeperOutput>[] = [];
  for (const entity of entities.values()) if (entity.parent !== undefined) addParents(entity.root, entity.parent);
  willAllocate(128 * entities.size);
  for (const { name, part } of entities.values()) {
    if (part !== undefined) parts.push({ name, operations: part.operations, before: [...part.before] });
  }
  return parts;
}

/** A part's setup must precede all its operations, so a node that lies between two nodes of a part joins that part. */
function joinIntermediateNodes(entities: Iterable<Entity>): void {
  const all = [...entities];
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const entity of all) {
      const between: Entity[] = [];
      // The root always exists.
      for (let above = entity.parent; above?.parent !== undefined; above = above.parent) {
        if (above.root !== entity.root) between.push(above);
        else if (between.length > 0) {
          for (const one of between.splice(0)) one.union(entity);
          hasChanged = true;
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
    else entity.union(touched);
    const parent = isNumbered ? entity : entity.parent;
    if (parent !== undefined) parent.used = Math.min(parent.used, called);
    entity.isRemovable ||= one.f === "delete";
    if (one.f !== "create") continue;
    if (isNumbered) entity.hasSequentialChildren = true;
    else {
      entity.hasCreate = true;
      const isCertain = returned !== Infinity && output !== undefined && output.error === undefined;
      if (isCertain && input.f === "create") entity.created = operation;
    }
    if (one.session === undefined) continue;
    entity.isRemovable ||= !isNumbered;
    find(entities, one.session).union(touched);
  }
  return touched!;
}

function find(entities: Map<string, Entity>, name: string): Entity {
  let entity = entities.get(name);
  if (entity === undefined) {
    willAllocate(256);
    const hasParent = name.startsWith("/") && name !== "/";
    entities.set(name, (entity = new Entity(name, hasParent ? find(entities, parentOf(name)) : undefined)));
  }
  return entity;
}

/** The ancestors that the part needs as its setup, from the top down, except those that it checks itself. */
function addParents(root: Entity, node: Entity): void {
  if (node.parent !== undefined) addParents(root, node.parent);
  willAllocate(64);
  if (node.created !== undefined && node.root !== root) root.part?.before.add(node.created);
}

/** The parent of a path that contains a slash. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}
