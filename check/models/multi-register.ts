import type { Model } from "../model.ts";
import { partitionByKey } from "../model.ts";
import type { Value } from "../values.ts";
import { isRecord, sameValue, textOf } from "../values.ts";
import { keyComplaint, named } from "./calls.ts";

/** `["read", register, value]` or `["write", register, value]`. Jepsen's `:r`, `:w`, `:read` and `:write` work too. */
export type RegisterAccess = readonly [verb: string, register: string | number, value?: Value];
/** A transaction of {@link multiRegister}. Its output is `value` with the results of the reads filled in. */
export interface MultiRegisterInput {
  /** The only operation. */
  readonly f: "txn";
  /** Which set of registers, if there are several. */
  readonly key?: string | number;
  /** The reads and writes, in order. */
  readonly value: readonly RegisterAccess[];
}

/** Values by register name. A register that holds null is left out, so that equal states have equal keys. */
type Registers = ReadonlyMap<string, Value>;

const VERB = /^:?(r|read|w|write)$/;
const FORM = 'a list of ["read", register, value] and ["write", register, value]';

/** Knossos's multi-register: transactions that read and write several registers atomically. */
export const multiRegister: Model<Registers, MultiRegisterInput, readonly RegisterAccess[]> = {
  init: () => new Map(),
  step: (state, input, output) => runTxn(state, input, output, withValue),
  keyOf: textOf,
  isRead: ({ value }) => !value.some(isWrite),
  partition: partitionByKey,
  describe(input, output) {
    const accesses = input.value.map((access, i) => {
      if (isWrite(access)) return `write ${access[1]} ${textOf(access[2])}`;
      return `read ${access[1]} → ${output === undefined ? "?" : textOf(output[i]?.[2])}`;
    });
    return `${named(input)} [${accesses.join(", ")}]`;
  },
  describeState(state) {
    const held = Array.from(state, ([name, value]) => `${name} holds ${textOf(value)}`);
    return held.join(", ") || "all registers hold null";
  },
  complaint(input, output) {
    if (!isRecord(input)) return "its input is no object";
    const { f, value } = input;
    if (f !== "txn") return `a multi-register knows txn, not ${textOf(f)}`;
    if (!isTxn(value)) return `a txn needs a value that is ${FORM}`;
    if (output !== undefined && !isReplyTo(output, value))
      return `a txn answers with its own list, with the result of each read filled in, not ${textOf(output)}`;
    return keyComplaint(input);
  },
};

/** The model's step, for any form of its state. */
export function runTxn<State extends Pick<Registers, "get">>(
  state: State,
  input: MultiRegisterInput,
  output: readonly RegisterAccess[] | undefined,
  write: (state: State, name: string, value: Value) => State,
): State | undefined {
  let next = state;
  for (const [i, access] of input.value.entries()) {
    const name = textOf(access[1]);
    if (isWrite(access)) next = write(next, name, access[2] ?? null);
    else if (output !== undefined && !sameValue(next.get(name) ?? null, output[i]?.[2])) return undefined;
  }
  return next;
}

export function isWrite([verb]: RegisterAccess): boolean {
  return verb.startsWith("w") || verb.startsWith(":w");
}

function withValue(state: Registers, name: string, value: Value): Registers {
  const next = new Map(state);
  if (value === null) next.delete(name);
  else next.set(name, value);
  return next;
}

function isTxn(value: unknown): value is readonly RegisterAccess[] {
  return Array.isArray(value) && value.every(isAccess);
}

function isAccess(access: unknown): boolean {
  if (!Array.isArray(access)) return false;
  const [verb, name] = access as readonly unknown[];
  if (typeof verb !== "string" || !VERB.test(verb)) return false;
  if (typeof name !== "string" && typeof name !== "number") return false;
  return access.length === 3 || (access.length === 2 && !isWrite([verb, name]));
}

function isReplyTo(output: unknown, asked: readonly RegisterAccess[]): boolean {
  if (!isTxn(output) || output.length !== asked.length) return false;
  return asked.every((access, i) => {
    const answer = output[i]!;
    if (answer.length < 3 || answer[1] !== access[1] || isWrite(answer) !== isWrite(access)) return false;
    return !isWrite(access) || sameValue(answer[2], access[2]);
  });
}
