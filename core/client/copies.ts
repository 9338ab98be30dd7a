/** A program can have two copies of the client: its own from `vivarium-client`, and the one that `vivarium/testing` runs. */

/** Makes `instanceof` accept the instances of every copy of this class. Subclasses keep the usual test. */
export function recognizeCopies(type: abstract new (...args: never[]) => object, name: string): void {
  const mark = Symbol.for(`vivarium.${name}`);
  Object.defineProperty(type.prototype, mark, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
