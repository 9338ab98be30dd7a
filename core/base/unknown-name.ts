import { nearest } from "./nearest.ts";

const LISTED_MAX = 30;

/** Says that `name` is none of the `known` names of its `kind`, and suggests the nearest one or lists them. */
export function describeUnknown(kind: string, name: unknown, known: readonly string[]): string {
  const problem = `There is no ${kind} "${String(name)}".`;
  const [meant] = nearest(String(name), known);
  if (meant !== undefined) return `${problem} Did you mean "${meant}"?`;
  return known.length > LISTED_MAX ? problem : `${problem} There are ${known.join(", ")}.`;
}
