/** What a record may consist of, read off its schema: "`host`, `how` (reset/half), `again?`". */
import type { Schema } from "../../sim/base/schema.ts";

/** As much of valibot's schemas as is looked at. */
interface Shape {
  readonly entries?: Readonly<Record<string, Shape>>;
  /** Of what may be left out. */
  readonly wrapped?: Shape;
  /** Of a list of words. */
  readonly options?: readonly unknown[];
}

/** `but`: a field that is told elsewhere. */
export function fieldsOf(schema: Schema<unknown>, but: string): string {
  const { entries = {} } = schema as Shape;
  const names = Object.keys(entries).filter((name) => name !== but);
  return names.map((name) => fieldOf(name, entries[name]!)).join(", ");
}

function fieldOf(name: string, shape: Shape): string {
  const words = (shape.wrapped ?? shape).options?.filter((option) => typeof option === "string") ?? [];
  return `\`${name}${shape.wrapped === undefined ? "" : "?"}\`${words.length === 0 ? "" : ` (${words.join("/")})`}`;
}
