/** Compares a reply's bytes with those that the reference tree implies. Child names may come in any order. */
import { Reader } from "../../core/jute/reader.ts";
import { Writer } from "../../core/jute/writer.ts";
import { Code, codeName } from "../../core/protocol/codes.ts";
import type { Acl, Stat } from "../../core/protocol/data.ts";
import { Perms, readStat, readStringVector, writeAclVector, writeStat } from "../../core/protocol/data.ts";
import { readMultiResponse, writeMultiResult } from "../../core/protocol/multi.ts";
import { OpCode } from "../../core/protocol/op-codes.ts";
import { readWhoAmIResponse } from "../../core/protocol/responses.ts";
import type { SessionId } from "../../core/base/ids.ts";
import type { Zxid } from "../../core/base/zxid.ts";
import { idOf } from "../workload/encode.ts";
import type { Call } from "../workload/history.ts";
import { dataOf } from "./quota-model.ts";
import type { Rules } from "./request-model.ts";
import { mayDo } from "./request-model.ts";
import type { ModelNode, TreeModel } from "./tree-model.ts";
import type { SubTxn } from "../../core/protocol/txns.ts";
import { hasClass } from "../workload/steps.ts";

type NodeRead = "getData" | "exists" | "getChildren" | "getChildren2" | "getACL" | "getAllChildrenNumber";

const scratch = new Writer();
/** The header of each multiRead result: type, done, error. */
const PART_HEADER_BYTES = 9;

/** Describes how a read's reply differs from the model; undefined if it does not. */
export function explainRead(call: Call, model: TreeModel, rules: Pick<Rules, "skipAcl">): string | undefined {
  const { request, users, err } = call;
  if (request.op === "whoAmI") {
    const ids = readWhoAmIResponse(new Reader(call.body)).clientInfo ?? [];
    return compareNames(
      ids.flatMap(({ authScheme, user }) => (authScheme === "digest" || authScheme === "sasl" ? [user] : [])),
      users.map((user) => idOf(user).id.split(":")[0]!),
    );
  }
  if (request.op === "sync") return compareNames([new Reader(call.body).string()], [request.path]);
  if (!hasClass(request, "read")) return undefined;
  switch (request.op) {
    case "getData":
    case "exists":
    case "getChildren":
    case "getChildren2":
    case "getACL":
    case "getAllChildrenNumber": {
      const node = model.nodes.get(request.path);
      const perm = request.op === "getACL" ? Perms.READ | Perms.ADMIN : Perms.READ;
      const expected = node === undefined ? Code.NONODE : mayDo(node.acl, perm, users, rules) ? Code.OK : Code.NOAUTH;
      if (err !== expected) return `returned ${codeName(err)}, expected ${codeName(expected)}`;
      return err === Code.OK ? explainNode(call, request.op, request.path, node!, model, rules) : undefined;
    }
    case "multiRead": {
      const results = readMultiResponse(new Reader(call.body));
      if (err !== Code.OK || results?.length !== request.paths.length)
        return `returned ${codeName(err)} or an incomplete reply`;
      const op = request.children === true ? "getChildren" : "getData";
      for (const [i, path] of request.paths.entries()) {
        const result = results[i]!;
        const w = new Writer();
        writeMultiResult(w, result);
        const part = {
          err: result.type === OpCode.error ? result.err : Code.OK,
          body: w.take().subarray(PART_HEADER_BYTES),
        };
        const wrong = explainRead({ ...call, ...part, request: { op, path } }, model, rules);
        if (wrong !== undefined) return `${wrong}, for ${path}`;
      }
      return undefined;
    }
    case "getEphemerals": {
      const own: string[] = [];
      for (const [path, { owner }] of model.nodes) {
        if (owner === call.session && (request.path === "/" || path.startsWith(request.path))) own.push(path);
      }
      return compareNames(readStringVector(new Reader(call.body)), own);
    }
    default:
      return request satisfies never;
  }
}

function explainNode(
  { users, body }: Call,
  op: NodeRead,
  path: string,
  node: ModelNode,
  model: TreeModel,
  rules: Pick<Rules, "skipAcl">,
): string | undefined {
  const w = scratch.clear();
  const stat = statOf(path, node, model);
  switch (op) {
    case "exists":
      writeStat(w, stat);
      break;
    case "getData":
      w.buffer(dataOf(model, path, node));
      writeStat(w, stat);
      break;
    case "getACL":
      writeAclVector(w, mayDo(node.acl, Perms.ADMIN, users, rules) ? node.acl : node.acl.map(masked));
      writeStat(w, stat);
      break;
    case "getAllChildrenNumber":
      w.int(model.descendants(path));
      break;
    case "getChildren":
    case "getChildren2": {
      const r = new Reader(body);
      const wrong = compareNames(readStringVector(r), [...node.children]);
      if (wrong !== undefined || op === "getChildren") return wrong;
      writeStat(w, stat);
      return equal(w, body, r.offset) ? undefined : differenceOf(body, r.offset, stat);
    }
  }
  if (equal(w, body, 0)) return undefined;
  return differenceOf(body, w.length === body.length ? Math.max(0, w.length - 68) : 0, stat);
}

