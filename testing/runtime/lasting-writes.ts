/** Tells the writes that store a process's work from those that only take, check or release an ephemeral node. */
import { Reader } from "../../core/jute/reader.ts";
import type { MultiOp } from "../../core/protocol/multi.ts";
import { readMultiRequest } from "../../core/protocol/multi.ts";
import { OpCode, requestType } from "../../core/protocol/op-codes.ts";
import { readCreateRequest, readDeleteRequest } from "../../core/protocol/requests.ts";

/** Of `ephemeral` and `ephemeral_sequential`. */
const EPHEMERAL_FLAGS: readonly number[] = [1, 3];
const CONTAINER_FLAGS = 4;

interface WriteEffect {
  /** It would outlast the session. */
  readonly isLasting: boolean;
  readonly createsEphemeral?: boolean;
}

export class LastingWrites {
  /** The paths with which the process has asked for an ephemeral node. */
  readonly #ephemerals: Set<string> = new Set();

  /** Call it for each write. It leaves `body` as it is. */
  note(type: number, { bytes, offset, end }: Reader): WriteEffect {
    const reader = new Reader(bytes, offset, end);
    const body = requestType(type)?.body;
    if (body === "create") {
      const request = readCreateRequest(reader);
      const isLasting = this.#isLasting({ type: OpCode.create, request });
      return { isLasting, createsEphemeral: EPHEMERAL_FLAGS.includes(request.flags) };
    }
    if (type === OpCode.delete) return { isLasting: this.#isLasting({ type, request: readDeleteRequest(reader) }) };
    if (body !== "multi") return { isLasting: true };
    const ops = readMultiRequest(reader) ?? [];
    return {
      isLasting: ops.map((op) => this.#isLasting(op)).includes(true),
      createsEphemeral: ops.some(({ request }) => "flags" in request && EPHEMERAL_FLAGS.includes(request.flags)),
    };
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
