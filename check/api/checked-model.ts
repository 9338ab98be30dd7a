/** Checks what a caller's model returns. The search takes every result but undefined for a state. */
import type { Operation } from "../history.ts";
import type { Model, Part } from "../model.ts";
import { builtInOf } from "./arguments.ts";
import { warnOnce } from "./warnings.ts";

/** How a model says that an output is impossible. */
type Rejection =
  | { readonly kind: "unseen" }
  | { readonly kind: "correct" }
  /** `result` may also be a state, so it deserves only a warning. */
  | { readonly kind: "suspect"; readonly result: string };

const CORRECT: Rejection = { kind: "correct" };

export class CheckedModel<State, Input, Output> implements Model<State, Input, Output> {
  declare readonly describe?: (input: Input, output: Output | undefined) => string;
  declare readonly describeState?: (state: State) => string;
  readonly #model: Model<State, Input, Output>;
  readonly #onStep: () => void;
  #initial: State | undefined;
  #rejection: Rejection;
  #hasKey = false;
  readonly #statesWithoutKey: Set<State> = new Set();

  constructor(model: Model<State, Input, Output>, onStep: () => void) {
    this.#model = model;
    this.#onStep = onStep;
    this.#rejection = builtInOf(model) !== undefined ? CORRECT : { kind: "unseen" };
    if (model.describe) this.describe = model.describe.bind(model);
    if (model.describeState) this.describeState = model.describeState.bind(model);
  }

  init(): State {
    this.#initial = synchronous("init", this.#model.init());
    return this.#initial;
  }

  step(state: State, input: Input, output: Output | undefined): State | undefined {
    this.#onStep();
    const after = synchronous("step", this.#model.step(state, input, output));
    if (after === undefined) this.#rejection = CORRECT;
    else if (this.#rejection.kind === "unseen" && this.#looksLikeRejection(state, input, after))
      this.#rejection = { kind: "suspect", result: Array.isArray(after) ? "[false, …]" : String(after) };
    return after;
  }

  keyOf(state: State): unknown {
    if (this.#model.keyOf === undefined) return state;
    const key = this.#model.keyOf(state);
    if (key !== undefined) this.#hasKey = true;
    else if (this.#statesWithoutKey.size < 2) this.#statesWithoutKey.add(state);
    return key;
  }

  isRead(input: Input, output: Output | undefined): boolean {
    return synchronous("isRead", this.#model.isRead?.(input, output)) ?? false;
  }

  partition(operations: readonly Operation<Input, Output>[]): readonly Part<Input, Output>[] {
    const parts = synchronous("partition", this.#model.partition?.(operations)) ?? [{ name: "", operations }];
    if (operations.length > 0 && parts.every((part) => part.operations.length === 0))
      warnOnce("The model's partition returned no operation, so the linearizability checker has nothing to check.");
    return parts;
  }

  /** Call it after the verdict `linearizable`. */
  warnOfSuspectResults(): void {
    if (this.#rejection.kind === "suspect")
      warnOnce(
        `The model's step returned ${this.#rejection.result}, which counts as the next state. ` +
          "If it means that the output is impossible, return undefined. Otherwise return only the next state.",
      );
    if (!this.#hasKey && this.#statesWithoutKey.size > 1)
      warnOnce("The model's keyOf returned undefined for every state, so all states count as equal. Return a key.");
  }

  #looksLikeRejection(state: State, input: Input, after: unknown): boolean {
    // Porcupine's models return a pair of a boolean and a state.
    if (Array.isArray(after))
      return after.length === 2 && after[0] === false && !Array.isArray(this.#initial) && !isIn(input, after);
    if (after !== false && after !== null) return false;
    if (after === state || isIn(input, after)) return false;
    const hasTypeOfState = after === null ? this.#initial === null : typeof this.#initial === "boolean";
    return !hasTypeOfState || this.#dependsOnOutput(state, input, after);
  }

  /** A true next state is the same without the output. */
  #dependsOnOutput(state: State, input: Input, after: unknown): boolean {
    try {
      const without = this.#model.step(state, input, undefined);
      return without !== undefined && without !== after;
    } catch {
      // A model needs no case for a missing output if all its operations have one.
      return false;
    }
  }
}

/** Whether `value` is the input or one of its fields, as in a write. */
function isIn(input: unknown, value: unknown): boolean {
  return input === value || Object.values(Object(input)).flat().includes(value);
}

function synchronous<T>(method: string, result: T): T {
  if (typeof result !== "object" || result === null) return result;
  if (String(Reflect.get(result, Symbol.toStringTag)).endsWith("Generator"))
    throw new TypeError(`the model's ${method} is a generator function, which never runs; use a plain function`);
  if (typeof (result as Partial<PromiseLike<unknown>>).then !== "function") return result;
  // An unhandled rejection would end the process of a caller that catches this error.
  Promise.resolve(result).catch(() => {});
  throw new TypeError(`the model's ${method} returned a promise; the functions of a model must be synchronous`);
}
