/** Lists a record's fields from its schema: "`host`, `how` (reset, half), `again?`". */
import type { Schema } from "../../sim/base/schema.ts";

/** The parts of valibot's schemas that are read here. */
interface Shape {
  readonly entries?: Readonly<Record<string, Shape>>;
  /** Set for an optional field. */
  readonly wrapped?: Shape;
  /** Set for an enumeration. */
  readonly options?: readonly unknown[];
}

/** `but`: a field to leave out. */
export function fieldsOf(schema: Schema<unknown>, but: string): string {
  const { entries = {} } = schema as Shape;
  const names = Object.keys(entries).filter((name) => name !== but);
  return names.map((name) => fieldOf(name, entries[name]!)).join(", ");
}

function fieldOf(name: string, shape: Shape): string {
  const words = (shape.wrapped ?? shape).options?.filter((option) => typeof option === "string") ?? [];
  return `\`${name}${shape.wrapped === undefined ? "" : "?"}\`${words.length === 0 ? "" : ` (${words.join(", ")})`}`;
}
