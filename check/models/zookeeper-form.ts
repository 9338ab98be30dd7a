/**
 * Validates the fields of a ZooKeeper operation in a history file. Each function returns an error message, or undefined
 * if the value is valid. `f` is the name of the operation.
 */
import { isRecord, textOf } from "../values.ts";

type Rule = readonly [isValid: (value: unknown) => boolean, what: string];

const isText = (value: unknown): boolean => typeof value === "string";
const isCount = (value: unknown): boolean => Number.isSafeInteger(value);

const RULES: Readonly<Record<string, Rule>> = {
  f: [isText, "a name"],
  path: [(value) => typeof value === "string" && value.startsWith("/"), "a path that begins with /"],
  session: [(value) => typeof value === "string" && !value.startsWith("/"), "a name without a slash in front"],
  data: [isText, "text"],
  sequential: [(value) => typeof value === "boolean", "true or false"],
  version: [isCount, "a whole number"],
  error: [isText, "a name, such as NONODE"],
  failed: [isCount, "a whole number"],
  operations: [Array.isArray, "an array of operations"],
  results: [Array.isArray, "an array of answers"],
};
/** The required fields, and the optional ones. */
const INPUTS: Readonly<Record<string, readonly [needed: readonly string[], possible: readonly string[]]>> = {
  create: [["path"], ["data", "sequential", "session"]],
  setData: [["path"], ["data", "version"]],
  delete: [["path"], ["version"]],
  check: [["path"], ["version"]],
  getData: [["path"], []],
  exists: [["path"], []],
  closeSession: [["session"], []],
  multi: [["operations"], []],
};
const IN_MULTI = ["create", "setData", "delete", "check"];
const OUTPUT = ["error", "failed", "path", "version", "data", "results"];

export function nodeComplaint(input: unknown, output: unknown): string | undefined {
  return inputError(input) ?? (output === undefined ? undefined : outputError(output));
}

function inputError(input: unknown): string | undefined {
  if (!isRecord(input)) return "its input is no object";
  const { f, operations } = input;
  const form = typeof f === "string" && Object.hasOwn(INPUTS, f) ? INPUTS[f] : undefined;
  if (form === undefined) return `ZooKeeper knows ${Object.keys(INPUTS).join(", ")}, not ${textOf(f)}`;
  const [needed, possible] = form;
  const missing = needed.find((name) => input[name] === undefined);
  if (missing !== undefined) return `a ${String(f)} needs ${missing}`;
  const wrong = fieldsError(input, ["f", ...needed, ...possible]);
  if (wrong !== undefined || !Array.isArray(operations)) return wrong;
  for (const one of operations as readonly unknown[]) {
    const within = inputError(one);
    if (within !== undefined) return `in its multi, ${within}`;
    const { f: inner } = one as { readonly f: string };
    if (!IN_MULTI.includes(inner)) return `a multi holds ${IN_MULTI.join(", ")}, not ${inner}`;
  }
  return undefined;
}

function outputError(output: unknown): string | undefined {
  if (!isRecord(output)) return `an answer is an object with some of ${OUTPUT.join(", ")}, not ${textOf(output)}`;
  const wrong = fieldsError(output, OUTPUT);
  if (wrong !== undefined) return `in its answer, ${wrong}`;
  const results = (output["results"] ?? []) as readonly unknown[];
  return results.map(outputError).find((message) => message !== undefined);
}

function fieldsError(record: Readonly<Record<string, unknown>>, known: readonly string[]): string | undefined {
  for (const [name, value] of Object.entries(record)) {
    if (value === undefined) continue;
    if (!known.includes(name)) return `"${name}" is none of ${known.join(", ")}`;
    const [isValid, what] = RULES[name]!;
    if (!isValid(value)) return `${name} is ${what}, not ${textOf(value)}`;
  }
  return undefined;
}
