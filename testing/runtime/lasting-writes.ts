/** Tells the writes that store a process's work from those that only take, check or release an ephemeral node. */
import { Reader } from "../../core/jute/reader.ts";
import type { MultiOp } from "../../core/protocol/multi.ts";
import { readMultiRequest } from "../../core/protocol/multi.ts";
import { OpCode, requestType } from "../../core/protocol/op-codes.ts";
import { readCreateRequest, readDeleteRequest } from "../../core/protocol/requests.ts";

/** Of `ephemeral` and `ephemeral_sequential`. */
export const EPHEMERAL_FLAGS: readonly number[] = [1, 3];
const CONTAINER_FLAGS = 4;

export class LastingWrites {
  /** The paths with which the process has asked for an ephemeral node. */
  readonly #ephemerals: Set<string> = new Set();

  /** Whether the effect of a write would outlast its session. Call it for each write. It leaves `body` as it is. */
  note(type: number, { bytes, offset, end }: Reader): boolean {
    const reader = new Reader(bytes, offset, end);
    if (type === OpCode.delete) return this.#isLasting({ type, request: readDeleteRequest(reader) });
    const body = requestType(type)?.body;
    if (body === "create") return this.#isLasting({ type: OpCode.create, request: readCreateRequest(reader) });
    return body !== "multi" || (readMultiRequest(reader) ?? []).map((op) => this.#isLasting(op)).includes(true);
  }

  #isLasting(op: MultiOp): boolean {
    const path = op.request.path ?? "";
    if (op.type === OpCode.check) return false;
    if (op.type === OpCode.setData) return true;
    if (op.type === OpCode.delete)
      return !this.#ephemerals.has(path) && !this.#ephemerals.has(path.replace(/\d{10}$/, ""));
    if (!EPHEMERAL_FLAGS.includes(op.request.flags)) return op.request.flags !== CONTAINER_FLAGS;
    this.#ephemerals.add(path);
    return false;
  }
}
