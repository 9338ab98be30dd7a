/**
 * Prepares a multi. Each sub-operation is validated against the effects of those before it, and the first that fails
 * rolls them all back (Java: PrepRequestProcessor, case multi).
 */
import type { Reader } from "../jute/reader.ts";
import { Code } from "../protocol/codes.ts";
import type { MultiOp } from "../protocol/multi.ts";
import { readMultiRequest } from "../protocol/multi.ts";
import { OpCode } from "../protocol/op-codes.ts";
import type { MultiTxn, SubTxn } from "../protocol/txns.ts";
import type { PrepareStage } from "./prepare.ts";
import { TREE_IS_FULL } from "./tree-bound.ts";

/** Returns the txn, even for a failed multi. Returns an error code only if the body is malformed. */
export function prepareMulti(stage: PrepareStage, body: Reader): MultiTxn | number {
  const ops = readMultiRequest(body);
  // Java throws on a null path before it validates any operation.
  if (ops === undefined || ops.some(({ request }) => request.path === null)) return Code.MARSHALLINGERROR;
  // Since 3.9 also on a null ACL, except in a createTTL (Java: CreateOptions).
  if (ops.some(({ type, request }) => type !== OpCode.createTTL && "acl" in request && request.acl === null))
    return Code.MARSHALLINGERROR;
  const savepoint = stage.savepoint();
  const txns: SubTxn[] = [];
  const { bound } = stage.pending;
  let failed = false;
  let firstGrowing = -1;
  for (const op of ops) {
    const before = bound.growth;
    const result = failed ? Code.RUNTIMEINCONSISTENCY : prepareOne(stage, op);
    if (typeof result !== "number") {
      if (firstGrowing < 0 && bound.growth > before) firstGrowing = txns.length;
      txns.push(result);
      continue;
    }
    txns.push({ type: OpCode.error, err: result });
    if (!failed) stage.rollback(savepoint);
    failed = true;
  }
  if (!failed && !bound.admits()) {
    stage.rollback(savepoint);
    txns.fill({ type: OpCode.error, err: Code.RUNTIMEINCONSISTENCY }, firstGrowing);
    txns[firstGrowing] = { type: OpCode.error, err: TREE_IS_FULL };
  }
  return { type: OpCode.multi, txns };
}

function prepareOne(stage: PrepareStage, op: MultiOp): SubTxn | number {
  switch (op.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
      return stage.create({ type: op.type, ttl: -1, ...op.request });
    case OpCode.createTTL:
      return stage.create({ type: op.type, ...op.request });
    case OpCode.delete:
      return stage.delete(op.request.path, op.request.version);
    case OpCode.setData:
      return stage.setData(op.request.path, op.request.data, op.request.version);
    case OpCode.check:
      return stage.check(op.request.path, op.request.version);
  }
}
