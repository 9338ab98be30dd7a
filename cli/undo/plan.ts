/** What an import has to do, by kind of conflict. */
import type { ExportedNode } from "../../core/storage/past/nodes.ts";
import { parentPath } from "../../core/tree/paths.ts";
import type { Choices } from "./choices.ts";
import { isSequential, sequenceOf } from "./displaced.ts";

/** How an existing node compares with the exported one. A field is undefined if this client may not read it. */
export interface Compared {
  readonly node: ExportedNode;
  readonly version: number | undefined;
  readonly aversion: number | undefined;
  readonly counter: number | undefined;
  readonly hasOtherData: boolean | undefined;
  readonly hasOtherAcl: boolean | undefined;
  readonly hasNarrowerAcl: boolean | undefined;
  readonly isDisplaced: boolean | undefined;
  /** It has the exported czxid. */
  readonly isOriginal: boolean;
  readonly isEphemeral: boolean;
  readonly isUnfinished: boolean;
}

/** Has only the nodes that exist. */
export type Found = Map<ExportedNode, Compared>;

/** A sequence counter or a version that is lower than it was. */
export interface Advance {
  readonly path: string;
  readonly wanted: number;
  /** Its value once the missing nodes are created. */
  readonly next: number;
}

export interface Displaced {
  readonly path: string;
  /** The node and its descendants, parents first. */
  readonly nodes: ExportedNode[];
}

/** All paths are those of the destination. */
export class Plan {
  readonly choices: Choices;
  /** Parents first. */
  readonly missing: ExportedNode[] = [];
  readonly differing: Compared[] = [];
  readonly displaced: Displaced[] = [];
  /** The new paths of the displaced nodes that are back, by their exported paths. */
  readonly copies: Map<string, string> = new Map();
  /** Sequential nodes that were back, and that a client has deleted since. */
  readonly consumed: Set<string> = new Set();
  /** Those of which that is not known. */
  readonly doubtful: Set<string> = new Set();
  /** They exist, and this client may not read their data. */
  readonly unreadable: Compared[] = [];
  /** This client may not read enough of them to do what was asked. */
  readonly unchecked: Set<string> = new Set();
  /** Nodes that an interrupted import has left with a provisional ACL. */
  readonly unfinished: ExportedNode[] = [];
  /** The missing nodes that will get a provisional ACL. */
  readonly guarded: Set<ExportedNode> = new Set();
  /** The exported counter of each node that has children in the export. */
  readonly recorded: Map<string, number | undefined> = new Map();
  readonly counters: Advance[] = [];
  readonly versions: Advance[] = [];
  /** Parents without a recorded counter, with a child whose number is over the limit. That is most likely a time. */
  readonly farNames: string[] = [];
  /** Parents that were created again, and have had children since. Their counter has begun at 0. */
  readonly restarted: string[] = [];
  /** For `newer`: the exported counters of the parents that were created again, and the numbered nodes that stay. */
  readonly recreated: Map<string, number> = new Map();
  readonly restored: Set<string> = new Set();
  /** Live nodes whose numbers were given out before the export too. */
  readonly newer: string[] = [];
  /** Missing nodes whose numbers a recreated parent has given out again. A reader's newer position may be past them. */
  readonly passed: Set<string> = new Set();
  /** Sequential nodes with the exported data and another czxid. Each is restored already, or is a newer node. */
  readonly ambiguous: string[] = [];
  readonly ephemeral: string[] = [];
  readonly reserved: string[] = [];
  same = 0;
  readonly #isOfDeletes: boolean;

  constructor(choices: Choices, isOfDeletes: boolean) {
    this.choices = choices;
    this.#isOfDeletes = isOfDeletes;
  }

  isSequential(node: ExportedNode): boolean {
    return sequenceOf(node.path) >= 0 && isSequential(node, this.recorded.get(parentPath(node.path)));
  }

  get looksForNewer(): boolean {
    return this.choices.newer === "append" || this.choices.newer === "fail";
  }

  /** An ephemeral node belongs to a running client. */
  replacesData({ hasOtherData, isEphemeral, version }: Compared): boolean {
    return this.choices.data && hasOtherData !== false && !isEphemeral && version !== undefined;
  }

  /** The ACL of a parent that has survived a deletion is no part of that mistake, and may have been narrowed since. */
  replacesAcl({ hasOtherAcl, isEphemeral, isOriginal }: Compared): boolean {
    const { acls, overwrites } = this.choices;
    return acls && hasOtherAcl === true && !isEphemeral && (overwrites || !(isOriginal && this.#isOfDeletes));
  }

  isOverLimit({ wanted, next }: Advance): boolean {
    return wanted - next > this.choices.limit;
  }

  /** Those that the import carries out. */
  advances(kind: "counters" | "versions"): Advance[] {
    return this.choices[kind] ? this[kind].filter((one) => !this.isOverLimit(one)) : [];
  }
}
