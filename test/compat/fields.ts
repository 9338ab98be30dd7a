/** The fields of JSON values, as paths with their types. A later release may add fields, but must keep these. */

/** The types of each path, such as `{ ".files[].nodes": "number", ".error": "null|string" }`. */
export type Fields = Record<string, string>;
/** By where the values come from, such as `data verify`. */
export type FieldsByPlace = Record<string, Fields>;

/** Keys that are data: ids, times and paths of nodes. */
const DATA_KEY = /^(-?\d+$|\/)/;

export function fieldsOf(values: readonly unknown[]): Fields {
  const types = new Map<string, Set<string>>();
  const visit = (value: unknown, path: string) => {
    const type = value === null ? "null" : Array.isArray(value) ? "array" : typeof value;
    types.set(path, (types.get(path) ?? new Set<string>()).add(type));
    if (Array.isArray(value)) for (const item of value) visit(item, `${path}[]`);
    else if (type === "object")
      for (const [key, item] of Object.entries(value!)) visit(item, `${path}.${DATA_KEY.test(key) ? "*" : key}`);
  };
  for (const value of values) visit(value, "");
  return Object.fromEntries(Array.from(types, ([path, all]) => [path, [...all].sort().join("|")]));
}

/** The text of a release's file. Many places share fields, so each line has the fields that some places have in common. */
export function formatFields(all: FieldsByPlace): string {
  const groups = new Map<string, Fields>();
  for (const [path, types] of Object.values(all).flatMap((fields) => Object.entries(fields))) {
    const places = JSON.stringify(Object.keys(all).filter((place) => all[place]![path] === types));
    groups.set(places, { ...groups.get(places), [path]: types });
  }
  const lines = Array.from(groups, ([places, fields]) => `  {"places":${places},"fields":${JSON.stringify(fields)}}`);
  return `[\n${lines.join(",\n")}\n]\n`;
}

/** Describes each field in a release's file that is gone or has other types. */
export function changedFields(file: string, current: FieldsByPlace): string[] {
  const groups: { places: string[]; fields: Fields }[] = JSON.parse(file);
  return groups.flatMap(({ places, fields }) =>
    places.flatMap((place) =>
      Object.entries(fields).flatMap(([path, types]) => {
        const now = current[place]?.[path] ?? "missing";
        return now === types ? [] : [`${place}: ${path || "the value"} was ${types}, and is ${now}`];
      }),
    ),
  );
}
