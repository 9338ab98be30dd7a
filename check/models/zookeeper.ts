/**
 * A sequential model of ZooKeeper's tree, for the linearizability checker. The precedence of errors is that of Java's
 * PrepRequestProcessor. The guarantees are those of Hunt et al., 2010, section 2.3.
 */
import type { Model } from "../model.ts";
import { textOf } from "../values.ts";
import { CanonicalMap } from "./canonical-map.ts";
import { nodeComplaint } from "./zookeeper-form.ts";
import { parentOf, partitionNodes } from "./zookeeper-parts.ts";
import type { NodeWrite, ZooKeeperInput, ZooKeeperOutput } from "./zookeeper-operations.ts";

interface Node {
  readonly data: string;
  readonly version: number;
  readonly children: number;
  /** How many children were ever created: the next sequence number. */
  readonly created: number;
  readonly session: string | undefined;
}
/** A session's state: a map whose keys are the paths of its ephemeral nodes, or "ended". */
type Session = Nodes | "ended";
export type Nodes = CanonicalMap<Node | Session>;

/** The errors that the model predicts. Any other error is accepted without a check. */
const ERRORS = ["NONODE", "NODEEXISTS", "BADVERSION", "NOTEMPTY", "NOCHILDRENFOREPHEMERALS"];
const FRESH = { data: "", version: 0, children: 0, created: 0, session: undefined };
/** The built-in nodes, which cannot be deleted. */
const RESERVED = ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];
const DONE: ZooKeeperOutput = {};
/** A parent's counter stops here. */
const CREATED_MAX = 2 ** 31 - 1;

/** The version that follows -2: 0 if Vivarium or Apache 3.10 leads, and -1 if an earlier release of either does. */
type Restart = 0 | -1;

interface Outcome {
  readonly nodes: Nodes;
  readonly answer: ZooKeeperOutput;
}

/**
 * A model of ZooKeeper's tree: paths, versions, sequence numbers and errors. Only writes are linearizable, so record a
 * read only after a `sync`, as one operation from the sync's call to the read's return. Record an expiry as a
 * `closeSession`, and a container's removal as a `delete`, by a separate process; if the time is unknown, with no
 * return.
 */
export const zookeeper: Model<Nodes, ZooKeeperInput, ZooKeeperOutput> = {
  init: () => CanonicalMap.empty(textOfEntry),
  step: stepWith(0),
  keyOf: (nodes) => nodes.id,
  isRead: ({ f }, output) => f === "getData" || f === "exists" || f === "check" || output?.error !== undefined,
  partition: partitionNodes,
  describe(input, output) {
    const { f, ...rest } = input;
    return `${f} ${textOf(rest)}${output === undefined ? "" : ` → ${textOf(output)}`}`;
  },
  complaint: nodeComplaint,
};

export function stepWith(restart: Restart): typeof zookeeper.step {
  return (nodes, input, recorded) => {
    const output = withCanonicalError(recorded);
    if (output?.error !== undefined && !ERRORS.includes(output.error)) return nodes;
    const outcome = apply(nodes, input, restart);
    return output === undefined || agrees(output, outcome.answer) ? outcome.nodes : undefined;
  };
}

/** Libraries spell NONODE as NoNode, NO_NODE, NoNodeError or NoNodeException. */
function withCanonicalError(output: ZooKeeperOutput | undefined): ZooKeeperOutput | undefined {
  if (typeof output?.error !== "string" || ERRORS.includes(output.error)) return output;
  return { ...output, error: output.error.toUpperCase().replace(/[^A-Z]|(ERROR|EXCEPTION)$/g, "") };
}

/** A node that exists before a history begins. */
export interface InitialNode {
  readonly data?: string;
  readonly version?: number;
  /** The next sequence number of a child. Default: the number of its children. */
  readonly counter?: number;
  /** The owner of an ephemeral node. */
  readonly session?: string;
}

/** `initial` has each parent before its children. */
export function treeWith(initial: ReadonlyMap<string, InitialNode>): Nodes {
  let nodes = zookeeper.init();
  for (const [path, { session }] of initial) {
    if (RESERVED.includes(path) && session === undefined) continue;
    const outcome = create(nodes, { f: "create", path, ...(session !== undefined && { session }) });
    if (outcome.answer.error !== undefined) throw new TypeError(`${path} cannot exist: ${outcome.answer.error}`);
    ({ nodes } = outcome);
  }
  for (const [path, { data = "", version = 0, counter }] of initial) {
    const node = nodeAt(nodes, path)!;
    nodes = nodes.with(path, { ...node, data, version, created: counter ?? node.created });
  }
  return nodes;
}

function apply(nodes: Nodes, input: ZooKeeperInput, restart: Restart): Outcome {
  switch (input.f) {
    case "create":
      return create(nodes, input);
    case "setData":
    case "delete":
    case "check":
      return change(nodes, input, restart);
    case "multi":
      return multi(nodes, input.operations, restart);
    case "closeSession":
      return closeSession(nodes, input.session);
    case "getData":
    case "exists": {
      const node = nodeAt(nodes, input.path);
      if (node === undefined) return refused(nodes, "NONODE");
      return { nodes, answer: { version: node.version, data: node.data } };
    }
  }
}

