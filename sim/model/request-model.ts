/**
 * Reference model of writes: the result that a request must have on a given tree. ZooKeeper's rules are applied in the
 * order of their errors' precedence (Java: PrepRequestProcessor). It shares no logic with the server.
 */
import { decodeUtf8 } from "../../core/jute/utf8.ts";
import { Code, codeName } from "../../core/protocol/codes.ts";
import type { Acl } from "../../core/protocol/data.ts";
import { Perms } from "../../core/protocol/data.ts";
import { OpCode, opName } from "../../core/protocol/op-codes.ts";
import { TTL_MAX } from "../../core/protocol/txns.ts";
import type { SubTxn, TxnEntry } from "../../core/protocol/txns.ts";
import { ACLS, bytesOf, idOf } from "../workload/encode.ts";
import type { CreateStep, MultiStep, Request, SetDataStep } from "../workload/steps.ts";
import { explainReconfig } from "./config-model.ts";
import { isCounterFull, versionAfter } from "./counter-model.ts";
import type { Node } from "./quota-model.ts";
import { exceedsQuota } from "./quota-model.ts";
import type { Growth, SizeRule } from "./size-model.ts";
import { explainSize, sizeOf, SMALL_NODE_BYTES } from "./size-model.ts";
import type { TreeModel } from "./tree-model.ts";
import { formatAcl, parentOf } from "./tree-model.ts";
import { hasClass } from "../workload/steps.ts";

export function mayDo(
  acl: readonly Acl[],
  perm: number,
  users: readonly string[],
  { skipAcl }: Pick<Rules, "skipAcl">,
): boolean {
  if (skipAcl) return true;
  for (const entry of acl) {
    if ((entry.perms & perm) === 0) continue;
    if (entry.scheme === "world") return true;
    if (users.map(idOf).some(({ scheme, id }) => scheme === entry.scheme && id === entry.id)) return true;
  }
  return acl.length === 0;
}

/** The fields of a node that the rules use. A multi's later parts see the changes of its earlier ones. */
interface NodeView extends Node {
  readonly version: number;
  readonly aversion: number;
  readonly cversion: number;
  readonly childCount: number;
  readonly acl: readonly Acl[];
  readonly ephemeral: boolean;
}

/** The configuration that affects the results of requests. */
export interface Rules {
  readonly skipAcl: boolean;
  readonly extendedTypes: boolean;
  readonly enforceQuota: boolean;
  /** Absent: the tree may grow without a bound. */
  readonly treeBound?: SizeRule | undefined;
  /** The members that the reconfig txn `zxid` replaces, if they are known. The tree need not have them. */
  readonly membersBefore?: (zxid: number) => string | undefined;
}

export interface Expected {
  readonly err: number;
  readonly path?: string;
}

type Part = MultiStep | (Request & { readonly op: "setACL" });

const SUCCESS: Expected = { err: Code.OK };
/** Components must not be empty, `.` or `..`, or have characters that Java refuses (PathUtils.validatePath). */
const PATH = /^(\/|(\/(?!\.{1,2}(\/|$))[^/\p{Cc}\ud800-\uf8ff\ufff0-\u{10ffff}]+)+)$/u;
/** No client may delete them. */
const RESERVED: readonly string[] = ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];

/** Predicts the result of each part of one request, in order. */
class RequestModel {
  readonly #model: TreeModel;
  readonly #users: readonly string[];
  readonly #changed: Map<string, NodeView | undefined> = new Map();
  readonly #rules: Rules;

  constructor(model: TreeModel, users: readonly string[], rules: Rules) {
    this.#model = model;
    this.#users = users;
    this.#rules = rules;
  }

  /** What the parts would add to the tree; undefined if one of them fails. */
  growthOf(parts: readonly Part[]): Growth | undefined {
    let [bytes, reserved] = [0, 0];
    for (const part of parts) {
      const before = part.op === "create" ? undefined : this.#view(part.path);
      const { err, path = part.path } = this.expect(part);
      if (err !== Code.OK) return undefined;
      const after = this.#view(path);
      const added = sizeOf(path, after) - sizeOf(path, before);
      const isTransient = after?.ephemeral === true || (part.op === "create" && part.mode === "container");
      bytes += added;
      const hasReserve = isTransient || (part.op === "create" && path.startsWith("/zookeeper/quota/"));
      if (added > 0 && hasReserve && sizeOf(path, after) <= SMALL_NODE_BYTES) reserved += added;
    }
    return { bytes, reserved, hasAcl: parts.some(({ op }) => op === "create" || op === "setACL") };
  }

  expect(part: Part): Expected {
    switch (part.op) {
      case "create":
        return this.#create(part);
      case "delete":
        return this.#delete(part.path, part.version);
      case "setData":
        return this.#setData(part);
      case "check":
        return this.#versioned(part.path, Perms.READ, part.version);
      case "setACL":
        return this.#setAcl(part);
    }
  }

