/** Prints, as JSON, the names that this Node exports: those of each built-in module, and of the objects in the arguments. */
const { builtinModules } = require("node:module");

const OF_ANY_OBJECT = new Set(["constructor", "length", "name", "prototype", "arguments", "caller"]);

/** Leaves out private names and the values that cannot do anything, such as numbers. */
function namesOf(owner) {
  const names = new Set();
  for (
    let one = owner;
    one && one !== Object.prototype && one !== Function.prototype;
    one = Object.getPrototypeOf(one)
  ) {
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(one)))
      if (
        ("get" in property || Object(property.value) === property.value) &&
        !name.startsWith("_") &&
        !OF_ANY_OBJECT.has(name)
      )
        names.add(name);
  }
  return [...names];
}

const owners = { globalThis: namesOf(globalThis) };
const modules = new Map();
for (const name of builtinModules.map((id) => id.replace("node:", ""))) {
  const exported = process.getBuiltinModule(`node:${name}`);
  if (exported !== undefined && !name.startsWith("_")) modules.set(name, exported);
}
for (const [name, exported] of modules) owners[`node:${name}`] = namesOf(exported);
for (const path of process.argv.slice(2)) {
  const [first, ...keys] = path.split(".");
  const start = first.startsWith("node:") ? modules.get(first.slice(5)) : globalThis[first];
  owners[path] = namesOf(keys.reduce((owner, key) => owner?.[key], start));
}
console.log(JSON.stringify(owners));
