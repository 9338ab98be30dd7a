// Prints the exports of the modules named as arguments, with the members of each class and the names in each table, as JSON.
const surface = {};
const seen = new Set();
for (const entry of process.argv.slice(1)) {
  const module = await import(entry);
  surface[entry] = Object.keys(module);
  for (const [name, value] of Object.entries(module)) {
    if (typeof value === "object" && value !== null) add(`table ${name}`, namesIn(value));
    if (seen.has(value) || typeof value !== "function") continue;
    seen.add(value);
    const members = new Set();
    for (let at = value.prototype; at && at !== Object.prototype; at = Object.getPrototypeOf(at)) {
      for (const member of Object.getOwnPropertyNames(at)) members.add(member);
    }
    members.delete("constructor");
    if (members.size > 0) add(`class ${name}`, members);
  }
}
console.log(JSON.stringify(surface));

function add(place, names) {
  surface[place] = [...new Set([...(surface[place] ?? []), ...names])];
}

/** The keys of an object. Of a list, its strings and the fields of its rows. */
function namesIn(table) {
  if (!Array.isArray(table)) return Object.keys(table);
  return table.flatMap((row) => (typeof row === "string" ? row : Object.keys(row)));
}
