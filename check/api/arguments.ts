/** Validates the arguments of a check. What a working program may pass gets only a warning. */
import type { SearchLimits } from "../find-order.ts";
import type { History, Operation } from "../history.ts";
import type { AnyModel } from "../models/table.ts";
import { MODELS } from "../models/table.ts";
import { missingOutput } from "../models/unchecked.ts";
import { warnOnce } from "./warnings.ts";

const FIELDS: ReadonlySet<string> = new Set<keyof Operation>([
  "process",
  "called",
  "returned",
  "input",
  "output",
  "order",
]);

/** Throws a TypeError for an argument with which no check can run. */
export function validateArguments(history: History, model: AnyModel, limits: SearchLimits): void {
  if (!Array.isArray(history?.operations))
    throw new TypeError("expected a history as the first argument: an object with the array `operations`");
  if (typeof model?.init !== "function" || typeof model.step !== "function")
    throw new TypeError("expected a model: an object with the functions `init` and `step`, such as `register`");
  validateLimits(limits);
}

function validateLimits(limits: SearchLimits): void {
  if (typeof limits !== "object")
    return warnOnce(`The linearizability checker ignores a ${typeof limits} in place of its options. Pass { steps }.`);
  if (Array.isArray(limits) && limits.length > 0)
    throw new TypeError("The linearizability checker takes an object of options, not an array.");
  // As in core/base/options.ts, a class instance may have fields of its own.
  const prototype: unknown = Object.getPrototypeOf(limits);
  const isInstance = prototype !== null && Object.getPrototypeOf(prototype) !== null;
  for (const [name, value] of Object.entries(limits)) {
    if (value === undefined) continue;
    if (name !== "steps") {
      const problem = `The linearizability checker has no option "${name}". Its only option is steps.`;
      if (isInstance) warnOnce(problem);
      else throw new TypeError(problem);
    } else if (Number.isNaN(Number(value))) throw new TypeError(`the option steps must be a number, not ${value}`);
  }
}

/** The built-in model whose `step` this model has, as after `withInitial`. */
export function builtInOf(model: AnyModel): AnyModel | undefined {
  return Object.values(MODELS).find((known) => known.model.step === model.step)?.model;
}

/** Warns of results that a verdict does not cover. */
export function warnOfUnchecked({ operations }: History, model: AnyModel): void {
  const builtIn = builtInOf(model);
  if (operations.every(({ returned }) => returned === Infinity))
    warnOnce("No operation of the history has returned, so the linearizability checker has nothing to check.");
  else if (builtIn !== undefined) warnOfInvalidOperation(operations, builtIn);
  else warnOfMisnamedField(operations);
}

function warnOfInvalidOperation(operations: readonly Operation[], model: AnyModel): void {
  for (const operation of operations) {
    const complaint = model.complaint?.(operation.input, operation.output);
    if (complaint !== undefined)
      return warnOnce(`The history has an invalid operation, so its verdict may be wrong: ${complaint}.`);
    if (missingOutput(operation) !== undefined)
      return warnOnce(
        "A read returned without an output, so the linearizability checker accepts it in any state. " +
          "Give its result as the output, with null for an absent value.",
      );
  }
}

/** Operations may have fields of their own, so such a field is suspect only if `input` or `output` is missing. */
function warnOfMisnamedField(operations: readonly Operation[]): void {
  const missing = (["input", "output"] as const).find((name) => operations.every((one) => one[name] === undefined));
  if (missing === undefined) return;
  const unknown = operations.flatMap((one) => Object.keys(one)).find((name) => !FIELDS.has(name));
  if (unknown !== undefined)
    warnOnce(`No operation has an "${missing}", and the linearizability checker ignores the field "${unknown}".`);
}

/** Operations that cannot be sorted by `order` are sorted by their calls. */
export function warnOfInvalidOrder({ operations }: History): void {
  const isInvalid = (order: unknown): boolean => order === null || Number.isNaN(Number(order ?? 0));
  if (operations.some(({ order }) => isInvalid(order)))
    warnOnce('The "order" of an operation is not a number, so verifyOrder does not check the order that was claimed.');
}