function create(nodes: Nodes, input: NodeWrite & { readonly f: "create" }): Outcome {
  const { data = "", sequential = false, session } = input;
  const parentPath = parentOf(input.path);
  const parent = nodeAt(nodes, parentPath);
  if (parent === undefined) return refused(nodes, "NONODE");
  const path = sequential ? input.path + String(parent.created).padStart(10, "0") : input.path;
  if (nodeAt(nodes, path) !== undefined) return refused(nodes, "NODEEXISTS");
  if (parent.session !== undefined) return refused(nodes, "NOCHILDRENFOREPHEMERALS");
  let after = nodes;
  if (session !== undefined) {
    const owned = sessionOf(nodes, session);
    // A closed session makes no more changes.
    if (owned === "ended") return refused(nodes, "SESSIONEXPIRED");
    after = after.with(session, owned.with(path, FRESH));
  }
  const created = parent.created === CREATED_MAX ? CREATED_MAX : parent.created + 1;
  after = after.with(parentPath, { ...parent, children: parent.children + 1, created });
  return { nodes: after.with(path, { ...FRESH, data, session }), answer: { path, version: 0 } };
}

function change(nodes: Nodes, input: Exclude<NodeWrite, { readonly f: "create" }>, restart: Restart): Outcome {
  const { path, version = -1 } = input;
  const node = nodeAt(nodes, path);
  if (node === undefined) return refused(nodes, "NONODE");
  if (version !== -1 && version !== node.version) return refused(nodes, "BADVERSION");
  if (input.f === "check") return { nodes, answer: DONE };
  if (input.f === "delete") return node.children > 0 ? refused(nodes, "NOTEMPTY") : remove(nodes, path, node);
  const next = node.version === -2 ? restart : (node.version + 1) | 0;
  const changed = { ...node, version: next, data: input.data ?? "" };
  return { nodes: nodes.with(path, changed), answer: { version: changed.version } };
}

function remove(nodes: Nodes, path: string, { session }: Node): Outcome {
  const parentPath = parentOf(path);
  const parent = nodeAt(nodes, parentPath)!;
  let after = nodes.with(path, undefined).with(parentPath, { ...parent, children: parent.children - 1 });
  if (session !== undefined) {
    const owned = sessionOf(nodes, session);
    if (owned !== "ended") after = after.with(session, without(owned, path));
  }
  return { nodes: after, answer: DONE };
}

/** Applies all operations or none (Java: DataTree.processTxn, case multi). */
function multi(nodes: Nodes, operations: readonly NodeWrite[], restart: Restart): Outcome {
  const results: ZooKeeperOutput[] = [];
  let after = nodes;
  for (const [failed, operation] of operations.entries()) {
    const outcome = apply(after, operation, restart);
    const { error } = outcome.answer;
    if (error !== undefined) return { nodes, answer: { error, failed } };
    after = outcome.nodes;
    results.push(outcome.answer);
  }
  return { nodes: after, answer: { results } };
}

function closeSession(nodes: Nodes, session: string): Outcome {
  const owned = sessionOf(nodes, session);
  let after = nodes.with(session, "ended");
  if (owned !== "ended") for (const path of owned.keys()) after = remove(after, path, nodeAt(after, path)!).nodes;
  return { nodes: after, answer: DONE };
}

function refused(nodes: Nodes, error: string): Outcome {
  return { nodes, answer: { error } };
}

/** Whether every field that the output has matches the model. */
function agrees(observed: ZooKeeperOutput, answer: ZooKeeperOutput): boolean {
  if (observed.error !== answer.error) return false;
  if (observed.failed !== undefined && observed.failed !== answer.failed) return false;
  if (observed.path !== undefined && observed.path !== answer.path) return false;
  if (observed.version !== undefined && observed.version !== answer.version) return false;
  if (observed.data !== undefined && observed.data !== answer.data) return false;
  const { results } = observed;
  if (results === undefined) return true;
  return results.length === answer.results?.length && results.every((one, i) => agrees(one, answer.results![i]!));
}

function nodeAt(nodes: Nodes, path: string): Node | undefined {
  return (nodes.get(path) as Node | undefined) ?? (RESERVED.includes(path) ? FRESH : undefined);
}
/** Sessions share the map with nodes, whose keys begin with a slash. */
function sessionOf(nodes: Nodes, session: string): Session {
  return (nodes.get(session) as Session | undefined) ?? nodes.cleared();
}
function without(paths: Nodes, path: string): Nodes | undefined {
  const rest = paths.with(path, undefined);
  return rest.id === 0 ? undefined : rest;
}
function textOfEntry(entry: Node | Session): string {
  if (typeof entry === "string") return entry;
  if (entry instanceof CanonicalMap) return `owns ${entry.id}`;
  const { version, children, created, session, data } = entry;
  return `${version} ${children} ${created} ${session} ${data}`;
}
