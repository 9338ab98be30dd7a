/** Names a ZooKeeper request as a fault point, such as "create /lock". */
import { Reader } from "../../core/jute/reader.ts";
import { readMultiRequest } from "../../core/protocol/multi.ts";
import { OpCode, opName, requestType } from "../../core/protocol/op-codes.ts";
import { kindOfText } from "./points.ts";

export interface CallName {
  readonly op: string;
  readonly text: string;
  /** Of a transaction, that of its first write. */
  readonly path: string;
  /** A transaction by its first operation, as saved runs before format 9 name it. */
  readonly byFirstOp?: string;
}

/** A transaction is named by its writes, as in "multi (setData /a, create /b)". It reads `body`. */
export function nameCall(type: number, body: Reader): CallName {
  const op = nameOf(type);
  if (requestType(type)?.body !== "multi") {
    const path = body.string() ?? "";
    return { op, text: `${op} ${path}`, path };
  }
  const whole = new Reader(body.bytes, body.offset, body.end);
  const first = body.int();
  const isEmpty = body.boolean();
  body.int();
  if (isEmpty) return { op, text: "multi", path: "" };
  const path = body.string() ?? "";
  const byFirstOp = `multi ${nameOf(first)} ${path}`;
  const ops = type === OpCode.multi ? (readMultiRequest(whole) ?? []) : [];
  const writes = ops.filter((one) => one.type !== OpCode.check);
  if (writes.length === 0) return { op, text: byFirstOp, path };
  const names = new Set(writes.map((one) => kindOfText(`${nameOf(one.type)} ${one.request.path}`)));
  return { op, text: `multi (${[...names].join(", ")})`, path: writes[0]!.request.path ?? "", byFirstOp };
}

function nameOf(op: number): string {
  return requestType(op)?.body === "create" ? "create" : opName(op).replace(/2$/, "");
}
