/** Checks that a client-library call settles with what its server replied, or says whether it may have taken effect. */
import { TransactionError, ZooKeeperError } from "../../../core/client/errors.ts";
import { Reader } from "../../../core/jute/reader.ts";
import { Code, codeName } from "../../../core/protocol/codes.ts";
import { readStat, readStringVector } from "../../../core/protocol/data.ts";
import type { MultiResult } from "../../../core/protocol/multi.ts";
import { readMultiResponse } from "../../../core/protocol/multi.ts";
import { OpCode } from "../../../core/protocol/op-codes.ts";
import {
  readCreate2Response,
  readGetAclResponse,
  readGetChildren2Response,
  readGetDataResponse,
  readWhoAmIResponse,
} from "../../../core/protocol/responses.ts";
import { callerPath } from "./chroot.ts";
import type { Call } from "../history.ts";

/**
 * `outcome`: the call's value, or its error. `sent`: its request, if that went out. `root`: the caller's chroot.
 * `isOverdue`: it has waited for its request timeout. Undefined if the outcome is right.
 */
export function explainOutcome(
  outcome: unknown,
  sent: Call | undefined,
  root = "",
  isOverdue = false,
): string | undefined {
  const error = outcome instanceof ZooKeeperError ? outcome : undefined;
  if (sent === undefined || sent.answered === Infinity) {
    if (
      error?.errno !== Code.CONNECTIONLOSS &&
      error?.errno !== Code.SESSIONEXPIRED &&
      !(error?.errno === Code.REQUESTTIMEOUT && isOverdue)
    )
      return `gets ${error?.code ?? "a result"} without a reply`;
    if (error.outcomeUnknown === (sent !== undefined)) return undefined;
    return `gets ${error.code} with outcomeUnknown ${error.outcomeUnknown}, but the request was ${sent ? "" : "not "}sent`;
  }
  if (error?.outcomeUnknown === true) return `gets ${error.code} although the reply has arrived`;
  const [found, expected] = [formatValue(outcome), formatValue(expectedOf(sent, root))];
  return found === expected ? undefined : `gets ${found}, but the reply says ${expected}`;
}

function expectedOf({ request, err, body }: Call, root: string): unknown {
  if (request.op === "exists" && err === Code.NONODE) return null;
  if (err !== Code.OK) return { error: codeName(err) };
  const r = new Reader(body);
  switch (request.op) {
    case "create": {
      if (request.stat !== true) return callerPath(root, r.string()!);
      const created = readCreate2Response(r);
      return { ...created, path: callerPath(root, created.path!) };
    }
    case "exists":
    case "setData":
    case "setACL":
      return readStat(r);
    case "getData":
    case "reconfig":
      return readGetDataResponse(r);
    case "getChildren":
      return readStringVector(r) ?? [];
    case "getEphemerals":
      return (readStringVector(r) ?? []).map((path) => callerPath(root, path!));
    case "getChildren2":
      return readGetChildren2Response(r);
    case "getACL":
      return readGetAclResponse(r);
    case "getAllChildrenNumber":
      return r.int();
    case "whoAmI":
      return readWhoAmIResponse(r).clientInfo?.map(({ authScheme, user }) => ({ scheme: authScheme, user }));
    case "multiRead":
      return readMultiResponse(r)?.map((one) => partOf(one, root));
    case "multi": {
      const results = readMultiResponse(r) ?? [];
      const index = results.findIndex((one) => one.type === OpCode.error && one.err !== Code.OK);
      const failed = results[index];
      return failed?.type === OpCode.error
        ? { error: codeName(failed.err), index }
        : results.map((one) => partOf(one, root));
    }
    case "delete":
    case "sync":
    case "addWatch":
    case "removeWatches":
    case "checkWatches":
    case "addAuth":
    case "closeSession":
      return undefined;
    default:
      return request satisfies never;
  }
}

function partOf(result: MultiResult, root: string): unknown {
  switch (result.type) {
    case OpCode.create:
    case OpCode.create2:
      return { type: "create", path: callerPath(root, result.path!) };
    case OpCode.delete:
      return { type: "delete" };
    case OpCode.check:
      return { type: "check" };
    case OpCode.setData:
      return { ...result, type: "setData" };
    case OpCode.getData:
      return { ...result, type: "getData" };
    case OpCode.getChildren:
      return { ...result, type: "getChildren" };
    case OpCode.error:
      return { type: "error", error: { error: codeName(result.err) } };
    default:
      return result satisfies never;
  }
}

/** Equal values have equal texts, whatever the order of their fields. */
function formatValue(value: unknown): string {
  if (value instanceof TransactionError) return formatValue({ error: value.code, index: value.index });
  if (value instanceof ZooKeeperError) return formatValue({ error: value.code });
  if (value instanceof Uint8Array) return `<${value.join(" ")}>`;
  if (Array.isArray(value)) return `[${value.map(formatValue).join(", ")}]`;
  if (typeof value !== "object" || value === null) return typeof value === "string" ? `"${value}"` : String(value);
  const fields = Object.entries(value).map(([key, field]) => `${key}: ${formatValue(field)}`);
  return `{ ${fields.sort((a, b) => (a < b ? -1 : 1)).join(", ")} }`;
}
