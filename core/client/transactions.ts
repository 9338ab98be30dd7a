/**
 * Several operations in one request: multi, which is atomic, and multiRead, in which each read succeeds or fails alone
 * (Java: Op, Transaction).
 */
import { Code } from "../protocol/codes.ts";
import type { Stat } from "../protocol/data.ts";
import { readMultiResponse, writeMultiReadRequest, writeMultiRequest } from "../protocol/multi.ts";
import type { MultiOp, MultiReadOp, MultiResult } from "../protocol/multi.ts";
import { OpCode } from "../protocol/op-codes.ts";
import { codeName } from "../protocol/codes.ts";
import { badArguments, requireOptionNames, TransactionError, ZooKeeperError } from "./errors.ts";
import { bytesOf, checkCreate, keep, requireVersion, strings } from "./operations.ts";
import type { CreateOptions, Data, Operation, Reply } from "./operations.ts";
import { requirePath } from "./paths.ts";
import type { Chroot } from "./paths.ts";

/** One operation of a `multi`. A `check` changes nothing, but fails unless the node exists with `version`. */
export type WriteOperation =
  | ({ readonly type: "create"; readonly path: string; readonly data?: Data | undefined } & CreateOptions)
  | { readonly type: "delete"; readonly path: string; readonly version?: number | undefined }
  | {
      readonly type: "setData";
      readonly path: string;
      readonly data: Data;
      readonly version?: number | undefined;
    }
  | { readonly type: "check"; readonly path: string; readonly version?: number | undefined };

/** The result of one {@link WriteOperation}: a create's path, or a setData's new stat. */
export type WriteResult =
  | { readonly type: "create"; readonly path: string }
  | { readonly type: "delete" }
  | { readonly type: "setData"; readonly stat: Stat }
  | { readonly type: "check" };

/** One read of a `multiRead`. */
export interface ReadOperation {
  /** The kind of read. */
  readonly type: "getData" | "getChildren";
  /** The node to read. */
  readonly path: string;
}

/** The result of one {@link ReadOperation}, or its error. */
export type ReadResult<D = Uint8Array> =
  | { readonly type: "getData"; readonly data: D | null; readonly stat: Stat }
  | { readonly type: "getChildren"; readonly children: string[] }
  | { readonly type: "error"; readonly error: ZooKeeperError };

/** Builds the request of {@link ZooKeeper.multi}, for {@link Client.submit}. Throws `BADARGUMENTS`. */
export function multi(writes: readonly WriteOperation[]): Operation<WriteResult[]> {
  // Copied, because the caller may change the array before the reply is read.
  const operations = [...writes];
  const encoders = operations.map(encoderOf);
  return {
    type: OpCode.multi,
    path: undefined,
    write: (w, root) =>
      writeMultiRequest(
        w,
        encoders.map((encode) => encode(root)),
      ),
    read: (reply) => readMulti(reply, operations),
    checksOnly: operations.every(({ type }) => type === "check"),
  };
}

/** Builds the request of {@link ZooKeeper.multiRead}, for {@link Client.submit}. Throws `BADARGUMENTS`. */
export function multiRead(reads: readonly ReadOperation[]): Operation<ReadResult[]> {
  const operations = [...reads];
  for (const read of operations) {
    const { type, path } = read;
    if (type !== "getData" && type !== "getChildren") throw badArguments(`not a read: ${String(type)}`, path);
    requirePath(path);
    requireOptionNames("A read in multiRead", read, { type: true, path: true });
  }
  return {
    type: OpCode.multiRead,
    path: undefined,
    write: (w, root) =>
      writeMultiReadRequest(
        w,
        operations.map(({ type, path }): MultiReadOp => ({
          type: OpCode[type],
          request: { path: root.toServer(path), watch: false },
        })),
      ),
    read: (reply) => readMultiRead(reply, operations),
  };
}

export const FIELDS = { type: true, path: true, version: true } as const;
export const SET_FIELDS = { type: true, path: true, data: true, version: true } as const;
export const CREATE_FIELDS = { type: true, path: true, data: true, mode: true, acl: true, ttl: true } as const;

function encoderOf(operation: WriteOperation): (root: Chroot) => MultiOp {
  const { path } = operation;
  if (operation.type === "create") {
    const checked = checkCreate(OpCode.create, path, operation.data ?? null, operation);
    requireOptionNames("A transaction's create", operation, CREATE_FIELDS);
    return (root) =>
      ({ type: checked.type, request: { ...checked, path: root.toServer(path, checked.sequential) } }) as MultiOp;
  }
  const { version = -1 } = operation;
  requirePath(path);
  requireVersion(version, path);
  switch (operation.type) {
    case "delete":
      requireOptionNames("A transaction's delete", operation, FIELDS);
      return (root) => ({ type: OpCode.delete, request: { path: root.toServer(path), version } });
    case "check":
      requireOptionNames("A transaction's check", operation, FIELDS);
      return (root) => ({ type: OpCode.check, request: { path: root.toServer(path), version } });
    case "setData": {
      const data = bytesOf(operation.data);
      requireOptionNames("A transaction's setData", operation, SET_FIELDS);
      return (root) => ({ type: OpCode.setData, request: { path: root.toServer(path), data, version } });
    }
    default:
      operation satisfies never;
      throw badArguments(`not part of a transaction: ${String((operation as WriteOperation).type)}`, path);
  }
}

function readMulti({ reader, root }: Reply, operations: readonly WriteOperation[]): WriteResult[] | TransactionError {
  const results = readMultiResponse(reader) ?? [];
  const done: WriteResult[] = [];
  const errors: number[] = [];
  for (const result of results) {
    if (result.type === OpCode.error) errors.push(result.err);
    else done.push(writeResultOf(result, root));
  }
  if (errors.length > 0) return failureOf(errors, operations);
  if (results.length !== operations.length) reader.fail();
  return done;
}

function failureOf(errors: readonly number[], operations: readonly WriteOperation[]): TransactionError {
  const failed = errors.map((errno, i) => ({ code: codeName(errno), errno, path: operations[i]?.path }));
  const index = errors.findIndex((errno) => errno !== Code.OK);
  return new TransactionError(Math.max(index, 0), failed);
}

function writeResultOf(result: MultiResult, root: Chroot): WriteResult {
  switch (result.type) {
    case OpCode.create:
    case OpCode.create2:
      return { type: "create", path: root.toClient(result.path ?? "") };
    case OpCode.setData:
      return { type: "setData", stat: result.stat };
    case OpCode.delete:
      return { type: "delete" };
    case OpCode.check:
    case OpCode.getData:
    case OpCode.getChildren:
    case OpCode.error:
      return { type: "check" };
  }
}

function readMultiRead({ reader, owned }: Reply, operations: readonly ReadOperation[]): ReadResult[] {
  const results = readMultiResponse(reader) ?? [];
  if (results.length !== operations.length) reader.fail();
  return results.map((result, i): ReadResult => {
    if (result.type === OpCode.getData) {
      return { type: "getData", data: keep(result.data, owned), stat: result.stat };
    }
    if (result.type === OpCode.getChildren) return { type: "getChildren", children: strings(result.children) };
    const err = result.type === OpCode.error ? result.err : Code.MARSHALLINGERROR;
    return { type: "error", error: new ZooKeeperError(err, operations[i]?.path) };
  });
}
