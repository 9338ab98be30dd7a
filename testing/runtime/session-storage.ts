/** Node keeps `sessionStorage` in memory, so each start of a simulated process gets an empty one of its own. */
import type { ProcessActor } from "./process-actor.ts";
import { running } from "./process-actor.ts";

const storages = new WeakMap<ProcessActor, object>();

export function installSessionStorage(): void {
  const real = Object.getOwnPropertyDescriptor(globalThis, "sessionStorage");
  if (real?.get === undefined) return;
  const get = (): unknown => {
    const process = running();
    if (process?.variables === undefined) return real.get!.call(globalThis);
    return storages.get(process) ?? storages.set(process, emptyStorage()).get(process);
  };
  Object.defineProperty(globalThis, "sessionStorage", { ...real, get });
}

/** As in Node, each item is also a property. */
function emptyStorage(): object {
  const items = Object.create(null) as Record<string, string>;
  const members = {
    get length(): number {
      return Object.keys(items).length;
    },
    key: (index: number): string | null => Object.keys(items)[index] ?? null,
    getItem: (key: string): string | null => items[key] ?? null,
    setItem: (key: string, value: unknown): void => void (items[key] = String(value)),
    removeItem: (key: string): void => void delete items[key],
    clear: (): void => Object.keys(items).forEach(members.removeItem),
  };
  return new Proxy(items, {
    get: (_, key): unknown => Reflect.get(key in members ? members : items, key),
    set: (_, key, value) => Reflect.set(items, key, String(value)),
  });
}
