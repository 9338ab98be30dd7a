/** Knossos's mutex: a lock that is acquired and released. It has no owner, so any process may release it. */
import type { Model } from "../model.ts";
import { partitionByKey } from "../model.ts";
import { isRecord, textOf } from "../values.ts";
import { keyComplaint, named } from "./calls.ts";

/** An operation of {@link mutex}. */
export interface MutexInput {
  /** The operation. */
  readonly f: "acquire" | "release";
  /** Which lock, if there are several. */
  readonly key?: string | number;
}

/** The state is whether the lock is held. The output `false` is a refusal: an acquire found it held, or a release free. */
export const mutex: Model<boolean, MutexInput, unknown> = {
  init: () => false,
  step(held, { f }, output) {
    const isPossible = held === (f === "release");
    if (output === false) return isPossible ? undefined : held;
    return isPossible ? !held : undefined;
  },
  isRead: (_input, output) => output === false,
  partition: partitionByKey,
  describe: (input, output) => `${named(input).replace(/:$/, "")}${output === false ? ", refused" : ""}`,
  describeState: (held) => (held ? "the lock is held" : "the lock is free"),
  complaint(input) {
    if (!isRecord(input)) return "its input is no object";
    const { f } = input;
    if (f !== "acquire" && f !== "release") return `a mutex knows acquire and release, not ${textOf(f)}`;
    return keyComplaint(input);
  },
};