/** Describes how a write's reply differs from the model, to which its txn is already applied; else undefined. */
export function explainWriteReply(call: Call, path: string | undefined, model: TreeModel): string | undefined {
  const { request, body, err } = call;
  if (err !== Code.OK || path === undefined || !hasClass(request, "write")) return undefined;
  const node = model.nodes.get(path);
  if (node === undefined && request.op !== "delete") return `returned OK, but ${path} does not exist`;
  const w = scratch.clear();
  switch (request.op) {
    case "create":
      w.string(path);
      if (request.stat === true || hasStat(request.mode)) writeStat(w, statOf(path, node!, model));
      break;
    case "setData":
    case "setACL":
      writeStat(w, statOf(path, node!, model));
      break;
    case "delete":
      break;
    case "reconfig":
      w.buffer(node!.data);
      writeStat(w, statOf(path, node!, model));
      break;
    case "multi":
    case "closeSession":
      return undefined;
    default:
      return request satisfies never;
  }
  return equal(w, body, 0) ? undefined : `returned a stat that ${path} did not have`;
}

/** Compares each result of a multi with its part of the txn. `stats`: of the node after each create and setData. */
export function explainMultiReply(
  { request, err, body, zxid }: Call,
  parts: readonly SubTxn[],
  stats: Stat[] = [],
): string | undefined {
  const failed = parts.some(({ type }) => type === OpCode.error);
  if (err !== Code.OK) return failed ? undefined : `returned ${codeName(err)} although it took effect`;
  const results = readMultiResponse(new Reader(body));
  if (results?.length !== parts.length) return `returned ${results?.length ?? "no"} results for ${parts.length} parts`;
  const wrong = parts.findIndex((part, i) => {
    const result = results[i]!;
    if (failed) return result.type !== OpCode.error || result.err !== (part.type === OpCode.error ? part.err : Code.OK);
    const asked = request.op === "multi" ? request.ops[i] : undefined;
    if (asked?.op === "create" && "stat" in result !== (asked.stat === true || hasStat(asked.mode))) return true;
    const stat = "data" in part ? stats.shift() : undefined;
    if (stat !== undefined && "stat" in result && wrongFields(result.stat, stat).length > 0) return true;
    if (
      "stat" in result &&
      (result.stat.mzxid !== zxid || result.stat.version !== ("version" in part ? part.version : 0))
    )
      return true;
    return "parentCVersion" in part ? !("path" in result) || result.path !== part.path : result.type !== part.type;
  });
  return wrong < 0 ? undefined : `returned a result for part ${wrong + 1} that differs from the history`;
}

function hasStat(mode: string | undefined): boolean {
  return mode === "container" || mode === "persistentWithTtl" || mode === "persistentSequentialWithTtl";
}

export function statOf(path: string, node: ModelNode, model: TreeModel): Stat {
  const children = node.children.size;
  return {
    czxid: node.czxid as Zxid,
    mzxid: node.mzxid as Zxid,
    pzxid: node.pzxid as Zxid,
    ctime: node.ctime,
    mtime: node.mtime,
    version: node.version,
    // The cversion that clients see counts deletions too (Java: DataNode.copyStat).
    cversion: (node.cversion * 2 - children) | 0,
    aversion: node.aversion,
    ephemeralOwner: (model.isEphemeral(node) ? node.owner : 0n) as SessionId,
    dataLength: dataOf(model, path, node)?.length ?? 0,
    numChildren: children,
  };
}

/** Digests are hidden from users without the ADMIN permission. */
function masked(entry: Acl): Acl {
  return entry.scheme === "digest" ? { ...entry, id: `${entry.id.slice(0, entry.id.indexOf(":"))}:x` } : entry;
}

function equal(w: Writer, body: Uint8Array, from: number): boolean {
  if (body.length - from !== w.length) return false;
  for (let i = 0; i < w.length; i++) if (w.bytes[i] !== body[from + i]) return false;
  return true;
}

function compareNames(found: readonly (string | null)[] | null, expected: readonly string[]): string | undefined {
  const names = new Set(found ?? []);
  if ((found?.length ?? 0) === expected.length && expected.every((name) => names.has(name))) return undefined;
  return `returned ${found?.join(", ") || "none"}, expected ${expected.join(", ") || "none"}`;
}

function differenceOf(body: Uint8Array, statAt: number, expected: Stat): string {
  const r = new Reader(body);
  r.offset = statAt;
  const found = readStat(r);
  const fields = wrongFields(found, expected);
  if (r.failed || fields.length === 0) return "returned the wrong data";
  return `returned ${fields.map((field) => `${field} ${found[field]}, expected ${expected[field]}`).join("; ")}`;
}

function wrongFields(found: Stat, expected: Stat): (keyof Stat)[] {
  return (Object.keys(expected) as (keyof Stat)[]).filter((field) => found[field] !== expected[field]);
}
