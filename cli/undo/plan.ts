/** The nodes of an import, by their rows in the table. All paths are those of the destination. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import type { Choices } from "./choices.ts";
import type { Recalled } from "./decide.ts";
import { decide } from "./decide.ts";
import type { Live } from "./live.ts";
import { sequenceOf } from "./paths.ts";
import type { Row } from "./table.ts";

/** A sequence counter or a version that is lower than it was. `next` is its value once the missing nodes are created. */
export type Advance = { readonly path: string; readonly wanted: number; readonly next: number };
type Item<Of extends Row> = Of extends `newer ${string}` | "counter skip guessed"
  ? { readonly path: string }
  : Of extends `${"counter" | "version"} ${string}`
    ? Advance
    : ExportedNode;

export const stepsOf = (item: Item<Row>): number => ("wanted" in item ? item.wanted - item.next : 0);

export class Plan {
  readonly choices: Choices;
  /** Has only the nodes that exist. */
  readonly live: Map<ExportedNode, Live> = new Map();
  /** For a row that holds for a subtree: its nodes, parents first, by the path of its root. */
  readonly subtrees: Map<string, ExportedNode[]> = new Map();
  /** The new paths of the displaced nodes that are back, by their exported paths. */
  readonly copies: Map<string, string> = new Map();
  /** The missing nodes that will get a provisional ACL. */
  readonly guarded: Set<ExportedNode> = new Set();
  /** The exported counter of each node that has children in the export. */
  readonly recorded: Map<string, number | undefined> = new Map();
  /** To find newer nodes: the parents that were created again, and the numbered nodes that keep their names. */
  readonly recreated: Set<ExportedNode> = new Set();
  readonly restored: Set<string> = new Set();
  same = 0;
  readonly #items = new Map<Row, Item<Row>[]>();

  constructor(choices: Choices) {
    this.choices = choices;
  }

  /** Within a row, parents come first. */
  of<Of extends Row>(...rows: readonly Of[]): Item<Of>[] {
    return ([] as Item<Of>[]).concat(...rows.map((row) => (this.#items.get(row) ?? []) as Item<Of>[]));
  }

  add<Of extends Row>(row: Of, item: Item<Of>): void {
    (this.#items.get(row) ?? this.#items.set(row, []).get(row)!).push(item);
  }

  decide(node: ExportedNode, recalled: Recalled = {}, isReserved: boolean = false): Row[] {
    const exported = { node, isSequential: this.isSequential(node), isReserved };
    return decide(exported, this.live.get(node), recalled, this.choices);
  }

  isSequential({ path, mode, czxid }: ExportedNode): boolean | undefined {
    if (Number.isNaN(sequenceOf(path)) || mode === "container") return false;
    const counter = this.recorded.get(parentPath(path));
    return counter === undefined || czxid === undefined ? undefined : sequenceOf(path) < counter;
  }

  /** Puts the subtrees for whose roots `isRoot` holds into `subtrees`, and returns the other nodes. */
  splitOff(nodes: readonly ExportedNode[], isRoot: (node: ExportedNode) => boolean): ExportedNode[] {
    const within = new Map<string, ExportedNode[]>();
    return nodes.filter((node) => {
      let subtree = within.size === 0 ? undefined : within.get(parentPath(node.path));
      if (subtree === undefined && !isRoot(node)) return true;
      if (subtree === undefined) this.subtrees.set(node.path, (subtree = []));
      subtree.push(node);
      within.set(node.path, subtree);
      return false;
    });
  }

  /** The subtree of a displaced node, at the path of its copy. */
  copyOf({ path }: ExportedNode): ExportedNode[] {
    const copy = this.copies.get(path)!;
    return this.subtrees.get(path)!.map((node) => ({ ...node, path: copy + node.path.slice(path.length) }));
  }
}