  #create(step: CreateStep): Expected {
    const { mode = "persistent", path } = step;
    if (mode.endsWith("WithTtl")) {
      if (!this.#rules.extendedTypes) return { err: Code.UNIMPLEMENTED };
      if (step.ttl === undefined || step.ttl < 1 || step.ttl > TTL_MAX) return { err: Code.BADARGUMENTS };
    }
    if (path.includes("\0")) return { err: Code.BADARGUMENTS };
    if (step.acl === "creator" && this.#users.length === 0) return { err: Code.INVALIDACL };
    const parentPath = parentOf(path);
    const parent = this.#view(parentPath);
    if (parent === undefined) return { err: Code.NONODE };
    if (!mayDo(parent.acl, Perms.CREATE, this.#users, this.#rules)) return { err: Code.NOAUTH };
    const sequential = mode.includes("equential");
    const whole = sequential ? path + String(parent.cversion).padStart(10, "0") : path;
    if (!PATH.test(whole)) return { err: Code.BADARGUMENTS };
    if (this.#view(whole) !== undefined) return { err: Code.NODEEXISTS };
    if (parent.ephemeral) return { err: Code.NOCHILDRENFOREPHEMERALS };
    const data = bytesOf(step.data);
    if (this.#exceedsQuota(whole, 1, data?.length ?? 0)) return { err: Code.QUOTAEXCEEDED };
    const cversion = isCounterFull(parent.cversion) ? parent.cversion : parent.cversion + 1;
    this.#changed.set(parentPath, { ...parent, childCount: parent.childCount + 1, cversion });
    const acl = aclOf(step, this.#users);
    const ephemeral = mode.startsWith("ephemeral");
    this.#changed.set(whole, { data, version: 0, aversion: 0, cversion: 0, childCount: 0, acl, ephemeral });
    return { err: Code.OK, path: whole };
  }

  #delete(path: string, version = -1): Expected {
    if (path.includes("\0") || RESERVED.includes(path)) return { err: Code.BADARGUMENTS };
    const parentPath = parentOf(path);
    const parent = this.#view(parentPath);
    if (parent === undefined) return { err: Code.NONODE };
    if (!mayDo(parent.acl, Perms.DELETE, this.#users, this.#rules)) return { err: Code.NOAUTH };
    const node = this.#view(path);
    if (node === undefined) return { err: Code.NONODE };
    if (version !== -1 && version !== node.version) return { err: Code.BADVERSION };
    if (node.childCount > 0) return { err: Code.NOTEMPTY };
    this.#changed.set(parentPath, { ...parent, childCount: parent.childCount - 1 });
    this.#changed.set(path, undefined);
    return SUCCESS;
  }

  /** QUOTAEXCEEDED takes precedence over BADVERSION. */
  #setData(step: SetDataStep): Expected {
    const { path, version } = step;
    const expected = this.#versioned(path, Perms.WRITE, version);
    if (expected.err !== Code.OK && expected.err !== Code.BADVERSION) return expected;
    const node = this.#view(path)!;
    const data = bytesOf(step.data);
    const growth = (data?.length ?? 0) - (node.data?.length ?? 0);
    if (this.#exceedsQuota(path, 0, growth)) return { err: Code.QUOTAEXCEEDED };
    if (expected.err === Code.OK) this.#changed.set(path, { ...node, data, version: versionAfter(node.version) });
    return expected;
  }

  #exceedsQuota(path: string, count: number, bytes: number): boolean {
    if (!this.#rules.enforceQuota) return false;
    const { nodes } = this.#model;
    const changed = this.#changed;
    function* entries(): Generator<readonly [string, Node]> {
      for (const entry of nodes) if (!changed.has(entry[0])) yield entry;
      for (const [at, node] of changed) if (node !== undefined) yield [at, node];
    }
    return exceedsQuota({ nodes: { get: (at) => this.#view(at), entries } }, path, { count, bytes });
  }

  #setAcl({ path, acl, version = -1 }: Request & { readonly op: "setACL" }): Expected {
    if (!PATH.test(path)) return { err: Code.BADARGUMENTS };
    if (acl === "creator" && this.#users.length === 0) return { err: Code.INVALIDACL };
    const node = this.#view(path);
    if (node === undefined) return { err: Code.NONODE };
    if (!mayDo(node.acl, Perms.ADMIN, this.#users, this.#rules)) return { err: Code.NOAUTH };
    return version === -1 || version === node.aversion ? SUCCESS : { err: Code.BADVERSION };
  }

  #versioned(path: string, perm: number, version = -1): Expected {
    if (!PATH.test(path)) return { err: Code.BADARGUMENTS };
    const node = this.#view(path);
    if (node === undefined) return { err: Code.NONODE };
    if (!mayDo(node.acl, perm, this.#users, this.#rules)) return { err: Code.NOAUTH };
    return version === -1 || version === node.version ? SUCCESS : { err: Code.BADVERSION };
  }

  #view(path: string): NodeView | undefined {
    if (this.#changed.has(path)) return this.#changed.get(path);
    const node = this.#model.nodes.get(path);
    if (node === undefined) return undefined;
    return { ...node, childCount: node.children.size, ephemeral: this.#model.isEphemeral(node) };
  }
}

/** The ACL that is stored: `creator` expands to the connection's authenticated users. */
function aclOf({ acl = "open" }: { readonly acl?: CreateStep["acl"] }, users: readonly string[]): readonly Acl[] {
  if (acl !== "creator") return ACLS[acl];
  return users.map((user) => ({ perms: Perms.ALL, ...idOf(user) }));
}

/**
 * Describes how a txn differs from what its request must yield on the tree before it; undefined if it does not. The
 * caller handles SESSIONEXPIRED and SESSIONMOVED, which do not depend on the tree.
 */
export function explainWrite(
  request: Request,
  entry: TxnEntry,
  model: TreeModel,
  users: readonly string[],
  rules: Rules,
): string | undefined {
  const { txn } = entry;
  const predictor = new RequestModel(model, users, rules);
  if (!hasClass(request, "write")) return undefined;
  if (request.op === "reconfig" && txn.type === OpCode.reconfig) {
    const before = rules.membersBefore?.(entry.header.zxid);
    return before && explainReconfig(request, before, decodeUtf8(txn.data!, 0, txn.data!.length));
  }
  if (request.op === "reconfig" || request.op === "closeSession")
    return txn.type === OpCode[request.op] || txn.type === OpCode.error
      ? undefined
      : `is a ${opName(txn.type)} transaction`;
  const parts = request.op === "multi" ? request.ops : [request];
  const growth = rules.treeBound && new RequestModel(model, users, rules).growthOf(parts);
  if (growth !== undefined) {
    const results = txn.type === OpCode.multi ? txn.txns : [txn];
    const isFull = results.some((one) => one.type === OpCode.error && one.err === Code.SYSTEMERROR);
    const wrong = explainSize(model, growth, isFull, rules.treeBound!);
    if (isFull || wrong !== undefined) return wrong;
  }
  if (request.op !== "multi") return explainPart(request, txn as SubTxn, predictor.expect(request), users);
  if (txn.type !== OpCode.multi) return `is a ${opName(txn.type)} transaction`;
  return explainMulti(request.ops, txn.txns, predictor, users);
}

/** The first failed part aborts the multi. The parts before it appear in the txn as if they had succeeded. */
function explainMulti(
  ops: readonly MultiStep[],
  txns: readonly SubTxn[],
  predictor: RequestModel,
  users: readonly string[],
): string | undefined {
  if (ops.length !== txns.length) return `has ${txns.length} parts of ${ops.length}`;
  let failed = false;
  for (const [i, op] of ops.entries()) {
    const expected: Expected = failed ? ROLLED_BACK : predictor.expect(op);
    const wrong = explainPart(op, txns[i]!, expected, users);
    if (wrong !== undefined) return `in part ${i + 1} ${wrong}`;
    failed ||= txns[i]!.type === OpCode.error;
  }
  return undefined;
}
const ROLLED_BACK: Expected = { err: Code.RUNTIMEINCONSISTENCY };

function explainPart(request: Part, txn: SubTxn, expected: Expected, users: readonly string[]): string | undefined {
  const err = txn.type === OpCode.error ? txn.err : Code.OK;
  if (err !== expected.err) return `returned ${codeName(err)}, expected ${codeName(expected.err)}`;
  if (txn.type === OpCode.error) return undefined;
  if (request.op !== "create" && txn.type !== OpCode[request.op]) return `is a ${opName(txn.type)} transaction`;
  const path = expected.path ?? request.path;
  if (txn.path !== path) return `is about ${txn.path}, not ${path}`;
  if ((request.op === "create" || request.op === "setACL") && "acl" in txn) {
    const [found, sent] = [formatAcl(txn.acl), formatAcl(aclOf(request, users))];
    if (found !== sent) return `gives ${path} the ACL ${found}, not ${sent}`;
  }
  if (request.op === "create" && !hasMode(txn, request)) return `creates ${path} in another mode than was requested`;
  if (!("data" in txn) || (request.op !== "create" && request.op !== "setData")) return undefined;
  return isSame(txn.data, bytesOf(request.data)) ? undefined : `has other data for ${path} than was sent`;
}

function hasMode(txn: SubTxn, { mode = "persistent", ttl }: CreateStep): boolean {
  if (mode === "container") return txn.type === OpCode.createContainer;
  if (mode.endsWith("WithTtl")) return txn.type === OpCode.createTTL && txn.ttl === ttl;
  return "ephemeral" in txn && txn.ephemeral === mode.startsWith("ephemeral");
}

function isSame(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
