/** A simulated process's own `process.env`. */

type Variables = Record<string, unknown>;

/**
 * The copy behaves as `real` does: values become strings, and names ignore case if they do there. That is so on
 * Windows, but not in its worker threads, in which test runners may run a test.
 */
export function copyOfEnvironment(real: Readonly<Variables>): Variables {
  const copy = { ...real };
  const names = Object.keys(copy);
  const ignoresCase = names.some((name) => {
    const other = name === name.toLowerCase() ? name.toUpperCase() : name.toLowerCase();
    return !Object.hasOwn(copy, other) && real[other] === copy[name];
  });
  const stored = (key: string | symbol): string | symbol => {
    if (!ignoresCase || typeof key === "symbol" || Object.hasOwn(copy, key)) return key;
    return Object.keys(copy).find((name) => name.toUpperCase() === key.toUpperCase()) ?? key;
  };
  return new Proxy(copy, {
    get: (_, key) => Reflect.get(copy, stored(key)) as unknown,
    set: (_, key, value) => Reflect.set(copy, stored(key), String(value)),
    has: (_, key) => Reflect.has(copy, stored(key)),
    deleteProperty: (_, key) => Reflect.deleteProperty(copy, stored(key)),
    getOwnPropertyDescriptor: (_, key) => Reflect.getOwnPropertyDescriptor(copy, stored(key)),
  });
}
